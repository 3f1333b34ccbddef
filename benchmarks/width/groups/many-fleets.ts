/** Small fleets with autoscalers. One in three works. One fleet crashes, and the rest fit on no node. */
import { FLEETS } from "#api/agones/resources.ts";
import { until } from "../../cluster.ts";
import { fleetOf, inParallel, manifestOf, range, startMatch, untilFull, wideName } from "../fleets.ts";
import { client, command, dashboardStart, type Group, metrics, page } from "../row.ts";

/** Its retries keep the control plane busy, which would count in every row if many fleets crashed. */
const CRASHING = 1;

const nameOf = (index: number): string => `mode-${index}`;

function objectsOf(index: number, build: number): readonly object[] {
  const name = nameOf(index);
  const fleet = fleetOf(name, 2, {
    image: `game-${index}:${index === CRASHING ? "crash" : build}`,
    metadata: { annotations: { title: wideName(index) } },
    container: index % 3 > 0 && index !== CRASHING ? { resources: { requests: { memory: "100Ti" } } } : {},
  });
  const policy = { type: "Buffer", buffer: { bufferSize: 1, minReplicas: 2, maxReplicas: 2 } };
  const scaler = { apiVersion: "autoscaling.agones.dev/v1", kind: "FleetAutoscaler", metadata: { name } };
  return [fleet, { ...scaler, spec: { fleetName: name, policy } }];
}

export const manyFleets: Group = {
  name: "many-fleets",
  size: 24,
  counts: "fleets",
  setUp: async (stage) => {
    stage.simulateNodes(2 * stage.size);
    for (const build of [1, 2])
      stage.write(`build-${build}.yaml`, manifestOf(range(stage.size, (index) => objectsOf(index, build)).flat()));
    stage.names.all = range(stage.size, nameOf);
  },
  rows: [
    command("apply -f build-1.yaml"),
    command("status", {
      before: (stage) =>
        inParallel(stage.size / 3, async (index) => {
          await untilFull(stage, nameOf(3 * index));
          await startMatch(stage, { fleet: nameOf(3 * index) });
        }),
    }),
    command("status -o json"),
    command("why mode-1"),
    command("why mode-2"),
    command("get fleets,fleetautoscalers,gameserversets"),
    command("describe fleets"),
    command("allocate --explain --dry-run"),
    command("match list"),
    client("getMatch by ID", (stage, index) => stage.allocator.getMatch({ matchId: stage.match(index).matchId ?? "" })),
    client("allocate with a selector for each fleet", ({ allocator, size }) =>
      allocator.allocate({
        selectors: range(size, (index) => ({ matchLabels: { "agones.dev/fleet": nameOf(size - 1 - index) } })),
        dryRun: true,
      }),
    ),
    metrics,
    dashboardStart,
    ...page("overview"),
    ...page("fleets"),
    ...page("fleet", "name=mode-1"),
    ...page("allocate"),
    command("apply -f build-2.yaml --dry-run"),
    command("apply -f build-2.yaml"),
    command("scale fleets {all} --replicas 2"),
    command("scale fleetautoscalers {all} --max-replicas 3"),
    command("delete -f build-2.yaml -y", {
      effect: ({ api }) => until(async () => (await api.list(FLEETS, { limit: 1 })).items.length === 0, 240_000),
    }),
  ],
};
