/** One game with a list of seats, its SDK server, and an allocator. */
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec, ListAction } from "#api/allocation/gameserverallocation.ts";
import { applyAllocation } from "#rules/allocation/apply.ts";
import { heldValues, seatHolds } from "#rules/match/seats.ts";
import { decideRemoval } from "../counts/decide-list.ts";
import { RestartableSdkServer } from "./restart-fixture.ts";

export const { signal } = new AbortController();

/** A game that has called `Ready()`, with a list of three seats. */
export async function openLobby({ diskMs = 0, capacity = 3n } = {}) {
  const sdk = new RestartableSdkServer({ diskMs, status: { state: "Scheduled", lists: { players: { capacity } } } });
  const { api, clock } = sdk;
  await sdk.make((session) => session.ready());
  api.write({ status: { state: "Ready" } });
  await clock.advance(1000);
  const stored = () => api.stored as GameServer;
  /** Runs the clock until the call returns "ok" or its error. */
  const call = async (made: Promise<unknown>): Promise<string> => {
    const outcome = made.then(
      () => "ok",
      ({ message }: Error) => message,
    );
    for (let ms = 0; ; ms = 50) {
      await clock.advance(ms);
      const result = await Promise.race([outcome, undefined]);
      if (result) return result;
    }
  };
  const allocate = (players: ListAction, spec: GameServerAllocationSpec = {}, now = 0) =>
    // The allocator's clock is far from the SDK server's.
    api.create(applyAllocation(stored(), { ...spec, lists: { players } }, now, featureGates()).gameServer);
  return {
    sdk,
    api,
    clock,
    stored,
    call,
    allocate,
    hold: (addValues: string[], holdSeconds = 30) => allocate({ addValues, holdSeconds }),
    append: (value: string) => call(sdk.session.append(signal, "players", value)),
    remove: (value: string) => call(sdk.session.count(signal, (seen) => decideRemoval(seen, "players", value))),
    /** The list's values, with a question mark after those that are held. */
    seats: () => {
      const held = heldValues(seatHolds(stored()), "players");
      return stored().status?.lists?.players?.values?.map((value) => (held.includes(value) ? `${value}?` : value));
    },
  };
}
