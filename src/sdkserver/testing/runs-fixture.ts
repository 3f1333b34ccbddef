/** A reusing server against the fake API, with the test in the parts of the runner, the allocator and the controller. */
import { parseFeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { RunOrder, RunReport } from "#api/core/supervision.ts";
import { FakeEventRecorder } from "#kube/testing/fake-event-recorder.ts";
import { applyAllocation } from "#rules/allocation/apply.ts";
import { isTestServer } from "#rules/gameserver/launch.ts";
import { ALLOCATION_WRITES_ANNOTATION } from "#rules/match/keys.ts";
import { BOUNDARY_MESSAGE, type Boundary } from "#rules/match/log-boundary.ts";
import { transition } from "#rules/match/transition.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { GameRuns } from "../runs/game-runs.ts";
import type { SessionOptions } from "../session-options.ts";
import { restoredState, type StoredChanges, storedAsJson } from "../writes/stored-changes.ts";
import { FakeGameServerApi, gameServer, NAME, NAMESPACE } from "./fake-gameserver-api.ts";

const gates = parseFeatureGates("");
const COUNTS = { counters: { score: { count: 0n, capacity: 100n } }, lists: { players: { capacity: 4n, values: [] } } };
export const TEMPLATE_LABELS = { map: "harbor" };

export class ReusingServer {
  readonly clock = new FakeClock();
  readonly recorder = new FakeEventRecorder();
  readonly api: FakeGameServerApi;
  /** The log's boundaries, as in `RunStarted 2`. */
  readonly boundaries: string[] = [];
  runs: GameRuns;
  canSave = true;
  reconnect = async (): Promise<void> => {};
  #saved: StoredChanges = { id: "2-life", serial: 0, changes: [] };
  #isAlive = { value: true };
  #allocations = 0;

  constructor(maxMatches = 1000) {
    const health = { initialDelaySeconds: 20, periodSeconds: 5, failureThreshold: 3 };
    const server = gameServer({ state: "Scheduled", ...COUNTS }, { reuse: { maxMatches }, health, ...COUNTS });
    this.api = new FakeGameServerApi({ ...server, metadata: { ...server.metadata, labels: TEMPLATE_LABELS } });
    this.runs = this.#open(this.#saved, false);
  }

  get stored(): GameServer {
    return this.api.stored as GameServer;
  }

  /** Kills the SDK server, and starts another from its journal. */
  crash(journal = this.#saved): void {
    this.#isAlive.value = false;
    this.#isAlive = { value: true };
    this.#saved = restoredState(storedAsJson(journal));
    this.runs = this.#open(this.#saved, true);
  }

  /** Lets time pass, and completes a request for Ready. */
  async pass(ms = 1000): Promise<void> {
    await this.clock.advance(ms);
    if (this.stored.status?.state === "RequestReady" && !isTestServer(this.stored))
      this.api.write({ status: { state: "Ready" } });
  }

  /** Advances the clock until the call has resolved. */
  async until<T>(call: Promise<T>): Promise<T> {
    let isDone = false;
    const done = call.finally(() => {
      isDone = true;
    });
    done.catch(() => {});
    for (let step = 0; !isDone && step < 600; step++) await this.clock.advance(step === 0 ? 0 : 100);
    return isDone ? done : Promise.reject(new Error("the call did not resolve within a minute"));
  }

  async ready(): Promise<void> {
    await this.until(this.runs.session.ready());
    await this.pass();
  }

  allocate(spec: GameServerAllocationSpec = {}): void {
    const { gameServer } = applyAllocation(this.stored, spec, this.clock.now(), gates);
    const mark = {
      [ALLOCATION_WRITES_ANNOTATION]: `replica-${++this.#allocations % 3}.${this.#allocations.toString(36)}`,
    };
    const { metadata } = gameServer;
    this.api.create({ ...gameServer, metadata: { ...metadata, annotations: { ...metadata.annotations, ...mark } } });
  }

  endMatch(): void {
    this.api.create(transition(this.stored, { type: "EndByCaller", caller: "token:backend", now: this.clock.now() }));
  }

  /** Repeats the report as the runner does. `between` runs before each repeat. */
  async report(report: RunReport, between = (): void => {}): Promise<RunOrder> {
    for (let tries = 0; tries < 60; tries++) {
      const order = await this.until(this.runs.report(report, new AbortController().signal));
      if (order !== "wait") return order;
      await this.clock.advance(500);
      between();
    }
    return "wait";
  }

  #open(kept: StoredChanges, resumed: boolean): GameRuns {
    const { api, clock, recorder } = this;
    const isAlive = this.#isAlive;
    const patch = (...request: Parameters<FakeGameServerApi["patch"]>): Promise<unknown> =>
      isAlive.value ? api.patch(...request) : new Promise(() => {});
    const runs = new GameRuns({
      namespace: NAMESPACE,
      name: NAME,
      source: api,
      writer: { patch } as SessionOptions["writer"],
      recorder,
      clock,
      log: {
        ...silentLogger,
        info: (fields, message) => {
          const { boundary, run } = fields as Boundary;
          if (message === BOUNDARY_MESSAGE) this.boundaries.push(`${boundary} ${run}`);
        },
      },
      intervalMs: 500,
      resumed,
      kept,
      keep: async (content) => {
        if (!this.canSave) throw new Error("no space left on device");
        if (isAlive.value) this.#saved = content;
      },
      random: () => 1,
      reconnect: () => this.reconnect(),
    });
    runs.session.start();
    return runs;
  }
}
