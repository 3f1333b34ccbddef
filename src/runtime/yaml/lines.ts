/** Finds the line on which a field of a YAML or JSON text is written. */
import { type Document, isAlias, isMap, isNode, isScalar, isSeq, LineCounter, type Pair } from "yaml";
import { composeYaml, withLineFeeds } from "./documents.ts";
import { unusualSpace } from "./spaces.ts";

/** Keys and list positions, from the root of a document. */
export type FieldPath = readonly (string | number)[];

export interface FieldLine {
  /** Starts at 1. */
  readonly line: number;
  /** Describes what YAML reads differently from how it looks. */
  readonly hint?: string;
}

/** Keeps one parsed document at a time, so looking up documents in order takes linear time. */
export class YamlLines {
  readonly #source: string;
  #lines = new LineCounter();
  #documents: Iterator<Document.Parsed, void> | undefined;
  #current: Document.Parsed | undefined;
  #position = -1;

  constructor(text: string) {
    this.#source = withLineFeeds(text);
  }

  /** For a missing field, the line of its nearest ancestor. `undefined` if the text is not valid YAML within the limits. */
  find(documentIndex: number, path: FieldPath): FieldLine | undefined {
    const document = this.#document(documentIndex);
    if (!document) return undefined;
    let [key, value]: unknown[] = [document.contents, document.contents];
    for (const step of path) {
      const parent = resolved(value, document);
      const item = isSeq(parent) ? parent.items[Number(step)] : undefined;
      const found = item ? { key: item, value: item } : pairOf(parent, String(step), document);
      if (!found) break;
      ({ key, value } = found);
    }
    const line = this.#lineOf(key);
    if (line === undefined) return undefined;
    // Without a real space after its colon, a nested mapping is read as its parent's text.
    const lines = isScalar(value) ? [line, this.#lineOf(value) ?? line] : [line];
    return { line, hint: unusualSpace(this.#source, this.#lines, lines) ?? conversion(value) };
  }

  #lineOf(node: unknown): number | undefined {
    return isNode(node) && node.range ? this.#lines.linePos(node.range[0]).line : undefined;
  }

  #document(index: number): Document.Parsed | undefined {
    if (!this.#documents || index < this.#position) {
      this.#lines = new LineCounter();
      this.#documents = composeYaml(this.#source, "1.1", this.#lines);
      this.#position = -1;
    }
    for (; this.#position < index; this.#position++) {
      try {
        this.#current = this.#documents.next().value ?? undefined;
      } catch {
        this.#current = undefined;
      }
    }
    return this.#current;
  }
}

/** An error shows the parsed value, such as `1.1` for `1.10`, and quoting that would change it. */
function conversion(node: unknown): string | undefined {
  if (!isScalar(node) || !node.source || typeof node.value === "string") return undefined;
  return node.source === String(node.value) ? undefined : `YAML reads ${node.source} as ${node.value}`;
}

const resolved = (node: unknown, document: Document): unknown => (isAlias(node) ? node.resolve(document) : node);

/** Also searches the sources of merge keys. */
function pairOf(node: unknown, name: string, document: Document): Pair | undefined {
  if (!isMap(node)) return undefined;
  const merged: unknown[] = [];
  for (const pair of node.items) {
    const key = resolved(pair.key, document);
    if (!isScalar(key)) continue;
    if (typeof key.value === "symbol") merged.push(resolved(pair.value, document));
    else if (String(key.value ?? "") === name) return pair;
  }
  for (const source of merged.flatMap((each) => (isSeq(each) ? each.items : [each]))) {
    const pair = pairOf(resolved(source, document), name, document);
    if (pair) return pair;
  }
  return undefined;
}
