/** Keeps a program from finishing its start, with a named pipe in place of a file that it reads. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { copyFile, open, rm } from "node:fs/promises";
import { eventually } from "./eventually.ts";

const ESTABLISHED = "01";

export class SlowLoad {
  /** The path to give to the program. */
  readonly file: string;
  readonly #original: string;

  constructor(original: string) {
    this.#original = original;
    this.file = `${original}.${crypto.randomUUID()}`;
    execFileSync("mkfifo", [this.file]);
  }

  /** Gives the program the original's content. Later reads find a plain copy. */
  async end(): Promise<void> {
    await using pipe = await open(this.file, "w");
    await rm(this.file);
    await copyFile(this.#original, this.file);
    await pipe.writeFile(readFileSync(this.#original));
  }

  /** Ends once a client has an IPv4 connection to one of the ports. */
  async endAfterConnection(ports: readonly number[]): Promise<void> {
    await eventually(() => {
      const sockets = readFileSync("/proc/net/tcp", "utf8").matchAll(/^ *\d+: \w+:(\w+) \S+ (\w+)/gm);
      if (!sockets.some(([, port = "", state]) => state === ESTABLISHED && ports.includes(Number.parseInt(port, 16))))
        throw new Error(`no client has connected to port ${ports.join(" or ")}`);
    });
    await this.end();
  }
}
