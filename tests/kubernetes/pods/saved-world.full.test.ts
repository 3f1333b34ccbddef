/** Runs the commands of docs/guides/world-on-kubernetes.md on its manifests, with a stand-in for the game. */
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ROOT } from "#tests/conformance/workspace.ts";
import { blocksOf } from "#tests/process-harness/tutorial.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, type Match, send, serversOf, untilReady } from "../pod-cluster/games.ts";
import { loadScriptGames, scriptGames } from "../pod-cluster/script-games.ts";
import { startWorkers } from "../pod-cluster/start.ts";

const cluster = await PodCluster.connect();
const [folder, saves] = [mkdtempSync(cluster.sandbox.path("world-")), mkdtempSync(cluster.sandbox.path("saves-"))];
const GUIDE = readFileSync(join(ROOT, "docs/guides/world-on-kubernetes.md"), "utf8");
const [START = "", RELEASE = "", BACK_UP = "", RESTORE = "", DRAIN = ""] = blocksOf(GUIDE, "sh");

/** `turn` advances the world and `save` saves it. It also saves two seconds after SIGTERM. */
const game = (build: string): string => `
  if ("${build}" === "crashes") process.exit(1);
  let turns = fs.existsSync("/saves/world") ? Number(fs.readFileSync("/saves/world", "utf8")) : 0;
  const save = () => fs.writeFileSync("/saves/world", String(turns));
  process.on("SIGTERM", () => setTimeout(() => process.exit(save()), 2000));
  const socket = dgram.createSocket("udp4", (word, { port, address }) => {
    if (String(word).startsWith("turn")) turns = Number(String(word).slice(4));
    if (String(word).startsWith("save")) save();
    socket.send("${build} " + turns, port, address);
  }).bind(8211);`;

/** Copies the examples, with only the image, its PATH, the command and the requests replaced. */
function writeManifests(build: string): void {
  for (const name of ["world.yaml", "world-files.yaml"]) {
    const text = readFileSync(join(ROOT, "examples/kubernetes", name), "utf8")
      .replace("registry.example.com/my-game:1", scriptGames(cluster.sandbox).imageOf({} as never))
      .replace(/\[\.\/start\.sh.*/, () => JSON.stringify(["/usr/local/bin/node", "--eval", game(build)]))
      .replace(/( +)volumeMounts:/, '$1env: [{ name: PATH, value: "/bin:/usr/bin" }]\n$&')
      .replace('{ cpu: "1", memory: 2Gi }', "{ cpu: 20m }");
    writeFileSync(join(folder, name), text);
  }
}

function sh(script: string): Promise<string> {
  const stadion = `stadion() { node ${join(ROOT, "tools/stadion.mjs")} --kubeconfig "$KUBECONFIG" "\${@:3}"; }`;
  return cluster.run(["bash", "-ec", `${stadion}; cd ${folder}; ${script}`]);
}

const enter = (): Promise<Match> => retry(() => apiAllocator(cluster)("world", { exclusiveKey: "main" }));
const play = async (word: string): Promise<string> => send(await enter(), word);

beforeAll(async () => {
  await cluster.reset();
  await cluster.install("agones.ping.install=false,agones.allocator.install=false");
  await startWorkers(cluster.sandbox, 2);
  await loadScriptGames(cluster.sandbox, ["/usr/bin/tar", "/usr/bin/find"], []);
  const spec = { accessModes: ["ReadWriteOncePod"], capacity: { storage: "10Gi" }, hostPath: { path: saves } };
  await cluster.apply({ apiVersion: "v1", kind: "PersistentVolume", metadata: { name: "world" }, spec });
});
afterAll(async () => {
  await cluster.reset();
  await cluster.kubectl("delete", "--ignore-not-found", "pvc/world", "pv/world");
});

test("every player gets the same server", async () => {
  writeManifests("one");
  const output = await sh(START);
  expect(output).toContain((await enter()).gameServerName);
  expect(await play("turn 1")).toBe("one 1");
});

test("a release keeps the save, and the old build returns after a broken one", async () => {
  writeManifests("two");
  await sh(RELEASE);
  expect(await play("look")).toBe("two 1");
  await play("turn 2");
  writeManifests("crashes");
  await expect(sh(RELEASE.replace("10m", "1m"))).rejects.toThrow(/blocked/i);
  expect(await play("look")).toBe("two 2");
  writeManifests("two");
  await sh("kubectl apply -f world.yaml");
});

test("a backup restores the world as it was", async () => {
  await play("turn 3");
  await play("save");
  await sh(BACK_UP);
  await play("turn 4");
  writeFileSync(join(saves, ".later"), "");
  await sh(RESTORE);
  expect(await play("look")).toBe("two 3");
  expect(() => readFileSync(join(saves, ".later"))).toThrow("ENOENT");
});

test.for([
  ["Allocated", 5],
  ["Ready", 6],
] as const)("a world that is %s blocks a drain, and then moves with its save", async ([state, turn]) => {
  if (state === "Ready") await cluster.kubectl("delete", "gameserver", "--selector=agones.dev/fleet=world");
  const match = state === "Ready" ? ((await untilReady(cluster, "world", 1))[0]?.status as Match) : await enter();
  await send(match, `turn ${turn}`);
  // Kubernetes applies no disruption budget to a Pending Pod.
  await cluster.kubectl("wait", "pod", "--selector=stadion.dev/fleet=world", "--for=jsonpath={.status.phase}=Running");
  const drain = DRAIN.replaceAll("node-7", match.nodeName);
  await expect(sh(`${drain.trim().split("\n").at(-1)} --timeout 10s`)).rejects.toThrow("disruption budget");
  expect((await serversOf(cluster, "world")).map(({ status }) => status?.state)).toEqual([state]);

  await sh(drain);
  const moved = await enter();
  expect(moved.nodeName).not.toBe(match.nodeName);
  expect(await send(moved, "look")).toBe(`two ${turn}`);
  await cluster.kubectl("uncordon", match.nodeName);
});
