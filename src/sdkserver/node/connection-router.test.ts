/** Who gets a connection, with a list of Pods and sockets that the test controls. */
import type { Socket } from "node:net";
import { PassThrough } from "node:stream";
import { expect, test, vi } from "vitest";
import { ROLE_GAMESERVER, ROLE_LABEL } from "#api/agones/constants.ts";
import { ALL_RESTARTING } from "#api/core/container-exit.ts";
import type { Pod } from "#api/core/pod.ts";
import { SDK_SERVER_KEY } from "#rules/pod/node-sdk.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { ConnectionRouter, type RouterOptions } from "./connection-router.ts";
import { addressKeys, trimNodePod } from "./node-pods.ts";

const [A, B] = ["192.0.2.1", "192.0.2.2"];

interface Parts {
  readonly metadata?: object;
  readonly owner?: object;
  readonly spec?: object;
  readonly status?: object;
}

const gamePod = (name: string, ips: string[], { metadata, owner, spec, status }: Parts = {}): Pod =>
  trimNodePod({
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name,
      uid: `pod-${name}`,
      labels: { [SDK_SERVER_KEY]: "node", [ROLE_LABEL]: ROLE_GAMESERVER },
      ownerReferences: [
        { apiVersion: "agones.dev/v1", kind: "GameServer", name, uid: name, controller: true, ...owner },
      ],
      ...metadata,
    },
    spec: { containers: [{ name: "game" }], restartPolicy: "Never", ...spec },
    status: { phase: "Running", podIPs: ips.map((ip) => ({ ip })), ...status },
  } as Pod);

const otherPod = (ips: string[]) => gamePod("other", ips, { metadata: { labels: {} } });
const TERMINATING = { metadata: { deletionTimestamp: "2030-01-01T00:00:00Z" } };

function open(initial: Pod[], maxConnections = 64) {
  const clock = new FakeClock();
  const pods = new Map(initial.map((pod) => [pod.metadata.name, pod]));
  const warn = vi.fn();
  const servedBy = new Map<Socket, string | undefined>();
  let handler!: Required<Parameters<RouterOptions["pods"]["addHandler"]>[0]>;
  const byIndex = (_: string, key: string) => [...pods.values()].filter((pod) => addressKeys(pod).includes(key));
  const endpoints = (name: () => string | undefined) => ({
    serve: (_: string, socket: Socket) => void servedBy.set(socket, servedBy.has(socket) ? "twice" : name()),
    close: async () => {},
  });
  const codeOf = (get: () => unknown) => {
    try {
      get();
    } catch (error) {
      return (error as { code: string }).code;
    }
  };
  const router = new ConnectionRouter({
    pods: { lister: { byIndex }, addHandler: (added: typeof handler) => (handler = added) },
    games: { of: async (pod: Pod) => endpoints(() => pod.metadata.name) },
    createEndpoints: ({ http }: { http: { get: () => unknown } }) => endpoints(() => codeOf(http.get)),
    maxConnections,
    clock,
    log: { ...silentLogger, warn },
  } as unknown as RouterOptions);
  const connect = (remoteAddress: string) => {
    const socket = Object.assign(new PassThrough(), { remoteAddress }) as unknown as Socket;
    router.accept("http", socket);
    return socket;
  };
  const put = (pod: Pod) => {
    const old = pods.get(pod.metadata.name);
    pods.set(pod.metadata.name, pod);
    if (old) handler.update(pod, old);
    else handler.add(pod);
  };
  const remove = (name: string) => {
    const old = pods.get(name) as Pod;
    pods.delete(name);
    handler.delete(old);
  };
  /** What has become of the connections after `ms`. */
  const after = async (ms: number, ...sockets: Socket[]) => {
    await clock.advance(ms);
    return sockets.map((socket) => (socket.destroyed ? "closed" : (servedBy.get(socket) ?? "waiting"))).join();
  };
  return { router, clock, connect, put, remove, after, warn };
}

const exited = (exitCode: number, name = "game") => ({ name, state: { terminated: { exitCode } } });
const game = (parts?: Parts) => gamePod("game", [A], parts);

