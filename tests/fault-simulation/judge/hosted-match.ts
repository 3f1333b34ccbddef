/** A match as the stored versions of its server show it. It lasts while the server stays Allocated. */
import type { EntryOf } from "./history.ts";

type Stored = EntryOf<"stored">;

export interface HostedMatch {
  readonly server: string;
  /** The last version before the match, if there is one. */
  readonly before: Stored | undefined;
  readonly versions: readonly [Stored, ...Stored[]];
  /** The first version after it. */
  readonly end: Stored | undefined;
}

/** Divides one server's versions. A restore can lead from one match straight to another. */
export function hostedMatches(versions: readonly Stored[], isRecovering: (at: number) => boolean): HostedMatch[] {
  const matches: { -readonly [Key in keyof HostedMatch]: HostedMatch[Key] }[] = [];
  for (const [index, version] of versions.entries()) {
    const [last, before] = [matches.at(-1), versions[index - 1]];
    const isAllocated = version.state === "Allocated";
    if (last && !last.end) {
      if (isAllocated && (version.uid === before?.uid || !isRecovering(version.at))) {
        last.versions = [...last.versions, version];
        continue;
      }
      last.end = version;
    }
    if (isAllocated) matches.push({ server: version.server, before, versions: [version], end: undefined });
  }
  return matches;
}

/** The UID that callers were given for it. */
export const uidOf = ({ versions }: HostedMatch): string | undefined => versions.find(({ uid }) => uid)?.uid;

export const endOf = ({ end }: HostedMatch): number => end?.at ?? Number.POSITIVE_INFINITY;

export const overlaps = (match: HostedMatch, from: number, to: number): boolean =>
  match.versions[0].at <= to && from <= endOf(match);

/** Each of its versions, with the one before. */
export const writesOf = ({ before, versions }: HostedMatch): { old: Stored | undefined; next: Stored }[] =>
  versions.map((next, index) => ({ old: index > 0 ? versions[index - 1] : before, next }));
