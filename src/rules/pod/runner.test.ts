import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import { stored } from "#api/agones/testing/gameserver-fixture.ts";
import { buildPod } from "./pod.ts";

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
