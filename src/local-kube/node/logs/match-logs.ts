/**
 * Tracks which part of a game's log belongs to a match with an ID, and keeps a copy when the match is over.
 * The part ends with the game's process, or when that process returns to Ready.
 */
import { randomUUID } from "node:crypto";
import type { LoggedMatch, MatchEnd } from "#api/core/logged-match.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { blockUntilOutputIsLogged } from "../process/output-reader.ts";
import { logFileOf } from "../process/process-host.ts";
import type { PodRecord, StateFolder } from "../state/state-folder.ts";
import { type EndedLogs, LIMITS, OMISSION, withOmission } from "./ended-logs.ts";
import { endOfLog, LOG_START, type LogPosition, readBetween } from "./log-positions.ts";

/** One version of a game server. */
export interface ServerVersion {
  readonly serverUid: string;
  /** Changes with each allocation. */
  readonly allocation: string;
  /** Its process waits for a match. */
  readonly isIdle: boolean;
  /** The running match, if it has an ID, and where its output begins. */
  readonly match?: LoggedMatch | undefined;
  readonly begins: "withRun" | "now" | "earlier";
  /** Of the match before this version, if that is known. */
  readonly end?: MatchEnd | undefined;
}

/** Calls the listener with the current version of each server, and with all later ones. Returns a function that stops this. */
export type WatchMatches = (listener: (version: ServerVersion) => void) => () => void;

/** The part of a log that belongs to one match. */
export interface Section {
  match: LoggedMatch;
  allocation: string;
  readonly podUid: string;
  readonly container: string;
  /** Of the container, which also counts restarts. */
  readonly run: number;
  readonly start: LogPosition;
  readonly lacksStart: boolean;
  end?: LogPosition;
}

export interface MatchLogsOptions {
  readonly folder: Pick<StateFolder, "runFile" | "handlerStates" | "saveHandlerState">;
  readonly kept: Pick<EndedLogs, "keepText" | "list" | "fileOf">;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The name under which a pod's section is saved. No container can have it. */
const STATE_NAME = "match.log";

export class MatchLogs {
  readonly kept: MatchLogsOptions["kept"];
  readonly #options: MatchLogsOptions;
  /** By the UID of their server. */
  readonly #pods = new Map<string, PodRecord>();
  /** The sections without an end, by the UID of their pod. */
  readonly #open = new Map<string, Section>();

  constructor(options: MatchLogsOptions) {
    this.#options = options;
    this.kept = options.kept;
    for (const saved of options.folder.handlerStates(STATE_NAME) as Iterable<Section | undefined>)
      if (saved?.match && !saved.end) this.#open.set(saved.podUid, saved);
  }

  /** Running and ended matches. */
  async list(): Promise<LoggedMatch[]> {
    const open = [...this.#open.values()].map(({ match }) => match);
    return [...open, ...(await this.kept.list()).flatMap(({ match }) => match ?? [])];
  }

  openSection(matchUid: string): Section | undefined {
    return this.#open.values().find(({ match }) => match.matchUid === matchUid);
  }

  fileOf({ podUid, container, run }: Pick<Section, "podUid" | "container" | "run">): string {
    return logFileOf(this.#options.folder.runFile(podUid, container, run));
  }

  observePod(pod: PodRecord): void {
    if (pod.server) this.#pods.set(pod.server.uid, pod);
    const section = this.#open.get(pod.uid);
    const container = section && pod.containers[section.container];
    if (section?.match.end && (container?.end || container?.run !== section.run)) void this.#close(section);
  }

  /** Call before the pod's files are removed. */
  async removePod({ uid, server }: PodRecord): Promise<void> {
    if (server && this.#pods.get(server.uid)?.uid === uid) this.#pods.delete(server.uid);
    const section = this.#open.get(uid);
    if (section) await this.#close(section);
  }

  observeServer(version: ServerVersion): void {
    const { match, allocation, begins } = version;
    const pod = this.#pods.get(version.serverUid);
    if (!pod?.server) return;
    const section = this.#open.get(pod.uid);
    if (section && section.match.matchUid === match?.matchUid) {
      if (section.allocation !== allocation) this.#save(Object.assign(section, { match, allocation }));
      return;
    }
    if (section) this.#endMatch(section, version);
    this.observePod(pod);
    if (!match) return;
    const { container } = pod.server;
    const source = { podUid: pod.uid, container, run: pod.containers[container]?.run ?? 0 };
    const start = begins === "withRun" ? LOG_START : endOfLog(this.fileOf(source));
    const opened = { ...source, match, allocation, start, lacksStart: begins === "earlier" };
    this.#open.set(pod.uid, opened);
    this.#save(opened);
  }

  #endMatch(section: Section, { allocation, isIdle, end }: ServerVersion): void {
    const hasNewPlayers = allocation !== section.allocation;
    if (!section.match.end) {
      // If the end was missed, nothing shows where the next players' output begins.
      const sharesOutput = section.match.sharesOutput || hasNewPlayers;
      section.match = { ...section.match, sharesOutput, end: end ?? this.#unknownEnd() };
      this.#save(section);
    }
    if (isIdle || hasNewPlayers) void this.#close(section);
  }

  #unknownEnd(): MatchEnd {
    return { time: this.#options.clock.now(), reason: "Unknown", failed: false };
  }

  /** Reads the log at once, before the game adds to it. Never rejects. */
  async #close(section: Section): Promise<void> {
    const { container, run, start, lacksStart } = section;
    const match = { ...section.match, end: section.match.end ?? this.#unknownEnd() };
    this.#open.delete(section.podUid);
    try {
      const file = this.fileOf(section);
      blockUntilOutputIsLogged(this.#options.folder.runFile(section.podUid, container, run));
      section.end = endOfLog(file);
      this.#save(section);
      const read = readBetween(file, match.sharesOutput ? section.end : start, section.end, LIMITS.maxPodBytes);
      const text = lacksStart && !read.isCut ? Buffer.concat([OMISSION, read.bytes]) : withOmission(read);
      const { namespace, gameServerName: name, end } = match;
      const kind = end.failed ? "failedMatch" : "match";
      await this.kept.keepText(
        { uid: randomUUID(), namespace, name, kind, match, logEnd: section.end },
        { container, run },
        text,
      );
    } catch (error) {
      this.#options.log.warn({ error }, "Failed to keep the log of a match");
    }
  }

  #save(section: Section): void {
    const { folder, log } = this.#options;
    folder
      .saveHandlerState(section.podUid, STATE_NAME, section as unknown as JsonObject)
      .catch((error: unknown) => log.warn({ error }, "Failed to save pod state"));
  }
}
