/** A TCP connection path that fails as networks do, while the programs at both ends keep running. */
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { freePort } from "#tests/process-harness/free-port.ts";

export class FaultyLink implements Disposable {
  readonly port: number;
  readonly #home: number;
  readonly #server = createServer((socket) => this.#accept(socket));
  readonly #sockets = new Set<Socket>();
  #target: number;
  #responseDelayMs = 0;
  #silence: PromiseWithResolvers<void> | undefined;

  private constructor(port: number, target: number) {
    this.port = port;
    this.#home = target;
    this.#target = target;
  }

  /** Forwards to a local port. */
  static async open(target: number): Promise<FaultyLink> {
    const link = new FaultyLink(await freePort(), target);
    await link.restore();
    return link;
  }

  /** Closes the port and all connections. */
  refuse(): void {
    this.#server.close();
    this.#disconnect();
  }

  /** Holds all bytes, on open and new connections. They arrive after `restore`, as TCP would retransmit them. */
  silence(): void {
    this.#silence = Promise.withResolvers();
  }

  delayResponses(ms: number): void {
    this.#responseDelayMs = ms;
  }

  /** Closes all connections, and forwards new ones to another port. */
  divert(port: number): void {
    this.#target = port;
    this.#disconnect();
  }

  async restore(): Promise<void> {
    if (this.#target !== this.#home) this.divert(this.#home);
    this.#responseDelayMs = 0;
    this.#silence?.resolve();
    if (!this.#server.listening) await once(this.#server.listen(this.port, "127.0.0.1"), "listening");
  }

  [Symbol.dispose](): void {
    this.refuse();
  }

  #disconnect(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #accept(client: Socket): void {
    const server = connect(this.#target, "127.0.0.1");
    this.#forward(client, server, () => 0);
    this.#forward(server, client, () => this.#responseDelayMs);
  }

  #forward(from: Socket, to: Socket, delayMs: () => number): void {
    let delivered: Promise<unknown> = Promise.resolve();
    const deliver = (action: () => void): void => {
      const ms = delayMs();
      const delay = ms > 0 && new Promise((resolve) => setTimeout(resolve, ms));
      delivered = Promise.all([delivered, delay, this.#silence?.promise]).then(action);
    };
    this.#sockets.add(from.setNoDelay());
    from.on("error", () => {});
    from.on("data", (chunk) => deliver(() => to.write(chunk)));
    from.on("close", () => {
      this.#sockets.delete(from);
      deliver(() => to.destroySoon());
    });
  }
}
