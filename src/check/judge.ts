/** Decides whether Stadion kept its promises, from what the check's players saw on one server. */
type Settings = Readonly<Record<string, string>>;

export type Observation = { readonly match: string } & (
  | { readonly type: "requested"; readonly kind: "private"; readonly settings?: Settings }
  | ({ readonly server: string } & OnServer)
);

/** `game` names a process. */
type OnServer =
  /** What the SDK showed the game at the start of the match. */
  | { readonly type: "began"; readonly game: string; readonly state: string; readonly allocation: string }
  | { readonly type: "joined"; readonly game: string; readonly settings: Settings }
  | { readonly type: "finished" | "cut" }
  /** The player has given up connecting. `since` is the start of its request. */
  | { readonly type: "stranded"; readonly since: number };

export type Entry = Observation & { readonly at: number };
/** In the order of time. */
export type History = readonly Entry[];

/** Each returns whether the entry breaks it. */
const RULES = {
  "no match is cut short": ({ type }) => type === "cut",
  "players reach the game that they were given": ({ type }) => type === "stranded",
  "no game serves two matches": (entry, past) =>
    entry.type === "joined" &&
    past.some((other) => other.type === "joined" && other.game === entry.game && other.match !== entry.match),
  "players get the settings that they asked for": (entry, past) => {
    const request = past.find(({ match }) => match === entry.match);
    if (entry.type !== "joined" || request?.type !== "requested") return false;
    return Object.entries(request.settings ?? {}).some(([name, value]) => entry.settings[name] !== value);
  },
  "a game inherits nothing from the last match": (entry) => entry.type === "began" && entry.state !== "Allocated",
  "one process sees each allocation": (entry, past) =>
    entry.type === "began" &&
    entry.state === "Allocated" &&
    past.some(
      (other) => other.type === "began" && other.state === entry.state && other.allocation === entry.allocation,
    ),
} satisfies Record<string, (entry: Entry, past: History) => boolean>;

export type Rule = keyof typeof RULES;

export interface Violation {
  /** What should have held. */
  readonly rule: Rule;
  readonly entry: Entry;
}

const pastOf = (entry: Entry, history: History): History =>
  history.filter((other) => other.at <= entry.at && other !== entry);

/** The violations, in the order of time. */
export function judge(history: History): Violation[] {
  return (Object.keys(RULES) as Rule[])
    .flatMap((rule) => history.flatMap((entry) => (RULES[rule](entry, pastOf(entry, history)) ? { rule, entry } : [])))
    .sort((a, b) => a.entry.at - b.entry.at);
}

const STORY_LINES = 24;

/** What led up to a violation: the entries of its match, and the last ones of its server. */
export function storyOf({ entry }: Violation, history: History): string[] {
  const past = pastOf(entry, history);
  const ofServer = past.filter(({ type }) => type !== "requested").slice(-STORY_LINES);
  return [...past.filter((other) => other.match === entry.match || ofServer.includes(other)), entry].map(describeEntry);
}

interface AnyEntry {
  readonly at: number;
  readonly type: string;
  readonly match?: string | undefined;
  readonly server?: string | undefined;
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(3)}s`;

export function describeEntry({ at, type, match, server, ...rest }: AnyEntry): string {
  const details = Object.entries(rest).flatMap(([key, value]) => {
    const text = typeof value === "object" ? JSON.stringify(value) : value;
    if (!text || text === "{}" || text === "[]") return [];
    return `${key}=${key === "since" || key === "until" ? seconds(Number(value)) : text}`;
  });
  return [seconds(at).padStart(9), type.padEnd(9), match, server, ...details].filter(Boolean).join(" ");
}
