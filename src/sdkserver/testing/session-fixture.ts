/** A session against the fake API with a clock that tests move. */
import { FakeEventRecorder } from "#kube/testing/fake-event-recorder.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { GameRuns } from "../runs/game-runs.ts";
import type { SessionOptions } from "../session-options.ts";
import { FakeGameServerApi, NAME, NAMESPACE } from "./fake-gameserver-api.ts";

export function startSession(api = new FakeGameServerApi(), options: Partial<SessionOptions> = {}) {
  const clock = new FakeClock();
  const recorder = new FakeEventRecorder();
  const runs = new GameRuns({
    namespace: NAMESPACE,
    name: NAME,
    source: api,
    writer: api as SessionOptions["writer"],
    recorder,
    clock,
    log: silentLogger,
    intervalMs: 500,
    resumed: false,
    kept: { id: "life", serial: 0, changes: [] },
    random: () => 1,
    reconnect: async () => {},
    ...options,
  });
  const { session } = runs;
  session.start();
  const events = () => recorder.events.map(({ type, reason, message }) => `${type} ${reason}: ${message}`);
  return { api, clock, runs, session, events, state: () => api.stored?.status?.state };
}
