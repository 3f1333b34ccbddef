/**
 * Follows each kind of failure over several syncs, while it lasts and after it ends, and then a second time.
 * @module-tag extra
 */
import { describe, expect, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import type { ChainEntry, FleetAutoscalerPolicy } from "#api/autoscaling/policy.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { statusError } from "#api/meta/status.ts";
import type { Fault } from "#kube/testing/fault-injection.ts";
import { Bench } from "#tests/controller-harness/autoscaler-bench.ts";
import { changeObject } from "#tests/controller-harness/changes.ts";

const webhook = (url: string) => ({ type: "Webhook", webhook: { url } }) as const;
const chainOf = (...links: Omit<ChainEntry, "id">[]) =>
  ({ type: "Chain", chain: links.map((link, at) => ({ id: `entry-${at}`, ...link })) }) as FleetAutoscalerPolicy;
const NEXT_YEAR = {
  type: "Schedule",
  schedule: { between: { start: "2031-01-01T00:00:00Z" }, policy: webhook("main") },
} as const;

/** Time for a change to reach the controller. */
const SETTLE_MS = 500;

/** The fleet `arena` and its autoscaler `auto`, whose webhooks ask for `wanted`. */
class Story extends Bench {
  wanted = 2;
  seconds = 0;
  /** The monotonic times of the calls to the first webhook. */
  readonly asked: number[] = [];
  respond = async (): Promise<void> => {};
  hasSpun = false;

  constructor() {
    super();
    this.#interruptBusyLoops();
    const first = async () => {
      this.asked.push(this.clock.monotonic());
      await this.respond();
      return this.wanted;
    };
    this.webhooks.responses = { main: first, spare: async () => this.wanted };
  }

  /** A sync that requeues itself at once would keep the fake clock and the test's timeout from ever running. */
  #interruptBusyLoops(): void {
    const monotonic = this.clock.monotonic.bind(this.clock);
    let [last, reads] = [0, 0];
    this.clock.monotonic = () => {
      reads = monotonic() === last ? reads + 1 : 0;
      last = monotonic();
      if (reads < 10_000) return last;
      [reads, this.hasSpun] = [0, true];
      throw new Error("busy loop");
    };
  }

  async look() {
    const { items } = await this.client.list(FLEETS);
    return { size: items[0]?.spec.replicas, ...(await this.shown("auto")) };
  }

  eventsOf(type: string): string[] {
    const own = this.recorder.events.filter((event) => event.key === "default/auto" && event.type === type);
    return own.map(({ reason }) => reason);
  }
}

/** Starts a failure, and returns the function that ends it. */
type Begin = (story: Story) => Promise<() => unknown>;

const responding =
  (respond: (ended: Promise<void>) => Promise<void>): Begin =>
  async (story) => {
    const [before, ended] = [story.respond, Promise.withResolvers<void>()];
    story.respond = () => respond(ended.promise);
    return () => {
      story.respond = before;
      ended.resolve();
    };
  };
const rejecting = responding(() => Promise.reject(new Error("broken")));
const hanging = responding((ended) => ended);

/** Starts a failure during a call to the webhook, which then responds. */
const duringCall =
  (begin: Begin): Begin =>
  async (story) => {
    const respond = await hanging(story);
    await story.clock.advance(2 * story.seconds * 1000);
    const end = await begin(story);
    await story.pass(SETTLE_MS);
    respond();
    return end;
  };

const editedTo =
  (policy: FleetAutoscalerPolicy): Begin =>
  async (story) => {
    await story.change("auto", policy, story.seconds);
    return () => story.change("auto", webhook("main"), story.seconds);
  };

const cannotOpen: Begin = async (story) => {
  const { open } = story.webhooks;
  story.webhooks.open = () => {
    throw new Error("broken");
  };
  // An edit closes the old client.
  const undo = await editedTo(NEXT_YEAR)(story);
  await story.pass(SETTLE_MS);
  await undo();
  return () => Object.assign(story.webhooks, { open });
};

const deleting =
  (finalizers: string[]): Begin =>
  async (story) => {
    const hold = (finalizers: string[]) =>
      changeObject(story.client, FLEETS, "arena", (old) => ({ ...old, metadata: { ...old.metadata, finalizers } }));
    await hold(finalizers);
    await story.client.delete(FLEETS, "default", "arena");
    return async () => {
      if (finalizers.length > 0) await hold([]);
      await story.fleet("arena", 1);
    };
  };

