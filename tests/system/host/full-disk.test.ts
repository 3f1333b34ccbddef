/**
 * A store on a file system that fills up. It is mounted in the cluster's own mount namespace, which needs root.
 * @module-tag slow
 * @module-tag full
 */
import { spawnSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Cluster, ownPorts, STADION } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { fleet } from "#tests/process-harness/manifests.ts";
import { Program } from "#tests/process-harness/program.ts";

const SIZE = 16 << 20;
const FULL = /^The cluster cannot save changes: .*objects\.db could not be written: .*(disk is full|no space left)/;

test.runIf(spawnSync("unshare", ["--mount", "true"]).status === 0)(
  "every command names a full disk first, for as long as it is full",
  async () => {
    const cluster = new Cluster();
    const store = join(cluster.dataDir, "store");
    mkdirSync(store, { recursive: true, mode: 0o700 });
    const supervisor = new Program("unshare", [
      ...["--mount", "sh", "-c", `mount -t tmpfs -o size=${SIZE} store "$0" && exec "$@"`, store, process.execPath],
      ...[STADION, "--data-dir", cluster.dataDir, "start", "--no-quick-start", "--api-port=0", ...ownPorts()],
    ]);
    onTestFinished(async () => {
      supervisor.ctrlC();
      await supervisor.ended;
      await cluster.end();
    });
    await supervisor.prints(/Ctrl-C stops it/);
    await cluster.stadion("apply -f -", { input: fleet("arena", { replicas: 2 }) });
    await cluster.servers("arena", 2);

    const filler = `/proc/${cluster.part("control-plane").pid}/root${store}/filler`;
    expect(() => writeFileSync(filler, Buffer.alloc(SIZE))).toThrow("ENOSPC");
    const status = async () => JSON.parse(await cluster.stadion("status -o json")).allocations;
    expect(await status()).toMatchObject({ state: "Refusing", causes: [{ reason: "StoreFailing", ongoing: true }] });
    expect(await cluster.stadion("status")).toMatch(/^Players are not getting matches: the cluster cannot save/);
    expect(await cluster.stadion("why arena")).toMatch(FULL);
    expect(await cluster.tryStadion("allocate arena")).toMatchObject({ code: 1, err: expect.stringMatching(FULL) });

    const allocate = (spec: object) =>
      cluster.ask({
        method: "POST",
        path: "/apis/allocation.agones.dev/v1/namespaces/default/gameserverallocations?timeout=5s",
        body: { apiVersion: "allocation.agones.dev/v1", kind: "GameServerAllocation", spec },
      });
    const details = { causes: [{ message: expect.stringMatching(FULL) }] };
    const message = "could not update the selected GameServer";
    expect(await allocate({})).toMatchObject({ code: 500, body: { message, details } });
    // This one is retried until its time is up.
    expect(await allocate({ idempotencyKey: "17" })).toMatchObject({ body: { details } });

    rmSync(filler);
    expect(await cluster.stadion("why arena")).toMatch(/^Fleet arena/);
    await cluster.stadion("allocate arena --wait 30s");
    await eventually(async () =>
      expect(await status()).toMatchObject({ state: "Serving", causes: [{ reason: "StoreFailing", ongoing: false }] }),
    );
  },
);
