/**
 * The scenarios against the node SDK server on the real cluster that `STADION_CLUSTER` names. Each client runs in the network
 * namespace of an idle game Pod, with that Pod's variables, so no toolchain needs an image.
 */
import { beforeAll, describe, expect, test } from "vitest";
import type { Pod } from "#api/core/pod.ts";
import { SDK_SERVER_KEY } from "#rules/pod/node-sdk.ts";
import { INSTALL_COMMAND } from "#tests/kubernetes/pod-cluster/cluster.ts";
import { retry, run } from "#tests/kubernetes/pod-cluster/commands.ts";
import { PAUSE_IMAGE } from "#tests/kubernetes/pod-cluster/node-daemons.ts";
import {
  daemonPod,
  getGameServerFrom,
  inPodNetwork,
  killDaemon,
  kubectl,
  NODE_SDK_VALUES,
  type SdkServerMode,
} from "#tests/kubernetes/pod-cluster/node-sdk.ts";
import { Sandbox } from "#tests/kubernetes/pod-cluster/sandbox.ts";
import { run as runProgram } from "#tests/process-harness/program.ts";
import { CLIENTS } from "./clients.ts";
import { Driver } from "./driver.ts";
import { type SdkServer, SPEC } from "./modes.ts";
import { SCENARIOS } from "./scenarios.ts";
import { type Consumer, isSelected, loadSdk, SDK_IDS } from "./sdk.ts";
import { SEQUENCES } from "./sequences.ts";
import { BUILD_TIMEOUT_MS, type Command, Workspace } from "./workspace.ts";

const { STADION_CLUSTER } = process.env;

describe.runIf(STADION_CLUSTER).each(["node", "node-localhost"] as const)("node SDK server (%s)", async (mode) => {
  const sandbox = new Sandbox(STADION_CLUSTER || "none");
  beforeAll(async () => {
    await run(
      sandbox.inNetwork([
        ...INSTALL_COMMAND,
        "--wait",
        `--set=${NODE_SDK_VALUES},agones.featureGates=PlayerTracking=true`,
      ]),
    );
  }, BUILD_TIMEOUT_MS);

  for (const id of SDK_IDS.filter(isSelected)) {
    const { sdk, workspace } = await loadSdk(id);
    const build = sdk.build?.bind(sdk, workspace);
    if (build) describe(id, () => testSdk(sandbox, mode, build));
  }

  // The other clients connect only to localhost.
  const clients = Object.entries(CLIENTS).filter(
    ([id, { modes }]) => isSelected(id) && !modes && (mode !== "node" || id === "agones-rust"),
  );
  describe.each(clients)("%s", (id, client) => {
    let command: Command;
    beforeAll(async () => {
      command = await client.build(new Workspace(id));
    }, BUILD_TIMEOUT_MS);

    test.concurrent.each(client.sequences)("%s", async (name) => {
      await using server = await gamePod(sandbox, mode);
      const { steps, outcome } = SEQUENCES[name](await server.start());
      const [file, ...args] = [...server.prefix, ...command, ...steps.map(([call]) => call)];
      const out = steps.map(([, result]) => `${result}\n`).join("");
      expect(await runProgram(file, args, { env: server.env })).toEqual({ code: 0, out, err: "" });
      await server.verify(outcome);
    });
  });
});

function testSdk(sandbox: Sandbox, mode: SdkServerMode, build: () => Promise<Consumer>): void {
  let consumer: Consumer;
  beforeAll(async () => {
    consumer = await build();
  }, BUILD_TIMEOUT_MS);

  for (const scenario of SCENARIOS)
    test(scenario.name, { concurrent: !scenario.isExclusive }, async () => {
      await using server = await gamePod(sandbox, mode);
      await using driver = new Driver({ ...consumer, driver: [...server.prefix, ...consumer.driver] }, server.env);
      const [, subject] = await Promise.all([driver.connect(), server.start()]);
      await scenario.run(driver, server, subject);
      await driver.finish();
    });

  // Connection attempts to the old Pod get no reply. A new Pod also resets the kubelet's restart back-off for the next SDK.
  test("watches and calls recover after the server's Pod is replaced", async () => {
    await using server = await gamePod(sandbox, mode);
    await using driver = new Driver({ ...consumer, driver: [...server.prefix, ...consumer.driver] }, server.env);
    await driver.connect({ callMs: 5000 });
    const events = await driver.watch();
    await killDaemon(sandbox, { deletePod: true });
    await retry(() => driver.gameServer(), 45_000);
    await driver.call("increment", "rooms", "2");
    await retry(() => expect(events.at(-1)).toMatchObject({ status: { counters: { rooms: { count: "3" } } } }), 30_000);
  });
}

async function gamePod(sandbox: Sandbox, mode: SdkServerMode): Promise<SdkServer & { readonly prefix: Command }> {
  const name = `game-${crypto.randomUUID().slice(0, 8)}`;
  const get = async (kind: string) =>
    JSON.parse((await kubectl(sandbox, ["get", kind, name, "--ignore-not-found", "--output=json"])) || "{}");
  const manifest = {
    apiVersion: "agones.dev/v1",
    kind: "GameServer",
    metadata: { name, annotations: { [SDK_SERVER_KEY]: mode } },
    spec: {
      ...SPEC,
      template: { spec: { terminationGracePeriodSeconds: 2, containers: [{ name: "game", image: PAUSE_IMAGE }] } },
    },
  };
  const { metadata } = JSON.parse(
    await retry(() => kubectl(sandbox, ["create", "--filename=-", "--output=json"], manifest), 30_000),
  );
  await kubectl(sandbox, ["wait", `gameserver/${name}`, "--for=jsonpath={.status.state}=Scheduled", "--timeout=90s"]);
  await kubectl(sandbox, ["wait", `pod/${name}`, "--for=condition=Ready"]);
  const pod: Pod = await get("pod");
  const env = Object.fromEntries((pod.spec.containers[0]?.env ?? []).map(({ name, value = "" }) => [name, value]));
  const prefix = inPodNetwork(sandbox, pod);
  return {
    env,
    prefix,
    start: () =>
      daemonPod(sandbox).then(() => ({
        name,
        uid: metadata.uid,
        created: Date.parse(metadata.creationTimestamp) / 1000,
      })),
    kill: () => killDaemon(sandbox),
    getGameServer: () => getGameServerFrom(prefix, env.AGONES_SDK_GRPC_HOST ?? ""),
    verify: ({ state, ...counts }) =>
      retry(async () => {
        const { status } = await get("gameserver");
        expect(status?.state).toBe(state);
        if (status) expect(status).toMatchObject(counts);
      }, 60_000),
    async [Symbol.asyncDispose]() {
      await kubectl(sandbox, ["delete", "gameserver", name, "--ignore-not-found", "--wait=false"]);
    },
  };
}
