/** The forwarder as a process, and raw clients for it. Its SDK server is at another loopback address. */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { type ClientHttp2Session, type ClientHttp2Stream, connect as connectHttp2 } from "node:http2";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, onTestFinished } from "vitest";
import { frame } from "#net/grpc/grpc-frame.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { Program } from "#tests/process-harness/program.ts";
import { compileForwarder, compileRunner } from "../../../tools/images/runner.ts";
import { SERVER_HOST } from "./node-with-game.ts";

export const framed = (text = ""): Buffer => frame(Buffer.from(text));

export let folder: string;

export function useForwarder(): void {
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), "stadion-forwarder-"));
    compileRunner(join(folder, "runner"));
    compileForwarder(folder);
    return () => rmSync(folder, { recursive: true });
  }, 300_000);
}

interface GrpcCall {
  readonly stream: ClientHttp2Stream;
  /** Resolves when the call ends. */
  readonly status: Promise<number>;
  received(): string;
}

export class Forwarder extends Program {
  readonly grpcPort: number;
  readonly httpPort: number;
  #session: ClientHttp2Session | undefined;

  private constructor(grpcPort: number, httpPort: number) {
    super(join(folder, "runner"), ["forward", SERVER_HOST, `${grpcPort}`, `${httpPort}`]);
    this.grpcPort = grpcPort;
    this.httpPort = httpPort;
  }

  static async start(): Promise<Forwarder> {
    const forwarder = new Forwarder(await freePort(), await freePort());
    onTestFinished(() => forwarder[Symbol.asyncDispose]());
    (await eventually(() => forwarder.connect(), { every: 5 })).destroy();
    return forwarder;
  }

  async connect(): Promise<Socket> {
    const socket = connect(this.httpPort, "127.0.0.1").on("error", () => {});
    await once(socket, "connect");
    return socket;
  }

  /** Sends a request such as `POST /ready`. */
  rest(route: string, body?: string, headers: Record<string, string> = {}): Promise<Response> {
    const [method, path] = route.split(" ");
    return fetch(`http://127.0.0.1:${this.httpPort}${path}`, { method, body, headers });
  }

  /** All calls share one connection. Without a message, the request stays open. */
  grpc(method: string, message?: string): GrpcCall {
    this.#session ??= connectHttp2(`http://127.0.0.1:${this.grpcPort}`, { maxSessionMemory: 1000 }).on(
      "error",
      () => {},
    );
    const path = `/agones.dev.sdk.SDK/${method}`;
    const stream = this.#session.request({ ":method": "POST", ":path": path, "content-type": "application/grpc" });
    if (message !== undefined) stream.end(framed(message));
    const chunks: Buffer[] = [];
    const status = new Promise<number>((resolve) => {
      for (const event of ["response", "trailers"])
        stream.on(event, (headers) => headers["grpc-status"] && resolve(Number(headers["grpc-status"])));
      stream.on("error", () => resolve(-1)).on("data", (chunk: Buffer) => chunks.push(chunk));
    });
    return { stream, status, received: () => Buffer.concat(chunks).toString() };
  }
}
