/** Follows the install guide with a registry that requires a password. Each test continues from the one before. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { blocksOf } from "#tests/process-harness/tutorial.ts";
import { DEFAULT_TAG, IMAGES, imageName } from "../../../tools/images/images.ts";
import { ROOT } from "../../../tools/images/programs.ts";
import { PodCluster, RELEASE, SYSTEM, TEST_VALUES } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, assertPlaying, fleet, type Match, send, sidecarOf, untilReady } from "../pod-cluster/games.ts";
import { fleetWith } from "../pod-cluster/node-sdk.ts";
import { baseImageName } from "../registry/base-image.ts";
import { pushEmulated } from "../registry/emulation.ts";
import { installRegistryTools } from "../registry/tools.ts";
import { inspect, mirrorDependencies, REGISTRY, startWorkstation, type Workstation } from "../registry/workstation.ts";

const GUIDE = blocksOf(readFileSync(join(ROOT, "docs/guides/kubernetes-install.md"), "utf8"), "sh|console");
const NEXT_TAG = `${DEFAULT_TAG}-fix-2`;

const cluster = await PodCluster.connect();
const stack = new AsyncDisposableStack();
let user: Workstation;
let installCommand: string;
let match: Match;

/** The commands of the guide's first block that contains `text`. */
function guide(text: string): string {
  const block = GUIDE.find((commands) => commands.includes(text));
  if (block === undefined) throw new Error(`No commands in the install guide contain "${text}"`);
  return block.startsWith("$ ") ? (block.match(/(?<=^\$ ).*/gm) ?? []).join("\n") : block;
}

/** The command that `npm run push` printed, with values that fit a small node. */
const printedIn = (output: string): string =>
  `${output.slice(output.indexOf("helm upgrade")).trim()} --values ${TEST_VALUES}`;

const pulledImages = (): string[] =>
  cluster.sandbox
    .ctr("images", "list", "--quiet")
    .split("\n")
    .filter((name) => name.startsWith(REGISTRY));

async function allocateFrom(name: string, manifest: object): Promise<Match> {
  const inRegistry = JSON.parse(JSON.stringify(manifest).replace("localhost/", `${REGISTRY}/`));
  await retry(() => cluster.apply(inRegistry));
  await untilReady(cluster, name, 1);
  return retry(() => apiAllocator(cluster)(name));
}

async function expectBothPlatforms(tag: string): Promise<void> {
  const base = await inspect(user, baseImageName());
  for (const [key, { entrypoint, env = [] }] of Object.entries(IMAGES)) {
    const images = await inspect(user, imageName(REGISTRY, key, tag));
    expect(Object.keys(images).sort(), key).toEqual(["linux/amd64", "linux/arm64"]);
    for (const [platform, { config, rootfs }] of Object.entries(images)) {
      expect(rootfs.diff_ids[0] === base[platform]?.rootfs.diff_ids[0], `${key} for ${platform}`).toBe(
        key !== "runner",
      );
      expect(config).toMatchObject({
        User: "1000:1000",
        Entrypoint: entrypoint,
        Env: expect.arrayContaining([...env]),
      });
      expect(config.Cmd, key).toBeUndefined();
    }
  }
}

beforeAll(async () => {
  installRegistryTools();
  await cluster.reset();
  await cluster.kubectl("delete", "namespace", SYSTEM, "--ignore-not-found");
  user = await startWorkstation(cluster.sandbox, stack);
  await mirrorDependencies(user, stack);
});
afterAll(async () => {
  await stack.disposeAsync();
  await cluster.reset();
  for (const name of pulledImages()) cluster.sandbox.ctr("images", "remove", name);
});

test("without a login, the push fails and says how to log in", async () => {
  const { code, out, err } = await user.attempt('npm run --silent push -- --registry "$REGISTRY"');
  expect({ code, out }).toEqual({ code: 1, out: "" });
  expect(err).toMatch(/401|no basic auth credentials/);
  expect(err).toContain(`docker login ${REGISTRY.split("/")[0]}`);
});

test("Docker pushes every image for amd64 and arm64", async () => {
  installCommand = printedIn(await user.sh(guide("docker login")));
  await expectBothPlatforms(DEFAULT_TAG);
});

test("a tag cannot be pushed twice", async () => {
  const { code, err } = await user.attempt(guide("docker login"));
  expect(code).toBe(1);
  expect(err).toContain(`already has ${DEFAULT_TAG}`);
});

test("a node cannot pull without the Secret", async () => {
  await cluster.kubectl("run", "anonymous", `--image=${imageName(REGISTRY, "ping", DEFAULT_TAG)}`);
  await retry(async () =>
    expect(await cluster.kubectl("describe", "pod", "anonymous")).toMatch(/401 Unauthorized|no basic auth credentials/),
  );
  await cluster.kubectl("delete", "pod", "anonymous");
  expect(pulledImages()).toEqual([]);
});

