/**
 * Uses a client in another process and language. Commands and replies are lines of JSON, in the Node.js client's spelling.
 * Commands run concurrently. Each has an `id`, which its reply repeats, and `of` is the ID of an earlier command.
 *
 * | `op`           | `of`      | Other fields            | `result`                                                  |
 * | open           |           | `options`               |                                                           |
 * | close          | open      |                         |                                                           |
 * | allocate       | open      | `request`               | The allocation                                            |
 * | confirm        | allocate  | `request` (`timeoutMs`) | None. It uses the result's own method.                    |
 * | confirmMatch   | open      | `match` or `stored`, and `request` (`timeoutMs`) | None                             |
 * | getMatch       | open      | The same                | The match                                                 |
 * | waitForStop    | open      | The same                | The match                                                 |
 * | endMatch       | open      | The same                | `Ended`, `AlreadyEnded` or `NotFound`                     |
 * | listMatches    | open      | `request`               | `{ matches, error }`, with the error that ended the list  |
 * | listMatchesPage | open     | `request`               | The page                                                  |
 * | joinMatch      | open      | `match` or `stored`, and `request` (`seats`, `timeoutMs`) | The match               |
 * | endedMatches   | open      | `file`, `consumeMs`     | None, when the loop ends                                  |
 * | cancel         | Any call  |                         |                                                           |
 *
 * `stored` is the ID of an allocate or getMatch command. The driver saves that result as JSON in its language's usual way,
 * loads it again, and passes it as the match. In `latencies`, `ms` can be null, or "Infinity" or "NaN" for those numbers.
 *
 * A command with `traceparent` runs in that trace, which the driver passes on as its language's instrumentation does.
 *
 * The loop of `endedMatches` reads its `file` in each round. That has `fault` ("throws" or "hangs") or `results`, each with
 * `match`, `stored`, or the `json` of a result. Before its reply, the loop sends lines with its `id` and an `event`:
 * `{ round: true }`, `{ end }` or `{ error, about }`. It takes `consumeMs` for each end.
 */
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Command } from "#tests/conformance/workspace.ts";
import type {
  AllocateRequest,
  Allocation,
  ClientOptions,
  EndResult,
  ListMatchesRequest,
  Match,
  MatchName,
  MatchPage,
  MatchPageRequest,
  Seats,
} from "../../clients/node/src/index.ts";

export type Request = Omit<AllocateRequest, "signal">;

interface Reply {
  readonly id: number;
  readonly result?: unknown;
  readonly event?: { readonly round?: true; readonly end?: Match } & Partial<Problem>;
  /** `text` is all that logging the error and its client would show. */
  readonly error?: { readonly kind: string; readonly reason: string; readonly message: string; readonly text: string };
}

/** 64-bit integers are strings here. */
type Result = Omit<Allocation, "confirm"> & Stored & { confirm(options?: Timeout): Promise<unknown> };
type Stored = { readonly stored: number };
type Timeout = { readonly timeoutMs: number };
type Call<T> = Promise<T> & { cancel(): Promise<unknown> };

type Problem = { readonly error: NonNullable<Reply["error"]>; readonly about: MatchName };
export type Open = readonly (MatchName | Stored | { readonly json: string })[] | "throws" | "hangs";

/** A loop of `endedMatches`, and what it has reported so far. */
export interface Loop {
  readonly ends: Match[];
  readonly problems: Problem[];
  /** How often it has read the open matches. */
  rounds: number;
  readonly done: Call<unknown>;
  setOpen(open: Open): void;
}

export interface Client {
  /** Without a fleet or selectors, the request is for the fleet `arena`. */
  allocate(request?: Request, traceparent?: string): Call<Result>;
  confirm(match: MatchName | Stored, options?: Timeout): Call<unknown>;
  getMatch(match: MatchName | Stored, options?: Timeout): Call<Match & Stored>;
  waitForStop(match: MatchName | Stored, options?: Timeout): Call<Match>;
  endMatch(match: MatchName | Stored, options?: Timeout): Call<EndResult>;
  listMatches(request?: Omit<ListMatchesRequest, "signal">): Call<{ matches: Match[]; error?: Reply["error"] }>;
  listMatchesPage(request?: Omit<MatchPageRequest, "signal">): Call<MatchPage>;
  joinMatch(match: MatchName | Stored, seats: Seats, options?: Timeout): Call<Match & Stored>;
  endedMatches(open: Open, consumeMs?: number): Loop;
  /** Only closes the client, and cancels nothing. */
  closeOnly(): Promise<unknown>;
  /** What the process has written to standard error since the client was opened. */
  stderr(): string;
  close(): Promise<unknown>;
}

function note(loop: Omit<Loop, "done">, { round, end, error, about = {} }: NonNullable<Reply["event"]>): void {
  if (round) loop.rounds++;
  if (end) loop.ends.push(end);
  if (error) loop.problems.push({ error, about });
}

/** Runs a command in this process. */
export type Serve = (line: string, write: (line: string) => void) => void;

export class Driver {
  readonly #process: ChildProcessWithoutNullStreams | undefined;
  readonly #serve: Serve;
  readonly #pending = new Map<number, (reply: Reply) => void>();
  readonly #loops = new Map<number, Omit<Loop, "done">>();
  readonly #folder = mkdtempSync(join(tmpdir(), "stadion-driver-"));
  #lastId = 0;
  #stderr = "";

