/**
 * Runs the nightly script of docs/guides/unattended.md on the world of docs/guides/one-world.md, without its pauses.
 * @module-tag slow
 * @module-tag full
 */
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { askUdp } from "#tests/process-harness/ask.ts";
import { STADION, useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { run } from "#tests/process-harness/program.ts";
import { blockWith } from "#tests/process-harness/service-host.ts";

const cluster = useCluster("--no-quick-start");
const folder = join(cluster.home, "my-game");

async function follow(script: string): Promise<void> {
  const alias = `stadion() { "${process.execPath}" "${STADION}" --data-dir "${cluster.dataDir}" "$@"; }`;
  const { code, out, err } = await run("sh", ["-ec", `${alias}\n${script.replaceAll("/srv/my-game", folder)}`]);
  expect(code, out + err).toBe(0);
}

test.runIf(process.platform === "linux")(
  "the world is back with its save each night, and nobody is refunded",
  async () => {
    const [build, port] = [join(folder, "build"), await freePort()];
    mkdirSync(build, { recursive: true });
    copyFileSync(join(import.meta.dirname, "world-game.mjs"), join(build, "game.mjs"));
    writeFileSync(join(build, "start.sh"), `#!/bin/sh\nexec "${process.execPath}" game.mjs "$@"\n`, { mode: 0o755 });
    writeFileSync(join(build, "version"), "1");
    const start = blockWith("docs/guides/one-world.md", "cat > fleet.yaml")
      .replace("-o stadion", "")
      .replaceAll("8211", `${port}`)
      .replace(/^( +)image:/m, "$1stdin: true\n$&");
    await follow(`${start}\nstadion allocate my-game --world main --wait 30s`);
    const [nightly = ""] = /^set -e.*?(?=^END)/ms.exec(blockWith("docs/guides/unattended.md", "match end")) ?? [];
    const enter = (player: string) => askUdp({ address: "127.0.0.1", port }, player);

    for (const player of ["ana", "ben"]) {
      await enter(player);
      await follow(nightly.replace(/^sleep.*/gm, ""));
    }
    expect(await enter("eva")).toBe("build 1: ana ben eva");
    const end = { outcome: "Completed", stopResult: "Clean" };
    await eventually(async () =>
      expect(JSON.parse(await cluster.stadion("match list --ended -o json")).matches).toMatchObject([end, end]),
    );
  },
);