test("the printed command installs Stadion, and a game replies", async () => {
  await user.sh(guide("create secret docker-registry"));
  await user.sh(installCommand);
  await cluster.untilServing();
  await user.sh(guide("helm test"));
  await user.sh(guide("examples/kubernetes/fleet.yaml"));
  expect(await user.sh(`${guide("echo hello")}\n${guide("echo EXIT")}`)).toContain("ACK: hello");

  const used = Object.keys(IMAGES).filter((key) => key !== "processor" && key !== "runner");
  expect(pulledImages()).toEqual(expect.arrayContaining(used.map((key) => imageName(REGISTRY, key, DEFAULT_TAG))));
});

test("curl allocates a server with the generated client key", async () => {
  await user.sh(guide("allocatorHosts").replace(".status.loadBalancer.ingress[0].ip", ".spec.clusterIP"));
  const HOST = await cluster.serviceAddress("agones-allocator");
  match = await retry(async () => {
    const response = JSON.parse(await user.sh(`cd ${user.folder}\n${guide("--cert client.crt")}`, { HOST }));
    expect(response).toHaveProperty("gameServerName");
    return response;
  });
  await assertPlaying(cluster, match);
  await cluster.kubectl("scale", "fleet/simple-game-server", "--replicas=0");
});

test("only a reusing fleet pulls the runner, with the sidecar's Secret", async () => {
  const runner = imageName(REGISTRY, "runner", DEFAULT_TAG);
  expect(pulledImages()).not.toContain(runner);
  const image = imageName("localhost", "simple-game-server", DEFAULT_TAG);
  const containers = [{ name: "game", image, command: IMAGES["simple-game-server"]?.entrypoint as string[] }];
  const spec = { reuse: { maxMatches: 5 }, template: { spec: { containers } } };
  await assertPlaying(cluster, await allocateFrom("reusing", fleet("reusing", 1, spec)));
  expect(pulledImages()).toContain(runner);
  await cluster.kubectl("delete", "fleet", "reusing");
});

test("the arm64 sidecar takes a game through Ready and a match", async () => {
  const emulated = imageName(REGISTRY, "sdk-emulated", DEFAULT_TAG);
  await pushEmulated(user, imageName(REGISTRY, "sdk", DEFAULT_TAG), emulated);
  await user.sh(`${installCommand} --set agones.image.sdk.name=stadion-sdk-emulated`);
  await cluster.untilServing();
  await retry(async () => expect(await cluster.kubectl("get", "pods", "-n", SYSTEM)).not.toContain("Terminating"));

  const onArm = await allocateFrom("arm", fleet("arm", 1));
  expect(await sidecarOf(cluster, onArm)).toBe(emulated);
  await assertPlaying(cluster, onArm);
  await cluster.kubectl("delete", "fleet", "arm");
  await cluster.helm("rollback", RELEASE);
});

// This build can take over ten minutes on two busy cores.
test("Podman pushes a new tag for amd64 and arm64", { timeout: 1_800_000 }, async () => {
  const login = (program: string): string =>
    `printf %s "$REGISTRY_PASSWORD" | ${program} login "\${REGISTRY%%/*}" --username "$REGISTRY_USER" --password-stdin`;
  const push = `${guide('--registry "$REGISTRY"\n').trim()} --tag ${NEXT_TAG}`;
  installCommand = printedIn(
    await user.sh([login("podman"), login("helm registry"), push].join("\n"), user.withPodman),
  );
  await expectBothPlatforms(NEXT_TAG);
});

test("an upgrade keeps the pull secrets and the match, and the node SDK server pulls its image", async () => {
  await user.sh(installCommand);
  await cluster.untilServing();
  const [controller] = await cluster.podsOf("controller");
  expect(controller?.spec.containers[0]?.image).toBe(imageName(REGISTRY, "controller", NEXT_TAG));

  const sdk = imageName(REGISTRY, "sdk", NEXT_TAG);
  expect(pulledImages()).not.toContain(sdk);
  await user.sh(guide("nodeSdkServer.enabled"));
  expect(pulledImages()).toContain(sdk);
  await retry(async () => expect(await cluster.kubectl("get", "pods", "-n", SYSTEM)).not.toContain("Terminating"));
  const shared = await allocateFrom("shared", fleetWith("node", "shared", 1));
  expect(await sidecarOf(cluster, shared)).toBeUndefined();
  expect(await send(shared, "hello")).toBe("ACK: hello");
  await assertPlaying(cluster, match);
});