const takenOver: Begin = async ({ client }) => {
  const aim = (fleetName: string) =>
    changeObject(client, FLEETAUTOSCALERS, "older", (old) => ({ ...old, spec: { ...old.spec, fleetName } }));
  await aim("arena");
  return () => aim("other");
};

/** Fails every `nth` call with one of these verbs, from the first. */
const failing =
  (verbs: readonly string[], fault: Fault, nth = 1): Begin =>
  async (story) => {
    let calls = 0;
    story.fault = ({ verb }) => (verbs.includes(verb) && calls++ % nth === 0 ? fault : undefined);
    return () => Object.assign(story, { fault: () => undefined });
  };
const SCALE = ["raw", "update", "patch"];
const refusal = (reason: Parameters<typeof statusError>[0]): Fault => ({
  type: "refuse",
  error: statusError(reason, "injected"),
});

interface Failure {
  readonly begin: Begin;
  readonly policy?: FleetAutoscalerPolicy;
  /** The fleet's size while it lasts. Default: unchanged. */
  readonly size?: "wanted" | "gone";
  /** The status while it lasts. Default: unchanged. */
  readonly status?: object;
  /** All that are recorded, however long it lasts. */
  readonly warnings?: readonly string[];
  /** How often the first webhook is called, if that is checked. */
  readonly calls?: "never" | "each sync" | "sooner";
}

const unable = (...reasons: string[]) => ({ ableToScale: false, reasons });
const NO_SIZE = { desiredReplicas: 0, lastAppliedPolicy: "" };
const POLICY_FAILED = {
  status: { ...unable("PolicyFailed", "PolicyFailed"), ...NO_SIZE },
  warnings: ["FleetAutoscaler"],
};
const CHAIN_FAILED = { ...POLICY_FAILED, warnings: ["ChainPolicy", "FleetAutoscaler"] };
const NO_FLEET = {
  size: "gone",
  status: { ...unable("FleetNotFound"), ...NO_SIZE },
  warnings: ["FailedGetFleet"],
  calls: "never",
} as const;
/** One warning for each of the two sizes that are refused. */
const NOT_WRITABLE = { status: unable("FleetNotWritable"), warnings: Array(2).fill("AutoScalingFleetError") };

const FAILURES: Readonly<Record<string, Failure>> = {
  "the webhook fails": { begin: rejecting, ...POLICY_FAILED, calls: "sooner" },
  "the webhook hangs": { begin: hanging },
  "the webhook's client cannot be created": { begin: cannotOpen, ...POLICY_FAILED, calls: "never" },
  "every entry of a chain fails": {
    policy: chainOf(webhook("main"), NEXT_YEAR, webhook("missing")),
    begin: rejecting,
    ...CHAIN_FAILED,
    calls: "sooner",
  },
  "the first entry of a chain fails": {
    policy: chainOf(webhook("main"), webhook("spare")),
    begin: rejecting,
    size: "wanted",
    status: { ableToScale: true, lastAppliedPolicy: "Chain:entry-1:Webhook" },
    calls: "each sync",
  },
  "the fleet lacks the policy's counter": {
    begin: editedTo({ type: "Counter", counter: { key: "rooms", bufferSize: 5, maxCapacity: 100n } }),
    ...POLICY_FAILED,
  },
  "the schedule is inactive": {
    begin: editedTo(NEXT_YEAR),
    status: { ableToScale: true, reasons: ["FleetFound", "ScheduleInactive"] },
    calls: "never",
  },
  "no entry of a chain is active": { begin: editedTo(chainOf(NEXT_YEAR)), ...CHAIN_FAILED, calls: "never" },
  "the fleet is gone": { begin: deleting([]), ...NO_FLEET },
  "the fleet goes while the webhook decides": { begin: duringCall(deleting([])), ...NO_FLEET },
  "the fleet is being deleted": {
    begin: deleting(["studio/keep"]),
    status: unable("FleetBeingDeleted"),
    calls: "never",
  },
  "an older autoscaler takes the fleet": {
    begin: takenOver,
    status: { ...unable("FleetTaken"), ...NO_SIZE },
    warnings: ["FleetTaken"],
    calls: "never",
  },
  "scaling is forbidden": { begin: failing(SCALE, refusal("Forbidden")), ...NOT_WRITABLE },
  "scaling is invalid": { begin: failing(SCALE, refusal("Invalid")), ...NOT_WRITABLE },
  "scaling conflicts": { begin: failing(SCALE, { type: "conflict" }) },
  "scaling finds no fleet": { begin: failing(SCALE, refusal("NotFound")) },
  "scaling meets a server error": { begin: failing(SCALE, refusal("InternalError")) },
  "the API server is unreachable": { begin: failing([...SCALE, "updateStatus"], { type: "refuse" }) },
  "status writes fail": { begin: failing(["updateStatus"], { type: "refuse" }), size: "wanted" },
  "every other write fails": {
    begin: failing([...SCALE, "updateStatus"], { type: "refuse" }, 2),
    size: "wanted",
    status: { ableToScale: true },
  },
};

