/** The settings of the allocator and the processor. */
import { boolean, duration, integer, port, text } from "#runtime/config.ts";
import { clientPermissionsOption, engineSettings } from "./settings-common.ts";
import { EXTENSIONS, kubernetesSettings } from "./settings-kubernetes.ts";

const { "http-port": healthPort, ...withoutHttpPort } = kubernetesSettings;

const shared = {
  "remote-allocation-timeout": duration({
    default: 10_000,
    help: "timeout of one call to another cluster; a call that takes a tenth of it, and at least 1s, counts as slow",
  }),
  "total-remote-allocation-timeout": duration({
    default: 30_000,
    help: "timeout of all calls to one other cluster, with retries",
  }),
  "allocation-batch-wait-time": EXTENSIONS.options["allocation-batch-wait-time"],
  ...engineSettings,
  "num-workers": integer({ default: 100, min: 1, help: "maximum concurrent requests to the API server" }),
  ...withoutHttpPort,
  "api-server-qps": integer({
    default: 400,
    min: 1,
    help: "sustained requests per second to the API server, for Events and for each API group",
  }),
  "api-server-qps-burst": integer({ default: 500, min: 1, help: "maximum burst of requests to the API server" }),
};

export const ALLOCATOR = {
  name: "allocator",
  about: "Serves game server allocation over gRPC and REST, with mutual TLS or tokens. Any number of replicas can run.",
  options: {
    "http-port": integer({ default: -1, min: -1, max: 65535, help: "the REST port, or -1 for none" }),
    "grpc-port": integer({
      default: -1,
      min: -1,
      max: 65535,
      help: "the gRPC port, or -1 for none; it may equal the REST port",
    }),
    "health-http-port": healthPort,
    "cert-file": text({
      default: "/home/allocator/tls/tls.crt",
      help: "the server certificate in PEM; reloaded when it changes",
    }),
    "key-file": text({ default: "/home/allocator/tls/tls.key", help: "the server certificate's key" }),
    "client-ca-dir": text({
      default: "/home/allocator/client-ca",
      help: "the folder of .crt and .pem files that client certificates must chain to; reloaded when it changes",
    }),
    "disable-mtls": boolean({ default: false, help: "accept clients without a certificate" }),
    "disable-tls": boolean({ default: false, help: "serve plaintext, and so without client certificates" }),
    "allocator-tokens": boolean({ default: false, help: "require a bearer token, or with mTLS a client certificate" }),
    "client-permissions": clientPermissionsOption,
    "behind-tls-proxy": boolean({
      default: false,
      help: "with --disable-tls, accept tokens from any address and not only from loopback",
    }),
    "http-unallocated-status-code": integer({
      default: 429,
      help: "the HTTP status when no server matches; it also sets the gRPC code",
    }),
    "readiness-shutdown-duration": EXTENSIONS.options["readiness-shutdown-duration"],
    "processor-grpc-address": text({
      default: "agones-processor.agones-system.svc.cluster.local",
      help: "the processors' headless Service, with the ProcessorAllocator gate",
    }),
    "processor-grpc-port": EXTENSIONS.options["processor-grpc-port"],
    "processor-max-batch-size": EXTENSIONS.options["processor-max-batch-size"],
    ...shared,
  },
};

export const PROCESSOR = {
  name: "processor",
  about: "Allocates on behalf of all allocator and extensions replicas that have the ProcessorAllocator gate.",
  options: {
    "grpc-port": port({
      default: 9090,
      help: "the port for allocator and extensions replicas; plaintext and unauthenticated",
    }),
    "http-port": healthPort,
    "leader-election": boolean({ default: false, help: "elect one replica, which clients prefer to the others" }),
    "lease-duration": duration({
      default: 15_000,
      help: "how long a standby waits before it replaces a silent leader",
    }),
    "renew-deadline": duration({ default: 10_000, help: "how long a replica leads without renewing its lease" }),
    "retry-period": duration({ default: 2000, help: "the pause between attempts to acquire or renew the lease" }),
    "pull-interval": duration({
      default: 200,
      help: "how often idle clients are asked for requests; only Agones clients wait for this",
    }),
    ...shared,
  },
};
