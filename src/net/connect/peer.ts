import type { Socket } from "node:net";
import type { Clock } from "#runtime/clock.ts";
import type { ClientCertificate } from "../tls/tls-server.ts";

/** As long as a handshake may take, which anyone can start. */
export const UNAUTHENTICATED_MS = 10_000;
export const MAX_REJECTED_REQUESTS = 100;

interface PeerOptions {
  /** Absent unless the server asks for client certificates. */
  readonly certificate: ClientCertificate | undefined;
  /** Closes the connection. With `isForced`, its running requests get only a few seconds. */
  readonly close: (isForced: boolean) => void;
  readonly clock: Clock;
}

/** The other end of a connection. If its requests are rejected and none is accepted, it soon loses the connection. */
export class Peer {
  readonly address: string;
  readonly certificate: ClientCertificate | undefined;
  readonly #options: PeerOptions;
  #wasAccepted = false;
  /** Since the last request that was accepted. */
  #rejected = 0;
  #cancelTimer: (() => void) | undefined;

  constructor(socket: Socket, options: PeerOptions) {
    this.address = socket.remoteAddress ?? "";
    this.certificate = options.certificate;
    this.#options = options;
    socket.once("close", () => this.#cancelTimer?.());
  }

  /** Closes the connection unless a request is accepted in time. */
  expectCredentials(): void {
    this.#cancelTimer ??= this.#options.clock.after(UNAUTHENTICATED_MS, () => this.#close());
  }

  /** Closes the connection once its running requests have finished. */
  readonly drain = (): void => this.#options.close(false);

  accepted(): void {
    this.#wasAccepted = true;
    this.#rejected = 0;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }

  rejected(): void {
    if (++this.#rejected === MAX_REJECTED_REQUESTS) this.#close();
    else this.expectCredentials();
  }

  /** A proxy shares a connection among callers, so the requests that were accepted may finish. */
  #close(): void {
    this.#options.close(!this.#wasAccepted);
  }
}
