/** Lets `stadion check` reach the allocator service of a test cluster. */
import { writeFileSync } from "node:fs";
import type { PodCluster } from "./cluster.ts";

const ADDRESS = "10.96.0.77";

/** Gives the service an address that its certificate lists. */
export const ALLOCATOR_VALUES: string = `agones.allocator.service.clusterIP=${ADDRESS},stadion.certificates.allocatorHosts={${ADDRESS}}`;

/** `secret` holds the client's key pair. */
export async function allocatorFlags(
  cluster: PodCluster,
  secret = "allocator-client.default",
  namespace = "default",
): Promise<string> {
  const pair = await cluster.secret(secret, namespace);
  const { "tls-ca.crt": cacert } = await cluster.secret("allocator-tls-ca");
  const flags = Object.entries({ cacert, cert: pair["tls.crt"], key: pair["tls.key"] }).map(([flag, pem = ""]) => {
    const file = cluster.sandbox.path(`check-${flag}`);
    writeFileSync(file, pem);
    return `--${flag} ${file}`;
  });
  return `--allocator https://${ADDRESS} ${flags.join(" ")}`;
}
