/** The players of the `game-day` benchmark: they look for a game, play it over UDP, and look for another if it breaks off. */
import { visit } from "#check/visit.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { type Caller, nearestRegion, type Party, type Server } from "./callers.ts";
import type { Region, RegionName, Regions } from "./region.ts";

/** Players leave a server that is silent for this long. */
const SILENCE_MS = 1500;
const GIVE_UP_MS = 30_000;

/** From the moment that a party needs a game, at first or after it lost one, until a game has answered each of its players. */
export interface Search {
  readonly phase: string;
  readonly startedAt: number;
  readonly players: number;
  readonly hadRoom: boolean;
  /** Infinite if the party got no game. */
  ms: number;
  isNearest: boolean;
  /** What went wrong on the way. */
  readonly problems: string[];
}

/** `cut`: the game fell silent, although it had not crashed by itself and its region was not dark. */
export type Ending = "over" | "crash" | "dark" | "cut";

export interface Match {
  readonly server: string;
  /** The phase in which it ended. */
  readonly phase: string;
  readonly ending: Ending;
  /** The server that a lookup by match ID gave once the players were in the game, unless the lookup failed. */
  readonly found: string | undefined;
}

/** Two to four players. Six parties in ten are from `eu`, and one player in ten is from the other region. */
export function randomParty(matchId: string, random: () => number): Party {
  const isEuropean = random() < 0.6;
  const players = Array.from({ length: 2 + Math.floor(3 * random()) }, (_, index) => `p${index}`);
  const latencies = players.flatMap((player) => {
    const home: RegionName = isEuropean === random() >= 0.1 ? "eu" : "us";
    return ["eu", "us"].map((region) => ({ player, region, ms: (region === home ? 15 : 90) + 30 * random() }));
  });
  return { matchId, players, latencies };
}

export class Players {
  phase = "";
  readonly searches: Search[] = [];
  readonly matches: Promise<Match>[] = [];
  readonly #regions: Regions;
  readonly #caller: Caller;

  constructor(regions: Regions, caller: Caller) {
    this.#regions = regions;
    this.#caller = caller;
  }

  /** Resolves when the party has finished a match, or has given up. */
  async play(party: Party): Promise<void> {
    let search = this.#beginSearch(party);
    for (let lost: string | undefined; clock.monotonic() - search.startedAt < GIVE_UP_MS;) {
      const server = await this.#caller.allocate(party, lost).catch((error) => void search.problems.push(`${error}`));
      if (!server) return;
      const { eu, us } = this.#regions;
      const region = server.port < us.firstPort ? eu : us;
      let lookup: Promise<Server | undefined> | undefined;
      const ending = await playOn(party, server, region, () => {
        lookup = this.#caller.find(party).catch(() => undefined);
        search.ms = clock.monotonic() - search.startedAt;
        search.isNearest = region.name === nearestRegion(party);
      });
      lost = server.name;
      if (Number.isFinite(search.ms)) {
        const match = { server: server.name, phase: this.phase, ending };
        this.matches.push(Promise.resolve(lookup).then((found) => ({ ...match, found: found?.name })));
        if (ending === "over") return;
        search = this.#beginSearch(party);
      } else search.problems.push(ending === "dark" ? "the server's region was dark" : "the server did not answer");
    }
  }

  #beginSearch({ players }: Party): Search {
    const search = {
      phase: this.phase,
      startedAt: clock.monotonic(),
      players: players.length,
      hadRoom: Object.values(this.#regions).some(({ hasRoom }) => hasRoom),
      ms: Number.POSITIVE_INFINITY,
      isNearest: false,
      problems: [],
    };
    this.searches.push(search);
    return search;
  }
}

async function playOn(
  { matchId, players }: Party,
  server: Server,
  region: Region,
  onReached: () => void,
): Promise<Ending> {
  const unanswered = new Set(players.map((player) => `${server.name} ${matchId} ${player}`));
  const [first = ""] = unanswered;
  let wasDark = false;
  const ending = await visit<Ending>(server, {
    say: () => {
      wasDark ||= region.isDark;
      if (region.isDark) return [];
      return unanswered.size > 0 ? unanswered : [first];
    },
    hear: (text, leave) => {
      wasDark = region.isDark;
      if (region.isDark) return false;
      if (text === "over" || text === "crash") leave(text);
      else if (unanswered.delete(text) && unanswered.size === 0) {
        region.matches++;
        onReached();
      }
      return true;
    },
    maxSilenceMs: SILENCE_MS,
    clock,
  });
  if (unanswered.size === 0) region.matches--;
  return ending ?? (wasDark || region.isDark ? "dark" : "cut");
}
