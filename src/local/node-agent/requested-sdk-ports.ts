/** Serves the SDK on the ports that a manifest asks for, while they are free. Other servers get ports from `--sdk-ports`. */
import { GRPC_PORT_ENV, HTTP_PORT_ENV } from "#api/agones/constants.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import { warnPodAndOwner } from "#local-kube/node/pod/pod-events.ts";
import type { SdkServer, SdkServerContext } from "#sdkserver/shared-server.ts";

/** Admission fills the default ports into every GameServer, so asking for them takes this Pod annotation. */
const DEFAULT_PORTS_ANNOTATION = "stadion.dev/default-sdk-ports";

const PORTS = [
  { field: "grpcPort", flag: "--grpc-port=", variable: GRPC_PORT_ENV, standard: 9357 },
  { field: "httpPort", flag: "--http-port=", variable: HTTP_PORT_ENV, standard: 9358 },
] as const;

type Start = (context: SdkServerContext) => Promise<SdkServer>;

export function withRequestedPorts(start: Start, recorder: EventRecorder): Start {
  return async (context) => {
    const { pod, args, saved } = context;
    const wantsDefaults = pod.metadata.annotations?.[DEFAULT_PORTS_ANNOTATION] === "true";
    const requested = PORTS.flatMap(({ field, flag, variable, standard }) => {
      const port = Number(args.find((arg) => arg.startsWith(flag))?.slice(flag.length) ?? standard);
      return port !== standard || wantsDefaults ? [{ field, variable, port }] : [];
    });
    const server = await start({
      ...context,
      preferredPorts: Object.fromEntries(requested.map(({ field, port }) => [field, port])),
    });
    for (const { field, variable, port } of saved ? [] : requested) {
      if (server.environment[variable] === String(port)) continue;
      warnPodAndOwner(
        recorder,
        pod,
        "SdkPortUnavailable",
        `sdkServer.${field} ${port} is not available, so the SDK server listens on another port. Make the game read ${variable}, or run one such server at a time.`,
      );
    }
    return server;
  };
}
