/** Runs the table of games against one supervisor. */
import { chmodSync, copyFileSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { test } from "vitest";
import { askUdp, type GameAddress } from "#tests/process-harness/ask.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { onPath } from "#tests/process-harness/on-path.ts";
import { LAUNCHERS } from "./launchers.ts";
import { START_SCRIPTS } from "./start-scripts.ts";
import { type End, FILES, type Row, type SupervisorName, TABLE, whyNotFor } from "./table.ts";

export interface Game extends Row {
  /** The working directory, with the row's files. */
  readonly folder: string;
  readonly command: readonly string[];
  readonly graceSeconds: number;
  /** On a cluster: further fields of the GameServer's spec, and of its container. */
  readonly spec?: object;
  readonly container?: object;
}

export interface SupervisedGame {
  readonly address: GameAddress;
  stop(): unknown;
  end(): Promise<End>;
}

/** The game needs the variables PORT and NODE. Resolves once the supervisor has seen it listen, if it looks. */
export type Supervisor = (game: Game, cleanup: AsyncDisposableStack) => Promise<SupervisedGame>;

/** Longer than a supervisor needs to notice a dead game. */
const CLOSED_MS = 8000;
/** Longer than it needs to find the holder of the port. */
const SIGHTING_MS = 3000;
/** The game acts just after its answer. */
const ACTION_MS = 500;

/** The wrapper stands for all users of `src/supervision`, unless `ALL_GAMES` is set. */
export function runTable(name: SupervisorName, start: Supervisor): void {
  const runsAll = process.env.ALL_GAMES || ["runner", "Pod", "wrapper"].includes(name);
  for (const row of [...TABLE, ...LAUNCHERS, ...START_SCRIPTS].filter(
    (each) => (runsAll || each.everywhere) && !whyNotFor(name, each),
  ))
    test.skipIf(!canRun(row)).concurrent(row.name, { tags: row.everywhere ? [] : ["full"] }, async ({ expect }) => {
      const { init = [], graceSeconds = 1200, action, events = ["SIGTERM", "saved"], end = "Clean" } = row;
      await using cleanup = new AsyncDisposableStack();
      const folder = writeFiles(row, cleanup);
      const game = await start({ ...row, folder, graceSeconds, command: [...init, join(folder, "start")] }, cleanup);
      if (action === "leave") await eventually(() => askUdp(game.address, "hello")).then(() => sleep(SIGHTING_MS));
      if (action === "load") await eventually(() => expect(existsSync(join(folder, "loading"))).toBe(true));
      else await eventually(() => askUdp(game.address, action ?? "hello"));
      if (action === "leave" || action === "suspend") await sleep(ACTION_MS);
      const noted = (): string[] => readFileSync(join(folder, "events"), "utf8").split("\n").slice(0, -1);
      if (action === "close") expect(await sleep(CLOSED_MS).then(noted)).toEqual([]);
      if (action !== "crash" && action !== "finish") await game.stop();
      expect({ end: await game.end(), events: noted() }).toEqual({ end, events });
    });
}

export const canRun = ({ needs = [], shell = "sh", changesUser }: Row): boolean =>
  process.platform === "linux" && [...needs, shell].every(onPath) && (!changesUser || process.getuid?.() === 0);

/** Returns the folder. */
export function writeFiles(
  { script, shell = "sh" }: Pick<Row, "script" | "shell">,
  cleanup: AsyncDisposableStack,
): string {
  const folder = mkdtempSync(join(tmpdir(), "stadion-game-"));
  cleanup.defer(() => rmSync(folder, { recursive: true }));
  const write = (file: string, text: string, mode = 0o755): void => {
    writeFileSync(join(folder, file), text);
    chmodSync(join(folder, file), mode);
  };
  chmodSync(folder, 0o755);
  copyFileSync(join(import.meta.dirname, "game.mjs"), join(folder, "game.mjs"));
  for (const [file, text] of Object.entries(FILES)) write(file, `#!/bin/sh\n${text}\n`);
  write("game", `#!/bin/sh\nexec "$NODE" ${folder}/game.mjs "$@"\n`);
  write("start", `#!/bin/${shell}\n${script}\n`);
  write("events", "", 0o666);
  return folder;
}
