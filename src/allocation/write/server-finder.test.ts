/** Which Ready server a replica takes beside a busy peer, and beside servers whose writes fail. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { ALLOCATABLE, ELIGIBILITY } from "#rules/gameserver/eligibility.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { cases } from "#tests/random-cases.ts";
import { CandidateIndex } from "../select/candidate-index.ts";
import { compileSelectors } from "../select/select.ts";
import { VersionWeights } from "../select/version-weights.ts";
import { PluginTurns } from "./plugin-turns.ts";
import { type FinderOptions, ServerFinder } from "./server-finder.ts";

interface Traits {
  readonly isOwn: boolean;
  readonly isFailing: boolean;
}

/** The position of the selected server. The servers rank in the given order, and belong to two fleets in turn. */
function selectedAmong(all: readonly Traits[], contested: number): number {
  const servers = all.map((_, at) => serverOf(`s-${at}`, {}, { "agones.dev/fleet": `fleet-${at % 2}` }));
  const traitsOf = (server: GameServer): Traits | undefined => all[servers.indexOf(server)];
  const index = new CandidateIndex({ nodes: new Map() });
  for (const server of servers) index.add(server);
  const options = {
    cache: {
      index,
      entryOf: (server: GameServer) => ({ server, avoidUntil: traitsOf(server)?.isFailing ? 2 : 1 }),
      peersIn: () => ({}),
      eligibilityOf: () => ELIGIBILITY.normal,
    },
    ties: {
      isOwn: (server: GameServer) => traitsOf(server)?.isOwn,
      contested: () => contested,
      hasCompetition: () => true,
    },
    clock: { monotonic: () => 1 },
    admission: { updates: { running: 0 } },
    weights: new VersionWeights(Math.random),
    isLiving: () => true,
  };
  const finder = new ServerFinder(options as unknown as FinderOptions, new Map(), new PluginTurns());
  const spec = { selectors: [{}] };
  const selectors = compileSelectors("default", spec, featureGates());
  const ticket = Object.freeze({ namespace: "default", spec, selectors, accepted: ALLOCATABLE });
  return servers.indexOf(finder.select(ticket as never)?.server as GameServer);
}

test("takes the first working server that is its own or beyond the contested ones, or else the best", () =>
  fc.assert(
    fc.property(
      fc.array(fc.record({ isOwn: fc.constantFrom(false, false, true), isFailing: fc.boolean() }), {
        minLength: 1,
        maxLength: 9,
      }),
      fc.nat(3),
      (all, contested) => {
        const working = [...all.keys()].filter((at) => !all[at]?.isFailing);
        const [own] = working.slice(0, contested).filter((at) => all[at]?.isOwn);
        expect(selectedAmong(all, contested)).toBe(own ?? working[contested] ?? 0);
      },
    ),
    { numRuns: cases(500) },
  ));
