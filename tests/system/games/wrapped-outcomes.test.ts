/**
 * The outcome of a wrapped game's match, for each way of stopping it. The game dies of SIGTERM.
 *
 * @module-tag slow
 * @module-tag full
 */
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ROOT, useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { writeProgram } from "#tests/process-harness/games.ts";

const cluster = useCluster("--no-quick-start");
const GAME = ["--ready-on-log=up", "--", "sh", "-c", "echo up; exec sleep 600"];

/** Starts a match whose ID is the fleet's name, and returns its server. No stop may need the long grace period. */
async function startMatch(name: string, spec = {}, game = {}): Promise<string> {
  await cluster.stadion(["images", "add", name, "--", process.execPath, join(ROOT, "dist/wrap.mjs"), ...GAME]);
  const template = { spec: { terminationGracePeriodSeconds: 600, containers: [{ name, image: name, ...game }] } };
  const server = { spec: { ports: [{ name: "default", containerPort: 7654 }], ...spec, template } };
  const fleet = {
    apiVersion: "agones.dev/v1",
    kind: "Fleet",
    metadata: { name },
    spec: { replicas: 1, template: server },
  };
  await cluster.stadion("apply -f -", { input: JSON.stringify(fleet) });
  return JSON.parse(await cluster.stadion(`allocate ${name} --match-id ${name} --wait 30s -o json`)).status
    .gameServerName;
}

const endOf = (id: string) =>
  eventually(async () => {
    const { outcome, endCause } = JSON.parse((await cluster.tryStadion(`match get ${id} --fleet ${id} -o json`)).out);
    expect(outcome).toBeTruthy();
    return `${outcome} ${endCause}`;
  });

const isGone = (server: string) =>
  eventually(async () =>
    expect((await cluster.gameServers()).map(({ metadata }) => metadata.name)).not.toContain(server),
  );

test.each([
  ["probed", {}],
  ["probed-reused", { reuse: { maxMatches: 9 } }],
])("a match that a liveness probe stops has failed: %s", async (name, spec) => {
  const probe = writeProgram(join(cluster.home, name), "#!/bin/sh\n");
  const livenessProbe = { exec: { command: [probe] }, periodSeconds: 1, timeoutSeconds: 20, failureThreshold: 2 };
  const server = await startMatch(name, { health: { disabled: true }, ...spec }, { livenessProbe });
  writeProgram(probe, "#!/bin/sh\nexit 1\n");
  expect(await endOf(name)).toBe("Failed Crashed");
  await cluster.stadion(`delete fleet ${name}`);
  await isGone(server);
});

test.each([
  ["ended", () => "match end ended", "Completed MatchEnded"],
  ["deleted", (server: string) => `delete gameserver ${server}`, "Cancelled Deleted"],
  ["pod", (server: string) => `delete pod ${server}`, "Disrupted PodDeleted"],
])("a match that is stopped on purpose keeps its outcome, and its server goes: %s", async (name, command, end) => {
  const server = await startMatch(name);
  await cluster.stadion(command(server));
  expect(await endOf(name)).toBe(end);
  await isGone(server);
});

test("a reused server hosts the next match after one was ended", async () => {
  const server = await startMatch("reused", { reuse: { maxMatches: 9 } });
  await cluster.stadion("match end reused");
  expect(await endOf("reused")).toBe("Completed MatchEnded");
  expect(await cluster.stadion("allocate reused --wait 30s")).toContain(server);
});

test.runIf(process.platform === "linux")("a game's LD_* variables reach the game, and not its wrapper", async () => {
  const script = 'echo "up game=$LD_BIND_NOW wrapper=$(grep -zc ^LD_ /proc/$PPID/environ)"; exec sleep 600';
  await cluster.stadion([..."run --name libs --ready-on-log up --env LD_BIND_NOW=1 -- sh -c".split(" "), script]);
  expect(await cluster.stadion("logs fleet/libs")).toContain("up game=1 wrapper=0");
});

test.runIf(process.platform === "linux")("a game that shares its wrapper's output can write a burst", async () => {
  const game = `net.createServer().listen(process.env.PORT, "127.0.0.1");
    process.on("SIGTERM", () => process.exit(0));
    setTimeout(() => fs.writeSync(1, "\\nwrote " + fs.writeSync(1, "line\\n".repeat(200_000)) + "\\n"), 500)`;
  const flags = "run --name burst --protocol TCP --ready-on-port --".split(" ");
  await cluster.stadion([...flags, process.execPath, "-e", game]);
  await eventually(async () => expect(await cluster.stadion("logs fleet/burst --tail 5")).toContain("wrote 1000000"));
});

test.runIf(process.platform === "linux")(
  "a match that ends with kill 0 is Unknown, and why names its files",
  async () => {
    const [build, over] = [join(cluster.home, "build"), join(cluster.home, "over")];
    mkdirSync(build);
    writeProgram(join(build, "start"), `#!/bin/sh\nsleep 600 &\n./game\nkill 0\n`);
    writeProgram(
      join(build, "game"),
      `#!/bin/sh\necho up\nuntil [ -e ${over} ]; do sleep 0.1; done\nrmdir ${over}\n: >crash.dmp\nexit 3\n`,
    );
    await cluster.stadion(`run --name dumps --copy ${build} --ready-on-log up -- ./start`);
    const { gameServerName } = JSON.parse(await cluster.stadion("allocate dumps --match-id dumps -o json")).status;
    mkdirSync(over);
    expect(await endOf("dumps")).toBe("Unknown ExitCodeLost");
    for (const subject of [gameServerName, "dumps", "--match-id dumps"])
      await eventually(async () => {
        const why = await cluster.stadion(`why ${subject}`);
        expect(readdirSync(/ wrote: (.*)/.exec(why)?.[1] ?? why)).toEqual(["crash.dmp"]);
      });
  },
);

test("why names the save that a game has written in its copy at a clean stop", { tags: "slow" }, async () => {
  const build = join(cluster.home, "saving");
  mkdirSync(build);
  writeProgram(join(build, "game"), `#!/bin/sh\ntrap ': >world.sav; exit 0' TERM\necho up\nsleep 600 & wait\n`);
  await cluster.stadion(`run --name saves --copy ${build} --ready-on-log up -- ./game`);
  const { gameServerName } = JSON.parse(await cluster.stadion("allocate saves --match-id saves -o json")).status;
  await cluster.stadion("match end saves --fleet saves");
  for (const subject of [gameServerName, "--match-id saves"])
    await eventually(async () => {
      const why = await cluster.stadion(`why ${subject}`);
      expect(readdirSync(/ wrote: (.*)/.exec(why)?.[1] ?? why)).toEqual(["world.sav"]);
    });
});
