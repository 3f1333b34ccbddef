/** A fleet whose games each set the capacity of their map, sized by `decideCapacity` while matches begin and end. */
import { buildSet, IN_SET } from "../../testing/fixtures.ts";
import type { Start } from "../decide-avoided.ts";
import { decideCapacity } from "../decide-capacity.ts";
import { MAX_STARTS } from "../decide-new-server.ts";
import { type Filled, oneByOne, viewOf } from "./fleet-view-fixture.ts";

export interface Day {
  /** The capacity of the next server that becomes Ready. */
  readonly nextMap: () => number;
  readonly template: number;
  readonly buffer: number;
  readonly max: number;
  readonly startSeconds: number;
  readonly syncSeconds: number;
  /** How many matches are asked for in a second. Each fills a server. */
  readonly requestsAt: (second: number) => number;
  readonly matchSeconds: () => number;
  readonly seconds: number;
}

interface Server {
  readonly name: string;
  state: "Scheduled" | "Ready" | "Allocated";
  capacity: number;
  /** When it becomes Ready, or its match ends. */
  until: number;
}

const slotsOf = (capacity: number) => ({ counters: { key: { capacity: BigInt(capacity) } } });

/** Returns the number of requests, those that found no server, and the highest capacity of the Ready and Allocated servers. */
export function playDay(day: Day): { asked: number; refused: number; peak: number } {
  const result = { asked: 0, refused: 0, peak: 0 };
  let servers: Server[] = [];
  let starts: Start[] = [];
  let [replicas, created] = [1, 0];
  const inState = (state: Server["state"]) => servers.filter((each) => each.state === state);

  for (let now = 0; now < day.seconds; now++) {
    servers = servers.filter(({ state, until }) => state !== "Allocated" || now < until);
    for (const server of inState("Scheduled").filter(({ until }) => now >= until)) {
      Object.assign(server, { state: "Ready", capacity: day.nextMap() });
      const [metadata, slots] = [{ name: server.name, ...IN_SET }, slotsOf(server.capacity)];
      starts = [...starts, { metadata, declared: slotsOf(day.template), first: slots, last: slots }].slice(-MAX_STARTS);
    }
    const capacity = servers.reduce((sum, each) => sum + (each.state === "Scheduled" ? 0 : each.capacity), 0);
    result.peak = Math.max(result.peak, capacity);

    for (let left = day.requestsAt(now); left > 0; left--) {
      const [server] = inState("Ready");
      result.asked++;
      if (server) Object.assign(server, { state: "Allocated", until: now + day.matchSeconds() });
      else result.refused++;
    }

    if (now % day.syncSeconds === 0) replicas = decide(day, servers, starts);
    const surplus = [...inState("Scheduled"), ...inState("Ready")].slice(0, Math.max(0, servers.length - replicas));
    servers = servers.filter((each) => !surplus.includes(each));
    while (servers.length < replicas) {
      const name = `arena-${String(created++).padStart(6, "0")}`;
      servers.push({ name, state: "Scheduled", capacity: day.template, until: now + day.startSeconds });
    }
  }
  return result;
}

function decide({ template, buffer, max }: Day, servers: readonly Server[], starts: readonly Start[]): number {
  const filled = servers.map(({ state, capacity }): Filled => [state === "Allocated" ? capacity : 0, capacity, state]);
  const view = viewOf("counter", [0, template], filled);
  const named = view.servers().map((each, at) => ({
    ...each,
    metadata: { ...each.metadata, ...IN_SET, name: servers[at]?.name },
    spec: view.fleet.spec.template.spec,
  }));
  const sets = [buildSet("set", servers.length, {}, { spec: { template: view.fleet.spec.template } })];
  const policy = { key: "key", bufferSize: buffer, maxCapacity: BigInt(max) };
  return decideCapacity("counter", policy, { ...view, sets, starts, ...oneByOne(named) }).replicas;
}
