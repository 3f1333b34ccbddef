import { describe, expect, test } from "vitest";
import { generic } from "#api/agones/cloud-product/generic.ts";
import { gkeAutopilot } from "#api/agones/cloud-product/gke-autopilot.ts";
import { GAMESERVER_STATES, type GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { isBeforeReady, isTerminal } from "#api/agones/gameserver/predicates.ts";
import type { ContainerState, ContainerStatus, Pod, PodStatus, RestartPolicy } from "#api/core/pod.ts";
import type { ObjectMeta } from "#api/meta/object.ts";
import { trimPod } from "../informers.ts";
import { buildGameServer } from "../testing/fixtures.ts";
import { decideHealth, decideSucceeded } from "./decide-health.ts";
import type { PodVerdict } from "./decide-pod-health.ts";
import type { PodRules } from "./decide-step.ts";

const on: PodRules = { gates: { SidecarContainers: true }, product: generic };
const off: PodRules = { gates: { SidecarContainers: false }, product: generic };
const READY_CONTAINER = "agones.dev/ready-container-id";

const pod = (
  status: PodStatus = { phase: "Running" },
  metadata: ObjectMeta = {},
  restartPolicy?: RestartPolicy,
): Pod => ({
  apiVersion: "v1",
  kind: "Pod",
  metadata: {
    name: "s",
    namespace: "default",
    labels: { "agones.dev/role": "gameserver" },
    ownerReferences: [{ apiVersion: "agones.dev/v1", kind: "GameServer", name: "s", uid: "uid-s", controller: true }],
    ...metadata,
    annotations: { "agones.dev/container": "game", ...metadata.annotations },
  },
  spec: { containers: [], nodeName: "n1", ...(restartPolicy && { restartPolicy }) },
  status,
});
const server = (state: GameServerState, metadata: ObjectMeta = {}) =>
  buildGameServer("s", state, { status: { state }, metadata: { name: "s", uid: "uid-s", ...metadata } });
/** The Pod of an earlier server with the same name. */
const leftoverPod = (status: PodStatus): Pod =>
  pod(status, {
    ownerReferences: [{ apiVersion: "agones.dev/v1", kind: "GameServer", name: "s", uid: "older", controller: true }],
  });
const game = (state: ContainerState, containerID = "c1", lastState?: ContainerState): ContainerStatus => ({
  name: "game",
  image: "",
  imageID: "",
  ready: true,
  restartCount: 0,
  containerID,
  state,
  ...(lastState && { lastState }),
});
const ended = (exitCode: number, message?: string): ContainerState => ({
  terminated: { exitCode, ...(message && { message }) },
});
const withGame = (status: ContainerStatus, metadata: ObjectMeta = {}, restartPolicy?: RestartPolicy): Pod =>
  pod({ phase: "Running", containerStatuses: [status] }, metadata, restartPolicy);
const health = (gameServer: ReturnType<typeof server>, of: Pod | undefined, rules = on) =>
  decideHealth({ gameServer, pod: of, node: undefined }, rules);
const succeeded = (gameServer: ReturnType<typeof server>, of: Pod) =>
  decideSucceeded({ gameServer, pod: of, node: undefined }, on);
const stateOf = (verdict: PodVerdict) => verdict?.gameServer.status?.state;
const deleting = { deletionTimestamp: "2030-01-01T00:00:00Z" };

const living = GAMESERVER_STATES.filter((state) => !isTerminal(server(state)));
const settled = GAMESERVER_STATES.filter((state) => isTerminal(server(state)));
const beforeReady = living.filter((state) => isBeforeReady(server(state)));
const afterReady = living.filter((state) => !isBeforeReady(server(state)));

describe.each([
  ["with sidecar containers", on],
  ["without sidecar containers", off],
])("health %s", (_, rules) => {
  test.each(living)("a failed Pod makes a server in %s Unhealthy", (state) => {
    const verdict = health(server(state), pod({ phase: "Failed" }), rules);
    expect(stateOf(verdict)).toBe("Unhealthy");
    expect(verdict?.note).toEqual({ type: "Warning", reason: "Unhealthy", message: "Issue with Gameserver pod" });
  });

  test("the event gives the reason for the Pod's failure", () => {
    const failed = pod({ phase: "Failed", message: "container game exited with code 7" });
    const message = "Issue with Gameserver pod: container game exited with code 7";
    expect(health(server("Ready"), failed, rules)?.note.message).toBe(message);
  });

  test.each(living)("an evicted Pod makes a server in %s Unhealthy", (state) => {
    expect(stateOf(health(server(state), pod({ phase: "Running", reason: "Evicted" }), rules))).toBe("Unhealthy");
  });

  test.each(settled)("a server in %s stays as it is", (state) => {
    expect(health(server(state), pod({ phase: "Failed" }), rules)).toBeUndefined();
  });

  test("a terminating Pod makes a Ready server Unhealthy at once, but not an Allocated or Reserved one", () => {
    const leaving = pod({ phase: "Running" }, deleting);
    expect(stateOf(health(server("Ready"), leaving, rules))).toBe("Unhealthy");
    expect(health(server("Allocated"), leaving, rules)).toBeUndefined();
    expect(health(server("Reserved"), leaving, rules)).toBeUndefined();
  });

  test("the Pod of an earlier server with the same name is ignored", () => {
    expect(health(server("Creating"), leftoverPod({ phase: "Failed" }), rules)).toBeUndefined();
  });

  test("a healthy Pod, an absent Pod and a Pod without the gameserver role change nothing", () => {
    expect(health(server("Ready"), pod(), rules)).toBeUndefined();
    expect(health(server("Ready"), undefined, rules)).toBeUndefined();
    expect(health(server("Ready"), pod({ phase: "Failed" }, { labels: {} }), rules)).toBeUndefined();
  });
});

describe("with sidecar containers", () => {
  const waitsForPorts = pod({
    phase: "Pending",
    conditions: [
      { type: "PodScheduled", status: "False", reason: "Unschedulable", message: "node(s) didn't have free ports" },
    ],
  });

  test("a Pod that waits for free ports does not make its server Unhealthy", () => {
    expect(health(server("Starting"), waitsForPorts, on)).toBeUndefined();
  });

  test.each(living)("a game that failed while other containers run makes a server in %s Unhealthy", (state) => {
    const verdict = health(server(state), withGame(game(ended(3, "out of memory")), {}, "Never"), on);
    expect([stateOf(verdict), verdict?.note.message]).toEqual([
      "Unhealthy",
      "Issue with Gameserver pod: container game exited with code 3: out of memory",
    ]);
  });

  test.each(["Always", "OnFailure"] as const)(
    "a crash with restartPolicy %s does not make the server Unhealthy",
    (policy) => {
      expect(health(server("Ready"), withGame(game(ended(3)), {}, policy), on)).toBeUndefined();
      expect(health(server("Ready"), withGame(game({ running: {} }, "c2", ended(3)), {}, policy), on)).toBeUndefined();
    },
  );

  const restartOn = (operator: "In" | "NotIn") =>
    ({
      restartPolicy: "Never",
      restartPolicyRules: [{ action: "Restart", exitCodes: { operator, values: [42] } }],
    }) as const;

  test.each([
    ["Never", { restartPolicy: "Always" }, 0, undefined],
    ["Never", { restartPolicy: "OnFailure" }, 3, undefined],
    ["Never", { restartPolicy: "OnFailure" }, 0, "Shutdown"],
    ["Always", { restartPolicy: "Never" }, 3, "Unhealthy"],
    ["Never", restartOn("In"), 42, undefined],
    ["Never", restartOn("In"), 3, "Unhealthy"],
    ["Never", restartOn("NotIn"), 42, "Unhealthy"],
    ["Never", restartOn("NotIn"), 0, undefined],
  ] as const)("with the Pod's policy %s and the container's %j, exit code %i gives %s", (policy, own, code, state) => {
    const exited = withGame(game(ended(code)), {}, policy);
    const cached = trimPod({ ...exited, spec: { ...exited.spec, containers: [{ name: "game", ...own }] } });
    expect(stateOf(health(server("Allocated"), cached, on) ?? succeeded(server("Allocated"), cached))).toBe(state);
  });

  test("a game that is stopped to restart all containers stays as it is", () => {
    const exited = withGame(game(ended(137)), {}, "Never");
    const conditions = [{ type: "AllContainersRestarting", status: "True" }] as const;
    expect(
      health(server("Ready"), trimPod({ ...exited, status: { ...exited.status, conditions } }), on),
    ).toBeUndefined();
  });

  test("the exit of another container is ignored", () => {
    expect(health(server("Ready"), withGame({ ...game(ended(3)), name: "logs" }, {}, "Never"), on)).toBeUndefined();
  });

  test.each(["Never", "OnFailure"] as const)(
    "a game that exits with code 0 while other containers run (%s) shuts its server down",
    (policy) => {
      const over = withGame(game(ended(0)), {}, policy);
      const verdict = succeeded(server("Allocated"), over);
      expect(verdict?.note).toEqual({ type: "Normal", reason: "Shutdown", message: "Container game has exited" });
      expect(stateOf(verdict)).toBe("Shutdown");
      expect(health(server("Allocated"), over, on)).toBeUndefined();
    },
  );

  test("an exit does not shut the server down if the game restarts or failed, or the Pod is terminating", () => {
    expect(succeeded(server("Ready"), withGame(game(ended(0)), {}, "Always"))).toBeUndefined();
    expect(succeeded(server("Ready"), withGame(game(ended(1)), {}, "Never"))).toBeUndefined();
    expect(succeeded(server("Ready"), withGame(game(ended(0)), deleting, "Never"))).toBeUndefined();
  });

  test("a Pod that succeeded shuts its server down", () => {
    const verdict = succeeded(server("Allocated"), pod({ phase: "Succeeded" }));
    expect([stateOf(verdict), verdict?.note.message]).toEqual(["Shutdown", "Pod is in Succeeded state"]);
  });

  test("a succeeded Pod is ignored if it is terminating, belongs to an earlier server, or the server is Shutdown", () => {
    expect(succeeded(server("Shutdown"), pod({ phase: "Succeeded" }))).toBeUndefined();
    expect(succeeded(server("Ready"), pod({ phase: "Succeeded" }, deleting))).toBeUndefined();
    expect(succeeded(server("Ready"), leftoverPod({ phase: "Succeeded" }))).toBeUndefined();
  });
});

describe("without sidecar containers", () => {
  const mark = (id: string) => ({ annotations: { [READY_CONTAINER]: id } });

  test.each(living)(
    "a Pod without free ports makes a server in %s Unhealthy with the scheduler's message, except on Autopilot",
    (state) => {
      const message = "0/3 nodes are available: 3 node(s) didn't have free ports for the requested pod ports.";
      const conditions = [{ type: "PodScheduled", status: "False" as const, reason: "Unschedulable", message }];
      const verdict = health(server(state), pod({ phase: "Pending", conditions }), off);
      expect([stateOf(verdict), verdict?.note.message]).toEqual(["Unhealthy", `Issue with Gameserver pod: ${message}`]);
      const onAutopilot = { ...off, product: gkeAutopilot };
      expect(health(server(state), pod({ phase: "Pending", conditions }), onAutopilot)).toBeUndefined();
    },
  );

  test("a Pod that is unschedulable for another reason does not make its server Unhealthy", () => {
    const conditions = [
      { type: "PodScheduled", status: "False" as const, reason: "Unschedulable", message: "Insufficient cpu" },
    ];
    expect(health(server("Starting"), pod({ phase: "Pending", conditions }), off)).toBeUndefined();
  });

  test.each(beforeReady)("a crash in %s is tolerated if the container restarts", (state) => {
    expect(health(server(state), withGame(game(ended(1)), {}, "Always"), off)).toBeUndefined();
    expect(health(server(state), withGame(game({ running: {} }, "c2", ended(1)), {}, "Always"), off)).toBeUndefined();
  });

  test.each(beforeReady)("an exit in %s makes the server Unhealthy if the container does not restart", (state) => {
    expect(stateOf(health(server(state), withGame(game(ended(1)), {}, "Never"), off))).toBe("Unhealthy");
    expect(stateOf(health(server(state), pod({ phase: "Succeeded" }), off))).toBe("Unhealthy");
  });

  test.each(afterReady)("a game that exits with any code while its server is %s makes it Unhealthy", (state) => {
    for (const exitCode of [0, 1]) {
      const crashed = withGame(game(ended(exitCode)), mark("c1"), "Always");
      expect(stateOf(health(server(state, mark("c1")), crashed, off))).toBe("Unhealthy");
    }
  });

  test("a crash after Ready is detected even if the container has already restarted, and its exit code is reported", () => {
    const again = withGame(game({ running: {} }, "c2", ended(9)), mark("c1"), "Always");
    const verdict = health(server("Allocated", mark("c1")), again, off);
    expect([stateOf(verdict), verdict?.note.message]).toEqual([
      "Unhealthy",
      "Issue with Gameserver pod: container game exited with code 9",
    ]);
  });

  test("a crash before the container that became Ready is ignored", () => {
    const again = withGame(game({ running: {} }, "c2", ended(1)), mark("c2"), "Always");
    expect(health(server("Ready", mark("c2")), again, off)).toBeUndefined();
  });

  test("nothing is decided while only one of the server and the Pod has the ready-container-id annotation", () => {
    const again = withGame(game({ running: {} }, "c2", ended(1)), {}, "Always");
    expect(health(server("Ready", mark("c2")), again, off)).toBeUndefined();
    const early = withGame(game(ended(1), "c2"), mark("c2"), "Always");
    expect(health(server("RequestReady"), early, off)).toBeUndefined();
  });
});

test("without sidecar containers, a restart before Ready does not end a match whose Pod annotation is not cached yet", () => {
  const gameServer = server("Allocated", { annotations: { [READY_CONTAINER]: "c2" } });
  expect(health(gameServer, withGame(game(ended(1), "c1")), off)).toBeUndefined();
});

test("without sidecar containers, a match is lost if its game exits with 0 and is not restarted", () => {
  const annotations = { [READY_CONTAINER]: "c1" };
  const exited = withGame(game(ended(0)), { annotations }, "Never");
  expect(stateOf(health(server("Allocated", { annotations }), exited, off))).toBe("Unhealthy");
});
