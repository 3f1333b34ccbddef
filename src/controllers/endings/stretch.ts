import { MATCHHISTORIES, type MatchHistory, type StoredEnd } from "#api/endings/history.ts";
import type { Client } from "#kube/client.ts";
import { FULL_PAGE } from "./history-pages.ts";

/** The most entries in one write. */
const MAX_BATCH = 500;

/** The stretch's newest page. */
type Head =
  /** No page is stored yet. The first one shows the gap before the stretch, so it is written even without entries. */
  | { readonly state: "Missing"; readonly page?: undefined }
  /** The next entries are appended to the page. */
  | { readonly state: "Open"; readonly page: MatchHistory }
  /** The next entries begin a new page, because this one is full or deleted, or a failed write has left its content unknown. */
  | { readonly state: "Closed"; readonly page: MatchHistory };

export interface PageWrite {
  readonly client: Pick<Client, "create" | "update">;
  readonly now: number;
  /** Every end before this time has been added to the stretch. */
  readonly reportedUntil: number;
  readonly nextName: () => string;
  readonly annotations?: Readonly<Record<string, string>> | undefined;
}

const timeText = (ms: number): string => new Date(ms).toISOString();

/** A part of one namespace's history in which no end was missed. Each of its pages names the one before. */
export class Stretch {
  /** The entries that are not stored yet, in the order in which they became final. */
  readonly waiting: StoredEnd[];
  readonly #namespace: string;
  readonly #since: number;
  #head: Head = { state: "Missing" };
  /** False until this leader has written, which shows a gap or takes over the page of the last one. */
  #hasWritten = false;
  #deletionsSinceWrite = 0;

  constructor(namespace: string, since: number, waiting: StoredEnd[] = []) {
    this.#namespace = namespace;
    this.#since = since;
    this.waiting = waiting;
  }

  get needsWrite(): boolean {
    return this.waiting.length > 0 || !this.#hasWritten;
  }

  get deletionsSinceWrite(): number {
    return this.#deletionsSinceWrite;
  }

  /** Continues from a page after which no end was missed, which may be the last leader's. */
  resume(page: MatchHistory): void {
    this.#head = { state: page.spec.ends.length < FULL_PAGE ? "Open" : "Closed", page };
  }

  /** Call this before a page of the namespace is deleted. */
  willDelete(name: string): void {
    this.#deletionsSinceWrite++;
    if (this.#head.page?.metadata.name === name) this.#close();
  }

  /** Stores a batch of the waiting entries with one request. After a failure, they are still waiting. */
  async write({ client, now, reportedUntil, nextName, annotations }: PageWrite): Promise<MatchHistory> {
    const head = this.#head;
    const [batch, rest] = [this.waiting.slice(0, MAX_BATCH), this.waiting.slice(MAX_BATCH)];
    const oldestUnwritten = Math.min(now, reportedUntil, ...rest.map(({ endedAt }) => Date.parse(endedAt)));
    // An end from before the stretch lies in the gap that its first page shows.
    const times = { until: timeText(now), completeUntil: timeText(Math.max(this.#since, oldestUnwritten)) };
    this.#deletionsSinceWrite = 0;
    this.#close();
    const page = await (head.state === "Open"
      ? client.update(MATCHHISTORIES, {
          ...head.page,
          metadata: { ...head.page.metadata, annotations },
          spec: { ...head.page.spec, ...times, ends: [...head.page.spec.ends, ...batch] },
        })
      : client.create(MATCHHISTORIES, {
          apiVersion: `${MATCHHISTORIES.group}/${MATCHHISTORIES.version}`,
          kind: MATCHHISTORIES.kind,
          metadata: { namespace: this.#namespace, name: nextName(), ...(annotations && { annotations }) },
          spec: {
            follows: head.page?.metadata.name,
            since: head.page?.spec.until ?? timeText(this.#since),
            ...times,
            ends: batch,
          },
        }));
    this.waiting.splice(0, batch.length);
    this.#hasWritten = true;
    this.resume(page);
    return page;
  }

  #close(): void {
    if (this.#head.state === "Open") this.#head = { state: "Closed", page: this.#head.page };
  }
}
