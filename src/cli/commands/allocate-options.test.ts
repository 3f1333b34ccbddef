/** @module-tag extra */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { noServer } from "#allocation/failure.ts";
import { type Allocate, allocated, outcomeOfError, refused } from "#allocation/outcome.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { allocationGroup } from "#extensions/allocation-group.ts";
import { aborted } from "#runtime/runnable.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { autoscalerManifest, fleetManifest, gameServerSpec, openCommandLine } from "#tests/cli-harness/command-line.ts";
import { requestOf } from "#tests/controller-harness/allocation.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";

const open = (allocate: Allocate) =>
  openCommandLine({ groups: [allocationGroup({ allocate, gates, clock: new FakeClock() })] });

const explanation = [{ candidates: 3, clauses: [{ clause: "state Ready", removed: 3 }], matched: 0 }];
const noneReady: Allocate = async (request, { dryRun }) =>
  refused({ ...noServer("UnAllocated"), ...((dryRun || request.spec?.explain) && { explanation }) });
/** Its response has the spec as it was sent, without defaults. */
const echo: Allocate = async (request) =>
  allocated({ ...request, status: { state: "Allocated", gameServerName: "a", source: "local" } });

test("--key, --wait and --claim-timeout are sent in the spec, and an invalid --wait is a usage error", {
  tags: "main",
}, async () => {
  const { run } = await open(echo);
  const { out } = await run("allocate --key k --wait 20s --claim-timeout 2m -o json");
  expect(JSON.parse(out).spec).toEqual({ idempotencyKey: "k", waitSeconds: 20, claimTimeoutSeconds: 120 });
  const plain = await run("allocate --wait 20 --claim-timeout 120 -o json");
  expect(JSON.parse(plain.out).spec).toEqual({ waitSeconds: 20, claimTimeoutSeconds: 120 });
  for (const wait of ["51s", "51", "1.5s", "soon"])
    expect(await run(`allocate --wait ${wait}`)).toMatchObject({
      code: 2,
      err: expect.stringMatching(/--wait.*0s to 50s/),
    });
});

test("--exclusive-key and --confirm are sent in the spec, and an empty key is a usage error", {
  tags: "main",
}, async () => {
  const { run } = await open(echo);
  const { out } = await run("allocate --exclusive-key castle --key k --confirm -o json");
  expect(JSON.parse(out).spec).toEqual({ exclusiveKey: "castle", idempotencyKey: "k", confirm: true });
  expect(await run("allocate --exclusive-key=")).toMatchObject({ code: 2 });
});

test("--match-id sets the key and the label that the clients set, and for a world no key", {
  tags: "main",
}, async () => {
  const { run } = await open(echo);
  const specOf = async (flags: string) => JSON.parse((await run(`allocate ${flags} -o json`)).out).spec;
  const metadata = { labels: { match: "m" }, annotations: { match: "m" } };
  expect(await specOf("arena --match-id m")).toMatchObject({
    idempotencyKey: "630a71f9650b58f5d84c5d41c28db192",
    metadata,
  });
  expect(await specOf("--match-id m --world castle")).toEqual({ exclusiveKey: "castle", metadata });
  expect((await specOf("--match-id a/b")).metadata.labels.match).toMatch(/^[0-9a-f]{32}$/);
  for (const flags of ["--match-id m --key k", "--match-id m --label match=n", "--world a --exclusive-key b"])
    expect(await run(`allocate ${flags}`)).toMatchObject({ code: 2 });
});

test("the address of a match that has ended is not printed as a success", { tags: "main" }, async () => {
  const status = { state: "Allocated", gameServerName: "a", source: "local", ended: true } as const;
  const { run } = await open(async (request) => allocated({ ...request, status }));
  expect(await run("allocate --key k")).toMatchObject({ code: 4, out: "", err: expect.stringContaining("has ended") });
  expect(await run("allocate --key k -o json")).toMatchObject({ code: 4, out: expect.stringContaining('"ended"') });
});

test("--exclude and --region are sent in the spec, and neither can be empty", async () => {
  const { run } = await open(echo);
  const { out } = await run("allocate --exclude a --exclude gameservers/b --exclusive-key castle --region eu -o json");
  expect(JSON.parse(out).spec).toEqual({
    excludeServers: ["a", "b"],
    exclusiveKey: "castle",
    multiClusterSetting: { enabled: true, policySelector: { matchLabels: { "topology.kubernetes.io/region": "eu" } } },
  });
  for (const flag of ["--exclude=", "--region="]) expect(await run(`allocate ${flag}`)).toMatchObject({ code: 2 });
});

