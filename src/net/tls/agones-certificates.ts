/** Recognizes the certificates that Agones bundles, whose keys are public. */
import type { X509Certificate } from "node:crypto";

const WEBHOOK = "CN=agones-controller-service.agones-system.svc";

/** The certificates that Agones ships with their keys, by issuer and start of validity. */
const BUNDLED: readonly (readonly [issuer: string, validFrom: string])[] = [
  [WEBHOOK, "2018-02-14"],
  [WEBHOOK, "2021-"],
  ["CN=allocation-ca", "2019-06-19"],
  ["agones-discuss@googlegroups.com", "2019-05-14"],
];

/** Node.js gives an empty name as undefined, and Agones' generated client certificate has one. */
export const isBundled = ({ issuer = "", validFromDate }: X509Certificate): boolean =>
  BUNDLED.some(([name, date]) => issuer.includes(name) && validFromDate.toISOString().startsWith(date));
