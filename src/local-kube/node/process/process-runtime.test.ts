/** The start of a container whose build is copied. */
import { chmodSync, readdirSync, renameSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { Container, Pod } from "#api/core/pod.ts";
import { SNAPSHOT_CWD } from "#api/stadion/image-map.ts";
import { folderWith, intercept } from "#operations/snapshots/testing/folders.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { openStateFolder } from "../state/state-folder.ts";
import type { SpawnRequest } from "./process-host.ts";
import { createProcessRuntime, type ProcessRuntimeOptions } from "./process-runtime.ts";

async function setUp() {
  const home = folderWith({ "snapshot/game": "", "snapshot/bin/game": "" });
  const [snapshotFolder, clock, folder] = [join(home, "snapshot"), new FakeClock(), await openStateFolder(home)];
  onTestFinished(() => folder.close());
  for (const path of ["game", "bin/game"]) chmodSync(join(snapshotFolder, path), 0o755);
  const spawned: SpawnRequest[] = [];
  const spawn = async (request: SpawnRequest) => {
    spawned.push(request);
    return { runFile: request.runFile, ended: new Promise(() => {}) };
  };
  const runtime = createProcessRuntime({
    ...{ folder, clock, host: { spawn, canSwitchUsers: () => true }, handlers: new Set(), baseEnvironment: {} },
    images: { resolve: () => ({ command: ["./game"], cwd: SNAPSHOT_CWD, snapshotFolder }) },
  } as unknown as ProcessRuntimeOptions);
  const start = (uid: string, fields: Partial<Container> = {}, signal = new AbortController().signal) => {
    const container = { name: "game", image: "arena:1", ...fields };
    const pod = { metadata: { name: uid, uid }, spec: { containers: [container] } } as unknown as Pod;
    return runtime.start({ pod, container, run: 0, environment: {}, signal });
  };
  return { snapshotFolder, clock, spawned, start };
}

test("each Pod runs the program of its own copy, in which a working directory starts too", async () => {
  const { spawned, start } = await setUp();
  await start("first");
  await start("second", { workingDir: "bin" });
  expect(spawned.map(({ workingDirectory }) => workingDirectory)).toEqual([
    expect.stringMatching(/first.*\/build$/),
    expect.stringMatching(/second.*\/build\/bin$/),
  ]);
  for (const { command, workingDirectory } of spawned) expect(command).toEqual([join(workingDirectory, "game")]);
});

test("the time of the copy does not count against the game's probes", async () => {
  const { clock, start } = await setUp();
  intercept("copyFile", (_, proceed) => clock.advance(60_000).then(proceed));
  const result = await start("first");
  expect(result).toMatchObject({ kind: "running", startedAt: clock.now() });
});

test("a Pod waits for a missing snapshot, and starts once it is back", async () => {
  const { snapshotFolder, start } = await setUp();
  renameSync(snapshotFolder, `${snapshotFolder}.away`);
  expect(await start("first")).toMatchObject({ kind: "waiting", reason: "CreateContainerConfigError" });
  renameSync(`${snapshotFolder}.away`, snapshotFolder);
  expect(await start("first")).toMatchObject({ kind: "running" });
});

test("a Pod that stops before or at the end of its copy starts no game", async () => {
  const { spawned, start } = await setUp();
  const [stop, copied] = [new AbortController(), [] as string[]];
  intercept("copyFile", (path, proceed) => proceed().then(() => copied.push(path)));
  expect(await start("first", {}, AbortSignal.abort())).toMatchObject({ kind: "waiting" });
  expect(copied).toEqual([]);
  intercept("rename", (_, proceed) => proceed().then(() => stop.abort()));
  expect(await start("second", {}, stop.signal)).toMatchObject({ kind: "waiting" });
  expect(spawned).toEqual([]);
});

test.runIf(process.getuid?.() === 0)("a copy belongs to the container's user", async () => {
  const { spawned, start } = await setUp();
  await start("first", { securityContext: { runAsUser: 1234 } });
  const copy = spawned[0]?.workingDirectory ?? "";
  for (const name of [".", ...readdirSync(copy)]) expect(statSync(join(copy, name)).uid, name).toBe(1234);
});
