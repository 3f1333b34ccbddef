/**
 * Nodes leave and return under steady allocation, with Stadion's own components on them too. After each test, no match
 * has been cut and no request refused.
 */
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { DRAIN_DEADLINE_ANNOTATION, DRAIN_REASON_ANNOTATION } from "#api/agones/constants.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import {
  apiAllocator,
  assertPlaying,
  type Match,
  mtlsAllocator,
  send,
  serversOf,
  spreadFleet,
  startMatchOn,
  untilReady,
} from "../pod-cluster/games.ts";
import { Matchmaker } from "../pod-cluster/matchmaker.ts";
import { NODE_NAME } from "../pod-cluster/sandbox.ts";
import { startWorkers } from "../pod-cluster/start.ts";

const cluster = await PodCluster.connect();
const WORKERS = ["worker-1", "worker-2", "worker-3"];
const REPLICAS = 12;
const MAX_MATCHES = 4;
const SPOT_TAINT = "aws-node-termination-handler/spot-itn";
const refusals: string[] = [];
/** The node of each of the matchmaker's matches. */
const placements: string[] = [];
let matchmaker: Matchmaker;

const serversOn = async (node: string) =>
  (await serversOf(cluster, "arena")).filter(({ status }) => status?.nodeName === node);

/** Starts a match that lasts until it is asked to exit. Its game logs each change that its SDK watch receives. */
async function startLongMatch(node: string): Promise<Match> {
  await cluster.apply(spreadFleet("long", 1, { pod: { nodeSelector: { "kubernetes.io/hostname": node } } }));
  const match = await startMatchOn(cluster, "long", node);
  await cluster.kubectl("scale", "fleet/long", "--replicas=0");
  // Kubernetes applies no disruption budget to a Pending Pod, and this game is Ready before the kubelet reports it.
  await cluster.kubectl("wait", `pod/${match.gameServerName}`, "--for=jsonpath={.status.phase}=Running");
  await send(match, "WATCH");
  return match;
}

/** The drain annotations as the game last received them. */
async function warningSeenBy({ gameServerName }: Match) {
  const log = await cluster.kubectl("logs", gameServerName, "--container=simple-game-server");
  const event = [...log.matchAll(/GameServer Event: (.*)/g)].at(-1)?.[1] ?? "";
  const { annotations } = JSON.parse(event).object_meta;
  return { reason: annotations[DRAIN_REASON_ANNOTATION], deadline: annotations[DRAIN_DEADLINE_ANNOTATION] };
}

/** Checks that the next matches go to other nodes, and waits until the fleet's servers have moved there. */
async function expectVacated(node: string): Promise<void> {
  // A request that was in flight may have chosen its server earlier.
  await matchmaker.progress(1);
  const start = placements.length;
  await matchmaker.progress(10);
  await retry(async () => expect(await serversOn(node)).toEqual([]));
  expect(placements.slice(start)).not.toContain(node);
}

async function endMatch(match: Match): Promise<void> {
  await assertPlaying(cluster, match);
  await send(match, "EXIT");
  await retry(() =>
    expect(cluster.client.get(GAMESERVERS, "default", match.gameServerName)).rejects.toThrow(/not found/),
  );
}

beforeAll(async () => {
  await cluster.reset();
  await startWorkers(cluster.sandbox, WORKERS.length);
  await cluster.kubectl("cordon", NODE_NAME);
  const replicas = ["controller", "extensions", "allocator"].map((component) => `agones.${component}.replicas=2`);
  await cluster.install(...replicas, "agones.ping.install=false");
  await cluster.apply(spreadFleet("arena", REPLICAS));
  await untilReady(cluster, "arena", REPLICAS);
  const [viaApi, viaAllocator] = [apiAllocator(cluster), await mtlsAllocator(cluster)];
  matchmaker = new Matchmaker(cluster, "arena", [
    async (fleetName) => {
      // Matches take longer on a slow machine, and must not use up the Ready servers of the nodes that stay.
      await retry(async () => {
        const busy = (await serversOf(cluster, "arena")).filter(({ status }) =>
          /Allocated|RequestReady/.test(status?.state ?? ""),
        );
        expect(busy.length).toBeLessThan(MAX_MATCHES);
      });
      try {
        const match = await (placements.length % 2 === 0 ? viaApi : viaAllocator)(fleetName);
        placements.push(match.nodeName);
        return match;
      } catch (error) {
        refusals.push(`${new Date().toISOString()} ${error}`);
        throw error;
      }
    },
  ]);
  await matchmaker.progress(4);
});

afterEach(async () => {
  // A failed test leaves its node out of service and its match running.
  for (const node of WORKERS)
    await cluster.kubectl("patch", "node", node, '--patch={"spec":{"unschedulable":null,"taints":null}}');
  await cluster.kubectl("delete", "fleet/long", "--ignore-not-found", "--cascade=foreground");
  await matchmaker.progress(4);
  expect([...matchmaker.violations.splice(0), ...refusals.splice(0)]).toEqual([]);
});

afterAll(async () => {
  await matchmaker?.stop();
  await cluster.reset();
});

test.each(WORKERS)("kubectl drain %s waits for the node's last match and then completes", async (node) => {
  const match = await startLongMatch(node);
  expect(await serversOn(node)).not.toEqual([]);
  const drain = cluster.kubectl("drain", node, "--delete-emptydir-data", "--timeout=240s").catch(String);
  await retry(async () => expect(await warningSeenBy(match)).toEqual({ reason: "NodeLeaving" }));
  await expectVacated(node);
  expect(await Promise.race([drain, "waiting"])).toBe("waiting");

  await endMatch(match);
  expect(await drain).toContain(`node/${node} drained`);
  await cluster.kubectl("uncordon", node);
});

test("a spot interruption gives games a deadline, which is withdrawn with the taint", async () => {
  const node = placements.at(-1) ?? "";
  const match = await startLongMatch(node);
  const before = Date.now();
  await cluster.kubectl("taint", "node", node, `${SPOT_TAINT}=spot-itn-event:NoSchedule`);
  await retry(async () => expect((await warningSeenBy(match)).reason).toBe("NodeTerminating"));
  const noticeStart = Date.parse((await warningSeenBy(match)).deadline) - 120_000;
  // The deadline is rounded down to a second.
  expect(noticeStart).toBeGreaterThan(before - 1000);
  expect(noticeStart).toBeLessThanOrEqual(Date.now());
  await expectVacated(node);

  await cluster.kubectl("taint", "node", node, `${SPOT_TAINT}-`);
  await retry(async () => expect(await warningSeenBy(match)).toEqual({}));
  await endMatch(match);
});

test("stadion drain names the match that it waits for, and exits with 0 when that match ends", async () => {
  const node = placements.at(-1) ?? "";
  const match = await startLongMatch(node);
  const stadion = (options: string) =>
    startCommand(`--kubeconfig ${cluster.sandbox.path("kubeconfig")} drain ${node} ${options}`).ended;
  const drain = stadion("--deadline 10m --timeout 4m");
  await retry(async () =>
    expect(await warningSeenBy(match)).toEqual({ reason: "NodeTerminating", deadline: expect.any(String) }),
  );
  await expectVacated(node);
  expect(await Promise.race([drain, "waiting"])).toBe("waiting");

  await endMatch(match);
  expect(await drain).toMatchObject({ code: 0, out: expect.stringContaining(match.gameServerName) });
  expect(await stadion("--undo")).toMatchObject({ code: 0 });
  await endMatch(await startLongMatch(node));
});