async function start(seconds: number, policy: FleetAutoscalerPolicy = webhook("main")): Promise<Story> {
  const story = await new Story().start();
  story.seconds = seconds;
  await story.fleet("arena", 1);
  await story.autoscaler("older", webhook("missing"), { fleet: "other", seconds: 3600 });
  await story.clock.advance(1000);
  await story.autoscaler("auto", policy, { seconds });
  await story.pass(SETTLE_MS);
  return story;
}

const ALL = Object.entries(FAILURES);

// The short interval ends before the pause between retries does.
describe.each([
  [20, ALL],
  [1, ALL.filter(([, { calls }]) => calls === "sooner")],
])("with an interval of %i s", (seconds, failures) => {
  const intervalMs = seconds * 1000;
  /** One sync, and the retries of its writes. */
  const recoveryMs = intervalMs + 5000;

  test.each(failures)("%s", async (_, { begin, policy, size, status, warnings = [], calls }) => {
    const story = await start(seconds, policy);
    const { clock, asked, writes, recorder } = story;
    for (const wanted of [5, 9]) {
      const { size: sizeBefore, ...healthy } = await story.look();
      recorder.events.length = 0;
      const began = clock.now();
      const end = await begin(story);
      story.wanted = wanted - 1;
      await clock.advance(recoveryMs);

      story.wanted = wanted;
      await clock.advance(recoveryMs);
      asked.length = 0;
      const since = clock.monotonic();
      const during = await story.look();
      for (let sync = 0; sync < 4; sync++) {
        await clock.advance(intervalMs);
        expect(await story.look()).toEqual(during);
      }
      expect(during).toMatchObject({
        ...(status ?? healthy),
        size: size ? { wanted, gone: undefined }[size] : sizeBefore,
      });
      expect(story.eventsOf("Warning")).toEqual(warnings);
      if (calls === "never") expect(asked).toEqual([]);
      if (calls === "each sync") expect(asked).toHaveLength(4);
      if (calls === "sooner") {
        const pauses = [...asked, clock.monotonic()].map((at, place) => at - (asked[place - 1] ?? since));
        expect(Math.max(...pauses)).toBeLessThanOrEqual(Math.min(intervalMs, 10_000));
        expect(asked.length).toBeLessThanOrEqual(4 * seconds);
      }

      recorder.events.length = 0;
      await end();
      await clock.advance(recoveryMs);
      const after = await story.look();
      const { reasons, lastAppliedPolicy } = healthy;
      expect(after).toMatchObject({ size: wanted, desiredReplicas: wanted, ableToScale: true, lastAppliedPolicy });
      expect(after.reasons.toSorted()).toEqual(reasons.toSorted());
      // The time of a change is forgotten if no status can be written for a whole interval.
      if (status || !size) expect(Date.parse(after.lastScaleTime ?? "")).toBeGreaterThan(began - 1000);
      // A fleet that could not follow goes straight to the newest size.
      const scalings = story.eventsOf("Normal").filter((reason) => reason === "AutoScalingFleet");
      expect(scalings).toHaveLength(size === "wanted" ? 0 : 1);

      asked.length = writes.length = 0;
      await clock.advance(3 * intervalMs);
      expect([asked.length, writes, story.eventsOf("Warning")]).toEqual([3, [], []]);
      expect(story.hasSpun).toBe(false);
    }
  });
});
