/** Parsers for command-line arguments. */
import { isIP } from "node:net";
import { InvalidArgumentError } from "commander";
import { attempt } from "#api/meta/attempt.ts";
import { parseDuration } from "#api/meta/duration.ts";
import { isDns1123Label, isDns1123Subdomain } from "#api/meta/names.ts";
import { quantityOf } from "#api/meta/quantity.ts";
import type { PortRange } from "#api/stadion/port-range.ts";
import { StadionError } from "#operations/errors.ts";
import { messageOf } from "#runtime/describe-error.ts";

/** Parses a non-negative integer. */
export function wholeNumber(text: string): number {
  const number = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(number))
    throw new InvalidArgumentError("It must be a non-negative integer.");
  return number;
}

/** Parses seconds or a duration, into milliseconds. It can begin with days, which have 24 hours. */
export function durationMs(text: string): number {
  const inHours = text.replace(/^(\d*\.?\d+)d/, (_, days) => `${Number(days) * 24}h`);
  const ms = attempt(() => parseDuration(/^\d+$/.test(text) ? `${text}s` : inHours));
  if (ms !== undefined && ms >= 0) return ms;
  throw new InvalidArgumentError("It must be a number of seconds, or a duration such as 90s, 10m or 7d.");
}

/** Parses a duration before `now`, a date in UTC or an RFC 3339 time, into milliseconds since the epoch. */
export function pastTime(text: string, now: number): number {
  const instant = /^\d{4}-\d\d-\d\d$/.test(text) ? `${text}T00:00:00Z` : text;
  const time = attempt(() => now - durationMs(text)) ?? attempt(() => Temporal.Instant.from(instant).epochMilliseconds);
  if (time !== undefined) return Math.max(0, time);
  throw new InvalidArgumentError(
    "It must be a duration such as 12h or 7d, a date in UTC such as 2027-01-09, or a time with its zone such as 2027-01-09T18:00:00Z.",
  );
}

/** Parses a duration of whole seconds, up to `max`. */
export const seconds =
  (max: number) =>
  (text: string): number => {
    const value = attempt(() => durationMs(text) / 1000);
    if (value !== undefined && Number.isInteger(value) && value <= max) return value;
    throw new InvalidArgumentError(`It must be a duration of whole seconds from 0s to ${max}s, such as 20 or 20s.`);
  };

export function notEmpty(text: string): string {
  if (text === "") throw new InvalidArgumentError("It must not be empty.");
  return text;
}

export function port(text: string): number {
  const number = Number(text);
  if (!/^\d+$/.test(text) || number > 65535) throw new InvalidArgumentError("It must be a port from 0 to 65535.");
  return number;
}

/** Validates an argument with `parse`, and reports anything it throws as a usage error. */
export const readableBy =
  (parse: (text: string) => unknown) =>
  (text: string): string => {
    try {
      parse(text);
    } catch (error) {
      throw new InvalidArgumentError(messageOf(error));
    }
    return text;
  };

/** `FIRST-LAST`. */
export function portRange(text: string): PortRange {
  const [, first = Number.NaN, last = Number.NaN] = (/^(\d+)-(\d+)$/.exec(text) ?? []).map(Number);
  if (Number.isNaN(first + last)) throw new RangeError("It must be a port range, FIRST-LAST, such as 7000-8000.");
  if (first < 1 || Math.max(first, last) > 65535) throw new RangeError("Ports must be between 1 and 65535.");
  if (first > last) throw new RangeError("The first port must not be greater than the last.");
  return { first, last };
}

/** Validates a positive quantity, such as `500m` or `8Gi`. */
export function amount(text: string): string {
  const quantity = quantityOf(text);
  if (!quantity) throw new RangeError("It must be a quantity, such as 2, 500m or 8Gi.");
  if (quantity.nano <= 0n) throw new RangeError("It must be greater than zero.");
  return text;
}

