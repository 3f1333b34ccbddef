/** The node SDK server in a test cluster. These helpers also work from outside the cluster's network. */
import assert from "node:assert/strict";
import { joinHostPort } from "#api/agones/gameserver/address.ts";
import type { Pod } from "#api/core/pod.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { SDK_SERVER_KEY } from "#rules/pod/node-sdk.ts";
import { SYSTEM } from "./cluster.ts";
import { retry, run } from "./commands.ts";
import { fleet } from "./games.ts";
import type { Sandbox } from "./sandbox.ts";

export const DAEMON = "stadion-node-sdk-server";
export const NODE_SDK_VALUES =
  "stadion.nodeSdkServer.enabled=true,agones.ping.install=false,agones.allocator.install=false";

export const kubectl = (sandbox: Sandbox, args: readonly string[], input?: object): Promise<string> =>
  run(sandbox.inNetwork(["kubectl", ...args]), JSON.stringify(input));

export type SdkServerMode = "node" | "node-localhost" | "sidecar";

/** The example fleet with the given kind of SDK server. */
export function fleetWith(mode: SdkServerMode, name: string, replicas: number, spec: JsonObject = {}): JsonObject {
  const base = fleet(name, replicas, spec);
  const template = (base.spec as JsonObject).template as JsonObject;
  return {
    ...base,
    spec: { replicas, template: { ...template, metadata: { annotations: { [SDK_SERVER_KEY]: mode } } } },
  };
}

/** Waits until the DaemonSet's only Pod is ready. */
export function daemonPod(sandbox: Sandbox): Promise<Pod> {
  return retry(async () => {
    const list = await kubectl(sandbox, [
      "get",
      "pods",
      `--namespace=${SYSTEM}`,
      "--selector=agones.dev/role=node-sdk-server",
      "--output=json",
    ]);
    const pod: Pod = JSON.parse(list).items[0];
    assert(pod.status?.containerStatuses?.[0]?.ready && !pod.metadata.deletionTimestamp, JSON.stringify(pod.status));
    return pod;
  });
}

/** Sends SIGKILL to the server. Unless its Pod is deleted too, the kubelet restarts it at the same address. */
export async function killDaemon(sandbox: Sandbox, { deletePod = false } = {}): Promise<void> {
  const pod = await daemonPod(sandbox);
  sandbox.ctr("tasks", "kill", "--signal=KILL", containerId(pod));
  const target = [`pod/${pod.metadata.name}`, `--namespace=${SYSTEM}`];
  if (deletePod) await kubectl(sandbox, ["delete", ...target]);
  else await retry(() => assert.doesNotMatch(sandbox.ctr("tasks", "list"), new RegExp(`${containerId(pod)}.*RUNNING`)));
}

/** The anonymous memory, in MB, of each process of the cluster whose command line matches. */
export function anonymousMemory(sandbox: Sandbox, pattern: string): number[] {
  const pids = sandbox.exec("pgrep", "--full", pattern).trim().split("\n");
  const statuses = sandbox.exec("cat", ...pids.map((pid) => `/proc/${pid}/status`));
  return [...statuses.matchAll(/^RssAnon:\s+(\d+)/gm)].map(([, kilobytes]) => Number(kilobytes) / 1024);
}

/** A command prefix that runs a program of this machine with the Pod's IP address. */
export function inPodNetwork(sandbox: Sandbox, pod: Pod): [string, string] {
  const pid = new RegExp(`^${containerId(pod)} +(\\d+)`, "m").exec(sandbox.ctr("tasks", "list"))?.[1];
  assert(pid, `Pod ${pod.metadata.name} is not running`);
  return ["nsenter", `--net=/proc/${sandbox.pid}/root/proc/${pid}/ns/net`];
}

/** Returns the body of `GET /gameserver` as seen from a network, such as a Pod's. */
export async function getGameServerFrom(prefix: readonly string[], host: string): Promise<unknown> {
  const script = "fetch(process.argv[1]).then((response) => response.text()).then(console.log)";
  return JSON.parse(
    await run([...prefix, process.execPath, "--eval", script, `http://${joinHostPort(host, 9358)}/gameserver`]),
  );
}

const containerId = ({ status }: Pod): string =>
  status?.containerStatuses?.[0]?.containerID?.replace("containerd://", "") ?? "none";
