/** One fleet, half of whose servers host a match. */
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { EXIT_CODES } from "#operations/errors.ts";
import { until } from "../../cluster.ts";
import {
  addFleet,
  byId,
  byUid,
  fleetOf,
  inParallel,
  nameMatch,
  range,
  startMatch,
  untilFull,
  wideName,
} from "../fleets.ts";
import { client, command, dashboardStart, type Group, grpc, metrics, page } from "../row.ts";
import type { Stage } from "../stage.ts";

const fleet = "harbor";
const party = (index: number) => ({ players: range(3, (seat) => wideName(3 * index + seat)), holdSeconds: 3600 });
const refill = (stage: Stage) => untilFull(stage, fleet);
const nameNext = async (stage: Stage) => nameMatch(stage, stage.takeMatch());

/** The probation that follows takes a fixed time. */
const untilReplaced = ({ api }: Stage): Promise<void> =>
  until(async () => {
    const { status } = await api.get(FLEETS, "default", fleet);
    return status?.rollout?.revision === 2 && status.rollout.reason !== "RollingOut";
  }, 240_000);

export const largeFleet: Group = {
  name: "large-fleet",
  size: 150,
  counts: "servers",
  setUp: async (stage) => {
    stage.simulateNodes(stage.size);
    await addFleet(stage, fleetOf(fleet, stage.size));
    await inParallel(stage.size / 2, (index) =>
      startMatch(stage, { fleet, seats: party(index), labels: { map: `map-${index % 7}` } }),
    );
    nameMatch(stage, stage.match(0));
    Object.assign(stage.names, { more: String(Math.ceil(1.2 * stage.size)), node: stage.match(0).nodeName });
  },
  rows: [
    command("get gs"),
    command("get gs -o wide"),
    command("get gs -o yaml"),
    command("get gs -o jsonpath={.items[*].status.address}"),
    command("get pods,events,nodes"),
    command("describe fleet harbor"),
    command("describe gs"),
    command("describe nodes"),
    command("watch gs", { prints: /harbor-/, isEndless: true }),
    command("status"),
    command("top", { prints: /harbor-/ }),
    command("why harbor"),
    command("why {server}"),
    command("completion bash -- logs harbor-", { prints: /harbor-/ }),
    command("pause-health {server}"),
    command("allocate harbor --explain --dry-run"),
    command("allocate harbor --backfill --seat 新人"),
    command("match list"),
    command("match get {match}"),
    command("match join {match} --seat 旅人"),
    command("match confirm {match}"),
    metrics,
    dashboardStart,
    ...page("overview"),
    ...page("fleet", "name=harbor"),
    ...page("servers"),
    ...page("servers", "q=map=map-3"),
    ...page("server", "name={server}"),
    ...page("matches"),
    ...page("match", "name={server}&uid={uid}"),
    client("allocate", (stage) => startMatch(stage, { fleet })),
    client("allocate with backfill", ({ allocator }, index) =>
      allocator.allocate({ fleet, backfill: true, seats: party(100_000 + index) }),
    ),
    client("getMatch by ID", (stage, index) => stage.allocator.getMatch(byId(stage.match(index)))),
    client("joinMatch", (stage, index) => stage.allocator.joinMatch(stage.match(index), party(200_000 + index))),
    client("confirm", (stage, index) => stage.allocator.confirm(stage.match(index))),
    client("listMatches", ({ allocator }) => Array.fromAsync(allocator.listMatches()), 1),
    client("listMatchesPage", ({ allocator }) => allocator.listMatchesPage({ labels: { map: "map-3" }, pageSize: 10 })),
    grpc("allocate", (_, index) => ({
      gameServerSelectors: [{ matchLabels: { "agones.dev/fleet": fleet } }],
      idempotencyKey: `key-${index}`,
    })),
    grpc("getMatch", (stage, index) => byId(stage.match(index))),
    grpc("listMatches", () => ({ freeSeats: 1, pageSize: 10 })),
    grpc("checkMatches", ({ matches }) => ({
      matches: Object.fromEntries(matches.slice(0, 50).map(({ name, matchUid }) => [matchUid, name])),
    })),
    grpc("joinMatch", (stage, index) => ({ ...byId(stage.match(index)), ...party(300_000 + index) })),
    grpc("confirmMatch", (stage, index) => byId(stage.match(index))),
    grpc("locateMatch", (stage, index) => byId(stage.match(index))),
    grpc("resolveMatch", (stage, index) => byId(stage.match(index))),
    grpc("markMatch", (stage, index) => ({ ...byId(stage.match(index)), ...byUid(stage.match(index)), generation: 1 })),
    grpc("endMatch", (stage) => byId(stage.takeMatch())),
    client("endMatch", (stage) => stage.allocator.endMatch(stage.takeMatch())),
    command("match end {match}", { before: nameNext, effect: refill }),
    command("drain {node} --timeout 1", { exitCode: EXIT_CODES.TimedOut }),
    command("drain {node} --undo"),
    command("scale fleet harbor --replicas {more}", { before: refill, effect: refill }),
    command("rollout restart harbor", { effect: untilReplaced }),
    command("backup saved.tar"),
    command("restore saved.tar --data-dir restored"),
    command("delete fleet harbor -y", {
      effect: ({ api }) => until(async () => (await api.list(GAMESERVERS, { limit: 1 })).items.length === 0, 240_000),
    }),
  ],
};
