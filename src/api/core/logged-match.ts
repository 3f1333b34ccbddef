/** What the local node agent knows of a match whose log it keeps. */
import type { WrapperVerdict } from "./wrapper-verdict.ts";

/** Times are in milliseconds since the epoch. */
export interface LoggedMatch {
  readonly namespace: string;
  readonly gameServerName: string;
  readonly fleet: string;
  readonly matchUid: string;
  /** The latest ID, and the label values of all. */
  readonly matchId: string;
  readonly matchLabels: readonly string[];
  /** Absent without `spec.reuse`. */
  readonly run?: number | undefined;
  /** Its output is mixed with that of other matches, and is not kept. */
  readonly sharesOutput: boolean;
  readonly startedAt?: number | undefined;
  readonly end?: MatchEnd | undefined;
}

export interface MatchEnd {
  /** When it was noticed. */
  readonly time: number;
  /** The time that the write which ended the match has stored. */
  readonly storedTime?: number | undefined;
  readonly reason: string;
  readonly endedBy?: string | undefined;
  readonly wrapperVerdict?: WrapperVerdict | undefined;
  /** Normal ends do not push out its log. This is no count of failed matches, which `isFailedMatch` decides. */
  readonly failed: boolean;
}
