/**
 * Parties play against two local clusters through the Node.js client, while the `PHASES` pass one after another. Needs Linux and a C
 * compiler. benchmarks/README.md has the method.
 *
 * - `late`: the players who did not reach a game within 5 s, against all players. `late-with-room` counts those for whom a region had room:
 *   it was neither dark (running, but unreachable) nor drained, and had fewer matches than its fleet's maximum.
 * - `cut`, `crashed`, `dark`: the matches that Stadion, the crashing build or a dark region ended, against all matches.
 * - `not-found`: the finished matches for which `getMatch` failed or gave another server.
 * - `leaked`: the servers that have neither become Ready nor gone 40 s after the last match, and game processes without a GameServer.
 *
 * Each phase has `late`, `cut` and `leaked` too. `--phases` selects phases, and `--servers` sets each fleet's maximum (default 100).
 * `half-spike` runs only when selected. With `--servers 50`, it comes as close to the maximum as `spike`, for half of the work.
 */
import { cpus } from "node:os";
import { join } from "node:path";
import { systemClock as clock } from "#runtime/clock.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { compile, inFolder } from "../cluster.ts";
import { type Benchmark, type Figure, selectPhases } from "../figure.ts";
import { CLAIM_TIMEOUT_SECONDS, clientCaller } from "./callers.ts";
import { Players, randomParty } from "./players.ts";
import { Region, type Regions, runningGames } from "./region.ts";
import { type Day, summarize } from "./summary.ts";

const PARTIES_PER_SECOND = 2;
const SAMPLE_MS = 2000;
/** A controller that has restarted gives pending claims 30 more seconds. */
const SETTLE_MS = CLAIM_TIMEOUT_SECONDS * 1000 + 30_000;

interface Phase {
  readonly seconds: number;
  /** The demand, as a multiple of the usual one. */
  readonly times?: number;
  readonly fault?: (regions: Regions) => unknown;
}

/** The client's first URL is `eu`, which forwards to `us`. So each of them fails once in each way. */
const PHASES = {
  steady: { seconds: 10 },
  spike: { seconds: 12, times: 10 },
  "half-spike": { seconds: 12, times: 5 },
  "bad-build": { seconds: 25, fault: ({ eu, us }) => Promise.all([eu, us].map((each) => each.releaseCrashingBuild())) },
  drain: { seconds: 18, fault: ({ eu }) => eu.drainFor(12_000) },
  "kill-eu": { seconds: 10, fault: ({ eu }) => eu.killControlPlane() },
  "kill-us": { seconds: 10, fault: ({ us }) => us.killControlPlane() },
  "dark-us": { seconds: 22, fault: ({ eu, us }) => us.goDarkFor(12_000, eu) },
  "dark-eu": { seconds: 22, fault: ({ eu, us }) => eu.goDarkFor(12_000, us) },
} satisfies Record<string, Phase>;

type PhaseName = keyof typeof PHASES;
type Report = (progress: string) => void;

export const benchmark: Benchmark = (report, options) => {
  const all = Object.keys(PHASES) as PhaseName[];
  const phases = options.phases ? selectPhases(all, options) : all.filter((name) => name !== "half-spike");
  return measure(options.servers?.[0] ?? 100, phases, report);
};

const measure = (maxReplicas: number, phases: readonly PhaseName[], report: Report): Promise<Figure[]> =>
  inFolder(async (folder) => {
    const program = compile(join(import.meta.dirname, "game.c"), folder);
    await using cleanUp = new AsyncDisposableStack();
    const regions = await Region.startBoth({ maxReplicas, folder, program, cleanUp });
    const players = new Players(regions, cleanUp.use(clientCaller(regions)));
    const allocated = new Map<string, string>();
    const sample = async (): Promise<void> => {
      const { phase } = players;
      // A control plane may be down.
      for (const { metadata, status } of await serversOf(regions).catch(() => []))
        if (status?.state === "Allocated") allocated.set(metadata.name ?? "", phase);
    };
    cleanUp.use(setInterval(sample, SAMPLE_MS));
    await playPhases(phases, players, regions, report);
    const matches = await Promise.all(players.matches);
    const day: Day = { searches: players.searches, matches, phases, allocated, leaked: await settle(regions, program) };
    return summarize(day, report);
  });

const serversOf = async ({ eu, us }: Regions) => (await Promise.all([eu.servers(), us.servers()])).flat();

/** The average of all cores. */
const idleMs = (): number => cpus().reduce((sum, { times }, _, { length }) => sum + times.idle / length, 0);

/** Parties arrive as a seeded Poisson process, whatever happens to earlier ones. */
async function playPhases(
  names: readonly PhaseName[],
  players: Players,
  regions: Regions,
  report: Report,
): Promise<void> {
  const random = seededRandom(1);
  const parties: Promise<void>[] = [];
  for (const name of names) {
    const { seconds, times = 1, fault }: Phase = PHASES[name];
    const idleBefore = idleMs();
    players.phase = name;
    const begin = clock.monotonic();
    const until = (second: number) => clock.sleep(Math.max(0, begin + 1000 * second - clock.monotonic()));
    const gap = (): number => -Math.log(1 - random()) / (PARTIES_PER_SECOND * times);
    const arrive = async (): Promise<void> => {
      for (let second = gap(); second < seconds; second += gap()) {
        await until(second);
        parties.push(players.play(randomParty(`match-${parties.length}`, random)));
      }
      await until(seconds);
    };
    await Promise.all([arrive(), fault?.(regions)]);
    const busy = 1 - (idleMs() - idleBefore) / (clock.monotonic() - begin);
    report(`${name}: the cores were ${(100 * busy).toFixed(0)}% busy`);
  }
  await Promise.all(parties);
}

/** Waits for every server to be Ready or gone. Returns the names of those that never are, and of games without a GameServer. */
async function settle(regions: Regions, program: string): Promise<readonly string[]> {
  let left: readonly string[] | undefined;
  for (
    const end = clock.monotonic() + SETTLE_MS;
    left?.length !== 0 && clock.monotonic() < end;
    await clock.sleep(500)
  ) {
    const games = runningGames(program);
    const states = new Map(
      (await serversOf(regions)).map(({ metadata, status }) => [metadata.name ?? "", status?.state]),
    );
    left = (left ?? [...new Set([...games, ...states.keys()])]).filter((name) =>
      states.has(name) ? states.get(name) !== "Ready" : games.includes(name),
    );
  }
  return left ?? [];
}
