/** The steps and files of docs/guides/argo-cd-and-flux.md with Flux, while matches run. Each suite is one installation. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { parse } from "yaml";
import type { JsonObject } from "#api/meta/json.ts";
import { applyMergePatch } from "#api/meta/patch/merge-patch.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { blocksOf } from "#tests/process-harness/tutorial.ts";
import { SIDECAR_IMAGE } from "../../../src/bin/wiring/version.ts";
import { CHART } from "../../../tools/chart/files.ts";
import { DEFAULT_TAG } from "../../../tools/images/images.ts";
import { realAgonesVersion } from "../pod-cluster/agones-release.ts";
import { PodCluster, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, assertPlaying, type Match, send, sidecarOf } from "../pod-cluster/games.ts";
import { LAST_RELEASE as RELEASED } from "../pod-cluster/last-release.ts";
import { Flux, hasFlux } from "./flux-controllers.ts";
import { example, Players, ROOT, runGuideStep, smallAgonesValues, smallValues } from "./gitops.ts";

const { AGONES_CHART = "", AGONES_IMAGES = "" } = process.env;
const FLEETS_PATH = "examples/gitops/fleets";

let cluster: PodCluster;
let flux: Flux;
let players: Players;

const patched = (object: JsonObject, ...patches: JsonObject[]) =>
  patches.reduce((result, patch) => applyMergePatch(result, patch) as JsonObject, object);
const values = (more: JsonObject) => ({ spec: { values: more } });
const [namespace = {}, repository = {}, stadionRelease = {}] = example("flux/stadion.yaml");
const stadion = patched(stadionRelease, values(smallValues()));
const [fleets = {}] = example("flux/fleets.yaml");

/** Registers the hooks of a suite. */
function useFlux() {
  beforeAll(async () => {
    cluster = await PodCluster.connect();
    await cluster.reset();
    flux = await Flux.start(cluster, FLEETS_PATH, join(ROOT, FLEETS_PATH));
    await flux.pushChart(CHART, DEFAULT_TAG);
  });
  afterEach(() => players.expectServed(), 600_000);
  afterAll(async () => {
    await flux?.stop();
    await cluster.reset();
  });
}

/** The fleets are created with the release, as in a new cluster. */
async function install(name: string, ...objects: JsonObject[]) {
  await cluster.apply(...objects);
  await flux.untilRelease(name, "InstallSucceeded");
  await flux.untilApplied("fleets");
  players = await Players.start(cluster);
}

const stadionCommand = (args: string) =>
  startCommand(`--kubeconfig ${cluster.sandbox.path("kubeconfig")} ${args}`).ended;

/** What matchmakers hold, and the fleet's sets. */
const unchanging = () =>
  Promise.all([
    cluster.secret("allocator-tls-ca"),
    cluster.secret("allocator-client.default", "default"),
    cluster.kubectl("get", "gameserversets", "--output=jsonpath={..metadata.uid}"),
  ]);

describe.runIf(hasFlux)("a new installation", () => {
  useFlux();

  test("becomes Ready, and so do fleets that are created with it", () =>
    install("stadion", namespace, repository, stadion, fleets));

  test("status names an erased CA bundle, and an upgrade restores it", async () => {
    const erase = JSON.stringify([{ op: "remove", path: "/webhooks/0/clientConfig/caBundle" }]);
    await cluster.kubectl("patch", "mutatingwebhookconfiguration/agones-mutation-webhook", "--type=json", "-p", erase);
    expect((await stadionCommand("status")).out).toContain("no CA bundle for agones-mutation-webhook.");
    await cluster.apply(patched(stadion, values({ agones: { ping: { install: false } } })));
    await flux.untilRelease("stadion", "UpgradeSucceeded");
    expect((await stadionCommand("status")).out).not.toContain("CA bundle");
  });

  test("renaming a Fleet ends no match, and a drained one stays deleted", async () => {
    const file = `${FLEETS_PATH}/arena.yaml`;
    const original = readFileSync(join(ROOT, file), "utf8");
    await flux.commit({ [file]: original.replaceAll(": arena", ": harbor") });
    await flux.untilApplied("fleets");
    await players.expectServed("harbor");

    const match = await retry(() => apiAllocator(cluster)("harbor"));
    await flux.commit({ [file]: original });
    await flux.untilApplied("fleets");
    expect(await send(match, "EXIT")).toBe("ACK: EXIT");
    expect((await stadionCommand("delete fleet harbor --drain")).out).toContain("fleets/harbor deleted");
    expect(await cluster.kubectl("get", "fleets,fleetautoscalers", "--output=name")).not.toContain("harbor");
  });
});

