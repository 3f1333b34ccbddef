/** Access checks that run before a request's body is read. */
import type { IncomingHttpHeaders } from "node:http";
import { type StatusError, statusError } from "#api/meta/status.ts";
import { bearerCheck } from "#net/http/bearer-token.ts";

export interface GuardOptions {
  /** What `Authorization: Bearer` must carry. */
  readonly token: string;
  /** Host names under which the server is addressed, without ports; lower-case. */
  readonly hosts: ReadonlySet<string>;
}

const LOOPBACK = ["localhost", "127.0.0.1", "[::1]"];

/** The loopback names plus the given ones. IPv6 addresses are bracketed, as in a Host header. */
export function hostNames(...more: readonly string[]): ReadonlySet<string> {
  return new Set([...LOOPBACK, ...more.map((each) => (each.includes(":") ? `[${each}]` : each).toLowerCase())]);
}

/** Checks request headers. Returns an error, or `undefined` to allow the request. */
export type HeaderGuard = (headers: IncomingHttpHeaders) => StatusError | undefined;

/**
 * For a TCP port. The Host check blocks DNS rebinding and the Origin check blocks cross-origin pages. All clients need
 * the token, which is compared in constant time.
 */
export function tokenGuard({ token, hosts }: GuardOptions): HeaderGuard {
  const hasToken = bearerCheck(token);
  return (headers) => {
    const refused = checkHost(headers, hosts) ?? checkImpersonation(headers);
    if (refused) return refused;
    if (hasToken(headers)) return undefined;
    return statusError("Unauthorized", "Unauthorized");
  };
}

/** For a Unix socket, where the folder's permissions control access. */
export const socketGuard: HeaderGuard = (headers) => checkOrigin(headers) ?? checkImpersonation(headers);

/** Refuses a Host that is not one of `hosts`, and any foreign Origin. */
export function checkHost(headers: IncomingHttpHeaders, hosts: ReadonlySet<string>): StatusError | undefined {
  const host = headers.host ?? "";
  const name = host.replace(/:\d+$/, "").toLowerCase();
  if (!hosts.has(name)) return forbidden(`the host ${JSON.stringify(host)} is not this server`);
  return checkOrigin(headers);
}

/** Refuses an Origin other than the Host. */
export function checkOrigin({ origin, host }: IncomingHttpHeaders): StatusError | undefined {
  if (origin === undefined || origin === `http://${host}` || origin === `https://${host}`) return undefined;
  return forbidden(`requests from the origin ${JSON.stringify(origin)} are not accepted`);
}

function checkImpersonation(headers: IncomingHttpHeaders): StatusError | undefined {
  const header = Object.keys(headers).find((name) => name.startsWith("impersonate-"));
  return header === undefined ? undefined : forbidden("impersonation is not supported: there is one administrator");
}

const forbidden = (why: string) => statusError("Forbidden", why);
