/** @module-tag extra */
import { mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import { MAX_CONFIG_BYTES } from "#api/meta/input-limits.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { GameServerFile } from "./game-server-file.ts";

function write(content: string | Buffer): string {
  const folder = mkdtempSync(join(tmpdir(), "stadion-file-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const path = join(folder, "server.yaml");
  writeFileSync(path, content);
  return path;
}

const read = (content: string | Buffer) => new GameServerFile(write(content), { gates: featureGates(), clock }).read();
const warningsOf = async (content: string) => (await read(content)).warnings;

test("warns about unknown fields with their path and a suggestion", { tags: "main" }, async () => {
  const misspelt = `
metadata: { name: mine, lables: { a: b } }
spec:
  heatlh: { disabled: true }
  health: { periodSecond: 3 }
  ports: [{ name: game, hostport: 7777 }]
state: Ready
status: { adress: 127.0.0.1 }
`;
  expect(await warningsOf(misspelt)).toEqual([
    "ignoring unknown GameServer field state: did you mean status?",
    "ignoring unknown GameServer field metadata.lables: did you mean labels?",
    "ignoring unknown GameServer field spec.heatlh: did you mean health?",
    "ignoring unknown GameServer field spec.health.periodSecond",
    "ignoring unknown GameServer field spec.ports[0].hostport",
    "ignoring unknown GameServer field status.adress: did you mean address?",
  ]);
});

test("refuses a file in Windows-1252, and one that is too large", async () => {
  const western = Buffer.from("metadata: { name: château }\n", "latin1");
  await expect(read(western)).rejects.toThrow(/server\.yaml .*UTF-8/);
  await expect(read(Buffer.alloc(MAX_CONFIG_BYTES + 1, " "))).rejects.toThrow(`${MAX_CONFIG_BYTES} bytes`);
});

test("a complete manifest causes no warnings, whatever its Pod template and counter names", {
  tags: "main",
}, async () => {
  const deployed = `
apiVersion: agones.dev/v1
kind: GameServer
metadata: { name: mine, namespace: games, labels: { a: b }, creationTimestamp: null }
spec:
  counters: { rooms: { count: 1 } }
  template: { metadata: { labels: { x: y } }, spec: { containers: [{ name: game, image: game:1 }] } }
status: { state: Ready, counters: { rooms: { count: 1, capacity: 2 } } }
`;
  expect(await warningsOf(deployed)).toEqual([]);
});

test.each([
  ["spec: { health: { periodSeconds: x } }", 'spec.health.periodSeconds: expected integer, found "x"'],
  ["spec: { health: { disabled: 1 } }", "spec.health.disabled: expected boolean, found 1"],
  [
    "spec: { health: { failureThreshold: 3000000000 } }",
    "spec.health.failureThreshold: 3000000000 does not fit in int32",
  ],
  ["spec: { ports: none }", 'spec.ports: expected array, found "none"'],
  ["spec: { counters: { rooms: { count: [1] } } }", "spec.counters[rooms].count: expected integer, found [1]"],
  ["status: { ports: [{ name: a, port: many }] }", 'status.ports[0].port: expected integer, found "many"'],
  ["status: { lists: { maps: { values: [1] } } }", "status.lists[maps].values[0]: expected string, found 1"],
  ["metadata: { name: 5 }", "metadata.name: expected string, found 5"],
  ["metadata: { labels: { a: true } }", "metadata.labels[a]: expected string, found true"],
  [
    "metadata: { creationTimestamp: yesterday }",
    'metadata.creationTimestamp: "yesterday" is not an RFC 3339 timestamp',
  ],
])("reports a type error with its path, rule and value: %s", async (content, message) => {
  await expect(read(content)).rejects.toMatchObject({
    code: "GameServerFile",
    message: expect.stringMatching(/yaml: /),
  });
  await expect(read(content)).rejects.toThrow(message);
});

test("accepts a partial manifest and an unquoted timestamp", async () => {
  const { gameServer } = await read("metadata: { creationTimestamp: 2030-01-01T00:00:00Z }\nspec: { ports: [{}] }");
  expect(Date.parse(gameServer.metadata.creationTimestamp ?? "")).toBe(Date.UTC(2030, 0));
});

test("reports a missing file once each time it disappears", async () => {
  const path = write("metadata: { name: mine }");
  const fake = new FakeClock();
  const file = new GameServerFile(path, { gates: featureGates(), clock: fake });
  await file.read();
  const reported: string[] = [];
  const stop = new AbortController();
  const following = file.follow(
    { changed: async () => void reported.push("changed"), gone: () => reported.push("gone") },
    stop.signal,
  );
  // A poll is complete when the watcher sleeps again.
  const poll = async (times: number) => {
    for (let polled = 0; polled < times; polled++) {
      await fake.advance(200);
      await expect.poll(() => fake.pending).toBe(1);
    }
  };
  await poll(2);
  renameSync(path, `${path}.away`);
  await poll(1);
  expect(reported).toEqual([]);
  await poll(3);
  expect(reported).toEqual(["gone"]);
  renameSync(`${path}.away`, path);
  await poll(2);
  rmSync(path);
  await poll(3);
  expect(reported).toEqual(["gone", "gone"]);
  writeFileSync(path, "metadata: { name: other }");
  await poll(3);
  expect(reported).toEqual(["gone", "gone", "changed"]);
  stop.abort();
  await following;
});