/** Validates the syntax of an IP address or host name, without resolving it. */
export function hostAddress(text: string): string {
  if (isIP(text) ? EVERYWHERE.has(text) : !isHostName(text))
    throw new RangeError("It must be an IP address of this machine, such as 192.168.1.20, or a host name.");
  return text;
}

/** Wildcard addresses, which players cannot connect to. */
const EVERYWHERE = new Set(["0.0.0.0", "::"]);

/** A name whose last label is numeric is a malformed IP address, not a host name (RFC 3696, section 2). */
const isHostName = (text: string): boolean =>
  isDns1123Subdomain(text.toLowerCase()).length === 0 && !/(^|\.)\d+$/.test(text);

/** Validates an object name that is also used as a label value, such as a fleet name. */
export function labelName(text: string): string {
  if (isDns1123Label(text).length > 0)
    throw new RangeError(
      "It must be 1 to 63 lowercase letters, digits or '-', and start and end with a letter or digit, such as my-game-2.",
    );
  return text;
}

/** Validates an image reference (distribution specification: domain, path, tag, digest). */
export function imageName(text: string): string {
  const part = "[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*";
  const domain = "(?:[A-Za-z0-9](?:[A-Za-z0-9.-]*[A-Za-z0-9])?(?::[0-9]+)?/)?";
  const rest = "(?::[A-Za-z0-9_][A-Za-z0-9_.-]{0,127})?(?:@[A-Za-z0-9_+.-]+:[0-9a-fA-F]{32,})?";
  if (!new RegExp(`^${domain}${part}(?:/${part})*${rest}$`).test(text))
    throw new RangeError(
      "It must be an image name, such as registry.example.com/my-game:1.2: lowercase letters and digits, separated by a single '.', '_' or '-'.",
    );
  return text;
}

/** Collects the values of an option that may be given several times. */
export const collected = (value: string, before: readonly string[] = []): readonly string[] => [...before, value];

/** An object named on the command line. The kind can be any of its aliases. */
export interface Reference {
  readonly kind: string;
  readonly name: string;
}

/** Parses `KIND NAME…` or `KIND/NAME…`; a bare kind yields nothing. Throws `StadionError` for mixed forms or empty names. */
export function references(words: readonly string[]): readonly Reference[] {
  const [first = ""] = words;
  const pairs = first.includes("/")
    ? words.map((word) => word.split("/"))
    : words.slice(1).map((name) => [first, ...name.split("/")]);
  return pairs.map(([kind = "", name = "", ...more]) => {
    if (kind === "" || name === "" || more.length > 0)
      throw new StadionError("Usage", `expected KIND NAME… or KIND/NAME…, found ${JSON.stringify(words.join(" "))}`);
    return { kind, name };
  });
}

/** Accepted prefixes of a game server name, as in `gs/NAME`. `kubectl get -o name` prints a long form. */
export const GAME_SERVER_KINDS: readonly string[] = [
  "gameserver",
  "gameservers",
  "gameserver.agones.dev",
  "gameservers.agones.dev",
  "gs",
];

/** Accepted prefixes of a fleet name. */
export const FLEET_KINDS: readonly string[] = ["fleet", "fleets", "flt", "fleet.agones.dev", "fleets.agones.dev"];

/** Strips a `KIND/` prefix if the kind is one of `kinds`. */
export function withoutKind(word: string, kinds: readonly string[]): string {
  const slash = word.indexOf("/");
  return slash >= 0 && kinds.includes(word.slice(0, slash)) ? word.slice(slash + 1) : word;
}

/** Parses with `parse`, and limits the value to a range whose ends are written in the same way. */
export const within =
  (parse: (text: string) => number, least: string, most: string) =>
  (text: string): number => {
    const value = parse(text);
    if (value >= parse(least) && value <= parse(most)) return value;
    throw new InvalidArgumentError(`It must be from ${least} to ${most}.`);
  };
