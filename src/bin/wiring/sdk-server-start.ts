/**
 * What the SDK image does before it loads the SDK server. A game starts together with its sidecar, and a gRPC client whose first
 * connection is refused waits a second. Every module that this one imports delays the ports.
 */
import { attempt } from "#api/meta/attempt.ts";
import { MAX_CONNECTIONS } from "#net/grpc/listener.ts";
import { openEarlyPort } from "#net/http/early-port.ts";
import { readConfig } from "#runtime/config.ts";
import type { EarlySdkPorts } from "#sdkserver/listeners.ts";
import { SDK_SERVER } from "./settings-sdk-server.ts";

export interface SdkServerStart {
  readonly isLocal: boolean;
  readonly ports?: EarlySdkPorts;
}

/** Never rejects. The program reads the same settings and binds any port that is not open, so it reports every error. */
export async function beginSdkServer(): Promise<SdkServerStart> {
  const config = attempt(() => readConfig(SDK_SERVER.options));
  if (config?.local || config?.test) return { isLocal: true };
  if (!config || config.delay > 0) return { isLocal: false };
  const open = (port: number) => openEarlyPort({ host: config.address, port }, MAX_CONNECTIONS).catch(() => undefined);
  return { isLocal: false, ports: { grpc: await open(config.grpcPort), http: await open(config.httpPort) } };
}
