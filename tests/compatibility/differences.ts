/** Where the previous release's tests may differ from this checkout. See maintainers/releasing.md. */
import type { Difference, Edit } from "./edits.ts";

export const SINCE = "0.11.0";

type Replacements = Readonly<Record<string, readonly (readonly [from: string, to: string])[]>>;

/** The edits that share a cause, by their file. */
const edits = <const Cause>(cause: Cause, files: Replacements) =>
  Object.entries(files).flatMap(([file, pairs]) => pairs.map(([from, to]) => ({ ...cause, file, from, to })));

/** Each makes a test expect the new behaviour. */
export const DIFFERENCES: readonly Difference[] = [
  ...edits(
    { reason: "addition", why: "`exec` and `attach` work on the local cluster." },
    { "tests/system/api/manifests.test.ts": [['["exec", "attach", "portforward"]', '["portforward"]']] },
  ),
  ...edits(
    { reason: "addition", why: "A reused server stores when its last match ended, and how its game exited." },
    { "src/sdkserver/runs/game-runs.test.ts": [["(run|run-start|", "(run|run-start|run-exit|match-end|"]] },
  ),
  ...edits(
    { reason: "corrected result", why: "A server that gets the number of a Static port waits for another node." },
    {
      "src/controllers/ports/port-allocator.test.ts": [
        ['toBe(false);\n    ports.release("a");', 'toBe(true);\n    ports.release("a");'],
      ],
    },
  ),
  ...edits(
    { reason: "text for people", why: "The dashboard words outcomes and problems as the CLI does." },
    {
      "tests/system/dashboard/browser.test.ts": [
        ['sees("Deleted while Allocated")', 'sees("The GameServer or its owner was deleted")'],
      ],
      "tests/system/dashboard/matches.test.ts": [
        ["MatchEnded.*earlierMatchEnded", "Completed.*earlierCompleted"],
        ["nextCrashed.*MatchEnded.*MatchEnded", "nextFailed.*Completed.*Completed"],
      ],
    },
  ),
  ...edits(
    {
      reason: "upgrade step",
      why: "Servers of 0.4.0 are replaced first. Only they could be Ready before their test run had exited.",
    },
    {
      "src/rules/match/transition.test.ts": [
        ['{ "stadion.dev/sdk-write": "2-a.1", map: "harbor" }', '{ map: "harbor" }'],
      ],
      "tests/system/games/launch.test.ts": [[`tested("trap '' TERM", 600)`, 'tested(":", 600)']],
    },
  ),
  ...edits(
    { reason: "upgrade step", why: "An allocator fails an `endMatch` by ID while another cluster is silent." },
    {
      "tests/clients/distant-regions.test.ts": [
        ["client.endMatch(match)).resolves", "client.endMatch({ ...match, region: home })).resolves"],
        [
          'client().endMatch(named("eu"))',
          'client().endMatch(layout === "URLs" ? ownResult : { ...named("eu"), region: "eu" })',
        ],
        [
          '      kill(context, "us", how);\n      await client().confirm',
          '      const ownResult = await client().getMatch(named("eu"));\n      kill(context, "us", how);\n      await client().confirm',
        ],
      ],
    },
  ),
  ...edits(
    { reason: "upgrade step", clients: "new", why: "So does a client with several URLs." },
    {
      "tests/clients/scenarios/outages.ts": [
        [
          "await (await open({ url })).allocate(CLAIMED);\n    await (await open({ url })).confirm(match);",
          "const stored = await (await open({ url })).allocate(CLAIMED);\n    await (await open({ url })).confirm(match);",
        ],
        ["(await open({ url })).endMatch(match)).toBe(result)", "(await open({ url })).endMatch(stored)).toBe(result)"],
        [
          "for (const name of [match, result])\n        await expect(caller.endMatch(name))",
          "await expect(caller.endMatch(result))",
        ],
        [
          'await (await open({ url })).allocate({ ...CLAIMED, replaces: "us-1" });\n    await client.confirm(match);\n    expect(await client.endMatch(match))',
          'const stored = await (await open({ url })).allocate({ ...CLAIMED, replaces: "us-1" });\n    await client.confirm(match);\n    expect(await client.endMatch(stored))',
        ],
      ],
    },
  ),
  ...edits(
    { reason: "upgrade step", clients: "new", why: "`go mod tidy` raises a program to the Go version of the client." },
    { "tests/clients/drivers/go/go.mod": [["go 1.22", "go 1.26"]] },
  ),
  ...edits(
    { reason: "upgrade step", clients: "new", why: "No replica of 0.3.0 is left when a client is upgraded." },
    { "tests/clients/scenarios/replacements.ts": [["endpoint.is030 = true;", "endpoint.is030 = false;"]] },
  ),
  ...edits(
    { reason: "upgrade step", clients: "new", why: "The C# snippet is gone." },
    { "tests/clients/packages.ts": [['  "snippet-csharp": {', '};\nconst _REMOVED = {\n  "snippet-csharp": {']] },
  ),
];

