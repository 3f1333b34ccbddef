/** Settings of the local cluster's programs. */

import { isIP } from "node:net";
import { SDK_PORTS } from "#api/stadion/port-range.ts";
import { DEFAULT_ALLOCATOR_PORT, DEFAULT_METRICS_PORT, PREFER_DEFAULT_PORT } from "#local/service-endpoints.ts";
import { ALLOCATOR_HOSTS_HELP, ALLOWED_HOSTS_HELP, allowedHostsOption } from "#net/http/allowed-hosts.ts";
import { boolean, integer, port, quantity, text } from "#runtime/config.ts";
import { clientPermissionsOption, commonSettings, historySettings } from "./settings-common.ts";

const servicePort = (service: string, usual: number) =>
  integer({
    default: PREFER_DEFAULT_PORT,
    min: -1,
    max: 65535,
    help: `the port for ${service}; 0 chooses one, and -1 uses ${usual} if it is free`,
  });

export const CONTROL_PLANE = {
  name: "control-plane",
  about:
    "The control plane of a cluster on one machine: API server, store, scheduler, garbage collector, controllers, allocation.",
  options: {
    "data-dir": text({ default: ".stadion", help: "the cluster's data folder" }),
    "api-port": port({
      default: 8643,
      help: "the API port on loopback; 0 reuses the previous port if it is free, or picks another",
    }),
    "allocator-port": servicePort("the allocator service", DEFAULT_ALLOCATOR_PORT),
    "allocator-address": {
      ...text({ default: "127.0.0.1", help: "the address of the allocator service; any but loopback turns on mTLS" }),
      kind: "an IP address",
      parse: (value: string) => (isIP(value) ? value : undefined),
    },
    "allocator-mtls": boolean({ default: false, help: "use mTLS on loopback too" }),
    "allocator-tokens": boolean({ default: false, help: "require a bearer token, or with mTLS a client certificate" }),
    "allocator-allowed-hosts": allowedHostsOption(ALLOCATOR_HOSTS_HELP),
    "allocator-client-permissions": clientPermissionsOption,
    "allocator-name": text({ default: "", help: "another name or address for the allocator's certificate" }),
    "metrics-port": servicePort("/metrics on loopback", DEFAULT_METRICS_PORT),
    "min-port": port({ default: 7000, help: "first host port for game servers" }),
    "max-port": port({ default: 8000, help: "last host port for game servers" }),
    "quick-start": text({ default: undefined, help: "the manifest of a fleet to create at startup" }),
    "num-workers": integer({ default: 64, min: 1, help: "number of workers per controller" }),
    tracing: boolean({ default: false, help: "export spans to the endpoint in OTEL_EXPORTER_OTLP_ENDPOINT" }),
    ...historySettings,
    ...commonSettings,
  },
};

export const NODE_AGENT = {
  name: "node-agent",
  about: "The node agent: runs game servers as processes and hosts their SDK servers.",
  options: {
    "data-dir": text({ default: ".stadion", help: "the cluster's data folder" }),
    "node-name": text({ default: undefined, help: "the node name; by default the previous one, or the host name" }),
    "node-address": text({
      default: undefined,
      help: "a LAN or public address of this machine, or its host name, for game traffic",
    }),
    "node-cpu": quantity({
      default: undefined,
      help: "total CPU that Pods can request; all of the machine's by default",
    }),
    "node-memory": quantity({
      default: undefined,
      help: "total memory that Pods can request; all of the machine's by default",
    }),
    "min-sdk-port": port({ default: SDK_PORTS.first, help: "first port on loopback for SDK servers" }),
    "max-sdk-port": port({ default: SDK_PORTS.last, help: "last port on loopback for SDK servers" }),
    "sdk-allowed-hosts": allowedHostsOption(ALLOWED_HOSTS_HELP),
    "stop-with-parent": boolean({
      default: false,
      help: "stop the game servers and exit when the IPC channel to the parent process closes",
    }),
    ...commonSettings,
  },
};
