/** Agones' npm SDK, for tests. The types that it publishes do not fit what it exports. */
import LatestModule from "@google-cloud/agones-sdk";
import OlderModule from "agones-sdk-1.61";
import { onTestFinished, vi } from "vitest";

const Latest = LatestModule as unknown as typeof LatestModule.default;
const Older = OlderModule as unknown as typeof OlderModule.default;

export type PublishedSdk = InstanceType<typeof Latest>;
type Port = string | number | undefined;

/** A client of the latest release. The caller connects and closes it. */
export const publishedSdk = (grpcPort: Port): PublishedSdk => clientOn(grpcPort, Latest);

/** The player tracking calls, which Agones 1.63 removed from its SDK. */
export function playerTracking(grpcPort: Port): InstanceType<typeof Older>["alpha"] {
  const sdk = clientOn(grpcPort, Older);
  onTestFinished(() => sdk.close());
  return sdk.alpha;
}

function clientOn<T>(grpcPort: Port, Client: new () => T): T {
  vi.stubEnv("AGONES_SDK_GRPC_PORT", String(grpcPort));
  const client = new Client();
  vi.unstubAllEnvs();
  return client;
}
