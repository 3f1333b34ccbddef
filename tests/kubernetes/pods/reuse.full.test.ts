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
import { CHART } from "../../../tools/chart/files.ts";
import { buildImages, DEFAULT_TAG } from "../../../tools/images/images.ts";
import { agonesGameFleet, loadAgonesGame } from "../pod-cluster/agones-game.ts";
import { PodCluster, RELEASE, SYSTEM, TEST_VALUES } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, assertPlaying, type Match, send, serversOf, untilReady } from "../pod-cluster/games.ts";
import { loadNativeGame, type NativeFleetOptions, nativeFleet, RESTRICTED } from "../pod-cluster/native-game.ts";
import { daemonPod, killDaemon, NODE_SDK_VALUES } from "../pod-cluster/node-sdk.ts";
import { buildPreviousRelease, LAST_WITHOUT_REUSE, type PreviousRelease } from "../pod-cluster/previous-releases.ts";
import { loadImages } from "../pod-cluster/start.ts";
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

test("a Helm rollback to 0.3.0 ends no match, and each reusing server ends after its next", async () => {
  const release = LAST_WITHOUT_REUSE;
  const settle = async (): Promise<void> => {
    await cluster.untilServing();
    await cluster.kubectl("rollout", "status", "daemonset", `--namespace=${SYSTEM}`, "--timeout=240s");
    await retry(async () => expect(await cluster.kubectl("get", "pods", "-n", SYSTEM)).not.toContain("Terminating"));
  };
  await cluster.reset();
  buildPreviousRelease(release);
  // The release's images may have the same tag as the current ones.
  const old = await importUnderRegistry(release);
  const values = [`--values=${TEST_VALUES}`, `--set=${NODE_SDK_VALUES}`, `--set=agones.image.registry=${old}`];
  await cluster.helm("install", RELEASE, release.chart, "--create-namespace", ...values);
  await settle();
  const images = `--set=agones.image.registry=localhost,agones.image.tag=${DEFAULT_TAG}`;
  await cluster.helm("upgrade", RELEASE, CHART, "--reuse-values", images);
  await settle();

  // A write after the rollback shows the sidecar that the field is gone, so the quiet matches make none.
  const cases = MODES.flatMap((sdkServer) =>
    ["SHUTDOWN", "EXIT"].flatMap((ending) =>
      [true, false].map((isQuiet) => ({
        sdkServer,
        ending,
        isQuiet,
        name: `${sdkServer}-${ending}-${isQuiet}`.toLowerCase(),
      })),
    ),
  );
  await cluster.apply(
    ...cases.map(({ name, sdkServer }) => nativeFleet(name, 1, { sdkServer, maxMatches: 100, spec: { health } })),
  );
  const matches = [];
  for (const each of cases) {
    await send(await allocate(each.name), "SHUTDOWN");
    const match = await allocate(each.name);
    expect(runOf(await serverOf(match))).toBe(2);
    matches.push({ ...each, match, game: await send(match, "WHO") });
  }

  const launch = { when: "Allocated", readyOnPort: "default" };
  const withoutSdk = { spec: { health, launch }, game: { env: [{ name: "NO_SDK", value: "1" }] } };
  await loadAgonesGame(cluster.sandbox);
  await cluster.apply(
    ...MODES.map((sdkServer) => nativeFleet(`launch-${sdkServer}`, 1, { ...withoutSdk, sdkServer })),
    agonesGameFleet("forwarded", 1, { sdkServer: "node-localhost" }),
  );
  const others = await Promise.all(["launch-sidecar", "launch-node", "forwarded"].map((name) => allocate(name)));
  for (const match of others) await retry(() => assertPlaying(cluster, match));
  // The changelog's step, which leaves the earlier release no server without a game.
  const launchFleets = MODES.map((sdkServer) => `launch-${sdkServer}`);
  for (const name of launchFleets) {
    const states = async () => (await serversOf(cluster, name)).map(({ status }) => status?.state).sort();
    await cluster.kubectl("scale", `fleet/${name}`, "--replicas=2");
    await retry(async () => expect(await states()).toEqual(["Allocated", "Ready"]), 90_000);
    await cluster.kubectl("scale", `fleet/${name}`, "--replicas=0");
    await retry(async () => expect(await states()).toEqual(["Allocated"]), 90_000);
  }

  await cluster.helm("rollback", RELEASE);
  await settle();
  for (const match of others) await retry(() => assertPlaying(cluster, match), 60_000);
  await sleep(HEALTH_TIMEOUT_MS);
  for (const match of others) {
    await assertPlaying(cluster, match);
    await send(match, "SHUTDOWN");
  }
  for (const match of others) await isRemoved(match);
  for (const name of launchFleets) await retry(async () => expect(await serversOf(cluster, name)).toEqual([]));
  // The earlier release refuses the fleet's new servers until the annotation changes.
  expect(await serversOf(cluster, "forwarded")).toEqual([]);
  await cluster.apply(agonesGameFleet("forwarded", 1, { sdkServer: "sidecar" }));
  await assertPlaying(cluster, await allocate("forwarded"));

  for (const { name, match, game, isQuiet, ending } of matches) {
    expect([await send(match, "WHO"), (await serverOf(match)).status?.state], name).toEqual([game, "Allocated"]);
    if (!isQuiet) await assertPlaying(cluster, match);
    await send(match, ending);
  }
  for (const { name, match } of matches) {
    await isRemoved(match);
    await assertPlaying(cluster, await allocate(name));
    expect((await serversOf(cluster, name)).map(({ spec }) => spec.reuse)).toEqual([undefined]);
  }
});

/** Imports a release's images under another registry, which it returns, and leaves the current images their names. */
async function importUnderRegistry({ images, version }: PreviousRelease): Promise<string> {
  const { sandbox } = cluster;
  const registry = "released.invalid";
  sandbox.ctr("images", "import", images);
  for (const name of sandbox.ctr("images", "list", "--quiet").split("\n"))
    if (name.startsWith("localhost/stadion-") && name.endsWith(`:${version}`))
      sandbox.ctr("images", "tag", "--force", name, name.replace("localhost", registry));
  await loadImages(sandbox, await buildImages());
  return registry;
}
