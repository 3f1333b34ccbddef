/** Keeps other users of the machine, and other pages in the browser, out of the dashboard. */
import { hash, randomBytes, timingSafeEqual } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { statusError } from "#api/meta/status.ts";

export const SECURITY_HEADERS: Map<string, string> = new Map([
  [
    "content-security-policy",
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self'; base-uri 'none'; " +
      "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  ],
  ["cross-origin-opener-policy", "same-origin"],
  ["cross-origin-resource-policy", "same-origin"],
  ["referrer-policy", "same-origin"],
  ["x-content-type-options", "nosniff"],
  ["cache-control", "no-store"],
]);

/** Any port is accepted, so that an SSH tunnel may use a different one. */
const LOOPBACK_HOST = /^(127\.0\.0\.1|localhost)(:\d+)?$/;

const newSecret = (): string => randomBytes(24).toString("base64url");
export const isEqual = (a: string, b: string): boolean =>
  timingSafeEqual(hash("sha256", a, "buffer"), hash("sha256", b, "buffer"));

/** Rejects DNS rebinding and requests from other origins. */
export function checkOrigin({ method, headers: { host = "", origin } }: IncomingMessage): void {
  if (!LOOPBACK_HOST.test(host)) throw statusError("Forbidden", "The Host header must be 127.0.0.1 or localhost");
  if (origin === undefined ? method !== "GET" : origin !== `http://${host}`)
    throw statusError("Forbidden", "The Origin header must be the dashboard's own");
}

/** Pages on other ports of a host are the same site, so their requests carry the cookie. */
export function checkOwnPage({ headers: { "sec-fetch-site": site = "same-origin" } }: IncomingMessage): void {
  if (site !== "same-origin") throw statusError("Forbidden", "Only the dashboard's own page may call its API");
}

export class Access {
  readonly token: string = newSecret();
  /** Works once. It goes on the browser's command line, which other users can read. */
  launchToken: string = newSecret();
  readonly #session = newSecret();

  /** Returns the Set-Cookie header for a valid token. */
  exchange(request: IncomingMessage, token: string): string | undefined {
    if (isEqual(token, this.launchToken)) this.launchToken = newSecret();
    else if (!isEqual(token, this.token)) return undefined;
    return `${this.#cookie(request)}; Path=/api; HttpOnly; SameSite=Strict`;
  }

  checkSession(request: IncomingMessage): void {
    const { cookie = "" } = request.headers;
    checkOwnPage(request);
    if (!cookie.split("; ").some((each) => isEqual(each, this.#cookie(request))))
      throw statusError(
        "Unauthorized",
        'Open the URL that "stadion dashboard" printed. Its token changes at every start.',
      );
  }

  /** Cookies ignore ports, so the name keeps several dashboards apart. */
  #cookie({ socket }: IncomingMessage): string {
    return `stadion-${socket.localPort}=${this.#session}`;
  }
}
