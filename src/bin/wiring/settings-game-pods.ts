/** Controller settings that shape the Pods of game servers. */
import { boolean, duration, integer, jsonObject, quantity, text } from "#runtime/config.ts";
import { listSettings } from "./settings-common.ts";
import { SIDECAR_IMAGE, version } from "./version.ts";

const sidecarQuantity = (what: string) =>
  quantity({ default: undefined, help: `${what} of the SDK server's container; none by default` });

export const nodeSdkHost = {
  "node-sdk-host": text({
    default: "",
    help: "the DNS name or IP address of the node SDK server's Service; empty if it is not installed",
  }),
};

export const gamePodSettings = {
  ...nodeSdkHost,
  ...listSettings,
  "sidecar-image": text({ default: SIDECAR_IMAGE, help: "the image of the SDK server's container" }),
  "sidecar-cpu-request": sidecarQuantity("the CPU request"),
  "sidecar-cpu-limit": sidecarQuantity("the CPU limit"),
  "sidecar-memory-request": sidecarQuantity("the memory request"),
  "sidecar-memory-limit": sidecarQuantity("the memory limit"),
  "sidecar-run-as-user": integer({ default: 1000, min: 0, help: "the user that the SDK server's container runs as" }),
  "sidecar-security-context": jsonObject({
    help: "the security context of the SDK server's container; replaces the default and --sidecar-run-as-user unless empty",
  }),
  "sidecar-requests-rate-limit": duration({
    default: 500,
    help: "the minimum time between two GameServer updates by an SDK server",
  }),
  "always-pull-sidecar": boolean({ default: false, help: "always pull the images of the SDK server and the runner" }),
  "runner-image": text({
    default: `localhost/stadion-runner:${version}`,
    help: "the image of the init container that adds the runner to a server with spec.reuse",
  }),
  "record-output": boolean({
    default: true,
    help: "copy a failed game's last output into its Pod's status and its GameServerRecord",
  }),
  "sdk-service-account": text({
    default: "agones-sdk",
    help: "the service account for Pods whose template does not set one",
  }),
};
