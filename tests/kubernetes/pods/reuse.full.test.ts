/** Servers with `spec.reuse`, with the sidecar and with the node SDK server. */
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { GAMESERVERRECORDS } from "#api/endings/record.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { echoedToken } from "#tests/process-harness/teeworlds.ts";
import { PodCluster, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, assertPlaying, type Match, send, untilReady } from "../pod-cluster/games.ts";
import { loadNativeGame, type NativeFleetOptions, nativeFleet, RESTRICTED } from "../pod-cluster/native-game.ts";
import { daemonPod, killDaemon, NODE_SDK_VALUES } from "../pod-cluster/node-sdk.ts";
import { loadTeeworlds, TEEWORLDS, teeworldsFleet } from "../pod-cluster/teeworlds.ts";

const MODES = ["sidecar", "node"] as const;
const health = { initialDelaySeconds: 5, periodSeconds: 4, failureThreshold: 3 };
const HEALTH_TIMEOUT_MS = (health.initialDelaySeconds + health.periodSeconds * (health.failureThreshold + 2)) * 1000;

const cluster = await PodCluster.connect();
const podOf = ({ gameServerName }: Match) => cluster.client.get(PODS, "default", gameServerName);
const serverOf = ({ gameServerName }: Match) => cluster.client.get(GAMESERVERS, "default", gameServerName);
const isRemoved = (match: Match) => retry(() => expect(podOf(match)).rejects.toThrow(/not found/), 90_000);

/** The match has its Pod's own address, because the restricted level forbids host ports. */
async function allocate(fleetName: string, matchId?: string): Promise<Match> {
  const fields = { metadata: { labels: { map: "harbor" } }, ...(matchId && { matchId }) };
  const match = await retry(() => apiAllocator(cluster)(fleetName, fields));
  const address = await retry(async () => (await podOf(match)).status?.podIP ?? expect.unreachable());
  return { ...match, address, ports: [{ port: 7654 }] };
}

async function matchCommand(verb: "get" | "end", matchId: string): Promise<unknown> {
  const kubeconfig = cluster.sandbox.path("kubeconfig");
  const { out, err } = await startCommand(`--kubeconfig ${kubeconfig} match ${verb} ${matchId} -o json`).ended;
  return JSON.parse(out || expect.unreachable(err));
}

beforeAll(() => loadNativeGame(cluster.sandbox));
afterAll(() => cluster.reset());

