/**
 * Games that start on allocation, on the local cluster.
 * @module-tag slow
 * @module-tag full
 */
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { controllerOf } from "#api/meta/object.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { allocateWith, applyLaunchFleet, idleServer, playWith } from "#tests/process-harness/launch.ts";
import { killAll } from "#tests/process-harness/processes.ts";
import { echoedToken } from "#tests/process-harness/teeworlds.ts";

const cluster = useCluster("--no-quick-start");
const TEEWORLDS = "/usr/games/teeworlds-server";
const REUSE = { reuse: { maxMatches: 20 } };
const LONG_PROBATION = { health: { initialDelaySeconds: 2, periodSeconds: 5, failureThreshold: 12 } };

const prints = (command: string, pattern: RegExp) =>
  eventually(async () => expect(await cluster.stadion(command)).toMatch(pattern));

async function restartAgent(): Promise<void> {
  const { pid } = cluster.part("node-agent");
  killAll([cluster.part("node-agent")]);
  await eventually(async () => expect(cluster.part("node-agent").pid).not.toBe(pid));
  await cluster.containers();
}

test("an idle server has had no process, and a match starts with its own values", async () => {
  await applyLaunchFleet(cluster, "plain");
  const name = await idleServer(cluster, "plain");
  expect(await cluster.tryStadion(`logs ${name}`)).toMatchObject({
    out: "",
    err: expect.stringContaining("no game runs until it is allocated"),
  });
  await prints(`why ${name}`, /It is Ready.* no game runs until it is allocated/);
  const MOTD = `a b; $(MAP) $& <stadion-parameter:MAP> "'`;
  const match = await playWith(cluster, "plain", { MAP: "dunes", MOTD });
  expect(await match.ask("look")).toMatchObject({ args: ["--map=dunes", MOTD, "$(MAP)"], MAP: "dunes", MOTD });
  expect(await cluster.tryStadion(`logs ${name}`)).toMatchObject({ out: "map dunes\n", err: "" });
  await prints(`describe gs ${name}`, /^Launch: .* has loaded$/m);
  await match.ask("exit 0");
  await prints(`why ${name}`, /The match finished/);

  const next = await idleServer(cluster, "plain");
  expect(await cluster.stadion(`logs ${next}`)).toBe("");
  await allocateWith(cluster, "plain", { MAP: "missing" });
  await prints(`why ${next}`, /ended before it had loaded[\s\S]*map missing/);
  expect(await cluster.stadion("get events")).not.toContain("PortNotListening");
});

test("an idle server and a match each outlive the node agent", async () => {
  await applyLaunchFleet(cluster, "reused", { spec: { ...REUSE, ...LONG_PROBATION } });
  const name = (await cluster.servers("reused", 1))[0]?.metadata.name ?? "";
  const follower = cluster.startStadion(`logs -f ${name}`);

  const first = await playWith(cluster, "reused", { MAP: "dunes" });
  const { pid } = await first.ask("look");
  await follower.prints(/map dunes/);
  expect(first.name).toBe(name);
  await restartAgent();
  expect(await first.ask("shutdown")).toMatchObject({ pid, MAP: "dunes" });

  await idleServer(cluster, "reused");
  await restartAgent();
  const second = await playWith(cluster, "reused");
  expect(await second.ask("exit 0")).toMatchObject({ MAP: "harbor" });
  await restartAgent();
  expect(await idleServer(cluster, "reused")).toBe(name);
  expect(runOf(await cluster.server(name))).toBe(3);

  await cluster.stadion("delete fleet reused");
  expect((await follower.ended).out).toBe("map dunes\nstopped by SIGTERM\nmap harbor\n");
});

test("an idle server stays healthy through a restart of the cluster, and its game finds the SDK", {
  tags: "full",
}, async () => {
  await applyLaunchFleet(cluster, "idle");
  await (await playWith(cluster, "idle")).ask("shutdown");
  const name = await idleServer(cluster, "idle");
  await cluster.stadion("stop --keep-servers");
  await cluster.supervisor.ended;
  await cluster.start("--no-quick-start");
  await restartAgent();
  await sleep(5000);
  expect((await playWith(cluster, "idle")).name).toBe(name);
});

