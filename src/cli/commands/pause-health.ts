import type { Command } from "commander";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { HEALTH_PAUSED_UNTIL_ANNOTATION, isHealthPaused } from "#api/core/health-pause.ts";
import { PODS } from "#api/core/resources.ts";
import { formatDuration } from "#api/meta/duration.ts";
import { ignoring, isNotFound } from "#api/meta/status.ts";
import { timeText } from "#api/meta/time.ts";
import { StadionError } from "#operations/errors.ts";
import { systemClock } from "#runtime/clock.ts";
import { durationMs, GAME_SERVER_KINDS, readableBy, withoutKind } from "../arguments.ts";
import type { Session } from "../session.ts";

interface PauseOptions {
  readonly namespace: string;
  readonly for: string;
  readonly resume?: boolean;
}

/** `pause-health`: lets a game server stop at a breakpoint without becoming Unhealthy. */
export function addPauseHealth(program: Command, session: Session): void {
  program
    .command("pause-health")
    .description("pause a game server's health checks while you debug it")
    .argument("<name>", "game server name")
    .addOption(session.namespaceOption())
    .option(
      "--for <duration>",
      "how long to pause health checks, such as 90 (seconds), 30m or 2h",
      readableBy(positive),
      "1h",
    )
    .option("--resume", "resume health checks now")
    .addHelpText(
      "after",
      `
Examples:
  npx stadion pause-health arena-x7k2p-9qzwm --for 30m
  npx stadion pause-health arena-x7k2p-9qzwm --resume

Run this before the debugger stops the game, because an Unhealthy server cannot recover.
Games started with "stadion dev" do not need it.`,
    )
    .action((name: string, options: PauseOptions) => pauseHealth(session, name, options));
}

/** Throws unless the text is a duration of a second or more. */
function positive(text: string): void {
  if (durationMs(text) < 1000) throw new Error("It must be at least one second.");
}

async function pauseHealth(session: Session, word: string, options: PauseOptions): Promise<void> {
  const { namespace, resume } = options;
  const name = withoutKind(word, GAME_SERVER_KINDS);
  await using connection = session.connect();
  const { client } = connection;
  const now = systemClock.now();
  const ms = durationMs(options.for);
  const until = resume ? null : timeText(now + ms);
  const patch = {
    type: "merge",
    patch: { metadata: { annotations: { [HEALTH_PAUSED_UNTIL_ANNOTATION]: until } } },
  } as const;

  const before = await client.get(GAMESERVERS, namespace, name);
  if (before.status?.state === "Unhealthy" && !resume)
    throw new StadionError("Refused", `game server ${name} is already Unhealthy and cannot recover`);
  await client.patch(GAMESERVERS, namespace, name, patch);
  // The SDK server reads the GameServer and the node agent reads the Pod. A development server has no Pod.
  await client.patch(PODS, namespace, name, patch).catch(ignoring(isNotFound));
  if (until !== null) session.terminal.out(`${name}: health checks paused until ${until}, for ${formatDuration(ms)}`);
  else if (isHealthPaused(before, now)) session.terminal.out(`${name}: health checks resumed`);
  else session.terminal.out(`${name}: health checks were not paused`);
}
