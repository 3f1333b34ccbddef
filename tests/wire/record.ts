/** Turns responses and API calls into the text of the record. */
import { PROTOCOLS, type Response } from "./protocols.ts";

interface Entry {
  readonly scenario: { readonly name: string };
  readonly route: string;
  readonly protocol: string;
  readonly response: Response;
  readonly apiCalls: readonly string[];
}

const WIDTH = 160;
const IGNORED_HEADERS = [":status", "date", "content-length"];

/** Applied to JSON. */
const VARIABLE: readonly (readonly [RegExp, string])[] = [
  [/\bns-\d+/g, "NS"],
  [/\bfleet-\d+/g, "FLEET"],
  [/127\.0\.0\.1:\d+/g, "ADDRESS"],
  [/\d{4}-\d\d-\d\dT[\d:.]+Z/g, "TIME"],
  [/\bserver-[0-9a-f]{40}/g, "KEY_RECORD"],
  [/\buid-\d+(\/\d+)?/g, "UID"],
  [/("stadion\.dev\/(?:allocation-writes|allocation-attempts|match-times)":)"[^"]*"/g, '$1"MARKS"'],
  [/; cluster \\"eu\\" is down(?:\\.|[^"\\])*/g, ""],
  [/type\.googleapis\.com\//g, ""],
];

/** Each stands for the matching fields of the first response that has any, wherever a response has them all. */
const GROUPS: Readonly<Record<string, RegExp>> = {
  HEADERS: /^(content-type|cache-control): /,
  FEATURES: /^stadion-features: /,
  ALLOCATION: /^(apiVersion="allocation|kind="GameServerAllocation|metadata\.(creationTimestamp|namespace)|spec\.)/,
  STATUS: /^(apiVersion="v1"|kind="Status"|metadata=\{\}|status="Failure")/,
  SERVER:
    /^(status\.)?(address|addresses|counters|gameServerName|nodeName|ports|lists\.players\.capacity|metadata\.(labels|annotations)\.agones[^=]*)=/,
  WRITE_MARK: /(allocation-writes|match-times)=/,
  KEY_MARKS: /(allocation-attempts|match-id)=/,
};

const byName = <T>(object: Readonly<Record<string, T>>): [string, T][] =>
  Object.entries(object).sort(([a], [b]) => (a < b ? -1 : 1));

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

const sortKeys = (_: string, value: unknown): unknown => (isObject(value) ? Object.fromEntries(byName(value)) : value);

const normalize = (response: Response): Response =>
  JSON.parse(VARIABLE.reduce((text, [pattern, name]) => text.replace(pattern, name), JSON.stringify(response)));

/** `path=JSON` for each member of an object, and for each of several items of an array. */
function fieldsOf(path: string, value: unknown): string[] {
  if (isObject(value) && Object.keys(value).length > 0)
    return byName(value).flatMap(([name, each]) => fieldsOf(`${path}.${name}`, each));
  if (Array.isArray(value) && value.length > 1 && isObject(value[0]))
    return value.map((each, at) => `${path}[${at}]=${JSON.stringify(each, sortKeys)}`);
  return [`${path}=${JSON.stringify(value, sortKeys)}`];
}

function partsOf(response: Response): { head: string[]; body: string[] } {
  const { status, headers, body } = normalize(response);
  const shown = byName(headers).filter(([name]) => !IGNORED_HEADERS.includes(name));
  return {
    head: [status, ...shown.map(([name, value]) => `${name}: ${value}`)],
    body: byName(body).flatMap(([name, value]) => fieldsOf(name, value)),
  };
}

/** Indented lines, each after a line break. */
function wrap(fields: readonly string[], width = WIDTH): string {
  const lines: string[] = [];
  for (const field of fields) {
    const last = lines.at(-1);
    if (last && last.length + field.length < width) lines[lines.length - 1] = `${last} ${field}`;
    else lines.push(field);
  }
  return lines.map((line) => `\n    ${line}`).join("");
}

/** Lists each scenario's distinct texts once, with the entries that share them. */
function sections(
  entries: readonly Entry[],
  textOf: (entry: Entry) => string,
  labelOf: (same: Entry[]) => string,
): string[] {
  return [...Map.groupBy(entries, ({ scenario }) => scenario.name)].map(([name, all]) => {
    const lines = [...Map.groupBy(all, textOf)].map(([text, same]) => `  [${labelOf(same)}] ${text}\n`);
    return `${name}\n${lines.join("")}`;
  });
}

/** For the entries of one protocol. */
export function formatResponses(entries: readonly Entry[]): string {
  const all = entries.map(({ response }) => Object.values(partsOf(response)).flat());
  const groups = Object.entries(GROUPS).flatMap(([name, pattern]) => {
    const members = all.map((fields) => fields.filter((field) => pattern.test(field))).find(({ length }) => length > 0);
    return members ? { name: `<${name}>`, members } : [];
  });
  const shorten = (fields: readonly string[]): string[] => {
    const found = groups.filter(({ members }) => members.every((member) => fields.includes(member)));
    const rest = fields.filter((field) => !found.some(({ members }) => members.includes(field)));
    return [...found.map(({ name }) => name), ...rest];
  };
  const textOf = ({ response }: Entry): string => {
    const {
      head: [status, ...headers],
      body,
    } = partsOf(response);
    return [status, ...shorten(headers)].join(" | ") + wrap(shorten(body));
  };
  const legend = groups.map(({ name, members }) => `${name}${wrap(members, 0)}\n`).join("");
  return [legend, ...sections(entries, textOf, (same) => same.map(({ route }) => route).join(", "))].join("\n");
}

/** A label names the protocols only where they differ. */
export function formatCalls(entries: readonly Entry[]): string {
  const textOf = ({ apiCalls }: Entry): string =>
    [...Map.groupBy(apiCalls.toSorted(), (call) => call)].map(([call, { length }]) => `${length} ${call}`).join(", ") ||
    "none";
  const labelOf = (same: Entry[]): string =>
    [...Map.groupBy(same, ({ route }) => route)]
      .flatMap(([route, all]) =>
        all.length === PROTOCOLS.length ? route : all.map(({ protocol }) => `${route} ${protocol}`),
      )
      .join(", ");
  return sections(entries, textOf, labelOf).join("\n");
}
