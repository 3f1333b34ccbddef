import type { Command } from "commander";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { JsonValue } from "#api/meta/json.ts";
import { oneLine } from "#api/meta/printable.ts";
import { describeStoreFailure } from "#diagnosis/allocations/decide-store-failure.ts";
import { findEnded } from "#diagnosis/ends/ended-servers.ts";
import { RefusedMatchError } from "#diagnosis/ends/find-refusal.ts";
import { explainServer } from "#diagnosis/explain/explain.ts";
import { explainFleet } from "#diagnosis/explain/explain-fleet.ts";
import { explainMatch } from "#diagnosis/explain/explain-match.ts";
import { withRevisions } from "#diagnosis/explain/revision-remedy.ts";
import { sourceOf, whatIsKept } from "#diagnosis/source.ts";
import { StadionError } from "#operations/errors.ts";
import { readStoreFailure } from "#operations/store-health.ts";
import { FLEET_KINDS, GAME_SERVER_KINDS, notEmpty, withoutKind } from "../arguments.ts";
import { lastMatchOutput } from "../match/match-log.ts";
import { findNamedMatch, type MatchOptions, withMatchOptions } from "../match/match-options.ts";
import { formatted, type OutputFormat } from "../output.ts";
import type { Session } from "../session.ts";
import { MAX_SHOWN } from "../why/ended-table.ts";
import { formatExplanation } from "../why/format.ts";
import { formatRefusal } from "../why/refusal.ts";

/** A name that can be a label value, as those of game servers and fleets must. */
const NAME = /^[a-z0-9]([-a-z0-9.]{0,61}[a-z0-9])?$/;

interface WhyOptions extends MatchOptions {
  readonly selector?: string;
  readonly output: OutputFormat;
}

/** `why`: explains a match, a game server or a fleet, running or ended. */
export function addWhy(program: Command, session: Session): void {
  withMatchOptions(program.command("why"))
    .description("explain the state or the end of a match, a game server or a fleet")
    .argument("[name]", "a game server or fleet; write gameserver/NAME or fleet/NAME if both have the name")
    .option("-l, --selector <labels>", "label selector for running and ended servers, such as mode=duel", notEmpty)
    .addOption(session.namespaceOption())
    .addOption(session.outputOption(["table", "json", "yaml"]))
    .addHelpText(
      "after",
      "\nExamples:\n  npx stadion why arena\n  npx stadion why --match-id match-17\n  npx stadion why arena-x7k2p-9qzwm -o json",
    )
    .action(async (word: string | undefined, options: WhyOptions) => {
      const { selector, matchId, world } = options;
      if ([word, selector, matchId, world].filter((each) => each !== undefined).length !== 1)
        throw new StadionError(
          "Usage",
          "specify either the name of a game server or fleet, or --selector, or --match-id, or --world",
        );
      await reportStoreFailure(session, options.output);
      if (word !== undefined) return whyNamed(session, word, options);
      return selector === undefined ? whyMatch(session, options) : whySelected(session, selector, options);
    });
}

/** Reports that the store cannot write. That comes first, because nothing that has happened since is recorded. */
async function reportStoreFailure(session: Session, output: OutputFormat): Promise<void> {
  if (session.kubernetes) return;
  await using connection = session.connect();
  const failure = await readStoreFailure(connection.transport);
  if (!failure) return;
  if (output === "table") session.terminal.out(`${describeStoreFailure(failure)}\nWhat follows may be out of date.\n`);
  else session.terminal.err(describeStoreFailure(failure));
}

async function whyMatch(session: Session, options: WhyOptions): Promise<void> {
  await using connection = session.connect();
  const source = sourceOf(session, connection);
  const match = await findNamedMatch(source, options).catch((error: unknown) =>
    error instanceof RefusedMatchError ? error : Promise.reject(error),
  );
  if (match instanceof RefusedMatchError) {
    session.terminal.out(await formatRefusal(match.refusal, options.output, session.commandPrefix));
    throw new StadionError(
      "Refused",
      `found no match ${oneLine(match.refusal.matchId)}, because its request was refused`,
    );
  }
  const log = await lastMatchOutput(session, connection, match);
  await print(session, await withRevisions(source, await explainMatch(source, match, log)), options.output);
}

async function print(
  session: Session,
  found: Parameters<typeof formatExplanation>[0],
  output: OutputFormat,
): Promise<void> {
  if (output !== "table") session.terminal.out(await formatted(found as unknown as JsonValue, output));
  else session.terminal.out(formatExplanation(found, session.commandPrefix));
}

async function whyNamed(session: Session, word: string, { namespace, output }: WhyOptions): Promise<void> {
  const name = withoutKind(word, [...GAME_SERVER_KINDS, ...FLEET_KINDS]);
  if (!NAME.test(name)) {
    const hint = word.includes("=")
      ? ": to search by a label, put -l before it"
      : ": for a match, put --match-id before it";
    throw new StadionError("Usage", `${JSON.stringify(word)} is not a game server or fleet name${hint}`);
  }
  const kind = word === name ? undefined : word.slice(0, word.indexOf("/"));
  const isFleet = kind !== undefined && FLEET_KINDS.includes(kind);
  await using connection = session.connect();
  const source = sourceOf(session, connection);
  const found =
    (isFleet ? undefined : await explainServer(source, namespace, name)) ??
    (isFleet || kind === undefined ? await explainFleet(source, namespace, name) : undefined);
  if (!found)
    throw new StadionError(
      "Refused",
      `found no game server, fleet or record ${word} in namespace ${namespace}.\n${whatIsKept(source)}`,
    );
  await print(session, await withRevisions(source, found), output);
}

/** Running servers come first, then the most recently ended. */
async function whySelected(session: Session, selector: string, { namespace, output }: WhyOptions): Promise<void> {
  await using connection = session.connect();
  const source = sourceOf(session, connection);
  const listed = await connection.client.list(GAMESERVERS, { namespace, labelSelector: selector });
  const running = listed.items.map(({ metadata: { name = "", uid } }) => ({ name, uid }));
  const uids = running.map(({ uid }) => uid);
  const ended = await findEnded(source, namespace, selector, uids);
  const total = running.length + ended.length;
  if (total === 0)
    throw new StadionError(
      "Refused",
      `no running or ended game server matches ${selector} in namespace ${namespace}.\n${whatIsKept(source)}`,
    );
  const shown = [...running.slice(0, MAX_SHOWN), ...ended.slice(0, MAX_SHOWN)];
  const explained = await Promise.all(shown.map(({ name, uid }) => explainServer(source, namespace, name, uid)));
  const items = await Promise.all(explained.flatMap((each) => (each ? withRevisions(source, each) : [])));
  if (total > 1) {
    const limit = total > shown.length ? ` Showing at most ${MAX_SHOWN} of each.` : "";
    session.terminal.err(`Found ${running.length} running and ${ended.length} ended servers.${limit}`);
  }
  if (output !== "table") session.terminal.out(await formatted({ items, total } as unknown as JsonValue, output));
  else session.terminal.out(items.map((each) => formatExplanation(each, session.commandPrefix)).join("\n\n"));
}
