import { NODE_SDK_PORTS } from "#rules/pod/node-sdk.ts";
import { duration, integer, port, text } from "#runtime/config.ts";
import { commonSettings, listSettings } from "./settings-common.ts";
import { kubernetesSettings } from "./settings-kubernetes.ts";

export const NODE_SDK_SERVER = {
  name: "node-sdk-server",
  about: "The SDK server for all game Pods without a sidecar on one Kubernetes node. It runs as a DaemonSet.",
  options: {
    "node-name": text({ default: "", help: "the node whose games it serves; required" }),
    "pod-uid": text({
      default: "",
      help: "the UID of its own Pod, with which it outlasts the games in a node shutdown",
    }),
    "state-dir": text({
      default: "/var/lib/stadion",
      help: "a folder on the node for acknowledged calls that are not yet written",
    }),
    "grpc-port": port({ default: NODE_SDK_PORTS.grpcPort, help: "the port for gRPC" }),
    "http-port": port({ default: NODE_SDK_PORTS.httpPort, help: "the port for REST" }),
    "health-port": port({ default: 8080, help: "the port for /live, /ready and /metrics" }),
    "max-connections": integer({ default: 64, min: 1, help: "open connections allowed per game" }),
    "calls-per-second": integer({
      default: 100,
      min: 1,
      help: "calls allowed per game, not counting health pings; bursts may be five times as large",
    }),
    "requests-rate-limit": duration({ default: 500, help: "the minimum time between two writes to one GameServer" }),
    "listen-address": kubernetesSettings["listen-address"],
    "prometheus-exporter": kubernetesSettings["prometheus-exporter"],
    kubeconfig: kubernetesSettings.kubeconfig,
    ...listSettings,
    ...commonSettings,
  },
};
