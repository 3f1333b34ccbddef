/** Runs handler containers inside the agent. They stop with the agent and restart from their saved state. */

import { expandVariables } from "#api/core/variables.ts";
import type { Reader } from "#kube/client.ts";
import type { Clock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import type {
  ContainerEnd,
  ContainerRuntime,
  LiveContainer,
  RecoveredRun,
  StartRequest,
  StartResult,
} from "./container-runtime.ts";
import { containerEnvironment } from "./environment/container-environment.ts";
import { ContainerConfigError, type NodeFacts } from "./environment/downward-api.ts";
import type { HandlerContainer, StartHandlerContainer } from "./handler-container.ts";
import type { PodEvents } from "./pod/pod-events.ts";
import type { StateFolder } from "./state/state-folder.ts";

export interface HandlerRuntimeOptions {
  readonly start: StartHandlerContainer;
  readonly folder: Pick<StateFolder, "loadHandlerState" | "saveHandlerState" | "handlerStates">;
  readonly reader: Pick<Reader, "get">;
  readonly node: NodeFacts;
  readonly events: Pick<PodEvents, "skippedVariables">;
  readonly clock: Clock;
}

export function createHandlerRuntime(options: HandlerRuntimeOptions): ContainerRuntime {
  return {
    start: (request) => start(request, options),
    // Handlers do not outlive the agent, so they resume their current run after an agent restart.
    recover: async (): Promise<RecoveredRun> => ({ kind: "resumes" }),
  };
}

async function start(request: StartRequest, options: HandlerRuntimeOptions): Promise<StartResult> {
  const { pod, container } = request;
  const uid = pod.metadata.uid ?? "";
  const { folder, events, clock } = options;
  const skipped = (message: string) => events.skippedVariables(pod, message);
  try {
    const environment = await containerEnvironment({
      ...options,
      pod,
      container,
      defaults: {},
      overrides: {},
      skipped,
    });
    const handler = await options.start({
      pod,
      container,
      environment,
      args: (container.args ?? []).map((arg) => expandVariables(arg, environment)),
      saved: await folder.loadHandlerState(uid, container.name),
      allSaved: () => folder.handlerStates(container.name),
      save: (state) => folder.saveHandlerState(uid, container.name, state),
    });
    return { kind: "running", container: live(handler, `handler://${uid}/${container.name}/${request.run}`, clock) };
  } catch (error) {
    const reason = error instanceof ContainerConfigError ? "CreateContainerConfigError" : "RunContainerError";
    return { kind: "waiting", reason, message: messageOf(error) };
  }
}

function live(handler: HandlerContainer, id: string, clock: Clock): LiveContainer {
  const { promise: ended, resolve } = Promise.withResolvers<ContainerEnd>();
  let stopping = false;
  const stop = () => {
    if (stopping) return;
    stopping = true;
    const end = (rest: Pick<ContainerEnd, "exitCode" | "reason" | "message">) =>
      resolve({ ...rest, finishedAt: clock.now() });
    handler.stop().then(
      () => end({ exitCode: 0, reason: "Completed" }),
      (error: unknown) => end({ exitCode: 1, reason: "Error", message: String(error) }),
    );
  };
  return {
    id,
    ended,
    stop,
    kill: stop,
    environment: handler.environment,
    probe: (port, path) => handler.probe(port, path),
    reportRun: handler.reportRun,
  };
}