describe("under the restricted Pod Security level", () => {
  const LEVEL = "pod-security.kubernetes.io/enforce";
  const restricted: NativeFleetOptions = {
    spec: { ...RESTRICTED.spec, health },
    pod: RESTRICTED.pod,
    game: { ...RESTRICTED.game, resources: { limits: { cpu: "200m", memory: "32Mi" } } },
  };

  beforeAll(async () => {
    await cluster.reset();
    await cluster.install(NODE_SDK_VALUES);
    await daemonPod(cluster.sandbox);
    await cluster.kubectl("label", "namespace/default", `${LEVEL}=restricted`, "--overwrite");
    return () => cluster.kubectl("label", "namespace/default", `${LEVEL}-`);
  });

  test.for(MODES)("a Pod with the %s SDK server hosts maxMatches matches, each in a new process", async (sdkServer) => {
    await cluster.apply(nativeFleet(sdkServer, 1, { ...restricted, sdkServer, maxMatches: 4 }));
    const [first] = await untilReady(cluster, sdkServer, 1);
    const pids = new Set<number>();
    let match!: Match;
    for (const [index, ending] of ["SHUTDOWN", "EXIT", "SHUTDOWN", "EXIT"].entries()) {
      const [ready] = await untilReady(cluster, sdkServer, 1);
      expect(Object.keys(ready?.metadata.labels ?? {})).toEqual(Object.keys(first?.metadata.labels ?? {}));
      match = await allocate(sdkServer);
      const server = await serverOf(match);
      expect([server.metadata.uid, runOf(server)]).toEqual([first?.metadata.uid, index + 1]);
      const game = JSON.parse(await send(match, "WHO"));
      expect(game).toMatchObject({ user: 54321, isFirst: true });
      expect(pids.add(game.pid).size).toBe(index + 1);
      if (index === 1) await sleep(HEALTH_TIMEOUT_MS);
      if (index === 2 && sdkServer === "node") await killDaemon(cluster.sandbox, { deletePod: true });
      if (index === 2 && sdkServer === "sidecar")
        cluster.killContainer(await podOf(match), "agones-gameserver-sidecar");
      await retry(() => assertPlaying(cluster, match));
      expect((await podOf(match)).status?.containerStatuses?.[0]?.restartCount).toBe(0);
      await send(match, ending);
    }
    await isRemoved(match);
  });

  test.for(MODES)("a crash in a later run ends the Pod with the %s SDK server", async (sdkServer) => {
    const name = `crash-${sdkServer}`;
    await cluster.apply(nativeFleet(name, 1, { ...restricted, sdkServer, maxMatches: 100 }));
    const first = await allocate(name);
    await send(first, "SHUTDOWN");
    expect((await allocate(name)).gameServerName).toBe(first.gameServerName);
    await send(first, "CRASH");
    await isRemoved(first);
    await untilReady(cluster, name, 1);
  });

  test.skipIf(!existsSync(TEEWORLDS)).for(MODES)(
    "Debian's Teeworlds with the %s SDK server is reused after endMatch, and loses its match with its Pod",
    async (sdkServer) => {
      const name = `teeworlds-${sdkServer}`;
      const { game } = RESTRICTED;
      await loadTeeworlds(cluster.sandbox);
      await cluster.apply(teeworldsFleet(name, { ...restricted, game, sdkServer, maxMatches: 100 }));
      const [first] = await untilReady(cluster, name, 1);
      for (const run of [1, 2, 3]) {
        const match = await allocate(name, `${name}-${run}`);
        if (run > 1) {
          const last = `${name}-${run - 1}`;
          expect(await matchCommand("end", last)).toMatchObject({ result: "AlreadyEnded" });
          expect(await matchCommand("get", last)).toMatchObject({ endReason: "MatchEnded" });
        }
        const server = await serverOf(match);
        expect([server.metadata.uid, runOf(server), server.status?.state]).toEqual([
          first?.metadata.uid,
          run,
          "Allocated",
        ]);
        expect(await echoedToken(7654, "12345678", match.address)).toBe("12345678");
        if (run < 3) expect(await matchCommand("end", `${name}-${run}`)).toMatchObject({ result: "Ended" });
      }
      // The wrapper calls Shutdown() when its game has stopped.
      await cluster.kubectl("delete", "pod", first?.metadata.name ?? "");
      await retry(async () => {
        const { items } = await cluster.client.list(GAMESERVERRECORDS, { labelSelector: `agones.dev/fleet=${name}` });
        expect(items).toMatchObject([{ spec: { run: 3, reason: "PodDeleted", inMatch: true } }]);
      });
    },
  );

  test("the runner leaves a Pod's quality of service class as it is", async () => {
    await cluster.apply(nativeFleet("guaranteed", 1, { ...restricted, sdkServer: "node", maxMatches: 100 }));
    expect((await podOf(await allocate("guaranteed"))).status).toMatchObject({ qosClass: "Guaranteed" });
  });

  test("a fleet without a command is rejected", async () => {
    const fleet = nativeFleet("silent", 1, { maxMatches: 5, game: { command: [] } });
    await expect(cluster.apply(fleet)).rejects.toThrow(/containers\[0\]\.command: Required value/);
  });

  test("without the runner's image, only a reusing fleet fails to start", async () => {
    await cluster.kubectl("delete", "fleets", "--all");
    await cluster.install(NODE_SDK_VALUES, "agones.image.runner.name=missing");
    await retry(async () => expect(await cluster.kubectl("get", "pods", "-n", SYSTEM)).not.toContain("Terminating"));
    await cluster.apply(nativeFleet("plain", 1, restricted), nativeFleet("stuck", 1, { ...restricted, maxMatches: 5 }));
    await assertPlaying(cluster, await allocate("plain"));
    await retry(async () => expect(await cluster.kubectl("get", "pods")).toMatch(/^stuck-.*Init:\w*ImagePull/m));
  });
});
