/** Finds the leading processor among the Pods of a headless Service. */
import { lookup } from "node:dns/promises";
import { createClient, type Transport } from "@connectrpc/connect";
import { createGrpcTransport, Http2SessionManager } from "@connectrpc/connect-node";
import { Health, HealthCheckResponse_ServingStatus } from "#proto/gen/grpc/health/v1/health_pb.ts";
import { HEALTH_SERVICE } from "./protocol.ts";

export interface ProcessorConnection {
  readonly address: string;
  readonly transport: Transport;
  close(): void;
}

const CHECK_TIMEOUT_MS = 2000;
/** Pings detect a leader whose node has disappeared before its lease expires. */
const SESSION = { pingIntervalMs: 3000, pingTimeoutMs: 7000, connectTimeoutMs: CHECK_TIMEOUT_MS };
/** A batch of responses can carry the annotations and lists of many servers. */
const MAX_RESPONSE_BYTES = 512 * 1024 * 1024;

/** Every `ip:port` that a host name resolves to. */
export async function resolveAll(host: string, port: number): Promise<string[]> {
  const found = await lookup(host, { all: true });
  return found.map(({ address, family }) => (family === 6 ? `[${address}]:${port}` : `${address}:${port}`));
}

function connectOverHttp2(address: string): ProcessorConnection {
  const baseUrl = `http://${address}`;
  const sessionManager = new Http2SessionManager(baseUrl, SESSION);
  const transport = createGrpcTransport({ baseUrl, sessionManager, readMaxBytes: MAX_RESPONSE_BYTES });
  return { address, transport, close: () => sessionManager.abort() };
}

/** Checks all addresses at once. Rejects if none is the leader. */
export async function findLeader(
  addresses: readonly string[],
  signal: AbortSignal,
  connect = connectOverHttp2,
): Promise<ProcessorConnection> {
  const connections = addresses.map((address) => connect(address));
  const check = async (connection: ProcessorConnection): Promise<ProcessorConnection> => {
    const health = createClient(Health, connection.transport);
    const { status } = await health.check({ service: HEALTH_SERVICE }, { signal, timeoutMs: CHECK_TIMEOUT_MS });
    if (status !== HealthCheckResponse_ServingStatus.SERVING) throw new Error("not the leader");
    return connection;
  };
  const leader = await Promise.any(connections.map(check)).catch(() => undefined);
  for (const connection of connections) if (connection !== leader) connection.close();
  if (!leader) throw new Error(`no leading processor at ${addresses.join(", ")}`);
  return leader;
}