describe.runIf(hasFlux)("the last release", () => {
  useFlux();

  test("an upgrade keeps the keys and the servers", async () => {
    cluster.sandbox.ctr("images", "import", RELEASED.images);
    await flux.pushChart(RELEASED.chart, RELEASED.tag);
    await install("stadion", namespace, patched(repository, { spec: { ref: { tag: RELEASED.tag } } }), stadion, fleets);
    expect(await sidecarOf(cluster, players.longMatch)).toContain(RELEASED.tag);
    const before = await unchanging();

    await cluster.apply(repository);
    await flux.untilRelease("stadion", "UpgradeSucceeded");
    await players.expectServed();
    expect(await sidecarOf(cluster, await retry(() => apiAllocator(cluster)("arena")))).toBe(SIDECAR_IMAGE);
    expect(await unchanging()).toEqual(before);
  });
});

describe.runIf(hasFlux && AGONES_CHART && AGONES_IMAGES)("Agones", () => {
  const [helmRepository = {}, agonesRelease = {}] = example("flux/agones.yaml");
  const agones = patched(agonesRelease, values(smallAgonesValues()));
  const { chartRef = {}, values: stadionValues = {} } = stadion.spec as JsonObject;
  const switched = patched(agones, { spec: { chart: null, chartRef, values: stadionValues } });
  const withoutHealth = patched(fleets, { spec: { healthCheckExprs: null } });
  let original: Awaited<ReturnType<typeof unchanging>>;
  let stadionMatch: Match;
  useFlux();

  test("a switch that fails is rolled back, with the same keys", async () => {
    cluster.sandbox.ctr("images", "import", AGONES_IMAGES);
    await flux.addToHelmRepository(AGONES_CHART, "agones", realAgonesVersion() ?? "");
    await install("agones", helmRepository, agones, withoutHealth);
    original = await unchanging();
    expect(await runGuideStep(cluster, "chartNameChangeStrategy")).toBe("InPlaceUpdate");

    const broken = values({ agones: { image: { controller: { name: "stadion-runner" } } } });
    await cluster.apply(repository, patched(switched, broken));
    await flux.untilRelease("agones", "RollbackSucceeded", "Remediated");
    expect(await unchanging()).toEqual(original);
  });

  test("the switch keeps the keys and the servers", async () => {
    await cluster.apply(switched);
    await flux.untilRelease("agones", "UpgradeSucceeded");
    await cluster.apply(fleets);
    await flux.untilApplied("fleets");
    await players.expectServed();
    stadionMatch = await retry(() => apiAllocator(cluster)("arena"));
    expect(await sidecarOf(cluster, stadionMatch)).toBe(SIDECAR_IMAGE);
    expect(await unchanging()).toEqual(original);
  });

  test("the switch back keeps them too", async () => {
    const guide = readFileSync(join(ROOT, "docs/guides/argo-cd-and-flux.md"), "utf8").replaceAll(/^ {3}/gm, "");
    const keepingKeys = parse(blocksOf(guide, "yaml").find((block) => block.includes("disableSecretCreation")) ?? "");
    await runGuideStep(cluster, "helm.sh/resource-policy");
    await cluster.apply(withoutHealth, patched(agones, keepingKeys));
    await flux.untilRelease("agones", "UpgradeSucceeded");
    await cluster.untilServing();
    await flux.untilApplied("fleets");
    const images = ["get", "deployments", `--namespace=${SYSTEM}`, "--output=jsonpath={..image}"];
    expect(await cluster.kubectl(...images)).not.toContain("stadion");
    await assertPlaying(cluster, stadionMatch);
    expect(await unchanging()).toEqual(original);
  });
});
