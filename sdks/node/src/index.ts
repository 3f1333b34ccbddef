import { Alpha } from "./alpha.ts";
import { Beta } from "./beta.ts";
import { Code, notify, SdkError } from "./errors.ts";
import { encodeInt64, type Fields, type Int64 } from "./fields.ts";
import { decodeGameServer, type GameServer } from "./game-server.ts";
import { Transport } from "./transport.ts";

export interface Options {
  /** Default: `AGONES_SDK_GRPC_HOST`, or 127.0.0.1. */
  readonly host?: string;
  /** The SDK server's HTTP port. Default: `AGONES_SDK_HTTP_PORT`, or 9358. */
  readonly port?: number;
  /** How long `connect()` waits for the SDK server. Default: 30 seconds. */
  readonly connectTimeoutMs?: number;
  /** The deadline of each call, including retries. Default: 15 seconds. */
  readonly requestTimeoutMs?: number;
}

export type ErrorCallback = (error: SdkError) => void;

const MAX_TIMER_MS = 2 ** 31 - 1;

function checkRange(name: string, value: string | number, max: number): number {
  if (/^\d+$/.test(String(value)) && Number(value) >= 1 && Number(value) <= max) return Number(value);
  throw new SdkError(Code.INVALID_ARGUMENT, `${name} must be an integer from 1 to ${max}, got "${value}"`);
}

/** A game server's client for its SDK server. A failed call rejects with an `SdkError`. */
export class AgonesSDK {
  // `require()` returns this class, so it also carries the named exports.
  static readonly AgonesSDK = AgonesSDK;
  static readonly SdkError = SdkError;
  static readonly Code = Code;

  readonly alpha: Alpha;
  readonly beta: Beta;
  /** The SDK server's HTTP port. */
  readonly port: string;
  readonly #transport: Transport;
  readonly #connectTimeoutMs: number;
  #isPinging = false;
  #isShuttingDown = false;

  constructor({ host, port, connectTimeoutMs = 30_000, requestTimeoutMs = 15_000 }: Options = {}) {
    this.port = String(port ?? (process.env.AGONES_SDK_HTTP_PORT || 9358));
    this.#connectTimeoutMs = checkRange("connectTimeoutMs", connectTimeoutMs, MAX_TIMER_MS);
    this.#transport = new Transport(
      host || process.env.AGONES_SDK_GRPC_HOST || "127.0.0.1",
      checkRange(port === undefined ? "AGONES_SDK_HTTP_PORT" : "port", this.port, 65_535),
      checkRange("requestTimeoutMs", requestTimeoutMs, MAX_TIMER_MS),
    );
    this.alpha = new Alpha(this.#transport);
    this.beta = new Beta(this.#transport);
  }

  /** Waits until the SDK server responds. */
  async connect(): Promise<void> {
    await this.#transport.call("GET", "/gameserver?probe=true", undefined, this.#connectTimeoutMs);
  }

  /** Ends all watches and cancels pending calls, so that the process can exit. */
  close(): void {
    this.#transport.close();
  }

  /** Makes the game server available for allocation. */
  ready(): Promise<Fields> {
    return this.#transport.call("POST", "/ready", {});
  }

  /** Marks the game server as Allocated. */
  allocate(): Promise<Fields> {
    return this.#transport.call("POST", "/allocate", {});
  }

  /** Keeps the game server Reserved for a time, after which it is Ready. Zero means no limit. */
  async reserve(seconds: Int64): Promise<Fields> {
    return this.#transport.call("POST", "/reserve", { seconds: encodeInt64("seconds", seconds) });
  }

  /** Asks for the game server to be deleted. */
  shutdown(): Promise<Fields> {
    this.#isShuttingDown = true;
    return this.#transport.call("POST", "/shutdown", {});
  }

  /** Sends a health ping in the background, unless one is still in flight. */
  health(errorCallback?: ErrorCallback): void {
    if (this.#isPinging) return;
    this.#isPinging = true;
    this.#transport
      .call("POST", "/health", {})
      .finally(() => {
        this.#isPinging = false;
      })
      .catch((error: SdkError) => this.#report(errorCallback, error));
  }

  async getGameServer(): Promise<GameServer> {
    return decodeGameServer(await this.#transport.call("GET", "/gameserver"));
  }

  /**
   * Calls back with the current GameServer and after each change, until the returned function is called.
   * The watch reopens by itself, so `errorCallback` only needs to log.
   */
  watchGameServer(callback: (gameServer: GameServer) => void, errorCallback?: ErrorCallback): () => void {
    return this.#transport.watch(
      (result) => void notify(callback, decodeGameServer(result)),
      (error) => this.#report(errorCallback, error),
    );
  }

  /** Sets the label `agones.dev/sdk-KEY`. */
  setLabel(key: string, value: string): Promise<Fields> {
    return this.#transport.call("PUT", "/metadata/label", { key, value });
  }

  /** Sets the annotation `agones.dev/sdk-KEY`. */
  setAnnotation(key: string, value: string): Promise<Fields> {
    return this.#transport.call("PUT", "/metadata/annotation", { key, value });
  }

  /** The SDK server is expected to go away after Shutdown. */
  #report(callback: ErrorCallback | undefined, error: SdkError): void {
    if (!this.#isShuttingDown && !this.#transport.isClosed) void notify(callback, error);
  }
}

export type { Alpha, Beta, GameServer, Int64 };
export { AgonesSDK as default, AgonesSDK as "module.exports", Code, SdkError };
