/** Runs one probe or lifecycle hook against a container on this node. */
import { request as httpRequest } from "node:http";
import { request as httpsRequest } from "node:https";
import { connect } from "node:net";
import type { Container, ContainerPort, LifecycleHandler, Probe } from "#api/core/pod.ts";
import type { IntOrString } from "#api/meta/int-or-string.ts";
import type { Clock } from "#runtime/clock.ts";
import type { ExecCommand, LiveContainer } from "../container-runtime.ts";
import type { ProbeResult } from "./probes.ts";

export interface ProbeTarget {
  readonly container: Container;
  /** The ports of all containers of the Pod, which share one network on Kubernetes. */
  readonly podPorts?: readonly ContainerPort[];
  readonly exec?: ExecCommand;
  /** Called when a command is skipped because it cannot run on this machine. */
  readonly skipped?: (why: string) => void;
  /** The pod's running handler containers. */
  readonly handlers: readonly { readonly container: Container; readonly live: LiveContainer }[];
  /** Where the pod's processes listen. */
  readonly address: string;
  readonly clock: Clock;
}

const healthy: ProbeResult = { ok: true, message: "" };
const failure = (message: string): ProbeResult => ({ ok: false, message });

/**
 * Never rejects. A handler container serves HTTP probes on its ports, whichever container declares them. Paths it does
 * not know, and all other probes, go to the host port mapped to the container port.
 */
export async function attemptProbe(probe: Probe, target: ProbeTarget): Promise<ProbeResult> {
  const seconds = Math.max(1, probe.timeoutSeconds ?? 1);
  const expired = new AbortController();
  const cancel = target.clock.after(seconds * 1000, () => expired.abort());
  try {
    if (probe.exec) return await attemptExec(probe.exec, target, { expand: true, signal: expired.signal });
    if (probe.httpGet) return await attemptHttp(probe.httpGet, target, expired.signal);
    if (probe.tcpSocket) {
      const { host = target.address, port } = probe.tcpSocket;
      await connectTo(host, hostPort(port, target), expired.signal);
    }
    return healthy;
  } catch (error) {
    return failure(expired.signal.aborted ? `timed out after ${seconds} s` : (error as Error).message);
  } finally {
    cancel();
  }
}

/** Never rejects. As in the kubelet, a hook has no timeout of its own, and any HTTP status counts as success. */
export async function runHook(hook: LifecycleHandler, target: ProbeTarget, signal: AbortSignal): Promise<ProbeResult> {
  try {
    if (hook.exec) return await attemptExec(hook.exec, target, { expand: false, signal });
    if (hook.httpGet) await attemptHttp(hook.httpGet, target, signal);
    if (hook.sleep) await target.clock.sleep(Number(hook.sleep.seconds) * 1000, signal);
    return healthy;
  } catch (error) {
    return failure((error as Error).message);
  }
}

const COMMAND_NOT_FOUND = 127;

/** A command that exists only inside the image says nothing about the game's health, so it must not stop the game. */
async function attemptExec(
  { command = [] }: NonNullable<Probe["exec"]>,
  { exec, skipped }: ProbeTarget,
  options: Parameters<ExecCommand>[1],
): Promise<ProbeResult> {
  if (!exec) return healthy;
  const { exitCode, output } = await exec(command, options).catch((error: Error) => ({
    exitCode: COMMAND_NOT_FOUND,
    output: error.message,
  }));
  options.signal.throwIfAborted();
  if (exitCode === COMMAND_NOT_FOUND) skipped?.(output.trim());
  else if (exitCode !== 0) return failure(`command exited with code ${exitCode}${output && `: ${output.trim()}`}`);
  return healthy;
}

async function attemptHttp(
  get: NonNullable<Probe["httpGet"]>,
  target: ProbeTarget,
  signal: AbortSignal,
): Promise<ProbeResult> {
  const { path = "/", host = target.address } = get;
  const port = portNumber(get.port, target.container);
  const handler = target.handlers.find(({ container }) => portsOf(container).has(port))?.live;
  const handled = get.host === undefined ? await handler?.probe?.(port, path) : undefined;
  const status =
    handled && handled.status !== 404
      ? handled.status
      : await statusOf({ ...get, path, host, port: hostPort(get.port, target) }, signal);
  return status >= 200 && status < 400 ? healthy : failure(`HTTP probe failed with statuscode: ${status}`);
}

/** The ports of a handler container: those it declares and those that its own probes name. */
function portsOf(container: Container): ReadonlySet<number> {
  const probes = [container.livenessProbe, container.readinessProbe, container.startupProbe];
  return new Set([
    ...(container.ports ?? []).map(({ containerPort }) => containerPort),
    ...probes.map((probe) => probe?.httpGet?.port).filter((port) => typeof port === "number"),
  ]);
}

function portNumber(port: IntOrString, { ports = [] }: Container): number {
  if (typeof port === "number") return port;
  const named = ports.find(({ name }) => name === port);
  if (!named) throw new Error(`the container has no port named "${port}"`);
  return named.containerPort;
}

/** A process listens on the host port that was assigned for its container port. */
function hostPort(port: IntOrString, { container, podPorts = [] }: ProbeTarget): number {
  const number = portNumber(port, container);
  const mapped = [...(container.ports ?? []), ...podPorts].filter(
    (each) => each.containerPort === number && each.hostPort,
  );
  return (mapped.find(({ protocol = "TCP" }) => protocol === "TCP") ?? mapped[0])?.hostPort ?? number;
}

function statusOf(
  { scheme, host, port, path, httpHeaders = [] }: NonNullable<Probe["httpGet"]> & { host: string },
  signal: AbortSignal,
): Promise<number> {
  const headers = Object.fromEntries(httpHeaders.map(({ name, value }) => [name, value]));
  const options = { host, port, path, headers, agent: false, signal };
  return new Promise((resolve, reject) => {
    // Like the kubelet, skip certificate verification: a probe checks only that the process responds.
    const request = scheme === "HTTPS" ? httpsRequest({ ...options, rejectUnauthorized: false }) : httpRequest(options);
    request.once("error", reject);
    request.once("response", (response) => {
      response.on("error", () => {});
      response.destroy();
      resolve(response.statusCode ?? 0);
    });
    request.end();
  });
}

function connectTo(host: string, port: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port, signal });
    socket.once("error", reject);
    socket.once("connect", () => {
      socket.destroy();
      resolve();
    });
  });
}
