/** The link to a game's log in the operator's log store. */
import type { KubeObject } from "../meta/object.ts";
import { order } from "../meta/object-order.ts";
import { timeText } from "../meta/time.ts";

/**
 * On each page of the history: the template at the time of its creation. Everyone who may look matches up can read it there, and
 * neither a game nor a caller can change it. A controller that starts writes a new page anyway.
 */
export const LOG_URL_ANNOTATION = "stadion.dev/log-url";

/** The chart's `controller.yaml` has the same list. */
const PLACEHOLDERS = ["namespace", "server", "matchId", "from", "to", "fromMs", "toMs"] as const;
export const MAX_LOG_URL_LENGTH = 2048;

/** A placeholder in the link's template. Other braces are text, as in a query of JSON. */
const PLACEHOLDER = /\{([A-Za-z]+)\}/g;

/** The chart's schema has the same rule. The host can have neither credentials nor a placeholder. */
export const LOG_URL_PATTERN = "^https?://[A-Za-z0-9._:\\[\\]-]+([/?#][!-~]*)?$";

export const LOG_URL_RULE: string = `an http or https URL without spaces or credentials, whose placeholders follow its host and are among ${PLACEHOLDERS.join(", ")}`;

export const isLogUrl = (template: string): boolean =>
  template.length <= MAX_LOG_URL_LENGTH &&
  new RegExp(LOG_URL_PATTERN).test(template) &&
  URL.canParse(template) &&
  template.matchAll(PLACEHOLDER).every(([, name]) => PLACEHOLDERS.some((each) => each === name));

/** The template on the newest of a namespace's pages. */
export const logUrlIn = (pages: readonly KubeObject[]): string | undefined =>
  pages.toSorted((a, b) => order(a.metadata.name ?? "", b.metadata.name ?? "")).at(-1)?.metadata.annotations?.[
    LOG_URL_ANNOTATION
  ];

export interface LogSubject {
  readonly namespace: string;
  readonly server: string;
  readonly matchId?: string | undefined;
  /** The times of its timeline, in milliseconds since the epoch. They include the present if it has not ended. */
  readonly times: readonly number[];
}

/** The time that a link shows before and after a match. Clocks differ, and a game prints before its allocation and after its end. */
const MARGIN_MS = 60_000;

/** A log store decodes the value, and puts it between quotes in a query. In a path, dots would lead to another page. */
const isSafe = (value: string): boolean => !/["'`\\]|^\.{0,2}$/.test(value);

const encoded = (value: string): string =>
  encodeURIComponent(value.toWellFormed()).replace(
    /[!()*~]/g,
    (each) => `%${each.charCodeAt(0).toString(16).toUpperCase()}`,
  );

/** The link to a log. Undefined without a valid template, and if a value that it needs is unknown or unsafe. Callers choose match IDs. */
export function logLinkOf(template: string | undefined, subject: LogSubject): string | undefined {
  if (!template || !isLogUrl(template)) return undefined;
  const { namespace, server, matchId, times } = subject;
  const [from, to] = [Math.min(...times) - MARGIN_MS, Math.max(...times) + MARGIN_MS];
  const values: Readonly<Record<string, string | undefined>> = {
    namespace,
    server,
    matchId,
    ...(from < to && { from: timeText(from), to: timeText(to), fromMs: `${from}`, toMs: `${to}` }),
  };
  const textOf = (name = ""): string => values[name] ?? "";
  if (!template.matchAll(PLACEHOLDER).every(([, name]) => isSafe(textOf(name)))) return undefined;
  return template.replace(PLACEHOLDER, (_, name: string) => encoded(textOf(name)));
}