/** Each repairs a test that has a race, or relies on an internal detail. Users must see no difference. */
export const REPAIRS: readonly Edit[] = [
  ...edits(
    { why: "The controllers share a new cache." },
    {
      "tests/controller-harness/world.ts": [
        [
          "import { createPodFollowers }",
          'import { AddressGaps } from "#controllers/gameserver/address-gaps.ts";\nimport { createPodFollowers }',
        ],
        [
          "const endings = new",
          "Object.assign(shared, { addressGaps: new AddressGaps(shared) });\nconst endings = new",
        ],
      ],
    },
  ),
  ...edits(
    { why: "cli-table3 is no longer a dependency." },
    {
      "benchmarks/bad-days/results.ts": [
        ['import Table from "cli-table3";', "class Table extends Array { constructor(_options) { super(); } }"],
      ],
    },
  ),
  ...edits(
    { why: "A function has moved to src/rules." },
    {
      "src/controllers/testing/rollout-fixture.ts": [
        [
          "import { decideRevision, hasTemplateOf }",
          'import { hasTemplateOf } from "#rules/fleet/rollout.ts";\nimport { decideRevision }',
        ],
      ],
    },
  ),
  ...edits(
    { why: "The code that the CLI and the dashboard share has moved to src/diagnosis." },
    {
      "tests/clients/regions.ts": [
        [
          "#operations/allocation-status/decide-allocation-status.ts",
          "#diagnosis/allocations/decide-allocation-status.ts",
        ],
        [
          'listNamespace, snapshotOf } from "#operations/allocation-status/',
          'listObjects, snapshotOf } from "#diagnosis/allocations/',
        ],
        ['listNamespace(api.client, "default")', 'listObjects(api.client, { namespaces: ["default"] })'],
      ],
      "tests/system/dashboard/records.test.ts": [
        [
          'import { endedServer } from "#dashboard/endings.ts";',
          'import { endedServer as shown } from "#dashboard/endings.ts";\nconst endedServer = ({ ends }, uid) => shown(ends.serverEnd(uid));',
        ],
        ['MAX_ENDED } from "#dashboard/protocol.ts"', 'MAX_ENDED } from "#diagnosis/ends/observed-matches.ts"'],
        [
          "new ClusterCache(client, clock)",
          'new ClusterCache({ client, transport: { exchange: () => Promise.reject(statusError("NotFound", "no")) } }, clock)',
        ],
        ["const { lifecycles } =", "const { ends: { servers: lifecycles } } ="],
      ],
    },
  ),
  ...edits(
    { why: "The messages between the dashboard's server and its page are internal." },
    {
      "tests/system/dashboard/failed-starts.test.ts": [
        ['title: "Servers do not start", cause:', 'reason: "ServersDoNotStart", message:'],
      ],
      "tests/system/dashboard/server.test.ts": [
        [
          '{ title: "Server has failed", similar: 59 }, { title: "No Ready servers" }',
          '{ reason: "ServerFailed", similar: 59 }',
        ],
        ['players: { count: "2", capacity: "8" }, matchStart', 'usage: { count: "2", capacity: "8" }, matchStart'],
      ],
    },
  ),
];
