import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { FailedStart } from "#rules/fleet/start-problems.ts";
import { BY_OWNER } from "../informers.ts";
import type { OwnWrites } from "../own-writes.ts";
import { BadNodes } from "./bad-nodes.ts";
import { isReplacement } from "./decide-replacements.ts";
import { ReplacementHold } from "./making-room.ts";
import type { GameServerSetOptions } from "./options.ts";
import { PassPacer } from "./pass-pacer.ts";
import { Roster } from "./roster.ts";
import { ServerRequests } from "./server-requests.ts";
import { StartFailures } from "./start-failures.ts";
import { TestRuns } from "./test-runs.ts";

export const isRegular = (server: GameServer): boolean => !isReplacement(server);

/** What is kept of one set between passes. Safe to lose on restart. */
export class SetMemory {
  readonly roster: Roster;
  readonly requests: ServerRequests;
  readonly pacer: PassPacer;
  readonly badNodes: BadNodes = new BadNodes();
  readonly failures: StartFailures = new StartFailures(this.badNodes);
  /** For the servers that replace marked ones. */
  readonly replacementFailures: StartFailures = new StartFailures(this.badNodes);
  readonly tests: TestRuns = new TestRuns();
  readonly hold: ReplacementHold = new ReplacementHold();
  /** The most recent start failure. */
  failure?: FailedStart;
  /** Why the latest replacement failed. */
  replacementFailure?: string;

  constructor(set: GameServerSet, options: GameServerSetOptions, own: OwnWrites<GameServer>) {
    this.requests = new ServerRequests(options, own);
    this.pacer = new PassPacer(options.clock);
    this.roster = new Roster(set, own, (server) => this.failuresOf(server));
    for (const server of options.informers.gameServers.lister.byIndex(BY_OWNER, set.metadata.uid ?? ""))
      this.roster.add(server);
  }

  failuresOf(server: GameServer): StartFailures {
    return isReplacement(server) ? this.replacementFailures : this.failures;
  }
}
