/** The fleet manager for Nakama against a local cluster, without Nakama. The scenarios are the Go tests in `drivers/nakama/`. */
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { NAKAMA_DRIVER, NAKAMA_ID } from "./nakama.ts";
import { isSelected } from "./sdk.ts";
import { BUILD_TIMEOUT_MS, ROOT, Workspace } from "./workspace.ts";

const SIMPLE_GAME = "us-docker.pkg.dev/agones-images/examples/simple-game-server:0.41";
const COMMAND = { command: [process.execPath, join(ROOT, "examples/simple-game-server/server.ts")] };
const SEATS = { lists: { players: { capacity: 4 } } };

function fleet(name: string, replicas: number, fields: object = {}, game: object = {}) {
  const template = { spec: { containers: [{ name: "game", image: SIMPLE_GAME, ...game }] } };
  const spec = { ports: [{ name: "default", containerPort: 7654 }], health: { disabled: true }, template, ...fields };
  return { apiVersion: "agones.dev/v1", kind: "Fleet", metadata: { name }, spec: { replicas, template: { spec } } };
}

/** Each scenario has a fleet of its own, so that they can run at once. */
const FLEETS = [
  fleet("empty", 0),
  fleet("pages", 4),
  fleet("claims", 2, SEATS),
  fleet("ends", 2, SEATS),
  fleet("tied", 2, SEATS),
  fleet("tied-lost", 2, SEATS),
  ...["defaults", "next", "lost", "late", "unstored", "undeleted", "refused", "rejoin", "largest"].map((name) =>
    fleet(name, 1),
  ),
  ...["race", "panics", "late-seats", "joined", "rejoin-seats", "warned", "drained"].map((name) =>
    fleet(name, 1, SEATS),
  ),
  fleet(
    "lobby",
    1,
    { ...SEATS, ports: [{ name: "default", protocol: "TCP", containerPort: 7654 }] },
    { image: "example.com/lobby-game:1" },
  ),
  fleet("reused", 1, { reuse: { maxMatches: 10 } }, COMMAND),
  fleet("launched", 1, { launch: { when: "Allocated", parameters: [{ name: "PASSWORD", private: true }] } }, COMMAND),
];

/** A namespace without fleets, whose only policy leads to another cluster. No test allocates there. */
const HUB = [
  { apiVersion: "v1", kind: "Namespace", metadata: { name: "hub" } },
  {
    apiVersion: "multicluster.agones.dev/v1",
    kind: "GameServerAllocationPolicy",
    metadata: { name: "far", namespace: "hub" },
    spec: {
      priority: 1,
      weight: 1,
      connectionInfo: {
        clusterName: "far",
        namespace: "default",
        secretName: "none",
        allocationEndpoints: ["127.0.0.1:1"],
      },
    },
  },
];

describe.runIf(isSelected(NAKAMA_ID))(NAKAMA_ID, () => {
  const workspace = new Workspace(NAKAMA_ID);
  const scenarios = workspace.path("scenarios");
  beforeAll(async () => {
    await workspace.run(["go", "test", "-c", "-race", "-o", scenarios], { cwd: NAKAMA_DRIVER });
  }, BUILD_TIMEOUT_MS);
  const cluster = useCluster("--no-quick-start", "--allocator-tokens");

  test("creates, lists, joins and ends matches", { timeout: 300_000 }, async () => {
    const lobby = [process.execPath, join(ROOT, "examples/lobby/game.ts")];
    await cluster.stadion(["images", "add", "example.com/lobby-game", "--", ...lobby]);
    await cluster.stadion("apply -f -", {
      input: [...FLEETS, ...HUB].map((each) => JSON.stringify(each)).join("\n---\n"),
    });
    const token = async (name: string, permissions: string) =>
      (await cluster.stadion(`token create ${name} --namespace default --namespace hub --allow ${permissions}`)).trim();
    const env = {
      ALLOCATOR_URL: JSON.parse(await cluster.stadion("status -o json")).allocatorUrl,
      TOKEN: await token("nakama", "read,end"),
      TOKEN_WITHOUT_END: await token("reader", "read"),
      NODE: process.execPath,
      STADION: cluster.program,
      STADION_DATA_DIR: cluster.dataDir,
    };
    // The launched fleet's scenario waits for its test run.
    for (const { metadata, spec } of FLEETS.slice(0, -1)) await cluster.servers(metadata.name, spec.replicas);
    const flags = ["-test.v", "-test.parallel=32", "-test.timeout=4m"];
    for (const selection of ["-test.skip=TestDrain", "-test.run=TestDrain"])
      expect(await workspace.run([scenarios, ...flags, selection], { cwd: NAKAMA_DRIVER, env })).toMatch(
        /^--- PASS: /m,
      );
  });
});
