/**
 * The time from scaling a fleet of a copied 1 GiB build up from zero until its ten servers are Ready. Baseline: ten runs of `cp -a`
 * of that build, one after another. The two alternate `--runs` times, in the temporary directory. Half of the build is one file, and
 * the rest is 1,000 files. `BENCH_SCALE` scales their sizes.
 *
 * Meanwhile, another fleet's game changes a label every 50 ms. Its slowest SDK call is compared with that during `cp -a`.
 */
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { FLEETS } from "#api/agones/resources.ts";
import { connect } from "#local/connection.ts";
import { systemClock } from "#runtime/clock.ts";
import { scaled } from "../allocation/allocator-load.ts";
import { compile, inFolder, ROOT, RunningCluster, START, until } from "../cluster.ts";
import { type Benchmark, median } from "../figure.ts";

const SERVERS = 10;
const FILES = 1000;
const HALF_BYTES = scaled(512 * 1024 * 1024);
const TIMEOUT_MS = 600_000;
const run = promisify(execFile);

export const benchmark: Benchmark = (report, { runs = 1 }) =>
  inFolder(async (folder) => {
    writeBuild(join(folder, "build"));
    await using cluster = await RunningCluster.start([...START, "--no-quick-start"], join(folder, "data"));
    await using cleanUp = new AsyncDisposableStack();
    const { client, close } = connect(cluster.dataDir, systemClock);
    cleanUp.defer(close);
    const sh = (script: string) => run("sh", ["-ec", script], { cwd: folder });
    const stadion = `"${process.execPath}" "${join(ROOT, "tools/stadion.mjs")}" --data-dir data`;
    await sh(
      `${stadion} run --name other --ready-on-log up -- sh -c 'echo $AGONES_SDK_HTTP_PORT > port; echo up; exec sleep 1d'`,
    );
    const sdkPort = Number(readFileSync(join(folder, "port"), "utf8"));
    const snapshot = await timed(sdkPort, () => sh(`${stadion} run --name copied --replicas 0 --copy build -- ./echo`));
    report(`the snapshot took ${Math.round(snapshot.ms)} ms`);
    const scale = async (replicas: number): Promise<void> => {
      const spec = { replicas, template: { spec: { health: { disabled: true } } } };
      await client.patch(FLEETS, "default", "copied", { type: "merge", patch: { spec } });
      await until(
        async () => ((await client.get(FLEETS, "default", "copied")).status?.readyReplicas ?? 0) === replicas,
        TIMEOUT_MS,
      );
    };
    const [own, plain]: [Timing[], Timing[]] = [[], []];
    while (own.length < runs) {
      await scale(0);
      await until(
        async () => !readdirSync(join(cluster.dataDir, "node/pods")).some((name) => name.endsWith(".work")),
        TIMEOUT_MS,
      );
      await sh("sync -f .");
      plain.push(await timed(sdkPort, () => sh(`for n in $(seq ${SERVERS}); do cp -a build copy-$n; done`)));
      await sh("rm -r copy-*; sync -f .");
      own.push(await timed(sdkPort, () => scale(SERVERS)));
      report(`servers ${own.at(-1)?.ms.toFixed()} ms, cp ${plain.at(-1)?.ms.toFixed()} ms`);
    }
    const compare = (key: keyof Timing) => ({
      value: median(own.map((each) => each[key])),
      against: median(plain.map((each) => each[key])),
    });
    return [
      { name: "copied-build-start", ...compare("ms"), unit: "ms", target: 1.5 },
      { name: "copied-build-slowest-sdk-call", ...compare("slowestCallMs"), unit: "ms", target: null },
    ];
  });

function writeBuild(build: string): void {
  mkdirSync(join(build, "assets"), { recursive: true });
  compile(join(import.meta.dirname, "echo/echo.c"), build);
  writeFileSync(join(build, "game.pak"), randomBytes(HALF_BYTES));
  for (let index = 0; index < FILES; index++)
    writeFileSync(join(build, "assets", `${index}`), randomBytes(Math.ceil(HALF_BYTES / FILES)));
}

interface Timing {
  readonly ms: number;
  readonly slowestCallMs: number;
}

async function timed(sdkPort: number, work: () => Promise<unknown>): Promise<Timing> {
  const started = performance.now();
  let [ms, slowestCallMs] = [0, 0];
  const call = async (): Promise<void> => {
    while (ms === 0) {
      const sent = performance.now();
      const body = JSON.stringify({ key: "time", value: sent.toFixed() });
      const response = await fetch(`http://127.0.0.1:${sdkPort}/metadata/label`, { method: "PUT", body });
      const text = await response.text();
      if (!response.ok) throw new Error(`SetLabel failed: ${text}`);
      slowestCallMs = Math.max(slowestCallMs, performance.now() - sent);
      await systemClock.sleep(50);
    }
  };
  await Promise.all([
    call(),
    work().finally(() => {
      ms = performance.now() - started;
    }),
  ]);
  return { ms, slowestCallMs };
}
