/**
 * A leaking game is measured and stopped, and the games beside it go on.
 *
 * @module-tag slow
 * @module-tag full
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { hasKubectl } from "#tests/process-harness/kubectl.ts";

const cluster = useCluster("--no-quick-start");
const GAME = join(import.meta.dirname, "growing-game.mjs");
const linux = test.runIf(process.platform === "linux");
const LONG = { timeout: 240_000 };

const json = async (command: string) => JSON.parse(await cluster.stadion(`${command} -o json`));
const scoreOf = (pid: string): string => readFileSync(`/proc/${pid}/oom_score_adj`, "utf8").trim();

/** `how` is the command that creates the fleet. */
async function startFleet(how: "run" | "init", name: string, flags: string, edit = (manifest: string) => manifest) {
  const [cwd, saves] = [join(cluster.home, name), join(cluster.home, `${name}-saves`)];
  for (const folder of [cwd, saves]) mkdirSync(folder);
  writeFileSync(join(cwd, "game.mjs"), readFileSync(GAME));
  const words = `${how} --name ${name} --replicas 1 --protocol TCP --ready-on-port ${flags} -- node game.mjs ${saves}`;
  await cluster.stadion(words, { cwd });
  if (how === "init") {
    writeFileSync(join(cwd, "fleet.yaml"), edit(readFileSync(join(cwd, "fleet.yaml"), "utf8")));
    await cluster.stadion("apply -f fleet.yaml", { cwd });
  }
  return async (id: string) => {
    const [, server = "", port] =
      /^(\S+) .*:(\d+)/m.exec(await cluster.stadion(`allocate ${name} --match-id ${id} --wait 50s`)) ?? [];
    const ask = async (path: string) => (await fetch(`http://127.0.0.1:${port}${path}`)).text();
    const file = join(saves, await ask("/"));
    return {
      server,
      ask,
      match: () => json(`match get ${id}`),
      signals: () => readFileSync(file, "utf8"),
      finishSave: () => writeFileSync(`${file}.saved`, ""),
    };
  };
}

linux("a game above its limit saves, and ends as OutOfMemory although it calls Shutdown()", LONG, async () => {
  const play = await startFleet("run", "leaky", "--memory 100Mi --reuse");
  const game = await play("leaks");
  await game.ask("/grow");
  await eventually(async () => expect(game.signals()).toBe("signal\n"));
  expect(await game.match()).toMatchObject({ outcome: "Failed", endCause: "OutOfMemory", stopResult: "Stopping" });
  expect(scoreOf(await game.ask("/"))).toBe("1000");
  game.finishSave();
  await eventually(async () =>
    expect(await game.match()).toMatchObject({ outcome: "Failed", endCause: "OutOfMemory", stopResult: "Clean" }),
  );
  expect(game.signals()).toBe("signal\n");
  for (const subject of ["--match-id leaks", game.server, "leaky"])
    await eventually(async () => {
      const text = await cluster.stadion(`why ${subject}`);
      expect(text).toMatch(/ 1[5-9]\dMi.* 100Mi/);
      expect(text).not.toContain("exit code 0");
    });

  const next = await play("finishes");
  const pid = await next.ask("/finish");
  await eventually(async () => expect(scoreOf(pid)).toBe("1000"));
  next.finishSave();
  await eventually(async () => expect(await next.match()).toMatchObject({ outcome: "Completed", stopResult: "Clean" }));
  expect(next.signals()).toBe("signal\n");
  // The second stop is slow, so its server may have a record of SlowRestart.
  const { items } = (await json("get gameserverrecords")) as { items: { spec: { reason: string } }[] };
  const records = items.filter(({ spec }) => spec.reason !== "SlowRestart");
  expect(records).toMatchObject([{ spec: { gameServerName: game.server, reason: "OutOfMemory", exitCode: 0 } }]);

  const isGrown = expect.toSatisfy((bytes: number) => bytes > 150 * 2 ** 20 && bytes < 200 * 2 ** 20);
  const usage = { stopResult: "Clean", peakMemoryBytes: isGrown, cpuSeconds: expect.any(Number) };
  await eventually(async () =>
    expect((await json("match list --ended")).matches).toMatchObject([
      { matchId: "leaks", endCause: "OutOfMemory", ...usage },
      { matchId: "finishes", endCause: "Completed", ...usage },
    ]),
  );
});

linux("without the annotation, a game above its limit is measured and reported, and goes on", LONG, async () => {
  const play = await startFleet("init", "plain", "--memory 100Mi", (text) =>
    text.replace(/limit: "true"/, 'limit: "false"'),
  );
  const game = await play("plays-on");
  const pid = await game.ask("/grow");
  await eventually(async () =>
    expect(await cluster.stadion("status")).toMatch(/plain.*above its memory limit of 100Mi/),
  );
  expect(await cluster.stadion(`describe gs ${game.server}`)).toContain("AboveMemoryLimit");
  const [row] = (await json("top --fleet plain")).items;
  expect(row).toMatchObject({ name: game.server, matchId: "plays-on", memoryLimitBytes: 100 * 2 ** 20 });
  expect(row.memoryBytes / 2 ** 20).toBeGreaterThan(150);
  expect(row.memoryBytes / 2 ** 20).toBeLessThan(200);
  if (hasKubectl) {
    expect(await cluster.kubectl("top node")).toMatch(/ \d+m +\d+% +[1-9]\d+Mi +\d+%/);
    expect(await cluster.kubectl("top pods")).toMatch(new RegExp(`${game.server} +\\d+m +1\\d\\dMi`));
    expect(await cluster.kubectl(`top pod ${game.server} --containers`)).toMatch(/game +\d+m +1\d\dMi/);
  }
  expect(await cluster.stadion("get pods")).toContain("Running");
  const metrics = await (await fetch((await json("status")).metricsUrl)).text();
  expect(metrics).toMatch(/^stadion_fleet_memory_bytes\{fleet_name="plain",namespace="default"\} \d{9}$/m);
  expect(scoreOf(pid)).toBe(scoreOf("self"));
  expect(await game.match()).toMatchObject({ state: "Running" });
  game.finishSave();
});
