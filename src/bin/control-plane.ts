/** The control plane of a local cluster. */

import { runControlPlane } from "#local/control-plane/control-plane.ts";
import { notifySupervisor } from "#local/supervisor/control-plane-message.ts";
import { StoreError } from "#local-kube/store/store.ts";
import type { Config } from "#runtime/config.ts";
import { createLogger } from "#runtime/logger.ts";
import { unpatchedNodeWarning } from "#runtime/unpatched-node.ts";
import { isSettingError, runProgram } from "./wiring/program.ts";
import { CONTROL_PLANE } from "./wiring/settings-one-machine.ts";
import { SIDECAR_IMAGE, version } from "./wiring/version.ts";

function main(config: Config<typeof CONTROL_PLANE.options>): Promise<void> {
  const log = createLogger({ source: "control-plane", level: config.logLevel });
  void unpatchedNodeWarning.then((message) => notifySupervisor({ type: "warning", message }));
  const stop = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP", "disconnect"] as const) process.once(signal, () => stop.abort());
  return runControlPlane(
    { ...config, version, sidecarImage: SIDECAR_IMAGE, notify: notifySupervisor, log },
    stop.signal,
  );
}

/** Reports errors that a restart cannot fix. After any other, the supervisor tries again. */
function failed(error: unknown): void {
  const isPermanent = isSettingError(error) || (error instanceof StoreError && error.code !== "StoreWriteFailed");
  if (!isPermanent) return;
  notifySupervisor({ type: "refused", message: error.message });
  process.exitCode = 78;
}

runProgram(CONTROL_PLANE, main, failed);
