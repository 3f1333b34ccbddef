/**
 * Follows docs/guides/one-world.md. Only its folders and its user are replaced. The timer's command runs without systemd.
 * @module-tag slow
 * @module-tag full
 */
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { userInfo } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { askUdp } from "#tests/process-harness/ask.ts";
import { ROOT, STADION, useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { run } from "#tests/process-harness/program.ts";
import { blocksOf } from "#tests/process-harness/tutorial.ts";

const cluster = useCluster("--no-quick-start");
const folder = join(cluster.home, "my-game");

async function follow(block = ""): Promise<string> {
  const script = block.replaceAll("/srv/my-game", folder).replace("-o stadion", `-o ${userInfo().uid}`);
  const alias = `stadion() { "${process.execPath}" "${STADION}" --data-dir "${cluster.dataDir}" "$@"; }`;
  const { code, out, err } = await run("bash", ["-ec", `${alias}\n${script}`], { cwd: folder });
  expect(code, out + err).toBe(0);
  expect(err).not.toMatch(/Warning: (?!deleting)/);
  return out;
}

test.runIf(process.platform === "linux")(
  "two players share a world, which keeps its port and its save in a release, a crash, an undo and a release when empty",
  { timeout: 300_000 },
  async () => {
    const guide = readFileSync(join(ROOT, "docs/guides/one-world.md"), "utf8");
    const [start, allocate, timer = "", release, undo, newTimer = ""] = blocksOf(guide, "sh");
    const build = join(folder, "build");
    mkdirSync(build, { recursive: true });
    copyFileSync(join(import.meta.dirname, "world-game.mjs"), join(build, "game.mjs"));
    writeFileSync(join(build, "start.sh"), `#!/bin/sh\n"${process.execPath}" game.mjs "$@" | tee log\n`, {
      mode: 0o755,
    });
    writeFileSync(join(build, "version"), "1");
    const enter = (player: string) => askUdp({ address: "127.0.0.1", port: 8211 }, player);

    await follow(start);
    const answers = (await follow(allocate)).split("\n").filter((line) => line.includes("8211"));
    expect(answers).toEqual([expect.any(String), answers[0]]);
    await enter("ana");
    expect(await enter("ben")).toBe("build 1: ana ben");
    expect((await cluster.tryStadion("allocate my-game")).err).toContain("--world");

    writeFileSync(join(build, "version"), "2");
    expect(await follow(release)).toContain("8211");
    expect(await enter("eva")).toBe("build 2: ana ben eva");

    const [crashed] = await cluster.gameServers("my-game");
    const game = cluster.processes().find(({ command }) => command[1] === "game.mjs");
    process.kill(Number(game?.pid), "SIGKILL");
    await eventually(async () =>
      expect((await cluster.servers("my-game", 1))[0]?.metadata.name).not.toBe(crashed?.metadata.name),
    );
    const preview = () => follow("sed s/my-game:2/my-game:9/ fleet.yaml | stadion apply --dry-run -f - 2>&1");
    await eventually(async () => expect(await preview()).toContain("this release stops it at once"));
    for (let tick = 0; tick < 2; tick++) await follow(`stadion ${/^ExecStart=.* (allocate .*)/m.exec(timer)?.[1]}`);
    await eventually(async () => expect(await preview()).not.toContain("Warning"));

    expect(await enter("ida")).toBe("build 2: ana ben ida");
    const advice = /run: .* (delete gameserver .*)/.exec(await follow(`exec 2>&1\n${undo}`))?.[1];
    await follow(`stadion ${advice}\n${allocate}`);
    expect(await enter("joe")).toBe("build 1: ana ben ida joe");

    // A file stands in for the game's answer, and the limit is shorter.
    const query = `grep -q :2013 /proc/net/udp /proc/net/udp6 && cat ${folder}/players`;
    const wrapped =
      blocksOf(guide, "yaml")[0]
        ?.replace(/quakestat[^"]*/, query)
        .replace("=300", "=5") ?? "";
    const manifest = join(folder, "fleet.yaml");
    writeFileSync(
      manifest,
      readFileSync(manifest, "utf8").replace(/ {6}launch:.*/s, () => wrapped.replace("/srv/my-game", folder)),
    );
    copyFileSync(join(ROOT, "dist/wrap.mjs"), join(build, "wrap.mjs"));
    writeFileSync(join(folder, "players"), "1");
    await follow(release);
    const tick = () => follow(/^players=.*esac$/ms.exec(newTimer)?.[0]);
    await eventually(async () => expect(await tick()).toContain("8211"));
    writeFileSync(join(build, "version"), "4");
    await follow("sed -i s/my-game:3/my-game:4/ fleet.yaml; stadion apply -f fleet.yaml");
    expect(await enter("kim")).toBe("build 2: ana ben ida joe kim");
    writeFileSync(join(folder, "players"), "0");
    await cluster.servers("my-game", 1);
    expect(await tick()).toBe("");
    expect(await enter("lea")).toBe("build 4: ana ben ida joe kim lea");
  },
);
