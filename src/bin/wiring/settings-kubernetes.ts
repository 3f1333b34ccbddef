/** Settings of the programs that run in Kubernetes. */

import { isIP } from "node:net";
import { isLogUrl, LOG_URL_RULE } from "#api/endings/log-link.ts";
import { boolean, duration, integer, number, oneOf, port, text } from "#runtime/config.ts";
import { apiWaitSettings, commonSettings, engineSettings, historySettings } from "./settings-common.ts";
import { gamePodSettings, nodeSdkHost } from "./settings-game-pods.ts";
import { consolidationSettings, taintSettings } from "./settings-nodes.ts";

const NO_EFFECT = "ignored; accepted for compatibility with Agones";

const cloudProduct = {
  "cloud-product": oneOf(["auto", "generic", "gke-autopilot"], {
    default: "auto",
    help: "the Kubernetes cloud product; auto detects it from the cluster's nodes and webhooks",
  }),
};

const listenAddress = {
  "listen-address": {
    ...text({ default: undefined, help: "the address to listen on; all interfaces by default" }),
    kind: "an IP address",
    parse: (value: string) => (isIP(value) ? value : undefined),
  },
};

/** Settings common to all of these programs. */
export const kubernetesSettings = {
  "pod-namespace": text({ default: "agones-system", help: "the namespace that Stadion is installed in" }),
  "http-port": port({ default: 8080, help: "the port for /live, /ready and /metrics" }),
  ...listenAddress,
  kubeconfig: text({
    default: "",
    help: "colon-separated kubeconfig files; uses the Pod's service account by default",
  }),
  "api-server-qps": integer({
    default: 100,
    min: 1,
    help: "sustained requests per second to the API server, for Events and for each API group",
  }),
  "api-server-qps-burst": integer({ default: 200, min: 1, help: "maximum burst of requests to the API server" }),
  ...taintSettings,
  "prometheus-exporter": boolean({ default: true, help: "serve Prometheus metrics at /metrics" }),
  "stackdriver-exporter": boolean({ default: false, help: NO_EFFECT }),
  "stackdriver-labels": text({ default: "", help: NO_EFFECT }),
  "gcp-project-id": text({ default: "", help: NO_EFFECT }),
  "log-dir": text({ default: "", help: NO_EFFECT }),
  "log-size-limit-mb": integer({ default: 10_000, min: 0, help: NO_EFFECT }),
  ...commonSettings,
};

export const CONTROLLER = {
  name: "controller",
  about:
    "Runs the controllers in a Kubernetes cluster. With leader election, any number of replicas can run and one is active.",
  options: {
    "min-port": port({ default: 0, help: "first host port for game servers; required" }),
    "max-port": port({ default: 0, help: "last host port for game servers; required" }),
    "additional-port-ranges": text({ default: "", help: 'named port ranges as JSON, such as {"game":[9000,9100]}' }),
    "num-workers": integer({ default: 64, min: 1, help: "number of workers per controller" }),
    "max-creation-parallelism": integer({
      default: 16,
      min: 1,
      help: "maximum concurrent GameServer creations per GameServerSet",
    }),
    "max-game-server-creations-per-batch": integer({
      default: 64,
      min: 1,
      help: "maximum GameServers that a GameServerSet creates per batch",
    }),
    "max-deletion-parallelism": integer({
      default: 64,
      min: 1,
      help: "maximum concurrent GameServer deletions per GameServerSet",
    }),
    "max-game-server-deletions-per-batch": integer({
      default: 64,
      min: 1,
      help: "maximum GameServers that a GameServerSet deletes per batch",
    }),
    "max-pod-pending-count": integer({
      default: 5000,
      min: 1,
      help: "maximum starting (not yet Ready) GameServers per GameServerSet",
    }),
    ...historySettings,
    "log-url": {
      ...text({
        default: "",
        help: "the template for links to a game's log in a log store; needs the match history",
      }),
      kind: LOG_URL_RULE,
      parse: (value: string) => (isLogUrl(value) ? value : undefined),
    },
    ...consolidationSettings,
    ...gamePodSettings,
    "leader-election": boolean({
      default: false,
      help: "enable leader election; required to run more than one replica",
    }),
    "cert-file": text({ default: "", help: NO_EFFECT }),
    "key-file": text({ default: "", help: NO_EFFECT }),
    "allocation-batch-wait-time": duration({ default: 500, help: NO_EFFECT }),
    ...cloudProduct,
    ...kubernetesSettings,
  },
};

export const EXTENSIONS = {
  name: "extensions",
  about: "Serves the admission webhooks and the allocation API over HTTPS. Any number of replicas can run.",
  options: {
    ...nodeSdkHost,
    "clear-managed-fields": boolean({ default: true, help: "clear the managedFields of fleets' servers and sets" }),
    "webhook-port": port({ default: 8081, help: "the HTTPS port for the admission webhooks and the allocation API" }),
    "cert-file": text({
      default: "/certs/server.crt",
      help: "the server certificate in PEM; reloaded when it changes",
    }),
    "key-file": text({ default: "/certs/server.key", help: "the server certificate's key" }),
    "num-workers": integer({ default: 64, min: 1, help: "maximum concurrent requests to the API server" }),
    "readiness-shutdown-duration": duration({
      default: 0,
      help: "how long to keep serving after a shutdown signal, while the readiness check fails",
    }),
    ...engineSettings,
    ...apiWaitSettings,
    "allocation-batch-wait-time": duration({ default: 500, help: NO_EFFECT }),
    "processor-grpc-address": text({
      default: "",
      help: "the processors' headless Service, with the ProcessorAllocator gate; if empty, no processor is used",
    }),
    "processor-grpc-port": port({ default: 9090, help: "the processors' gRPC port" }),
    "processor-max-batch-size": integer({
      default: 100,
      min: 1,
      help: "maximum requests in one batch to the processor",
    }),
    ...cloudProduct,
    ...kubernetesSettings,
  },
};

export const PING = {
  name: "ping",
  about: "Serves HTTP and UDP endpoints that game clients use to measure their latency to a cluster.",
  options: {
    "http-response": text({ default: "ok", help: "the body of every HTTP response" }),
    "udp-rate-limit": number({
      default: 20,
      help: "maximum UDP replies per second to one sender; a value below 1 disables replies",
    }),
    "http-port": port({ default: 8080, help: "the port for HTTP pings and /live" }),
    "udp-port": port({ default: 8080, help: "the port for UDP pings" }),
    ...listenAddress,
    ...commonSettings,
  },
};
