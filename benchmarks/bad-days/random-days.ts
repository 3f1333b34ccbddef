/** Days that nobody chose: a seed draws the game, the fleet, its policy, its nodes and up to three incidents. */

import { SPOT_TAINT } from "#tests/controller-harness/node-changes.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { type Day, type Failure, REQUEST_SECONDS, type Step, steady } from "./days.ts";

const DAY_SECONDS = 300;

interface Draw {
  readonly at: number;
  /** How long the incident lasts, if it has an end. */
  readonly seconds: number;
  readonly incident: number;
}

interface Incident {
  readonly events?: readonly Step[];
  readonly failures?: readonly Failure[];
  /** Requests select the new build from now on. */
  readonly isForced?: boolean;
}

const release = ({ at }: Draw): Step => ({ at, type: "update", build: "new" });
const reverted = (draw: Draw): Step[] => [release(draw), { at: draw.at + draw.seconds, type: "update", build: "old" }];

/** A day has at most one of these, so that its requests never select a build that was replaced. */
const RELEASES: readonly ((draw: Draw) => Incident)[] = [
  (draw) => ({ events: [release(draw)] }),
  (draw) => ({ events: [release(draw)], isForced: true }),
  (draw) => ({ events: reverted(draw) }),
  (draw) => ({ events: reverted(draw), failures: [{ build: "new" }] }),
  (draw) => ({ events: reverted(draw), failures: [{ build: "new", hangs: true }] }),
];

const FAULTS: readonly ((draw: Draw) => Incident)[] = [
  ({ at, seconds }) => ({ failures: [{ from: at, until: at + seconds }] }),
  ({ at, incident }) => ({ events: [{ at, incident, type: "crashStarts" }] }),
  ({ at, incident }) => ({ events: [{ at, incident, type: "powerOff" }] }),
  ({ at, incident }) => ({ events: [{ at, incident, type: "cordon" }] }),
  ({ at, incident, seconds }) => ({ events: [{ at, incident, type: "partition", seconds }] }),
  ({ at, incident }) => ({
    events: [
      { at, incident, type: "taint", key: SPOT_TAINT },
      { at: at + 20, type: "addNode" },
      { at: at + 100, incident, type: "deleteNode" },
    ],
  }),
];

export function randomDay(seed: number): Day {
  const random = seededRandom(seed);
  const between = (min: number, max: number): number => min + Math.floor(random() * (max - min + 1));
  const pick = <const T>(choices: readonly T[]): T => choices[between(0, choices.length - 1)] as T;
  const [startSeconds, matchSeconds, stopSeconds] = [pick([3, 10, 25]), pick([15, 30, 60]), pick([1, 10, 30])];
  // Enough for a day without incidents.
  const buffer = Math.ceil(startSeconds / REQUEST_SECONDS) + between(3, 4);
  const replicas = buffer + matchSeconds / REQUEST_SECONDS;
  const pods = (replicas + stopSeconds / REQUEST_SECONDS) * pick([1.3, 2.5]);
  const nodes = between(2, 3);
  const policy = pick([undefined, undefined, "Buffer", "Buffer", "BufferPercent", "Counter", "List"]);
  const fleet = {
    ...(!policy && { replicas }),
    scheduling: pick(["Packed", "Distributed"]),
    strategy: { type: pick(["RollingUpdate", "RollingUpdate", "RollingUpdate", "Recreate"]) },
  };
  const hasRelease = random() < 0.6;
  const incidents = Array.from({ length: between(1, 3) }, (_, incident) => {
    const draw = { at: between(20, 180), seconds: between(30, 100), incident };
    return { ...draw, ...pick(hasRelease && incident === 0 ? RELEASES : FAULTS)(draw) };
  });
  const forcedAt = incidents.find(({ isForced }) => isForced)?.at ?? DAY_SECONDS;
  return {
    name: `seed-${seed}`,
    nodes: Array.from({ length: nodes }, () => Math.ceil(pods / nodes)),
    fleet,
    policy: policy ?? "Buffer",
    buffer,
    maxReplicas: 2 * replicas,
    startSeconds,
    matchSeconds,
    stopSeconds,
    events: incidents.flatMap(({ events = [] }) => events).sort((a, b) => a.at - b.at),
    failures: incidents.flatMap(({ failures = [] }) => failures),
    requests: steady(0, DAY_SECONDS).map((step) => (step.at < forcedAt ? step : { ...step, build: "new" })),
    countFrom: 0,
  };
}

/** One line with what the seed drew. */
export function describeDay({ name, requests, countFrom: _, policy, buffer, maxReplicas, ...rest }: Day): string {
  const autoscaler = rest.fleet.replicas ? undefined : { policy, buffer, maxReplicas };
  const newBuildOnlyFrom = requests.find((step) => "build" in step)?.at;
  return `${name} ${JSON.stringify({ autoscaler, ...rest, newBuildOnlyFrom }).replaceAll('"', "")}`;
}
