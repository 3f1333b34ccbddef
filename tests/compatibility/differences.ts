/** Where the previous release's tests may differ from this checkout. See maintainers/releasing.md. */
import type { Difference, Edit } from "./edits.ts";

export const SINCE = "0.13.0";

/** Each makes a test expect the new behaviour. */
export const DIFFERENCES: readonly Difference[] = [
  {
    reason: "corrected result",
    why: "A clean restart leaves no gap in the history.",
    file: "tests/system/cli/match-history.test.ts",
    from: ".gaps).toHaveLength(2));",
    to: ".gaps).toHaveLength(1));",
  },
  {
    reason: "text for people",
    why: "The table of ended matches has columns for the wait and the load.",
    file: "tests/system/cli/match-history.test.ts",
    from: "line.split(/ {2,}/))",
    to: "line.split(/ {2,}/).toSpliced(4, 2))",
  },
  {
    reason: "text for people",
    why: 'The dashboard no longer says "At least 0".',
    file: "tests/system/dashboard/browser.test.ts",
    from: "/^Matches(At least )?0 failed/",
    to: "/^Matches(None known to have|0) failed/",
  },
  {
    reason: "corrected result",
    why: "A stop is not `Clean` if the game's exit code was unseen, even if the SDK server refuses that report.",
    file: "tests/system/games/wrapper.test.ts",
    from: 'response.end("wait"), 0],',
    to: 'response.end("wait"), 198],',
  },
  {
    reason: "text for people",
    why: "`run --copy` says that a server's files are kept for a while.",
    file: "tests/system/host/copied-builds.test.ts",
    from: "/deleted with the server.*arena-saves/s",
    to: "/next server does not get.*arena-saves/s",
  },
  {
    reason: "addition",
    why: "A client's header also gives the age of its call.",
    file: "tests/clients/scenarios/calls.ts",
    from: 'rest.join(";"));',
    to: 'rest.filter((each) => !each.startsWith("age=")).join(";"));',
    clients: "new",
  },
  ...[
    {
      file: "tests/wire/record.ts",
      from: "allocation-(?:writes|attempts)",
      to: "(?:allocation-writes|allocation-attempts|match-times)",
    },
    { file: "tests/wire/record.ts", from: "/allocation-writes=/", to: "/(allocation-writes|match-times)=/" },
    ...Object.entries({ aggregated: "status.", grpc: "", rest: "" }).map(([name, prefix]) => ({
      file: `tests/wire/record/${name}.txt`,
      from: "<KEY_MARKS>\n",
      to: `    ${prefix}metadata.annotations.stadion.dev/match-times="MARKS"\n<KEY_MARKS>\n`,
    })),
  ].map(
    (edit): Difference => ({
      ...edit,
      reason: "addition",
      why: "An allocated server has the annotation `stadion.dev/match-times`.",
    }),
  ),
];

/** Each repairs a test that has a race, or relies on an internal detail. Users must see no difference. */
export const REPAIRS: readonly Edit[] = [
  {
    why: "The tests have only .NET 10, which also loads a client for .NET 8.",
    file: "tests/clients/drivers/csharp/Driver.csproj",
    from: "net8.0",
    to: "net10.0",
  },
  {
    why: "The text has room for only four causes, which the earlier tests fill if they ran in the last five minutes.",
    file: "tests/system/cli/diagnosis-table.test.ts",
    from: '--replicas 0");\n  await eventually(async () => expect(await cluster.stadion("status"))',
    to: '--replicas 0");\n  await eventually(async () => expect(await cluster.stadion("status -o json"))',
  },
];