test.each<[string, Pod[], number, string]>([
  ["a game", [game()], 0, "game"],
  ["a game while another starts", [game(), gamePod("new", [])], 0, "game"],
  ["a terminating game", [game(TERMINATING)], 0, "game"],
  ["a terminating game while any Pod starts", [game(TERMINATING), otherPod([])], 2000, "game"],
  [
    "a game that will restart",
    [game({ spec: { restartPolicy: "OnFailure" }, status: { containerStatuses: [exited(1)] } })],
    0,
    "game",
  ],
  [
    "a game whose own policy restarts it",
    [
      game({
        spec: { containers: [{ name: "game", restartPolicy: "Always" }] },
        status: { containerStatuses: [exited(0)] },
      }),
    ],
    0,
    "game",
  ],
  [
    "a Pod that restarts all containers",
    [game({ status: { containerStatuses: [exited(1)], conditions: [{ type: ALL_RESTARTING, status: "True" }] } })],
    0,
    "game",
  ],
  [
    "a Pod with one running container",
    [game({ status: { containerStatuses: [exited(0), { name: "helper" }] } })],
    0,
    "game",
  ],
  [
    "a Pod whose containers have exited",
    [game({ status: { containerStatuses: [exited(0)] } })],
    2000,
    "PermissionDenied",
  ],
  ["a failed Pod", [game({ status: { phase: "Failed" } })], 2000, "PermissionDenied"],
  ["a Pod on the host's network", [game({ spec: { hostNetwork: true } })], 2000, "PermissionDenied"],
  ["a Pod of another kind of owner", [game({ owner: { kind: "ReplicaSet" } })], 0, "PermissionDenied"],
  ["a Pod whose owner's UID starts like a path", [game({ owner: { uid: "../a" } })], 0, "PermissionDenied"],
  ["a Pod whose owner's UID ends like a path", [game({ owner: { uid: "a/.." } })], 0, "PermissionDenied"],
  ["nobody, while another workload starts", [otherPod([])], 2000, "PermissionDenied"],
  ["nobody, while a game starts", [otherPod([]), gamePod("new", [])], 30_000, "Unavailable"],
  ["a game and another workload", [game(), otherPod([A])], 30_000, "Unavailable"],
])("an address that belongs to %s", async (_, pods, waitMs, outcome) => {
  const { connect, after } = open(pods);
  const socket = connect(A);
  if (waitMs > 0) expect(await after(waitMs - 1, socket)).toBe("waiting");
  expect(await after(Math.min(waitMs, 1), socket)).toBe(outcome);
  expect(await after(1000, socket)).toBe(outcome === "game" ? "game" : "closed");
});

test("a game is known by each of its addresses, also on a dual-stack listener", async () => {
  const { connect, after } = open([gamePod("game", [A, "2001:db8::1"])]);
  expect(await after(0, connect(`::ffff:${A}`), connect("2001:db8::1"))).toBe("game,game");
});

test("updates of other Pods do not extend a wait, and a game that is served has no time limit", async () => {
  const { connect, put, after, clock } = open([gamePod("new", []), gamePod("slow", [])]);
  const [known, unknown] = [connect(A), connect(B)];
  await clock.advance(20_000);
  put(gamePod("new", [A]));
  expect(await after(0, known, unknown)).toBe("new,waiting");
  expect(await after(10_000, known, unknown)).toBe("new,Unavailable");
  expect(await after(60_000, known)).toBe("new");
});

test("a Pod that is first seen with its address gets the connections that wait", async () => {
  const { connect, put, after } = open([]);
  const socket = connect(A);
  put(game());
  expect(await after(0, socket)).toBe("game");
  put(gamePod("neighbour", [B]));
  expect(await after(0, socket)).toBe("game");
});

test("a Pod's removal closes only its own connections", async () => {
  const { connect, put, remove, after, clock } = open([game(), gamePod("neighbour", [B])]);
  const [own, neighbours] = [connect(A), connect(B)];
  put(gamePod("stale", [B]));
  await clock.advance(0);
  remove("stale");
  expect(await after(0, own, neighbours)).toBe("game,neighbour");
  remove("game");
  expect(await after(0, own, neighbours)).toBe("closed,neighbour");
});

test("a call of a Pod that ends before its address is published does not reach the next Pod with that address", async () => {
  const { connect, put, after } = open([gamePod("old", []), gamePod("new", [])]);
  const socket = connect(A);
  put(gamePod("old", [A], { status: { phase: "Failed" } }));
  put(gamePod("new", [A]));
  expect(await after(0, socket)).toBe("closed");
});

test("a connection that the caller has closed is served by nobody, and frees only its own place", async () => {
  const { connect, put, after, clock } = open([gamePod("game", [])], 2);
  const [first, second] = [connect(A), connect(A)];
  first.destroy();
  await clock.advance(0);
  expect(clock.pending).toBe(1);
  const later = [connect(A), connect(A)];
  put(game());
  expect(await after(0, second, ...later)).toBe("game,game,closed");
});

test("a reset of a waiting connection does not end the process", () => {
  const socket = open([]).connect(A);
  expect(() => socket.emit("error", new Error("read ECONNRESET"))).not.toThrow();
});

test("a refused caller cannot flood the log", () => {
  const { connect, warn } = open([otherPod([A])]);
  for (let attempt = 0; attempt < 200; attempt++) connect(A);
  expect(warn).toHaveBeenCalledWith({ address: A, reason: "unknown caller" }, expect.any(String));
  expect(warn.mock.calls.length).toBeLessThan(50);
});

test("at most 1024 connections wait, which keeps no known game out, and a stop closes them", async () => {
  const { router, connect, after } = open([game(), gamePod("new", [])], 2000);
  const waiting = Array.from({ length: 1024 }, () => connect(B)).slice(-2);
  expect(await after(0, ...waiting, connect(B), connect(A))).toBe("waiting,waiting,closed,game");
  waiting[0]?.destroy();
  await after(0);
  const next = connect(B);
  expect(await after(0, next)).toBe("waiting");
  await router.close();
  expect(await after(0, next)).toBe("closed");
});
