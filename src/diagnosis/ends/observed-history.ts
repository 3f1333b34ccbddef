/** The match history of a cluster that is being watched. */
import type { MatchHistory, StoredEnd } from "#api/endings/history.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { serverUidOf } from "#rules/match/describe.ts";
import { distinctEnds, entriesOf, type Gap, gapsIn, viewOf } from "#rules/match/history.ts";
import { type PastMatch, pastMatchOf } from "./match-history.ts";

/** An entry stays the same object for as long as its page does not change. */
export interface HistoryEntry extends PastMatch {
  readonly namespace: string;
}

export class ObservedHistory {
  readonly #pages: Informer<MatchHistory>["lister"];
  readonly #entries = new WeakMap<StoredEnd, HistoryEntry>();
  /** By namespace. They are sorted only when someone asks. */
  readonly #sorted = new Map<string, readonly HistoryEntry[]>();

  constructor(informer: Informer<MatchHistory>) {
    this.#pages = informer.lister;
    informer.addIndex("server", ({ spec }) => [...new Set(spec.ends.map(({ matchUid }) => serverUidOf(matchUid)))]);
    const forget = ({ metadata }: MatchHistory): void => void this.#sorted.delete(metadata.namespace ?? "");
    informer.addHandler({ add: forget, update: forget, delete: forget });
  }

  /** One list for each namespace, newest first. A list stays the same object until its history changes. */
  lists(namespace: string): (readonly HistoryEntry[])[] {
    return [...this.#pagesIn(namespace)].map(([name, pages]) =>
      this.#sorted.getOrInsertComputed(name, () =>
        viewOf(pages, 0)
          .ends.map((end) => this.#entryOf(name, end))
          .reverse(),
      ),
    );
  }

  ofServer(uid: string): HistoryEntry[] {
    const pages = this.#pages.byIndex("server", uid);
    const own = entriesOf(pages).filter(({ matchUid }) => matchUid.startsWith(`${uid}/`));
    return distinctEnds(own).map((end) => this.#entryOf(pages[0]?.metadata.namespace ?? "", end));
  }

  /** `until` is when it was last written, and is undefined if there is no history. */
  coverage(namespace: string): { gaps: (Gap & { readonly namespace: string })[]; until: string | undefined } {
    const groups = [...this.#pagesIn(namespace)];
    const times = groups.flatMap(([, pages]) => pages.map(({ spec }) => spec.until));
    return {
      gaps: groups.flatMap(([name, pages]) => gapsIn(pages, 0).map((gap) => ({ ...gap, namespace: name }))),
      until: times.sort().at(-1),
    };
  }

  /** Of one namespace, or of all if it is empty. */
  #pagesIn(namespace: string): Map<string, MatchHistory[]> {
    const pages = this.#pages.list().filter(({ metadata }) => !namespace || metadata.namespace === namespace);
    return Map.groupBy(pages, ({ metadata }) => metadata.namespace ?? "");
  }

  #entryOf(namespace: string, end: StoredEnd): HistoryEntry {
    return this.#entries.getOrInsertComputed(end, () => Object.assign(pastMatchOf(end), { namespace }));
  }
}
