/** The Events that a node records about its Pods, with the kubelet's reasons where it has one. */
import type { EventType } from "#api/core/event.ts";
import type { Pod } from "#api/core/pod.ts";
import { PORT_TAKEN } from "#api/core/supervision.ts";
import { controllerOf } from "#api/meta/object.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";

type Write = (pod: Pod, message: string) => void;

export interface PodEvents {
  readonly started: Write;
  /** A container is waiting for something, such as an image mapping or a Secret. */
  readonly cannotStart: Write;
  /** A container exited with an error. */
  readonly failed: Write;
  readonly backOff: Write;
  readonly killing: Write;
  readonly unhealthy: Write;
  readonly hookFailed: Readonly<Record<"postStart" | "preStop", Write>>;
  /** The manifest names a command or folder that this machine does not have. */
  readonly missingPath: Write;
  /** The port that makes a game ready is taken, or cannot be checked. */
  readonly notListening: Write;
  /** Another program had a port of a container when its process started. */
  readonly portTaken: Write;
  /** A game got its stop signal here, but would not on Kubernetes. */
  readonly signalNotPassedOn: Write;
  readonly aboveMemoryLimit: Write;
  /** Keys under `envFrom` are not valid variable names. */
  readonly skippedVariables: Write;
}

export function createPodEvents(recorder: EventRecorder): PodEvents {
  const write =
    (type: EventType, reason: string): Write =>
    (pod, message) =>
      recorder.event(pod, type, reason, message);
  const warnOwner =
    (reason: string): Write =>
    (pod, message) =>
      warnPodAndOwner(recorder, pod, reason, message);
  return {
    started: write("Normal", "Started"),
    cannotStart: warnOwner("Failed"),
    failed: write("Warning", "Failed"),
    backOff: write("Warning", "BackOff"),
    killing: write("Normal", "Killing"),
    unhealthy: write("Warning", "Unhealthy"),
    hookFailed: { postStart: warnOwner("FailedPostStartHook"), preStop: warnOwner("FailedPreStopHook") },
    missingPath: warnOwner("PathNotFound"),
    notListening: warnOwner("PortNotListening"),
    portTaken: warnOwner(PORT_TAKEN),
    signalNotPassedOn: warnOwner("SignalNotPassedOn"),
    aboveMemoryLimit: warnOwner("AboveMemoryLimit"),
    skippedVariables: warnOwner("InvalidEnvironmentVariableNames"),
  };
}

/** A problem with the manifest also goes to the Pod's controller, which is the object that users look at. */
export function warnPodAndOwner(recorder: EventRecorder, pod: Pod, reason: string, message: string): void {
  recorder.event(pod, "Warning", reason, message);
  const owner = controllerOf(pod);
  if (!owner) return;
  const { apiVersion, kind, name, uid } = owner;
  const metadata = { namespace: pod.metadata.namespace, name, uid };
  recorder.event({ apiVersion, kind, metadata }, "Warning", reason, message);
}
