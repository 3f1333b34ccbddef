/** A few servers that each have many labels, annotations, counters, variables and players. */
import {
  addFleet,
  fleetOf,
  inParallel,
  manifestOf,
  nameMatch,
  range,
  record,
  startMatch,
  wideName,
} from "../fleets.ts";
import { CALLS, client, command, type Group, metrics, page } from "../row.ts";

const fleet = "realm";
const MATCHES = 10;
const labelsOf = (size: number) => record(size, "example.com/trait", (index) => `value-${index}`);
const players = (count: number, first: number): string[] => range(count, (index) => wideName(first + index));

const realm = (size: number, build: number) =>
  fleetOf(fleet, MATCHES + CALLS + 2, {
    serverMetadata: { labels: labelsOf(size), annotations: record(size, "example.com/note", wideName) },
    server: {
      counters: record(size, "zone", () => ({ count: 0n, capacity: 50n })),
      lists: { players: { capacity: 1000n } },
    },
    container: { env: range(size, (index) => ({ name: `SETTING_${index}`, value: wideName(index + build) })) },
  });

export const largeObjects: Group = {
  name: "large-objects",
  size: 40,
  counts: "entries in each map and list",
  setUp: async (stage) => {
    const { size, names } = stage;
    stage.simulateNodes(100);
    await addFleet(stage, realm(size, 1));
    await inParallel(MATCHES, () =>
      startMatch(stage, { fleet, seats: { players: players(size, 0), holdSeconds: 3600 } }),
    );
    nameMatch(stage, stage.match(0));
    stage.write("next.yaml", manifestOf([realm(size, 2)]));
    names.seats = players(size, size).flatMap((player) => ["--seat", player]);
    names.selector = Object.entries(labelsOf(size))
      .map((pair) => pair.join("="))
      .join();
  },
  rows: [
    command("get gs -o wide"),
    command("get gs -o yaml"),
    command("get gs -l {selector}", { prints: /realm-/ }),
    command("describe gs"),
    command("describe fleet realm"),
    command("status"),
    command("why {server}"),
    command("match list --values -o json"),
    command("match get {match}"),
    command("allocate realm -l {selector} {seats} --explain"),
    metrics,
    ...page("servers", "q=value-3"),
    ...page("server", "name={server}"),
    ...page("fleet", "name=realm"),
    ...page("match", "name={server}&uid={uid}"),
    client("listMatches with values", ({ allocator }) =>
      Array.fromAsync(allocator.listMatches({ includeValues: true })),
    ),
    client("allocate with labels, counters and seats", (stage) =>
      startMatch(stage, {
        selectors: [
          { matchLabels: labelsOf(stage.size), counters: record(stage.size, "zone", () => ({ minAvailable: 1 })) },
        ],
        counters: record(stage.size, "zone", () => ({ action: "Increment", amount: 1 })),
        seats: { players: players(stage.size, 0), holdSeconds: 3600 },
      }),
    ),
    client("joinMatch", (stage, index) =>
      stage.allocator.joinMatch(stage.match(index), { players: players(stage.size, stage.size), holdSeconds: 3600 }),
    ),
    client("getMatch", (stage, index) => stage.allocator.getMatch(stage.match(index))),
    command("apply -f next.yaml --dry-run"),
    command("apply -f next.yaml"),
    command("rollout history realm --revision 1"),
  ],
};
