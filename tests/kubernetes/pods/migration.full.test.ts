/** Switches a release from Agones to Stadion and back while matches run, as docs/guides/migrating-from-agones.md describes. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { SIDECAR_NAME } from "#api/agones/constants.ts";
import { GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { blocksOf } from "#tests/process-harness/tutorial.ts";
import { SIDECAR_IMAGE } from "../../../src/bin/wiring/version.ts";
import { CHART } from "../../../tools/chart/files.ts";
import { DEFAULT_TAG } from "../../../tools/images/images.ts";
import { installAgones, realAgonesVersion, sharedValues } from "../pod-cluster/agones-release.ts";
import { PodCluster, RELEASE, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import {
  type Allocate,
  assertPlaying,
  bufferAutoscaler,
  type Match,
  mtlsAllocator,
  send,
  startMatch,
} from "../pod-cluster/games.ts";

const GUIDE = readFileSync(new URL("../../../docs/guides/migrating-from-agones.md", import.meta.url), "utf8");
const NO_IMAGES = "localhost/missing";

describe.each([
  [realAgonesVersion() ?? "1.55.0", "helm3", 2],
  [realAgonesVersion() ?? "1.57.0", "helm", 1],
] as const)("from Agones %s, with %s and %i controllers", (version, helm, controllers) => {
  const upgrade = ["upgrade", RELEASE, CHART, ...sharedValues(controllers), "--history-max=0"];
  const withoutImages = [...upgrade, `--set=agones.image.registry=${NO_IMAGES}`];
  let cluster: PodCluster;
  let allocate: Allocate;
  /** Runs from the first test to the last. */
  let longMatch: Match;
  let before: Awaited<ReturnType<typeof snapshot>>;
  let stadionMatches: Match[] = [];

  const podOf = ({ gameServerName }: Match) => cluster.client.get(PODS, "default", gameServerName);
  const untilGone = (match: Match) => retry(() => expect(podOf(match)).rejects.toThrow(/not found/));
  /** The buffer is 1, so all but the first need the autoscaler. */
  const nextMatch = () => retry(() => allocate("arena"));
  const installation = () =>
    cluster.kubectl(
      "get",
      "clusterroles,deployments,crds",
      `--namespace=${SYSTEM}`,
      "--output=jsonpath={.items[*].rules} {.items[*].metadata.generation}",
    );

  async function sidecarImage(match: Match) {
    const { containers, initContainers = [] } = (await podOf(match)).spec;
    return [...containers, ...initContainers].find(({ name }) => name === SIDECAR_NAME)?.image;
  }

  async function snapshot() {
    const { metadata, spec, status } = await podOf(longMatch);
    const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
    const sets = await cluster.client.list(GAMESERVERSETS, { labelSelector: "agones.dev/fleet=arena" });
    return {
      uid: metadata.uid,
      spec,
      containers: containers.map(({ containerID }) => containerID),
      sets: sets.items.map((set) => set.metadata.uid),
    };
  }

  /** Health checks are off, so only the controller can notice it. */
  async function crash(match: Match) {
    await retry(async () => cluster.killContainer(await podOf(match), "simple-game-server"));
    await retry(async () => {
      const server = await unlessNotFound(cluster.client.get(GAMESERVERS, "default", match.gameServerName));
      expect(server?.status?.state ?? "gone").toMatch(/Unhealthy|Shutdown|gone/);
    }, 90_000);
  }

  async function expectAgonesToScale() {
    const matches = [await nextMatch(), await nextMatch()] as const;
    expect(await sidecarImage(matches[1])).toBe(await sidecarImage(longMatch));
    for (const match of matches) await crash(match);
  }

  async function switchBack({ wasFinished = false } = {}) {
    await cluster.helm("rollback", RELEASE, "1", "--history-max=0");
    if (!wasFinished) await cluster.kubectl("rollout", "restart", "deployment", `--namespace=${SYSTEM}`);
    await cluster.untilServing();
    await expectAgonesToScale();
  }

  beforeAll(async () => {
    cluster = await PodCluster.connect(helm);
    await cluster.reset();
    await installAgones(cluster, sharedValues(controllers), version);
    longMatch = await startMatch(cluster, "arena", 1, { health: { disabled: true } });
    await cluster.apply(bufferAutoscaler("arena", 1));
    // Agones' certificate names only the load balancer. Its CA is still checked.
    allocate = await mtlsAllocator(cluster, realAgonesVersion() ? { checkServerIdentity: () => undefined } : {});
    await retry(async () => expect((await podOf(longMatch)).status?.phase).toBe("Running"));
    before = await snapshot();
    expect(before.spec.containers.some(({ name }) => name === SIDECAR_NAME)).toBe(version < "1.56");
  });

  afterEach(async () => {
    await assertPlaying(cluster, longMatch);
    expect(await snapshot()).toEqual(before);
  });

  afterAll(() => cluster.reset());

  test("the guide's step tries the images of the sidecar and the controller", async () => {
    const step = blocksOf(GUIDE, "sh").find((block) => block.includes("stadion-sdk")) ?? "false";
    const tryImage = (registry: string, script: string) =>
      cluster.run(["env", `REGISTRY=${registry}`, `VERSION=${DEFAULT_TAG}`, "bash", "-c", `exec 2>&1\n${script}`]);
    expect(await tryImage("localhost", step)).toContain("condition met");
    const forArgoCd = step.replaceAll("-n default", `-n ${SYSTEM}`).replaceAll("-sdk", "-controller");
    expect(await tryImage("localhost", forArgoCd)).toContain("condition met");
    expect(await tryImage(NO_IMAGES, step.replace(/--timeout \S+/, "--timeout 15s"))).toContain("timed out");
    expect(await cluster.kubectl("get", "pods", "--selector=!agones.dev/role", "--output=name")).toBe("");
  });

  test("values that would harm running games are refused", async () => {
    await expect(cluster.helm("upgrade", RELEASE, CHART, "--reuse-values")).rejects.toThrow(/not --reuse-values/);
    for (const [path, value] of [
      ["agones.crds.install", "false"],
      ["gameservers.namespaces", "{kube-public}"],
      ["agones.serviceaccount.sdk.name", "renamed"],
      ["agones.registerServiceAccounts", "false"],
      ["agones.rbacEnabled", "false"],
    ])
      await expect(cluster.install(`${path}=${value}`)).rejects.toThrow(new RegExp(`${path}: .* would (delete|lose)`));
  });

  test("a controller that cannot be pulled or started changes nothing", async () => {
    const installed = await installation();
    await expect(cluster.helm(...withoutImages, "--timeout=15s")).rejects.toThrow(/pre-upgrade hooks failed/);
    await expect(cluster.helm(...upgrade, "--set=agones.image.controller.name=stadion-runner")).rejects.toThrow(
      /pre-upgrade hooks failed.*stadion-switch-check/s,
    );
    expect(await installation()).toBe(installed);
    await expectAgonesToScale();
  });

  test("a rollback repairs a switch without images that skipped the hook", async () => {
    const installed = await installation();
    await expect(cluster.helm(...withoutImages, "--no-hooks", "--wait", "--timeout=15s")).rejects.toThrow(
      /UPGRADE FAILED/,
    );
    expect(await installation()).not.toBe(installed);
    await assertPlaying(cluster, longMatch);
    await switchBack();
  });

  test("a rollback repairs a switch whose Helm was killed after it had changed the roles", async () => {
    const get = async (path: string) =>
      JSON.stringify(await cluster.client.raw("GET", `/apis/${path}/agones-controller`));
    const [file, ...args] = cluster.sandbox.inNetwork([helm, `--namespace=${SYSTEM}`, ...upgrade]);
    const child = spawn(file, args, { stdio: "ignore" });
    const exit = once(child, "exit");
    await expect
      .poll(() => get("rbac.authorization.k8s.io/v1/clusterroles"), { interval: 50, timeout: 240_000 })
      .toContain("stadion.dev");
    child.kill("SIGKILL");
    await exit;
    expect(await get(`apps/v1/namespaces/${SYSTEM}/deployments`)).not.toContain(SIDECAR_IMAGE);
    await assertPlaying(cluster, longMatch);
    const { out } = await startCommand(`--kubeconfig ${cluster.sandbox.path("kubeconfig")} migrate check -o json`)
      .ended;
    expect(out).toContain("ReleasePending");
    await switchBack();
  });

  test("after the switch, a crash is noticed in the Pods of both", async () => {
    const agonesMatch = await nextMatch();
    await cluster.helm(...upgrade, "--wait");
    await cluster.untilServing();
    await assertPlaying(cluster, agonesMatch);
    const matches = [await nextMatch(), await nextMatch()] as const;
    expect(await sidecarImage(matches[1])).toBe(SIDECAR_IMAGE);
    stadionMatches = [await nextMatch(), await nextMatch()];
    for (const match of [agonesMatch, ...matches]) await crash(match);
  });

  test("after the switch back, Stadion's matches go on, and their ends and crashes are noticed", async () => {
    const [ending, crashing] = stadionMatches as [Match, Match];
    await switchBack({ wasFinished: true });
    for (const match of stadionMatches) await assertPlaying(cluster, match);
    await crash(crashing);
    await send(ending, "EXIT");
    await untilGone(ending);
  });
});
