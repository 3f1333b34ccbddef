/** Uses a client in another process and language. Commands and replies are lines of JSON, in the Node.js client's spelling. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import type { Command } from "#tests/conformance/workspace.ts";
import type { AllocateRequest, Allocation, ClientOptions } from "../../clients/node/src/index.ts";

export type Request = Omit<AllocateRequest, "signal">;

interface Reply {
  readonly id: number;
  readonly result?: object;
  /** `text` is all that logging the error and its client would show. */
  readonly error?: { readonly kind: string; readonly reason: string; readonly message: string; readonly text: string };
}

/** 64-bit integers are strings here. */
type Result = Omit<Allocation, "confirm"> & { confirm(options?: { timeoutMs: number }): Promise<unknown> };

export interface Client {
  /** Without a fleet or selectors, the request is for the fleet `arena`. */
  allocate(request?: Request): Promise<Result> & { cancel(): Promise<unknown> };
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
    return {
      stderr: () => this.#stderr.slice(stderrStart),
      // The calls of a failed scenario would otherwise keep the process alive.
      close: async () => {
        await Promise.all(calls.filter((id) => this.#pending.has(id)).map((of) => this.#send({ op: "cancel", of })));
        return this.#send({ op: "close", of: opened.id });
      },
      allocate: (request = {}) => {
        const fleet = request.selectors ? undefined : "arena";
        const sent = this.#send({ op: "allocate", of: opened.id, request: { fleet, ...request } });
        calls.push(sent.id);
        const confirm = (request = {}) => this.#send({ op: "confirm", of: sent.id, request });
        const result = sent.then((result) => ({ ...(result as Result), confirm }));
        return Object.assign(result, { cancel: () => this.#send({ op: "cancel", of: sent.id }) });
      },
    };
  }

  /** A client that kept its process alive would make this hang. */
  async close(): Promise<void> {
    this.#process.stdin.end();
    if (this.#process.exitCode === null) await once(this.#process, "exit");
  }

  #send(command: object): Promise<object | undefined> & { readonly id: number } {
    const id = ++this.#lastId;
    const replied = new Promise<object | undefined>((resolve, reject) => {
      this.#pending.set(id, ({ result, error }) =>
        error ? reject(Object.assign(new Error(), error)) : resolve(result),
      );
    });
    const line = JSON.stringify({ id, ...command }, (_, value) => (typeof value === "bigint" ? String(value) : value));
    this.#process.stdin.write(`${line}\n`);
    return Object.assign(replied, { id });
  }
}