test("--seat holds seats, --backfill tries Allocated servers first, and their options need a seat", async () => {
  const { run } = await open(echo);
  const plain = await run("allocate --seat ana -o json");
  expect(JSON.parse(plain.out).spec).toEqual({ lists: { players: { addValues: ["ana"], holdSeconds: 30 } } });
  const party = "allocate -l mode=duel --seat a,1 --seat b --seat-list red --hold 1m --backfill -o json";
  const { out } = await run(party);
  const matchLabels = { mode: "duel" };
  expect(JSON.parse(out).spec).toEqual({
    selectors: [{ matchLabels, gameServerState: "Allocated" }, { matchLabels }],
    lists: { red: { addValues: ["a,1", "b"], holdSeconds: 60 } },
  });
  const { err } = await (await open(noneReady)).run(party);
  expect(err).toContain("with room for the seats in its list red");
  for (const flags of [
    "--hold 5",
    "--backfill",
    "--seat-list red",
    "--seat=",
    "--seat a --hold 0",
    "--seat a --backfill --exclusive-key w",
  ])
    expect(await run(`allocate ${flags}`)).toMatchObject({ code: 2 });
});

test("--selector chooses servers, and --label sets labels", async () => {
  const { run } = await open(echo);
  const { out } = await run(
    "allocate fleet/arena -l mode=duel,map!=dust -l agones.dev/fleet=other,!test --label a=1 --label b= -o json",
  );
  expect(JSON.parse(out).spec).toEqual({
    selectors: [
      {
        matchLabels: { "agones.dev/fleet": "arena", mode: "duel" },
        matchExpressions: expect.arrayContaining([
          { key: "map", operator: "NotIn", values: ["dust"] },
          { key: "agones.dev/fleet", operator: "In", values: ["other"] },
          { key: "test", operator: "DoesNotExist" },
        ]),
      },
    ],
    metadata: { labels: { a: "1", b: "" } },
  });
  for (const flags of [
    "--selector=",
    "-l a>1",
    "-l =",
    "--label a",
    "--label a!=b",
    "--label a=b,c=d",
    "--label a=?",
    "-l a -f x",
  ])
    expect((await run(`allocate ${flags}`)).code, flags).toBe(2);
});

test("--label overwrites a label of the template only if the selector mentions it", async () => {
  const { run, client } = await open(noneReady);
  const template = { metadata: { labels: { mode: "solo" } }, spec: gameServerSpec };
  await client.create(FLEETS, {
    ...fleetManifest("arena", 1),
    metadata: { name: "arena", namespace: "default" },
    spec: { template },
  });
  for (const fleet of ["", "arena "])
    expect(await run(`allocate ${fleet}--label mode=duel`)).toMatchObject({
      code: 2,
      err: expect.stringContaining("--selector mode=duel"),
    });
  for (const words of ["other --label mode=duel", "--label mode=duel -l mode", "--label match=1"])
    expect((await run(`allocate ${words}`)).code, words).toBe(4);
});

test("for a fleet with zero replicas, the error suggests scaling it, or --wait if it has an autoscaler", async () => {
  const { run, client } = await open(noneReady);
  await client.create(FLEETS, { ...fleetManifest("arena", 0), metadata: { name: "arena", namespace: "default" } });
  expect(await run("allocate arena")).toMatchObject({
    code: 4,
    err: expect.stringContaining("scale fleet arena --replicas 1"),
  });
  await client.create(FLEETAUTOSCALERS, autoscalerManifest("buffer", "arena"));
  expect(await run("allocate arena")).toMatchObject({ code: 4, err: expect.stringContaining("Add --wait") });
  expect((await run("allocate arena --wait 1")).err).not.toContain("--wait");
});

test.each(["--explain", "--dry-run"])("%s prints an explanation when nothing matches", async (flag) => {
  const { run } = await open(noneReady);
  expect(await run(`allocate ${flag}`)).toMatchObject({
    code: 4,
    out: "",
    err: expect.stringMatching(/state Ready +3 +0/),
  });
});

test.each(["allocate", "apply"])("Ctrl-C cancels the waiting request of %s", async (command) => {
  const received = Promise.withResolvers<AbortSignal>();
  const { start, dataDir } = await open(async (_, { signal }) => {
    received.resolve(signal);
    await aborted(signal);
    return outcomeOfError(signal.reason);
  });
  const manifest = join(dataDir, "waits.json");
  writeFileSync(manifest, JSON.stringify(requestOf({ waitSeconds: 50 })));
  const running = start([command, "-f", manifest]);
  const signal = await received.promise;
  running.ctrlC();
  expect((await running.ended).code).toBe(130);
  await aborted(signal);
});
