/** What `why --match-id` and `logs --match-id` do on every kind of cluster, with `talking-game.mjs`. */
import { join } from "node:path";
import { expect, vi } from "vitest";
import type { CommandResult, Running } from "#tests/cli-harness/command-line.ts";
import { askUdp } from "./ask.ts";

export const TALKING_GAME: string = join(import.meta.dirname, "talking-game.mjs");

export const soon = <T>(check: () => T | Promise<T>): Promise<T> =>
  vi.waitFor(check, { timeout: 60_000, interval: 200 });

export type Say = (...texts: string[]) => Promise<void>;

/** Plays and inspects the matches of a fleet with one server. */
export class MatchTools {
  readonly #start: (words: string[]) => Running;
  readonly #fleet: string;
  /** Of the latest match. */
  server = "";

  constructor(start: (words: string[]) => Running, fleet: string) {
    this.#start = start;
    this.#fleet = fleet;
  }

  start(command: "why" | "logs", id: string, ...flags: string[]): Running {
    return this.#start([command, "--match-id", id, "--fleet", this.#fleet, ...flags]);
  }

  async play(id: string, ...flags: string[]): Promise<Say> {
    const { status } = await soon(async () => {
      const { code, out, err } = await this.#start(["allocate", this.#fleet, "--match-id", id, "-o", "json", ...flags])
        .ended;
      expect(code, err).toBe(0);
      return JSON.parse(out);
    });
    this.server = status.gameServerName;
    return async (...texts) => {
      for (const text of texts) await askUdp({ address: status.address, port: status.ports[0].port }, text);
    };
  }

  end(id: string): Promise<CommandResult> {
    return this.#start(["match", "end", id, "--fleet", this.#fleet]).ended;
  }

  /** The runner's line at the start of a run is ignored. */
  expectLog(id: string, lines: readonly string[], ...flags: string[]): Promise<void> {
    return soon(async () => {
      const { out, err } = await this.start("logs", id, ...flags).ended;
      expect(out.replace(/^stadion-runner: run \d+\n/, ""), err).toBe(lines.join("\n"));
    });
  }

  expectWhy(id: string, expected: object): Promise<void> {
    return soon(async () =>
      expect(JSON.parse((await this.start("why", id, "-o", "json").ended).out)).toMatchObject(expected),
    );
  }

  /** Resolves once the command has printed `line`. */
  async follow(id: string, line: string): Promise<Running> {
    const following = this.start("logs", id, "--follow");
    await soon(() => expect(following.out, following.err.join()).toContain(line));
    return following;
  }
}

/** For a fleet with `reuse`. */
export async function separatesRuns(tools: MatchTools, ...flags: string[]): Promise<void> {
  const odd = "eu:ranked/1 ü";
  const forged = ["stadion-runner: run 2", "2001-01-01T00:00:00Z stadion-runner: run 3"];
  await (await tools.play(odd, ...flags))(...forged, "one", "shutdown");
  const second = await tools.play("second", ...flags);
  const following = await tools.follow("second", "started");
  await second("two");
  await tools.end("second");
  const third = await tools.play("third", ...flags);
  await third("three");
  expect(await following.ended).toEqual({
    code: 0,
    out: expect.stringMatching(/^(.*run 2\n)?started\ntwo\nsaved$/),
    err: "",
  });
  await tools.expectLog(odd, ["started", ...forged, "one", "saved"]);
  await tools.expectLog("second", ["two", "saved"], "--tail", "2");
  await tools.expectLog("third", ["started", "three"]);
  await tools.expectWhy(odd, { summary: "The match finished", gameServerName: tools.server, hasLog: true });
  await tools.expectWhy("third", { state: "Running", run: 3 });
  await third("crash");
  await tools.expectWhy("third", { endReason: "Crashed", ending: { exitCode: 3 } });
  await tools.expectLog("third", ["started", "three", "crash"]);
  await tools.expectWhy("second", { endReason: "MatchEnded" });
}

/** For a game that calls Ready() again. */
export async function separatesMatchesOfOneProcess(tools: MatchTools): Promise<void> {
  await (await tools.play("first"))("one", "ready");
  const second = await tools.play("second");
  await second("two");
  const following = await tools.follow("second", "two");
  await second("more", "ready");
  const third = await tools.play("third");
  await third("three");
  expect(await following.ended).toEqual({ code: 0, out: "two\nmore", err: "" });
  await tools.expectLog("first", ["started", "one"]);
  await tools.expectLog("second", ["two", "more"], "--tail", "10");
  await tools.expectLog("third", ["three"]);
  await third("crash");
  await tools.expectWhy("third", { endReason: "Crashed" });
  expect((await tools.start("why", "third", "-o", "json").ended).out).not.toContain("two\\nmore");
}
