import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { fleet } from "#api/agones/testing/gameserver-fixture.ts";
import { httpTransport } from "#kube/transport/transport-http.ts";
import { apiSocket } from "#local/connection.ts";
import { systemClock } from "#runtime/clock.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { gameServerSpec, openCommandLine } from "#tests/cli-harness/command-line.ts";
import { exampleOf, QUICK_START_FLEET, quickStart } from "./quick-start.ts";

/** A real API without controllers, and a manifest with zero replicas, which is complete immediately. */
async function cluster(replicas = 0, clock = systemClock) {
  const { client, dataDir } = await openCommandLine();
  const folder = mkdtempSync(join(tmpdir(), "stadion-quick-"));
  const transport = httpTransport({ socketPath: apiSocket(dataDir) });
  onTestFinished(async () => {
    await transport.close();
    rmSync(folder, { recursive: true, force: true });
  });
  const manifest = join(folder, "fleet.json");
  const pod = { spec: { containers: [{ name: "game", image: "game" }] } };
  const spec = { replicas, template: { spec: { template: pod } } };
  const metadata = { name: QUICK_START_FLEET };
  writeFileSync(manifest, JSON.stringify({ apiVersion: "agones.dev/v1", kind: "Fleet", metadata, spec }));
  const messages: string[] = [];
  const terminal = { out: () => {}, err: (line: string) => messages.push(line) };
  const { signal } = new AbortController();
  let made = 0;
  const make = () => quickStart({ manifest, dataDir, transport, client, made: () => made++, terminal, clock, signal });
  return { client, messages, make, made: () => made };
}

test("creates the fleet as kubectl apply would, and reports progress", async () => {
  const { client, messages, make } = await cluster();
  await make();
  const { metadata, spec } = await client.get(FLEETS, "default", QUICK_START_FLEET);
  expect(spec.replicas).toBe(0);
  expect(Object.keys(metadata.annotations ?? {})).toContain("kubectl.kubernetes.io/last-applied-configuration");
  expect(messages).toEqual([`Fleet ${QUICK_START_FLEET}: 0 of 0 game servers Ready`]);
});

test("leaves an existing fleet unchanged", async () => {
  const { client, make, made } = await cluster();
  const spec = { replicas: 0, template: { spec: gameServerSpec } };
  const metadata = { name: QUICK_START_FLEET, namespace: "default", labels: { mine: "yes" } };
  const stored = await client.create(FLEETS, { apiVersion: "agones.dev/v1", kind: "Fleet", metadata, spec } as Fleet);
  await make();
  expect(await client.get(FLEETS, "default", QUICK_START_FLEET)).toEqual(stored);
  expect(made()).toBe(1);
});

test("a fleet that does not become Ready does not fail the start, which would end all matches", async () => {
  const clock = new FakeClock();
  const { make, messages } = await cluster(3, clock);
  const making = make();
  await expect.poll(() => messages).toHaveLength(1);
  await clock.advance(120_000);
  await expect
    .poll(() => clock.advance(500).then(() => messages.at(-1)))
    .toMatch(/^Warning: .* 0 of 3 servers Ready after 12\d s; the cluster is still running/);
  await making;
});

test("stops waiting when the fleet is deleted", { tags: "extra" }, async () => {
  const { client, make, made } = await cluster(3);
  const making = make();
  await expect.poll(made).toBe(1);
  await client.delete(FLEETS, "default", QUICK_START_FLEET);
  await making;
});

describe("the fleet used in example commands", () => {
  const of = (...fleets: readonly (readonly [name: string, replicas: number])[]) =>
    exampleOf(fleets.map(([name, replicas]) => fleet({ replicas }, { name })))?.name;

  test.each([
    [
      "is the quick-start fleet while it has servers",
      [
        ["arena", 2],
        [QUICK_START_FLEET, 3],
      ],
      QUICK_START_FLEET,
    ],
    [
      "falls back to a fleet that has servers",
      [
        ["empty", 0],
        [QUICK_START_FLEET, 0],
        ["arena", 1],
      ],
      "arena",
    ],
    [
      "falls back to an empty fleet",
      [
        ["empty", 0],
        ["void", 0],
      ],
      "empty",
    ],
    ["is undefined without fleets", [], undefined],
  ] as const)("%s", (_, fleets, expected) => {
    expect(of(...fleets)).toBe(expected);
  });
});
