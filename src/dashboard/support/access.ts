/** Admits the visitors who have entered the token, over HTTPS and under a listed host name. */
import { createHmac } from "node:crypto";
import { readFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { statusError } from "#api/meta/status.ts";
import { StadionError } from "#operations/errors.ts";
import type { Clock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { checkOwnPage, isEqual } from "../access.ts";
import { SIGN_IN_NEEDED } from "../protocol.ts";

/** A random token of this length cannot be guessed, so attempts need no limit that could lock the staff out. */
export const MIN_TOKEN_LENGTH = 32;
export const SESSION_SECONDS: number = 12 * 3600;
export const RELOAD_MS = 2000;
/** The session's cookie. With this prefix, a browser accepts the cookie only over HTTPS, and no sibling domain can set it. */
const COOKIE = "__Host-stadion-session";

/** Rejects a host name that is not listed, and requests from other origins. A proxy may leave out or change the port. */
export function checkHost({ method, headers: { host = "", origin } }: IncomingMessage, hosts: readonly string[]): void {
  const name = host.replace(/:\d+$/, "").toLowerCase();
  if (!hosts.includes(name))
    throw statusError("Forbidden", `The Host header must be a name in stadion.dashboard.hosts, found "${name}"`);
  if (origin === undefined && method === "GET") return;
  const page = URL.parse(origin ?? "");
  if (page?.protocol !== "https:" || page.hostname !== name)
    throw statusError("Forbidden", `The dashboard must be opened at https://${name}`);
}

/** Rejects with `StadionError`. No message has the token. */
export async function readToken(file: string): Promise<string> {
  const content = await readFile(file, "utf8").catch((cause: unknown) => {
    throw new StadionError("Usage", `cannot read the dashboard's token: ${messageOf(cause)}`, { cause });
  });
  const token = content.trim();
  const rule = `the dashboard's token in ${file} must`;
  if (token.length < MIN_TOKEN_LENGTH)
    throw new StadionError("Usage", `${rule} have at least ${MIN_TOKEN_LENGTH} characters, but has ${token.length}`);
  // A form's field drops line breaks.
  if (/[\r\n]/.test(token)) throw new StadionError("Usage", `${rule} be one line, but has several`);
  return token;
}

/** A session is its expiry time, signed with the token. It outlasts a restart, and ends when the token changes. */
export class Sessions {
  readonly #clock: Clock;
  /** The admitted requests. Their responses may be streams, which must end with their session. */
  readonly #admitted = new Set<IncomingMessage>();
  /** Undefined while the file has no valid token. */
  #token: string | undefined;

  constructor(token: string, clock: Clock) {
    this.#token = token;
    this.#clock = clock;
  }

  /** Returns the Set-Cookie header. */
  signIn(token: string): string {
    if (this.#token === undefined)
      throw statusError("ServiceUnavailable", "The dashboard has no valid token. Its log says why.");
    if (!isEqual(token.trim(), this.#token)) throw statusError("Unauthorized", "This token is not valid.");
    const session = sign(String(this.#clock.now() + SESSION_SECONDS * 1000), this.#token);
    return `${COOKIE}=${session}; Max-Age=${SESSION_SECONDS}; Path=/; Secure; HttpOnly; SameSite=Strict`;
  }

  /** Throws unless the request has a session. Until `closed` aborts, the end of that session closes its connection. */
  admit(request: IncomingMessage, closed: AbortSignal): void {
    checkOwnPage(request);
    if (!this.#hasSession(request)) throw statusError("Unauthorized", SIGN_IN_NEEDED);
    this.#admitted.add(request);
    closed.addEventListener("abort", () => this.#admitted.delete(request));
  }

  /** Follows the file, which the kubelet replaces when the Secret changes. Without a valid token, nobody is admitted. */
  async follow(file: string, report: (message: string) => void, signal: AbortSignal): Promise<void> {
    for (;;) {
      await this.#clock.sleep(RELOAD_MS, signal).catch(() => {});
      if (signal.aborted) return;
      const token = await readToken(file).catch((error: unknown) => {
        if (this.#token !== undefined) report(`Nobody can sign in: ${messageOf(error)}`);
        return undefined;
      });
      if (token !== undefined && token !== this.#token) report("The token has changed, so everyone is signed out.");
      this.#token = token;
      for (const request of this.#admitted) if (!this.#hasSession(request)) request.socket.destroy();
    }
  }

  #hasSession({ headers: { cookie = "" } }: IncomingMessage): boolean {
    const pair = cookie.split(/; */).find((each) => each.startsWith(`${COOKIE}=`));
    const session = pair?.slice(COOKIE.length + 1) ?? "";
    const [expiry = ""] = session.split(".");
    return (
      this.#token !== undefined && isEqual(session, sign(expiry, this.#token)) && this.#clock.now() < Number(expiry)
    );
  }
}

const sign = (expiry: string, token: string): string =>
  `${expiry}.${createHmac("sha256", token).update(expiry).digest("base64url")}`;
