import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import { stored } from "#api/agones/testing/gameserver-fixture.ts";
import type { Container } from "#api/core/pod.ts";
import { buildPod } from "./pod.ts";
import { withKnownPorts } from "./runner.ts";

const local = { gates: featureGates(), version: "1", sidecar: { image: "sdk", requestsRateLimit: "500ms" } };
const options = { ...local, runnerImage: "runner", nodeSdkHost: () => "10.96.0.7" };
const size = { cpu: "1", memory: "1Gi" };
const resources = { requests: size, limits: { ...size, "example.com/gpu": "1" } };
const game = { name: "game", image: "game", command: ["/game", "-v"], args: ["$(MAP)"], resources };
const template = { spec: { terminationGracePeriodSeconds: 0, containers: [{ name: "logs", image: "logs" }, game] } };
const spec = { container: "game", ports: [], template };
const reuse = { maxMatches: 5 };

test.each(["sidecar", "node"])("with the %s SDK server, the runner starts the game and no other container", (mode) => {
  const server = stored({}, { name: "duel", annotations: { "stadion.dev/sdk-server": mode } }, { ...spec, reuse });
  const { containers, initContainers, volumes } = buildPod(server, options).spec;
  const mount = { name: "stadion-runner", mountPath: "/stadion-runner" };
  expect(containers.map(({ command, args }) => [command, args])).toEqual([
    [undefined, undefined],
    [["/stadion-runner/runner", "run", "0", "/game", "-v"], ["$(MAP)"]],
  ]);
  expect(containers[1]?.volumeMounts).toContainEqual(mount);
  expect(volumes).toContainEqual({ name: mount.name, emptyDir: {} });
  expect(initContainers?.at(-1)).toMatchObject({
    image: "runner",
    volumeMounts: [mount],
    securityContext: { runAsNonRoot: true },
  });
  expect(initContainers?.at(-1)?.resources).toEqual({ requests: size, limits: size });
});

test("a Pod has no runner without reuse, or on a local cluster", () => {
  expect(JSON.stringify(buildPod(stored({}, {}, spec), options))).not.toContain("runner");
  expect(JSON.stringify(buildPod(stored({}, {}, { ...spec, reuse }), local))).not.toContain("runner");
});

function podWith(container: object, ports: object[] = [], sidecar = {}) {
  const containers = [{ ...game, ...container }];
  const metadata = { annotations: { "stadion.dev/sdk-server": "node-localhost" } };
  const own = {
    ...spec,
    reuse,
    ports: ports.map((port) => ({ container: "game", ...port })),
    template: { spec: { containers } },
  };
  return buildPod(stored({}, metadata, own), { ...options, sidecar: { ...options.sidecar, resources: sidecar } }).spec;
}

const variablesOf = (container?: Container) =>
  container?.env?.flatMap(({ name, value }) => (name.startsWith("AGONES_") ? [] : `${name}=${value}`));

const TMPDIR = "TMPDIR=/stadion-runner/tmp";
const NAMED = ["STADION_PORT_ADMIN=80", "STADION_PORT_GAME_UDP=7001"];

test.each([
  ["come before its own", { env: [{ name: "A", value: "$(PORT)" }] }, [TMPDIR, "PORT=7001", ...NAMED, "A=$(PORT)"]],
  [
    "give way to env",
    { env: ["PORT", "TMPDIR"].map((name) => ({ name, value: "1" })) },
    [...NAMED, "PORT=1", "TMPDIR=1"],
  ],
  [
    "leave room for envFrom",
    { envFrom: [{ configMapRef: { name: "settings" } }] },
    [`STADION_DEFAULT_${TMPDIR}`, "STADION_DEFAULT_PORT=7001", ...NAMED],
  ],
])("a game's default variables %s", (_, container, expected) => {
  const ports = [
    { name: "admin", portPolicy: "None", containerPort: 80 },
    { name: "game-udp", portPolicy: "Passthrough", containerPort: 7001, hostPort: 7001 },
  ];
  expect(variablesOf(podWith(container, ports).containers[0])).toEqual(expected);
});

test.each([
  ["STADION_DEFAULT_PORT", { args: ["$PORT"] }],
  ["PORT", { args: ["$(PORT)"] }],
  ["PORT", { readinessProbe: { exec: { command: ["sh", "-c", "ask $PORT"] } } }],
])("an image's own PORT stays unless the template needs it: %s for %j", (name, container) => {
  expect(variablesOf(podWith(container, [{ containerPort: 7 }]).containers[0])).toEqual([TMPDIR, `${name}=7`]);
});

test("the variables get a Passthrough port that the cloud chooses later", () => {
  const ports = [{ containerPort: 9090 }];
  const [built] = podWith({ ports }, [{ name: "game", portPolicy: "Passthrough", hostPort: 1 }]).containers;
  const chosen = withKnownPorts({ name: "game", ...built, ports: [...ports, { containerPort: 7555 }] });
  expect(variablesOf(chosen)).toEqual([TMPDIR, "PORT=7555", "STADION_PORT_GAME=7555"]);
});

const DEFAULT = { requests: { cpu: "30m" } };
const LIMITED = { requests: { cpu: "50m", memory: "64Mi" }, limits: { cpu: "1", memory: "64Mi" } };
const SMALL = { cpu: "30m", memory: "16Mi" };

test.each([
  ["has next to nothing by default", {}, DEFAULT, { requests: { cpu: "1m" }, limits: {} }],
  ["meets the LimitRange that the sidecar meets", {}, LIMITED, LIMITED],
  ["keeps a Pod Guaranteed", { limits: size }, DEFAULT, { requests: SMALL, limits: SMALL }],
  [
    "has what a ResourceQuota asks of the game",
    { requests: { cpu: "250m" }, limits: size },
    DEFAULT,
    { requests: { cpu: "30m", memory: "0" }, limits: SMALL },
  ],
])("the forwarder %s", (_, resources, sidecar, expected) => {
  expect(podWith({ resources }, [], sidecar).initContainers?.[0]?.resources).toEqual(expected);
});

test("with a forwarder, the SDKs that read the host variable connect to it too", () => {
  expect(podWith({}).containers[0]?.env).toContainEqual({ name: "AGONES_SDK_GRPC_HOST", value: "127.0.0.1" });
});
