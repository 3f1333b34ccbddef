/** A sidecar in the test's process, with its real ports and state file. */
import { copyFileSync, linkSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { SDK_WRITE_ANNOTATION } from "#rules/match/keys.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { gates, openTestApi } from "#tests/controller-harness/embedded-api.ts";
import { runSidecar } from "./sidecar.ts";
import { openSidecarState } from "./sidecar-state-file.ts";

function temporaryFile() {
  const folder = mkdtempSync(join(tmpdir(), "stadion-sidecar-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return join(folder, "state.json");
}

async function openPod() {
  const clock = new FakeClock();
  const stateFile = temporaryFile();
  const api = await openTestApi({ clock, random: Math.random });
  onTestFinished(() => api.close());
  await api.client.create(GAMESERVERS, {
    apiVersion: "agones.dev/v1",
    kind: "GameServer",
    metadata: { namespace: "default", name: "game" },
    spec: {
      counters: { kills: { count: 0n, capacity: 1000n } },
      template: { spec: { containers: [{ name: "game", image: "game" }] } },
    },
  });
  const faults = { writesFail: false };
  const client = withFaults(api.client, ({ verb }) =>
    faults.writesFail && verb === "patch" ? { type: "refuse" } : undefined,
  );

  async function during<T>(promise: Promise<T>, stepMs: number): Promise<T> {
    const settled = Promise.allSettled([promise]);
    while (!(await Promise.race([settled, clock.advance(stepMs)])));
    return promise;
  }

  async function start() {
    const port = Promise.withResolvers<number>();
    const info = ({ httpPort }: { httpPort?: number }) => void (httpPort && port.resolve(httpPort));
    const signal = new AbortController();
    const place = { namespace: "default", name: "game", host: "127.0.0.1", grpcPort: 0, httpPort: 0, healthPort: 0 };
    const log = { ...silentLogger, info };
    const options = { ...place, gates, intervalMs: 60_000, outlivesSignal: false, stateFile, client, clock, log };
    const running = runSidecar(options, signal.signal, new AbortController().signal);
    running.catch(port.reject);
    const stop = () => {
      signal.abort();
      return during(running, 50);
    };
    onTestFinished(stop);
    const url = `http://127.0.0.1:${await port.promise}/v1beta1/counters/kills`;
    const add = async (countDiff: number) =>
      (await during(fetch(url, { method: "PATCH", body: JSON.stringify({ countDiff }) }), 0)).status;
    return { add, stop, terminate: () => signal.abort(), ended: () => during(running, 50) };
  }

  const kills = async () => (await api.client.get(GAMESERVERS, "default", "game")).status?.counters?.kills?.count;
  async function deleteIn(state: string, annotations = {}) {
    const patch = { metadata: { annotations, finalizers: ["example.com/held"] }, status: { state } };
    await api.client.patch(GAMESERVERS, "default", "game", { type: "merge", patch });
    await api.client.delete(GAMESERVERS, "default", "game");
  }
  return { stateFile, faults, start, kills, deleteIn };
}

test.each(["Creating", "Scheduled", "Shutdown"])(
  "a sidecar that finds its server deleted in %s needs no signal",
  async (state) => {
    const { start, deleteIn } = await openPod();
    await deleteIn(state);
    await expect((await start()).ended()).resolves.toBeUndefined();
  },
);

test.each([
  ["during a match", "Allocated", {}],
  ["after its game has written to it", "Shutdown", { [SDK_WRITE_ANNOTATION]: "earlier.1" }],
])("a sidecar that finds its server deleted %s keeps serving the game", async (_, state, annotations) => {
  const { start, deleteIn } = await openPod();
  await deleteIn(state, annotations);
  const { add } = await start();
  expect([await add(1), await add(1)]).toEqual([200, 200]);
});

test("calls are on disk when they return, and are written once after two crashes in one API outage", async () => {
  const { stateFile, faults, start, kills } = await openPod();
  faults.writesFail = true;
  for (const diff of [1, 10]) {
    const sidecar = await start();
    expect(await sidecar.add(diff)).toBe(200);
    copyFileSync(stateFile, `${stateFile}-at-crash`);
    await sidecar.stop();
    copyFileSync(`${stateFile}-at-crash`, stateFile);
  }
  faults.writesFail = false;
  for (const total of [111n, 211n]) {
    const sidecar = await start();
    expect(await sidecar.add(100)).toBe(200);
    await sidecar.stop();
    expect(await kills()).toBe(total);
  }
});

test("a stop writes the calls that were waiting for the interval", async () => {
  const { start, kills } = await openPod();
  const sidecar = await start();
  for (const diff of [1, 10]) await sidecar.add(diff);
  expect(await kills()).toBe(1n);
  await sidecar.stop();
  expect(await kills()).toBe(11n);
});

test("a stopping sidecar refuses new calls with an error until its last write has succeeded", async () => {
  const { faults, start, kills } = await openPod();
  const sidecar = await start();
  faults.writesFail = true;
  await sidecar.add(10);
  sidecar.terminate();
  let acknowledged = 10n;
  while ((await sidecar.add(1)) === 200) acknowledged++;
  expect(await sidecar.add(1)).toBe(503);
  faults.writesFail = false;
  await sidecar.stop();
  expect(await kills()).toBe(acknowledged);
});

test("a save replaces the file and does not write into it, so that a crash cannot leave half of one", async () => {
  const file = temporaryFile();
  const { kept, keep } = await openSidecarState(file, silentLogger);
  const before = readFileSync(file, "utf8");
  linkSync(file, `${file}-before`);
  await keep({ ...kept, serial: 7 });
  expect([readFileSync(`${file}-before`, "utf8"), JSON.parse(readFileSync(file, "utf8")).serial]).toEqual([before, 7]);
});
