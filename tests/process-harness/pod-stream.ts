/** A client of `pods/exec` and `pods/attach` that shows each step of the protocol. */
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { onTestFinished } from "vitest";
import { WebSocket } from "ws";
import type { Status } from "#api/meta/status.ts";
import type { Cluster } from "./cluster.ts";

export const STREAM_PROTOCOL = "v5.channel.k8s.io";

export const streamPath = (pod: string, kind: "exec" | "attach", query: string): string =>
  `/api/v1/namespaces/default/pods/${pod}/${kind}?container=game&${query}`;

export class PodStream {
  readonly socket: WebSocket;
  /** Resolves when the connection closes, with the status if one came. */
  readonly ended: Promise<Status | undefined>;
  out = "";
  err = "";

  private constructor(socket: WebSocket) {
    this.socket = socket;
    let status: Status | undefined;
    socket.on("message", (message: Buffer) => {
      const content = message.subarray(1).toString();
      if (message[0] === 1) this.out += content;
      if (message[0] === 2) this.err += content;
      if (message[0] === 3) status = JSON.parse(content);
    });
    this.ended = new Promise((resolve) => socket.on("error", () => {}).once("close", () => resolve(status)));
  }

  /** Over the cluster's socket. A refusal rejects with its code and body. */
  static async open({ dataDir }: Cluster, path: string, protocol = STREAM_PROTOCOL): Promise<PodStream> {
    const stream = new PodStream(new WebSocket(`ws+unix:${join(dataDir, "api.sock")}:${path}`, protocol));
    onTestFinished(() => stream.socket.terminate());
    const refused = once(stream.socket, "unexpected-response").then(async ([, response]) => {
      throw new Error(`${response.statusCode} ${await text(response)}`);
    });
    await Promise.race([once(stream.socket, "open"), refused]);
    return stream;
  }

  write(input: string): this {
    this.socket.send(Buffer.from(`\0${input}`));
    return this;
  }

  /** Sends the close signal, and waits for the end. */
  end(): Promise<Status | undefined> {
    this.socket.send(Buffer.of(255, 0));
    return this.ended;
  }
}
