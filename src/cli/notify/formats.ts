/** The body that each kind of webhook takes. Names and IDs stay text in all of them. */
import { oneLine } from "#api/meta/printable.ts";
import type { Notice } from "#diagnosis/notices.ts";

export interface Message {
  /** Names the cluster. */
  readonly cluster: string;
  readonly notices: readonly (Notice & { readonly time: string })[];
  /** How many earlier notices were dropped. */
  readonly dropped: number;
}

interface Format {
  /** The longest text that the service shows whole. */
  readonly maxLength: number;
  readonly escaped: (text: string) => string;
  readonly body: (text: string, message: Message) => object;
  readonly query?: Readonly<Record<string, string>>;
}

const SLACK_ESCAPES: Readonly<Record<string, string>> = { "&": "&amp;", "<": "&lt;", ">": "&gt;" };
const SUPPRESS_EMBEDS = 4;

export type FormatName = "json" | "slack" | "discord";

export const FORMATS: Readonly<Record<FormatName, Format>> = {
  json: { maxLength: 16_000, escaped: (text) => text, body: (text, message) => ({ text, ...message }) },
  slack: {
    maxLength: 4000,
    escaped: (text) => text.replace(/[&<>]/g, (char) => SLACK_ESCAPES[char] ?? char),
    body: (text) => ({ text, mrkdwn: false, unfurl_links: false, unfurl_media: false }),
  },
  discord: {
    maxLength: 2000,
    escaped: (text) => text.replace(/[\\`*_~|<>[\]#@]|:(?=\S)/g, "\\$&"),
    body: (content) => ({ content, allowed_mentions: { parse: [] }, flags: SUPPRESS_EMBEDS }),
    // Without it, Discord reports no error for a message that it drops.
    query: { wait: "true" },
  },
};

/** The longest that a line may become, so that one notice always fits in a message. */
const MAX_LINE_LENGTH = 900;

/** Cuts between characters, and before escaping, so that no escape is split. */
function lineOf(text: string, { escaped }: Format): string {
  let line = "";
  for (const char of oneLine(text)) {
    if (escaped(line + char).length > MAX_LINE_LENGTH) return `${escaped(line)}…`;
    line += char;
  }
  return escaped(line);
}

/** A body with as many of the message's first notices as fit, and their number. */
export function render(name: FormatName, message: Message): { readonly body: object; readonly count: number } {
  const format = FORMATS[name];
  const dropped = message.dropped > 0 ? ` (earlier notices that could not be sent: ${message.dropped})` : "";
  let [text, count] = [lineOf(`Stadion on ${message.cluster}${dropped}`, format), 0];
  for (const notice of message.notices) {
    const line = lineOf(`${notice.text}${notice.command ? ` See: stadion ${notice.command}` : ""}`, format);
    if (text.length + 1 + line.length > format.maxLength) break;
    text += `\n${line}`;
    count++;
  }
  return { body: format.body(text, { ...message, notices: message.notices.slice(0, count) }), count };
}
