/**
 * `stadion status`, `stadion why` and the dashboard give the same cause, whichever controller runs the fleet.
 * @module-tag extra
 */

import { expect, test } from "vitest";
import type { GameServerSetStatus, StartProblem } from "#api/agones/fleet/fleet.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { ALLOCATIONDEMANDS } from "#api/allocation/coordination.ts";
import type { PodStatus } from "#api/core/pod.ts";
import { PODS } from "#api/core/resources.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { timeText } from "#api/meta/time.ts";
import { bucketOf } from "#rules/allocation/recent-requests.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { storedServer } from "#tests/process-harness/dashboard.ts";
import { setUp } from "./fixture.ts";

const ownedBy = ({ apiVersion, kind, metadata: { name = "", uid = "" } }: KubeObject) => ({
  namespace: "default",
  ownerReferences: [{ apiVersion, kind, name, uid, controller: true }],
});

async function brokenFleet(status: GameServerSetStatus, podStatus?: PodStatus) {
  const { client, expectFrame, folder } = await setUp();
  const fleet = await client.create(FLEETS, fleetOf("arena", 1));
  const labels = { "agones.dev/fleet": "arena" };
  const set = await client.create(GAMESERVERSETS, {
    apiVersion: "agones.dev/v1",
    kind: "GameServerSet",
    metadata: { ...ownedBy(fleet), name: "arena-1", labels },
    spec: { replicas: 1, template: templateOf("1") },
  });
  await client.updateStatus(GAMESERVERSETS, { ...set, status });
  if (podStatus) {
    const name = "arena-1-a";
    const server = await client.create(GAMESERVERS, storedServer({ ...ownedBy(set), name }, { state: "Starting" }));
    const pod = await client.create(PODS, {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { ...ownedBy(server), name, labels: { "agones.dev/role": "gameserver" } },
      spec: { containers: [{ name: "game", image: "game:1" }] },
    });
    await client.updateStatus(PODS, { ...pod, status: podStatus });
  }
  const run = async (...words: string[]) => (await startCommand(["--data-dir", folder, ...words]).ended).out;
  const expectWhy = async (problem: StartProblem) => {
    expect(JSON.parse(await run("why", "arena", "-o", "json")).startProblem).toEqual(problem);
    expect(await run("why", "arena")).toContain(problem.detail);
  };
  return { client, run, expectWhy, expectFrame };
}

const NO_ROOM: StartProblem = { reason: "ServersUnschedulable", detail: "0/1 nodes", gameServerName: "arena-1-a" };
const NO_IMAGE: StartProblem = {
  reason: "ContainersWaiting",
  detail: "container game is waiting: ErrImagePull",
  gameServerName: "arena-1-a",
};

/** The messages are those of release 0.3.0. */
const REPORTED: [string, StartProblem, string][] = [
  [
    "BrokenBuild",
    { reason: "StartsFail", detail: "no map; sorry", retrySeconds: 8 },
    "no map; sorry; servers are failing before becoming Ready; retrying every 8 s",
  ],
  ["BrokenBuild", NO_IMAGE, `arena-1-a: ${NO_IMAGE.detail}; 0 of 1 servers have become Ready`],
  [
    "BrokenBuild",
    { reason: "ServersStuck", detail: "it is silent", gameServerName: "arena-1-a" },
    "arena-1-a: it is silent; 1 of 1 servers are taking longer than 120 s to become Ready",
  ],
  ["NoNode", NO_ROOM, "arena-1-a: Pod is unschedulable: 0/1 nodes; 0 of 1 servers have become Ready"],
  ["CreationRefused", { reason: "CreationRefused", detail: "exceeded quota" }, "exceeded quota"],
];

test.each(REPORTED.flatMap((row) => [[...row, "0.3.0"] as const, [...row, "current"] as const]))(
  "%s: %j, from the message %j or the field of a %s controller",
  async (cause, problem, message, controller) => {
    const { reason, retrySeconds, detail } = problem;
    const kind = retrySeconds
      ? ({ type: "BackingOff", status: "True" } as const)
      : ({ type: "Available", status: "False" } as const);
    const condition = { ...kind, reason, message, lastTransitionTime: "2030-01-01T00:00:00Z" };
    const { run, expectWhy, expectFrame } = await brokenFleet(
      controller === "current"
        ? { conditions: [{ ...condition, message: "other words" }], startProblems: [problem] }
        : { conditions: [condition] },
    );
    await expectWhy(problem);
    expect(await run("status")).toContain(`: ${detail}.\n`);
    const causes = { items: [{ reason: cause, message: expect.stringContaining(`: ${detail}.`) }] };
    const [summary] = (await run("status")).split("\n");
    await expectFrame("view=overview", { view: { answer: { summary, causes }, problems: { total: 0 } } });
  },
);

const waiting = (reason: string): PodStatus => ({
  containerStatuses: [
    { name: "game", image: "", imageID: "", ready: false, restartCount: 0, state: { waiting: { reason } } },
  ],
});

test.each<[StartProblem, PodStatus]>([
  [NO_ROOM, { conditions: [{ type: "PodScheduled", status: "False", reason: "Unschedulable", message: "0/1 nodes" }] }],
  [NO_IMAGE, waiting("ErrImagePull")],
  [{ reason: "StartsFail", detail: "container game is waiting: CrashLoopBackOff" }, waiting("CrashLoopBackOff")],
])("Agones reports nothing, so the Pod shows %j", { tags: "main" }, async (problem, podStatus) => {
  const { run, expectWhy, expectFrame } = await brokenFleet({ replicas: 1 }, podStatus);
  await expectWhy(problem);
  expect(await run("status")).toContain(problem.detail);
  const items = [{ reason: "ServersDoNotStart", message: expect.stringContaining(problem.detail) }];
  await expectFrame("view=overview", { view: { problems: { items } } });
});

test("a fleet's page has the headline for that fleet alone", { tags: "main" }, async () => {
  const { client, expectFrame } = await brokenFleet({ startProblems: [NO_ROOM] });
  await client.create(FLEETS, fleetOf("duel", 1));
  const now = Date.now();
  const calls = { lastTime: timeText(now), counts: { [bucketOf(now)]: 2 } };
  await client.create(ALLOCATIONDEMANDS, {
    apiVersion: "stadion.dev/v1",
    kind: "AllocationDemand",
    metadata: { namespace: "default", name: "replica" },
    spec: {
      requests: [],
      recent: [
        { ...calls, outcome: "Served", fleet: "duel" },
        { ...calls, outcome: "NoServer", selectors: [{ matchLabels: { "agones.dev/fleet": "arena" } }] },
      ],
    },
  });
  const page = (name: string, state: string, counts: string) =>
    expectFrame(`view=fleet&namespace=default&name=${name}`, {
      view: { answer: { state, summary: expect.stringContaining(counts) } },
    });
  await page("arena", "Refusing", "2 of 2");
  await page("duel", "Serving", "none refused");
});
