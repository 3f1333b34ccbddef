/** Where the previous release's tests may differ from this checkout. See maintainers/releasing.md. */
import type { Difference, Edit } from "./edits.ts";

export const SINCE = "0.12.0";

/** Each makes a test expect the new behaviour. */
export const DIFFERENCES: readonly Difference[] = [
  {
    reason: "upgrade step",
    why: "Every cluster runs 0.12.0 before a client is upgraded, so each outcome comes with a `stopResult`.",
    file: "tests/clients/scenarios/match-calls.ts",
    from: "endpoint.faults.push(success(end));",
    to: 'endpoint.faults.push(success({ ...end, stopResult: "Unknown" }));',
    clients: "new",
  },
  {
    reason: "upgrade step",
    why: "A running cluster passes through 0.12.0, which refuses the games of 0.4.0.",
    file: "tests/system/host/upgrade.test.ts",
    from: "expect(await cluster.launch().ended).toMatchObject({",
    to: "void ({",
  },
  {
    reason: "addition",
    why: "A fleet's series start at 0, so only one of them has counted an allocation.",
    file: "tests/system/allocation/allocator.test.ts",
    from: "_seconds_count/gm)).toHaveLength(1)",
    to: "_seconds_count.* [1-9]\\d*$/gm)).toHaveLength(1)",
  },
  {
    reason: "text for people",
    why: "The dashboard's form keeps every selector of a request.",
    file: "tests/system/dashboard/browser.test.ts",
    from: 'getByLabel("Label selector").fill("mode in")',
    to: 'getByLabel("Label selector").first().fill("mode in")',
  },
  {
    reason: "text for people",
    why: "The dashboard counts failed matches from the history.",
    file: "tests/system/dashboard/browser.test.ts",
    from: "/^Matches0 failed recently/",
    to: "/^Matches(At least )?0 failed/",
  },
  {
    reason: "text for people",
    why: "The dashboard shows a failure's cause before its server.",
    file: "tests/system/dashboard/browser.test.ts",
    from: ".*SIGKILL.*<b id=markup>",
    to: "(?<=SIGKILL.*).*<b id=markup>",
  },
  {
    reason: "text for people",
    why: "The dashboard says when the history may lack matches.",
    file: "tests/system/dashboard/matches.test.ts",
    from: '"0 running · 1 ended"',
    to: '"0 running · At least 1 ended"',
  },
  {
    reason: "corrected result",
    why: "The dashboard asks the match service about a match ID. This cluster has none, and the dry run says so.",
    file: "tests/system/dashboard/server.test.ts",
    from: '{ runningOn: "busy", selectors: [] }',
    to: "{ unknown: expect.any(String) }",
  },
  {
    reason: "corrected result",
    why: "That question is a POST, which changes nothing.",
    file: "tests/system/dashboard/server.test.ts",
    from: '[{ examples: ["idle"] }] });\n  expect(writes()).toEqual([]);',
    to: '[{ examples: ["idle"] }] });\n  expect(writes().filter(([{ path }]) => !path.includes("getmatch"))).toEqual([]);',
  },
  {
    reason: "upgrade step",
    why: "A result's `confirm()` confirms its match by name, and no longer repeats the allocation.",
    file: "tests/clients/scenarios/failures.ts",
    from: "expect(first.posts.at(-1)?.body).toMatchObject({ confirm: true });",
    to: "expect(first.posts.at(-1)?.body).toMatchObject({ gameServerName: result.name });",
    clients: "new",
  },
  {
    reason: "upgrade step",
    why: "A read by ID fails if two servers have an equal claim to it.",
    file: "tests/clients/scenarios/current-server.ts",
    from: "await warm(open, url);\n    expect((await client.allocate(CLAIMED)).name).toBe((await client.getMatch(match)).name);",
    to: 'await open({ url });\nawait expect(client.getMatch(match)).rejects.toMatchObject({ kind: "InvalidRequest" });',
    clients: "new",
  },
  {
    reason: "upgrade step",
    why: "So does a join by ID, so one server must replace the other.",
    file: "tests/clients/scenarios/joins.ts",
    from: "in each.\n    for (const { url } of [second, first]) await (await open({ url })).allocate(match);",
    to: 'in each.\nawait (await open({ url: second.url })).allocate(match);\nawait (await open({ url: first.url })).allocate({ ...match, replaces: "far" });',
    clients: "new",
  },
];

const FOLLOW_NODES = "The totals of capacities follow the nodes.";
const IN_GROUPS = "An autoscaler reads servers in groups.";

/** Each repairs a test that has a race, or relies on an internal detail. Users must see no difference. */
export const REPAIRS: readonly Edit[] = [
  {
    why: "The wrapper asks its SDK server whether the match has ended, on an internal route.",
    file: "tests/system/games/wrapper.test.ts",
    from: '!path.includes("&stopStep=")',
    to: "!/&(?:stopStep=|hasEnded)/.test(path)",
  },
  {
    why: IN_GROUPS,
    file: "src/controllers/fleetautoscaler/testing/fleet-view-fixture.ts",
    from: "import type { CapacityKind, FleetView } from",
    to: "import { type CapacityKind, copiesOf, type FleetView } from",
  },
  {
    why: IN_GROUPS,
    file: "src/controllers/fleetautoscaler/testing/fleet-view-fixture.ts",
    from: "servers: () => servers,",
    to: "servers: () => servers, groups: () => servers.map((server) => copiesOf(server)),",
  },
  {
    why: IN_GROUPS,
    file: "src/controllers/fleetautoscaler/testing/turnover.ts",
    from: "import type { Start } from",
    to: "import { copiesOf, type Start } from",
  },
  {
    why: IN_GROUPS,
    file: "src/controllers/fleetautoscaler/testing/turnover.ts",
    from: "servers: () => named",
    to: "groups: () => named.map((server) => copiesOf(server))",
  },
  {
    why: FOLLOW_NODES,
    file: "tests/controller-harness/world.ts",
    from: "new FleetCapacities(informers)",
    to: "new FleetCapacities(informers, nodeCounts)",
  },
  {
    why: "The function has moved.",
    file: "tests/system/fleets/autoscaler.test.ts",
    from: "#controllers/fleetautoscaler/wasm-plugin.ts",
    to: "#plugins/download-module.ts",
  },
  {
    why: "The CLI can ask a node agent for its usage. One of 0.12.0 has none.",
    file: "tests/cli-harness/command-line.ts",
    from: "  readonly matches =",
    to: "  readonly usage = () => Promise.reject(new Error('no sample'));\n  readonly matches =",
  },
  {
    why: FOLLOW_NODES,
    file: "tests/controller-harness/autoscaler-bench.ts",
    from: "counts: new Map(),",
    to: "counts: new Map(), subscribeToAvailability: () => {},",
  },
];
