import { isIP } from "node:net";
import { type Clock, systemClock } from "#runtime/clock.ts";
import type { ClusterAccess } from "../config/cluster-access.ts";
import type { NewAgent, TlsOptions } from "./connection-pool.ts";
import { retryingTransport } from "./retrying-transport.ts";
import { type HttpTransport, type HttpTransportOptions, httpTransport } from "./transport-http.ts";

type Options = Pick<HttpTransportOptions, "connections" | "requestTimeoutMs" | "watchTimeoutMs"> & {
  readonly newAgent?: NewAgent;
};

/** Connects to a Kubernetes API server and honours its `Retry-After`. An untrusted certificate is a `TransportError`. */
export function httpsTransport(
  access: ClusterAccess,
  options: Options = {},
  clock: Clock = systemClock,
): HttpTransport {
  const { server, serverName, insecure, token, withRenewal } = access;
  const tls = async (): Promise<TlsOptions> => {
    const { authority, client } = { ...access, ...(await access.certificates?.()) };
    return {
      ...(authority !== undefined && { ca: authority }),
      ...(serverName !== undefined && expecting(serverName)),
      ...(insecure && { rejectUnauthorized: false }),
      ...(client && { cert: client.certificate, key: client.key }),
    };
  };
  return retryingTransport(
    httpTransport({ ...options, origin: server, tls, ...(token && { token }) }),
    clock,
    withRenewal,
  );
}

/** TLS can announce only a DNS name, so an address is just checked against the certificate. */
const expecting = (name: string): TlsOptions =>
  isIP(name)
    ? {
        servername: "",
        checkServerIdentity: (_host, peer) => process.getBuiltinModule("node:tls").checkServerIdentity(name, peer),
      }
    : { servername: name };
