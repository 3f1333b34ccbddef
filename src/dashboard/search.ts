/** The search of every list. */
import { WORLD_LABEL } from "#api/agones/constants.ts";
import { MATCH_LABEL, matchLabelOf, worldLabelOf } from "#rules/match/names.ts";

type Texts = readonly (string | undefined)[];

export interface Searchable {
  /** Of the fleet or the server. */
  readonly name: string | undefined;
  /** Each is a match ID, or its label value. */
  readonly matchIds?: Texts;
  readonly world?: string | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** Found by a word, and by `key=value` as a label is. */
  readonly fields?: Readonly<Partial<Record<"state" | "outcome" | "node" | "image", string>>> | undefined;
  /** Anything else that a word may occur in. */
  readonly texts?: Texts;
}

/** What a search reads. It is in lower case, and each item has a line break on both sides. */
export interface SearchIndex {
  readonly names: string;
  readonly labels: string;
  readonly fields: string;
  readonly text: string;
}

const lines = (items: Texts): string => `\n${items.filter(Boolean).join("\n").toLowerCase()}\n`;

export function indexOf({ name, matchIds = [], world, labels = {}, fields = {}, texts = [] }: Searchable): SearchIndex {
  const pairs = [
    ...Object.entries(labels),
    ...matchIds.flatMap((id) => (id ? [[MATCH_LABEL, id] as const] : [])),
    ...(world ? [[WORLD_LABEL, world] as const] : []),
  ];
  const names = [name, ...matchIds, world, labels[WORLD_LABEL]];
  return {
    names: lines(names),
    // A key's prefix is optional.
    labels: lines(
      pairs.flatMap(([key, value]) => [...new Set([key, key.split("/").at(-1)])].map((each) => `${each}=${value}`)),
    ),
    fields: lines(Object.entries(fields).map(([key, value]) => value && `${key}=${value}`)),
    text: lines([...names, ...Object.values(fields), ...texts]),
  };
}

/** Every word must occur. A word of the form `key=value` needs a label or a field with that whole value. Case is ignored. */
export class Search {
  readonly isEmpty: boolean;
  readonly #words: readonly ((index: SearchIndex) => boolean)[];
  /** The whole search as a name. A record has only a digest of a name that is no label value. */
  readonly #whole: readonly string[];
  readonly #names: readonly string[];

  constructor(typed: string) {
    const text = typed.trim();
    const words = text.split(/\s+/).filter(Boolean);
    this.isEmpty = words.length === 0;
    this.#words = words.map(testOf);
    this.#whole = [...new Set([text, matchLabelOf(text), worldLabelOf(text)])].map((name) => lines([name]));
    this.#names = words.length > 1 ? words.map((word) => lines([word])) : [];
  }

  /** Those that are named exactly come first. Both parts keep their order. */
  filter<T>(items: readonly T[], index: (item: T) => SearchIndex): readonly T[] {
    if (this.isEmpty) return items;
    const [exact, others]: [T[], T[]] = [[], []];
    for (const item of items) {
      const own = index(item);
      const isNamed = (name: string): boolean => own.names.includes(name);
      if (this.#whole.some(isNamed)) exact.push(item);
      else if (this.#words.every((test) => test(own))) (this.#names.some(isNamed) ? exact : others).push(item);
    }
    return exact.concat(others);
  }
}

function testOf(word: string): (index: SearchIndex) => boolean {
  const [, key, value = ""] = /^([^=]+)=(.+)$/.exec(word) ?? [];
  const part = word.toLowerCase();
  if (!key) return ({ text, labels }) => text.includes(part) || labels.includes(part);
  const whole = lines([word]);
  const digest = key === MATCH_LABEL ? lines([`${key}=${matchLabelOf(value)}`]) : whole;
  return ({ labels, fields, names }) =>
    labels.includes(whole) || fields.includes(whole) || labels.includes(digest) || names.includes(whole);
}
