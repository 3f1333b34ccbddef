/** The default product, with no special behavior. Suits any Kubernetes cluster and the embedded one. */

import type { CloudProduct } from "./cloud-product.ts";
import { markEviction } from "./eviction.ts";

export const generic: CloudProduct = {
  name: "generic",
  validateGameServerSpec: () => [],
  validateScheduling: () => [],
  mutatePod: (pod) => pod,
  markEviction,
  portsFromPod: (gameServer) => gameServer,
  waitsForFreePorts: false,
  limitsNodeAffinity: false,
};
