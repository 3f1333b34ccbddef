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
 * | endMatch       | open      | The same                | `Ended`, `AlreadyEnded` or `NotFound`                     |
 * | listMatches    | open      | `request`               | `{ matches, error }`, with the error that ended the list  |
 * | cancel         | Any call  |                         |                                                           |
 *
 * `stored` is the ID of an allocate or getMatch command. The driver saves that result as JSON in its language's usual way,
 * loads it again, and passes it as the match. In `latencies`, `ms` can be null, or "Infinity" or "NaN" for those numbers.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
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
} from "../../clients/node/src/index.ts";

export type Request = Omit<AllocateRequest, "signal">;

interface Reply {
  readonly id: number;
  readonly result?: unknown;
  /** `text` is all that logging the error and its client would show. */
  readonly error?: { readonly kind: string; readonly reason: string; readonly message: string; readonly text: string };
}

/** 64-bit integers are strings here. */
type Result = Omit<Allocation, "confirm"> & Stored & { confirm(options?: Timeout): Promise<unknown> };
type Stored = { readonly stored: number };
type Timeout = { readonly timeoutMs: number };
type Call<T> = Promise<T> & { cancel(): Promise<unknown> };

export interface Client {
  /** Without a fleet or selectors, the request is for the fleet `arena`. */
  allocate(request?: Request): Call<Result>;
  confirm(match: MatchName | Stored, options?: Timeout): Call<unknown>;
  getMatch(match: MatchName | Stored, options?: Timeout): Call<Match & Stored>;
  endMatch(match: MatchName | Stored, options?: Timeout): Call<EndResult>;
  listMatches(request?: Omit<ListMatchesRequest, "signal">): Call<{ matches: Match[]; error?: Reply["error"] }>;
  /** What the process has written to standard error since the client was opened. */
  stderr(): string;
  close(): Promise<unknown>;
}

export class Driver {
  readonly #process;
  readonly #pending = new Map<number, (reply: Reply) => void>();
  #lastId = 0;
  #stderr = "";

  constructor([file, ...args]: Command) {
    this.#process = spawn(file, args, { stdio: "pipe" });
    this.#process.stderr.on("data", (text) => {
      this.#stderr += text;
    });
    createInterface(this.#process.stdout).on("line", (line) => {
      const reply = JSON.parse(line) as Reply;
      this.#pending.get(reply.id)?.(reply);
      this.#pending.delete(reply.id);
    });
    this.#process.on("close", (code) => {
      const error = {
        kind: "Exited",
        reason: "",
        message: `the driver exited with ${code}: ${this.#stderr}`,
        text: "",
      };
      for (const [id, settle] of this.#pending) settle({ id, error });
    });
  }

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
    return {
      stderr: () => this.#stderr.slice(stderrStart),
      // The calls of a failed scenario would otherwise keep the process alive.
      close: async () => {
        await Promise.all(calls.filter((id) => this.#pending.has(id)).map((of) => this.#send({ op: "cancel", of })));
        return this.#send({ op: "close", of: opened.id });
      },
      allocate: (request = {}) => {
        const fleet = request.selectors ? undefined : "arena";
        return call({ op: "allocate", request: { fleet, ...request } }, (result, id) => ({
          ...(result as Result),
          stored: id,
          confirm: (options) => this.#send({ op: "confirm", of: id, request: { ...options } }),
        }));
      },
      confirm: (match, options) => call({ op: "confirmMatch", ...named(match), request: { ...options } }),
      getMatch: (match, options) =>
        call({ op: "getMatch", ...named(match), request: { ...options } }, (result, stored) => ({
          ...(result as Match),
          stored,
        })),
      endMatch: (match, options) => call({ op: "endMatch", ...named(match), request: { ...options } }),
      listMatches: (request = {}) => call({ op: "listMatches", request }),
    };
  }

  /** A client that kept its process alive would make this hang. */
  async close(): Promise<void> {
    this.#process.stdin.end();
    if (this.#process.exitCode === null) await once(this.#process, "exit");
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
    this.#process.stdin.write(`${line}\n`);
    return Object.assign(replied, { id });
  }
}
