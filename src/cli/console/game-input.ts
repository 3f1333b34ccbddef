/** Writes lines to a game's standard input. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { StatusError } from "#api/meta/status.ts";
import { StadionError } from "#operations/errors.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { type GameCluster, RunningGame, whyNoGame } from "./running-game.ts";

/** With its line break, a line fits one atomic write to a Linux pipe, so that it is never mixed with another. */
export const MAX_LINE_BYTES = 4000;
export const WRITE_SECONDS = 8;

/** Throws `StadionError` unless the text is one plain line. Java's `Scanner` also ends a line at U+2028 and U+2029. */
export function checkLine(line: string): void {
  // Arguments, terminals and pipes are all decoded with this character in place of other bytes.
  if (line.includes("\ufffd"))
    throw new StadionError(
      "Usage",
      'a line must be UTF-8, found other bytes or U+FFFD. To send bytes unchanged, use "kubectl attach -i"',
    );
  const [control] = /[\p{Cc}\u2028\u2029]/u.exec(line) ?? [];
  const code = control?.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0");
  if (code) throw new StadionError("Usage", `a line must have no control characters, found U+${code}`);
  const size = Buffer.byteLength(line);
  if (size > MAX_LINE_BYTES)
    throw new StadionError("Usage", `a line must have at most ${MAX_LINE_BYTES} bytes, found ${size}`);
}

/** Throws `StadionError` unless the server's game is running, and has an input that stays open. */
export async function gameWithInput(
  cluster: GameCluster,
  server: GameServer,
  signal: AbortSignal,
): Promise<RunningGame> {
  const refusal = (why: string) =>
    new StadionError("Refused", `game server ${server.metadata.name} takes no input: ${why}`);
  const why = whyNoGame(server);
  if (why) throw refusal(why);
  const game = await RunningGame.of(cluster, server, signal);
  const { name, stdin, stdinOnce, tty } = game.container;
  if (!stdin) throw refusal(`release it with "stdin: true" on its container ${name}, or with "run --console"`);
  if (stdinOnce)
    throw refusal(`leaving would close it, because its container ${name} has stdinOnce. Remove that field`);
  if (tty && server.spec.launch?.stopCommand?.length)
    throw refusal(
      `with launch.stopCommand, a terminal's input does not reach the game. Remove tty from its container ${name}`,
    );
  return game;
}

/** Adds the time limit of one line to a signal. */
export function withWriteLimit(signal: AbortSignal): AbortSignal {
  const limit = new AbortController();
  const reason = new StadionError("TimedOut", `the cluster did not respond within ${WRITE_SECONDS} s`);
  setTimeout(() => limit.abort(reason), WRITE_SECONDS * 1000).unref();
  return AbortSignal.any([signal, limit.signal]);
}

/**
 * Writes a line once, and resolves with whether the node has confirmed it. Rejects with the code `AnswerLost` if it may have been written.
 *
 * Attach acknowledges no single write. But when a client ends its input, the container runtime copies the rest to the
 * container, whose own input stays open, and only then reports success. So each line has its own connection. It asks for
 * no output, because containerd makes a game wait for an attached reader.
 */
export async function writeLine(game: RunningGame, line: string, signal: AbortSignal): Promise<boolean> {
  using remote = await game.open({ stdin: true, tty: game.container.tty, signal });
  if (await game.isOver(signal)) throw new StadionError("Refused", `${game.ending}, so the line was not written`);
  void remote.write(Buffer.from(`${line}\n`));
  remote.endInput();
  await remote.exitCode().catch((cause: unknown) => {
    // The local node writes a line whole or not at all.
    if (remote.confirmsSuccess && cause instanceof StatusError)
      throw new StadionError("Refused", cause.message, { cause });
    const hint =
      game.container.tty && !remote.confirmsSuccess ? ". With tty, CRI-O writes a line but never confirms it" : "";
    throw new StadionError(
      "AnswerLost",
      `the write was not confirmed, and is not repeated: ${messageOf(cause)}${hint}`,
    );
  });
  return remote.confirmsSuccess;
}