test.each([
  ["signal", { stopSignal: "SIGINT" }, "stopped by SIGINT"],
  ["command", { stopCommand: ["save", "quit"] }, "save\nstopped by quit"],
])("a game without an SDK loads when it listens, and stops by a %s", async (fleet, stop, output) => {
  const launch = { readyOnPort: "default", normalExitCodes: [7], ...stop };
  await applyLaunchFleet(cluster, fleet, { build: "no-sdk", launch, spec: REUSE });
  const first = await playWith(cluster, fleet, { MAP: "dunes" });
  await first.ask("exit 7");
  expect(await idleServer(cluster, fleet)).toBe(first.name);
  await playWith(cluster, fleet, { MAP: "mesa" });
  await restartAgent();
  await cluster.stadion(`delete gs ${first.name}`);
  await prints(`logs ${first.name}`, new RegExp(`^map mesa\n${output}\n$`));
});

test.concurrent("with when: Created, a game without an SDK starts at once, and again after each match", async () => {
  const launch = { when: "Created", parameters: [], readyOnPort: "default" };
  await applyLaunchFleet(cluster, "eager", { build: "no-sdk", launch, spec: REUSE });
  const name = (await cluster.servers("eager", 1))[0]?.metadata.name ?? "";
  const pid = await cluster.pid(name);
  await allocateWith(cluster, "eager", {});
  process.kill(pid, "SIGTERM");
  await eventually(async () => expect(runOf(await cluster.server(name))).toBe(2));
  expect(await cluster.pid(name)).not.toBe(pid);
});

test.concurrent("a test run that ignores the order to stop does not hold up the match", async () => {
  await applyLaunchFleet(cluster, "stubborn", { build: "ignores-stop", spec: LONG_PROBATION });
  const match = await playWith(cluster, "stubborn", { MAP: "dunes" });
  expect(await match.ask("exit 0")).toMatchObject({ MAP: "dunes" });
  await cluster.stadion("delete fleet stubborn");
});

test
  .skipIf(!existsSync(TEEWORLDS))
  .concurrent("Teeworlds starts with its match's map, and responds to a client", async () => {
    const args = ["sv_port $(PORT)", "sv_map $(MAP)", "sv_register 0", "bindaddr 127.0.0.1"];
    const launch = { readyOnPort: "default", parameters: [{ name: "MAP", default: "dm1" }] };
    await applyLaunchFleet(cluster, "teeworlds", { launch, container: { command: [TEEWORLDS], args } });
    const { name, address } = await playWith(cluster, "teeworlds", { MAP: "ctf2" });
    expect(await echoedToken(address.port, "0badcafe")).toBe("0badcafe");
    await prints(`logs ${name}`, /maps\/ctf2\.map/);
  });

test("a launch that fails on its caller's value does not block the release", {
  tags: "full",
  timeout: 150_000,
}, async () => {
  const rollout = async () => (await cluster.fleet("picky")).status?.rollout;
  await applyLaunchFleet(cluster, "picky");
  await eventually(async () => expect((await rollout())?.stableGameServerSet).toBeDefined());
  const parameters = [{ name: "MAP", default: "harbor" }, { name: "MODE" }];
  await applyLaunchFleet(cluster, "picky", { launch: { parameters } });
  for (let tries = 0; tries < 4; tries++) await allocateWith(cluster, "picky", { MAP: "missing", MODE: "duel" });
  await eventually(async () => expect(await rollout()).toMatchObject({ phase: "Complete", stableRevision: 2 }));
  expect((await rollout())?.matches?.failing).toBeUndefined();
  await eventually(async () => expect((await cluster.tryStadion("status")).out).toContain("values of MAP, MODE"));
  expect((await cluster.tryStadion("status")).out).not.toContain("rollout undo");
  expect((await cluster.tryStadion("rollout undo picky")).err).toContain("launch parameter MODE");
  await cluster.stadion("delete fleet picky");
});

test.concurrent.each(["crashes", "crashes-later", "never-pings"])(
  "a release of a build that %s is Blocked, and the old one keeps serving",
  { tags: "full", timeout: 150_000 },
  async (build) => {
    const rollout = async () => (await cluster.fleet(build)).status?.rollout;
    await applyLaunchFleet(cluster, build);
    await eventually(async () => expect((await rollout())?.stableGameServerSet).toBeDefined());
    const stable = (await rollout())?.stableGameServerSet;
    await applyLaunchFleet(cluster, build, { build });
    await eventually(async () => expect((await rollout())?.phase).toBe("Blocked"), { within: 90_000 });
    // As in any fleet of one, maxUnavailable may have cost the old revision its server in the meantime.
    await eventually(async () => {
      const ready = (await cluster.gameServers(build)).filter(({ status }) => status?.state === "Ready");
      expect(ready.map(({ metadata }) => controllerOf({ metadata })?.name)).toContain(stable);
    });
    expect((await playWith(cluster, build)).name).toContain(stable);
  },
);