  constructor(program: Command | Serve) {
    if (typeof program === "function") {
      this.#serve = program;
      process.on("warning", this.#addToStderr);
      return;
    }
    const [file, ...args] = program;
    const child = spawn(file, args, { stdio: "pipe" });
    this.#process = child;
    this.#serve = (line) => child.stdin.write(`${line}\n`);
    child.stderr.on("data", this.#addToStderr);
    createInterface(child.stdout).on("line", this.#receive);
    child.on("close", (code) => {
      const error = {
        kind: "Exited",
        reason: "",
        message: `the driver exited with ${code}: ${this.#stderr}`,
        text: "",
      };
      for (const [id, settle] of this.#pending) settle({ id, error });
    });
  }

  readonly #addToStderr = (text: unknown): void => {
    this.#stderr += `${text}`;
  };

  readonly #receive = (line: string): void => {
    const reply = JSON.parse(line) as Reply;
    const loop = this.#loops.get(reply.id);
    if (loop && reply.event) note(loop, reply.event);
    else {
      this.#pending.get(reply.id)?.(reply);
      this.#pending.delete(reply.id);
    }
  };

  async open(options: ClientOptions): Promise<Client> {
    const opened = this.#send({ op: "open", options: { ...options, url: [options.url].flat() } });
    await opened;
    const calls: number[] = [];
    const stderrStart = this.#stderr.length;
    const call = <T>(command: object, convert = (result: unknown, _id: number) => result as T): Call<T> => {
      const sent = this.#send({ of: opened.id, ...command });
      calls.push(sent.id);
      const result = sent.then((result) => convert(result, sent.id));
      return Object.assign(result, { cancel: () => this.#send({ op: "cancel", of: sent.id }) });
    };
    const named = (match: MatchName | Stored) => ("stored" in match ? { stored: match.stored } : { match });
    const toMatch = (result: unknown, stored: number) => ({ ...(result as Match), stored });
    return {
      closeOnly: () => this.#send({ op: "close", of: opened.id }),
      stderr: () => this.#stderr.slice(stderrStart),
      // The calls of a failed scenario would otherwise keep the process alive.
      close: async () => {
        await Promise.all(calls.filter((id) => this.#pending.has(id)).map((of) => this.#send({ op: "cancel", of })));
        return this.#send({ op: "close", of: opened.id });
      },
      allocate: (request = {}, traceparent) => {
        const fleet = request.selectors ? undefined : "arena";
        return call({ op: "allocate", traceparent, request: { fleet, ...request } }, (result, id) => ({
          ...(result as Result),
          stored: id,
          confirm: (options) => this.#send({ op: "confirm", of: id, request: { ...options } }),
        }));
      },
      confirm: (match, options) => call({ op: "confirmMatch", ...named(match), request: { ...options } }),
      getMatch: (match, options) => call({ op: "getMatch", ...named(match), request: { ...options } }, toMatch),
      waitForStop: (match, options) => call({ op: "waitForStop", ...named(match), request: { ...options } }, toMatch),
      joinMatch: (match, seats, options) =>
        call({ op: "joinMatch", ...named(match), request: { seats, ...options } }, toMatch),
      endMatch: (match, options) => call({ op: "endMatch", ...named(match), request: { ...options } }),
      listMatches: (request = {}) => call({ op: "listMatches", request }),
      listMatchesPage: (request = {}) => call({ op: "listMatchesPage", request }),
      endedMatches: (open, consumeMs = 0) => {
        const file = join(this.#folder, `${this.#lastId}.json`);
        const setOpen = (next: Open): void => {
          const results = typeof next === "string" ? [] : next.map((each) => ("json" in each ? each : named(each)));
          writeFileSync(`${file}.new`, JSON.stringify({ results, fault: typeof next === "string" ? next : "" }));
          renameSync(`${file}.new`, file);
        };
        setOpen(open);
        const loop = { ends: [], problems: [], rounds: 0, setOpen };
        // In this process, the first round begins before the command returns.
        this.#loops.set(this.#lastId + 1, loop);
        const done = call({ op: "endedMatches", file, consumeMs, request: {} });
        // Most loops run until the scenario's end cancels them.
        done.catch(() => {});
        return Object.assign(loop, { done });
      },
    };
  }

  /** A client that kept its process alive would make this hang. */
  async close(): Promise<void> {
    process.off("warning", this.#addToStderr);
    this.#process?.stdin.end();
    if (this.#process?.exitCode === null) await once(this.#process, "exit");
    rmSync(this.#folder, { recursive: true });
  }

  #send(command: object): Promise<unknown> & { readonly id: number } {
    const id = ++this.#lastId;
    const replied = new Promise<unknown>((resolve, reject) => {
      this.#pending.set(id, ({ result, error }) =>
        error ? reject(Object.assign(new Error(), error)) : resolve(result),
      );
    });
    const line = JSON.stringify({ id, ...command }, (_, value) =>
      typeof value === "bigint" || (typeof value === "number" && !Number.isFinite(value)) ? String(value) : value,
    );
    this.#serve(line, this.#receive);
    return Object.assign(replied, { id });
  }
}
