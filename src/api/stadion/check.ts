/** What `stadion check` shares with its game, with allocation and with `stadion status`. */

/** On the check's fleet and servers, with the check's name. Only a selector that has it in `matchLabels` gets such a server. */
export const CHECK_LABEL = "stadion.dev/check";
/** Set by the check's allocations: the name of the match. */
export const CHECK_MATCH_ANNOTATION = "stadion.dev/check-match";
/** The launch parameter of the check's game. */
export const CHECK_PARAMETER = "CHECK_MAP";
/** Lets the allocator tell a check from a matchmaker before it reads the request. */
export const CHECK_USER_AGENT = "stadion-check";

export const newCheckName = (): string => `stadion-check-${crypto.randomUUID().slice(0, 8)}`;

/** True for the name of a check's fleet, set or server. Records and reports have only that, and no labels. */
export const isCheckName = (name: string | undefined): boolean => /^stadion-check-[0-9a-f]{8}(-|$)/.test(name ?? "");

/** The JSON with which the game answers the datagrams `KEY PLAY MATCH` and `KEY END MATCH`. */
export interface CheckReply {
  /** Different in every process. */
  readonly process: string;
  /** The match that the SDK shows. */
  readonly match?: string | undefined;
  /** The server's state and `agones.dev/last-allocated`, when the process first saw that annotation. */
  readonly began?: { readonly state: string; readonly allocation: string } | undefined;
  readonly parameter?: string | undefined;
  readonly isOver: boolean;
}
