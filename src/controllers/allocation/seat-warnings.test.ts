import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";
import { FakeEventRecorder } from "#kube/testing/fake-event-recorder.ts";
import { applyAllocation } from "#rules/allocation/apply.ts";
import { SDK_WRITE_ANNOTATION } from "#rules/match/keys.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { warnOfKeptSeats } from "./seat-warnings.ts";

function open() {
  const [clock, recorder] = [new FakeClock(), new FakeEventRecorder()];
  const handlers: InformerHandler<GameServer>[] = [];
  const addHandler = (handler: InformerHandler<GameServer>) => {
    handlers.push(handler);
    return () => {};
  };
  warnOfKeptSeats({ informers: { gameServers: { addHandler } }, recorder, clock });
  const allocate = (fleet: string, mark?: string, holdSeconds = 30): void => {
    const server = serverOf("a", { lists: { players: { capacity: 2n } } }, { "agones.dev/fleet": fleet });
    const old = {
      ...server,
      metadata: { ...server.metadata, ...(mark && { annotations: { [SDK_WRITE_ANNOTATION]: mark } }) },
    };
    const spec = { lists: { players: { addValues: ["ana"], holdSeconds } } };
    for (const { update } of handlers) update?.(applyAllocation(old, spec, 0, featureGates()).gameServer, old);
  };
  return {
    clock,
    allocate,
    events: () => recorder.events.map(({ type, reason, message }) => `${type} ${reason}: ${message}`),
  };
}

test("holds on another SDK server produce a warning that says why", () => {
  const { allocate, events } = open();
  allocate("current", "2-0badcafe.1");
  allocate("no-holds", undefined, 0);
  allocate("agones");
  expect(events()).toEqual([expect.stringMatching(/^Warning SeatsKept: .* is not Stadion's/)]);
});

test("a fleet gets one warning in ten minutes", async () => {
  const { clock, allocate, events } = open();
  for (let minute = 0; minute <= 10; minute++) {
    allocate("agones");
    await clock.advance(60_000);
  }
  expect(events()).toHaveLength(2);
});
