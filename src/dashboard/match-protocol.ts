/** The list of matches, as the page receives it. Times are epoch milliseconds. */
import type { Page, Phase, Ref } from "./list-protocol.ts";

export const MATCH_FILTERS = ["Running", "Ended", "Failed"] as const;

export interface MatchRow {
  /** The match UID. */
  readonly uid: string;
  readonly server: Ref;
  readonly fleet: string;
  readonly matchId: string;
  /** How many more IDs it has. */
  readonly otherIds: number;
  readonly world?: string;
  readonly run?: number;
  /** `Loading`, `Running` or `Replaced`, or its outcome. */
  readonly state: string;
  readonly phase: Phase;
  readonly detail?: string;
  readonly startedAt?: number;
  readonly endedAt?: number;
  /** False if `endedAt` is only when the end was noticed. */
  readonly endedAtExact?: boolean;
  readonly stopResult?: string;
  /** False once it has ended, and on a server that hosts several matches. */
  readonly canEnd: boolean;
}

export interface MatchesView {
  readonly type: "matches";
  readonly matches: Page<MatchRow>;
  readonly running: number;
  /** Set while the outcomes do not come from the match service. */
  readonly unchecked: string;
}

export interface MatchView {
  readonly type: "match";
  readonly match: MatchRow;
}

export interface MatchLog {
  readonly text: string;
  /** Why the text is missing or incomplete. */
  readonly problem?: string;
}
