/** The leading processor fails twice under steady traffic. */
import { createPool } from "./fleets.ts";
import { healthySettings } from "./isolation-scenarios.ts";
import type { Processor } from "./programs.ts";
import type { Scenario } from "./run.ts";
import type { Simulation } from "./simulation.ts";

const FLEET = "pool";
const INTERVAL_MS = 750;
/** Outlasts a fault and the election after it. */
const ROUND_MS = 45_000;
const RECOVERY_MS = 2000;
const RENEW_DEADLINE_MS = 10_000;

/** Each returns the time from which recovery counts. */
const FAULTS: Record<string, (simulation: Simulation, leader: Processor, until: number) => number> = {
  kill: ({ timeline }, { process }) => {
    process.kill();
    return timeline.now;
  },
  outage: ({ network }, _, until) => {
    network.downUntil = until;
    return until;
  },
  hang: ({ timeline }, { process, link }, until) => {
    process.pausedUntil = until;
    link.stalledUntil = until;
    return timeline.now;
  },
  "cut off from the API server": ({ timeline }, { link, leaseLink }, until) => {
    link.droppedUntil = until;
    leaseLink.droppedUntil = until;
    return timeline.now + RENEW_DEADLINE_MS;
  },
};

export const processorFailover: Scenario = {
  settings: (timeline) => ({ ...healthySettings(timeline), allocators: 2, hasProcessor: true }),
  run: async (simulation) => {
    const { timeline, callers, network, processors, records } = simulation;
    const [fault, inject] = timeline.caseOf(Object.entries(FAULTS));
    Object.assign(simulation.variant, { fault });
    simulation.matchesEnd = false;
    let leader: Processor | undefined;
    const writers = new Set<string>();
    network.onWriteSent.push((sender, { path }) => {
      if (path.endsWith("/agones-processor-lock")) leader = processors.find(({ process }) => process === sender);
      if (sender.role === "allocator" && path.includes("/gameservers/")) writers.add(sender.name);
    });
    await createPool(simulation, FLEET, (2 * ROUND_MS) / INTERVAL_MS);

    let recoversAt = 0;
    const ask = async (_: unknown, index: number): Promise<void> => {
      await timeline.sleep(index * INTERVAL_MS);
      const [sentAt, request] = [timeline.now, callers.request({ fleet: FLEET, keyed: index % 2 === 0 })];
      const outcome = await request.send();
      const { id, keyed } = request.record;
      // Without a key, a request that the failed leader has received cannot be sent again.
      if (!keyed && sentAt < recoversAt + RECOVERY_MS) return;
      const delayMs = Math.round(timeline.now - Math.max(sentAt, recoversAt));
      records.totals["longest delay ms"] = Math.max(records.totals["longest delay ms"] ?? 0, delayMs);
      if (outcome !== "Allocated" || delayMs > RECOVERY_MS)
        records.violation("allocation recovers within two seconds", `${id}: ${outcome} after ${delayMs} ms`);
    };
    for (let round = 0; round < 2; round++) {
      await timeline.sleep(timeline.between(3000, 5000));
      // The fault meets the first request on its way.
      timeline.after(timeline.between(0, 30), () => {
        recoversAt = inject(
          simulation,
          leader as Processor,
          timeline.now + timeline.between(round ? 2000 : 12_000, 22_000),
        );
      });
      timeline.after(ROUND_MS - 5000, () => writers.clear());
      await Promise.all(Array.from({ length: ROUND_MS / INTERVAL_MS }, ask));
      if (`${[...writers]}` !== leader?.process.name)
        records.violation(
          "requests return to the leader",
          `${[...writers]} allocated, and ${leader?.process.name} leads`,
        );
    }
  },
};
