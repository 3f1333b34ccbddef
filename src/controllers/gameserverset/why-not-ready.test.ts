import { expect, test } from "vitest";
import type { GameServerSpec, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import type { Pod, PodStatus } from "#api/core/pod.ts";
import { heldUpBy, obstacleOf, whyNotReady } from "#rules/gameserver/why-not-ready.ts";
import { trimPod } from "../informers.ts";
import { buildGameServer } from "../testing/fixtures.ts";

const pod = (status: PodStatus): Pod => ({
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name: "a", namespace: "default" },
  spec: { containers: [] },
  status,
});
const container = { name: "game", image: "", imageID: "", ready: false, restartCount: 0 };

test.each<readonly [string, GameServerState, Pod | undefined, string]>([
  ["a server without a Pod", "Creating", undefined, "the server is Creating and no Pod was found"],
  [
    "an unschedulable Pod",
    "Starting",
    pod({
      phase: "Pending",
      conditions: [
        { type: "PodScheduled", status: "False", reason: "Unschedulable", message: "0/1 nodes: no free ports" },
      ],
    }),
    "Pod is unschedulable: 0/1 nodes: no free ports",
  ],
  [
    "an image that cannot be pulled",
    "Scheduled",
    pod({
      phase: "Pending",
      containerStatuses: [{ ...container, state: { waiting: { reason: "ImagePullBackOff" } } }],
    }),
    "container game is waiting: ImagePullBackOff",
  ],
  [
    "a game that failed beside a sidecar",
    "Unhealthy",
    pod({ phase: "Running", containerStatuses: [{ ...container, state: { terminated: { exitCode: 2 } } }] }),
    "container game exited with code 2",
  ],
  [
    "a game that exited before Ready",
    "Shutdown",
    pod({ phase: "Succeeded", containerStatuses: [{ ...container, state: { terminated: { exitCode: 0 } } }] }),
    "container game exited with code 0 before calling Ready: a game must call Ready and keep running",
  ],
  [
    "a game that called Shutdown before Ready",
    "Shutdown",
    undefined,
    "the server was shut down before calling Ready: a game must call Ready and keep running",
  ],
  [
    "an Unhealthy game that exited with code 0",
    "Unhealthy",
    pod({ phase: "Running", containerStatuses: [{ ...container, state: { terminated: { exitCode: 0 } } }] }),
    "container game exited with code 0",
  ],
  ["a Pod that failed", "Unhealthy", pod({ phase: "Failed", message: "evicted" }), "evicted"],
  ["a server in Error", "Error", undefined, "the server is Error; see its events for the cause"],
  [
    "a game that has not called Ready",
    "Scheduled",
    pod({ phase: "Running" }),
    "the game is running but has not called the SDK's Ready()",
  ],
  [
    "any other case by the server's state and the Pod's phase",
    "Starting",
    pod({ phase: "Pending" }),
    "the server is Starting and its Pod is Pending",
  ],
])("describes %s", (_name, state, itsPod, words) => {
  expect(whyNotReady(buildGameServer("a", state), itsPod)).toBe(words);
});

test.each([
  [{ command: ["node", "wrap.mjs", "--ready-on-port", "--", "game"] }, /does not listen on the port/],
  [{ args: ["--ready-on-log=up", "--", "game"] }, /does not print a line/],
  [{ image: "stadion.local/arena:1" }, /Ready\(\).*--ready-on-port/],
])("names the ready condition of the container %j", (container, text) => {
  const server = buildGameServer("a", "Scheduled");
  const template = { spec: { containers: [{ name: "game", ...container }] } };
  expect(whyNotReady({ ...server, spec: { ...server.spec, template } }, pod({ phase: "Running" }))).toMatch(text);
});

test("describes a hung game with its health period, unless health checks are disabled", () => {
  const why = (health: GameServerSpec["health"]) => {
    const server = buildGameServer("a", "Unhealthy");
    return whyNotReady({ ...server, spec: { ...server.spec, health } }, pod({ phase: "Running" }));
  };
  expect(why({ periodSeconds: 4 })).toBe("the game is running but did not call the SDK's Health() every 4 s");
  expect(why({ disabled: true })).toBe("the server is Unhealthy; see its events for the cause");
});

test("suggests the port range setting when no host port is free, except for a Static port", () => {
  const message = "0/1 nodes are available: 1 node(s) didn't have free ports for the requested pod ports.";
  const waiting = pod({
    phase: "Pending",
    conditions: [{ type: "PodScheduled", status: "False", reason: "Unschedulable", message }],
  });
  const words = (portPolicy: "Dynamic" | "Static") => {
    const server = buildGameServer("a", "Starting");
    const ports = [{ name: "default", portPolicy, hostPort: 7000, containerPort: 7654 }];
    return whyNotReady({ ...server, spec: { ...server.spec, ports } }, waiting, "--game-ports");
  };
  expect(words("Dynamic")).toBe(
    "Pod is unschedulable: 0/1 nodes are available: 1 node(s) didn't have free ports for the requested pod ports; use --game-ports to add host ports",
  );
  expect(words("Static")).not.toContain("--game-ports");
});

test("reports a container error that needs a fix as an obstacle, but not a transient wait", () => {
  const server = buildGameServer("a", "Scheduled");
  const waits = (reason: string, message: string) =>
    pod({ phase: "Pending", containerStatuses: [{ ...container, state: { waiting: { reason, message } } }] });
  const unmapped = waits("ErrImagePull", "map it by stadion images add");
  expect(obstacleOf(server, unmapped)).toEqual({
    reason: "ContainersWaiting",
    detail: "container game is waiting: ErrImagePull: map it by stadion images add",
  });
  expect(heldUpBy(unmapped)).toBe("container game is waiting: ErrImagePull: map it by stadion images add");
  for (const reason of ["CreateContainerError", "RunContainerError"])
    expect(obstacleOf(server, waits(reason, "no such file"))?.detail).toBe(
      `container game is waiting: ${reason}: no such file`,
    );
  const starts = waits("ContainerCreating", "");
  expect([obstacleOf(server, starts), heldUpBy(starts), obstacleOf(server, undefined)]).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
});

test.each(["initContainerStatuses", "containerStatuses"] as const)(
  "reports a blocked container other than the game from a cached Pod's %s",
  (field) => {
    const server = buildGameServer("a", "Scheduled");
    const waiting = (name: string, reason: string) => ({ ...container, name, state: { waiting: { reason } } });
    const cached = (reason: string) =>
      trimPod(pod({ phase: "Pending", [field]: [waiting("logs", "PodInitializing"), waiting("maps", reason)] }));
    const message = "container maps is waiting: ImagePullBackOff";
    expect(obstacleOf(server, cached("ImagePullBackOff"))).toEqual({ reason: "ContainersWaiting", detail: message });
    expect(heldUpBy(cached("ImagePullBackOff"))).toBe(message);
    expect(whyNotReady(server, cached("CrashLoopBackOff"))).toBe("container maps is waiting: CrashLoopBackOff");
    expect(cached("ContainerCreating").status).not.toHaveProperty(field);
  },
);

test("reports why the Pod of a server in Error was rejected", () => {
  const server = buildGameServer("a", "Error");
  const metadata = { ...server.metadata, annotations: { "stadion.dev/error-message": "exceeded quota: games" } };
  expect(whyNotReady({ ...server, metadata }, undefined)).toBe("exceeded quota: games");
});
