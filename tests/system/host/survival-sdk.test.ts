/**
 * Acknowledged SDK calls survive crashes of the components that store them.
 * @module-tag slow
 * @module-tag full
 */
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import AgonesSDKModule from "@google-cloud/agones-sdk";
import { expect, it, vi } from "vitest";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { gameServer } from "#tests/process-harness/manifests.ts";
import { isAlive, killAll, readProcess } from "#tests/process-harness/processes.ts";

// The types that the package publishes do not fit what it exports.
const AgonesSDK = AgonesSDKModule as unknown as typeof AgonesSDKModule.default;

const cluster = useCluster("--no-quick-start", "--keep-servers");

/** A game server whose SDK calls the test makes, with its process and a published client. */
async function quietGame(name: string) {
  await cluster.stadion("apply -f -", { input: gameServer(name, { args: ["--ready=false"] }) });
  await cluster.server(name, "Scheduled");
  const pid = await eventually(() => cluster.pid(name));
  vi.stubEnv("AGONES_SDK_GRPC_PORT", readProcess(pid)?.environment.AGONES_SDK_GRPC_PORT);
  const sdk = new AgonesSDK();
  vi.unstubAllEnvs();
  await sdk.connect();
  return { pid, sdk };
}

/** Kills everything except the node agent and the game servers at once, without a restart. */
async function killControlPlane(): Promise<void> {
  killAll([cluster.supervisor, cluster.part("control-plane")]);
  await cluster.supervisor.ended;
  await eventually(() => expect(() => cluster.part("control-plane")).toThrow("no control-plane"));
}

/** The SDK state that the node agent last saved for the only game. */
const keptFile = () => join(cluster.dataDir, "node/state");
const kept = () =>
  readFileSync(keptFile(), "utf8")
    .split("\n")
    .findLast((line) => line.includes("@agones-gameserver-sidecar"));

it("Ready and a label acknowledged while the control plane is down survive a node agent crash", async () => {
  const { pid, sdk } = await quietGame("faithful");
  await killControlPlane();
  await sdk.ready();
  await sdk.setLabel("mode", "duel");
  await sdk.setAnnotation("map", "dust");
  expect(statSync(keptFile()).mode & 0o777).toBe(0o600);
  expect(kept()).toContain('"agones.dev/sdk-mode"');
  killAll([cluster.part("node-agent")]);
  sdk.close();

  await cluster.start();
  const server = await cluster.server("faithful", "Ready");
  expect(server.metadata.labels).toMatchObject({ "agones.dev/sdk-mode": "duel" });
  expect(server.metadata.annotations).toMatchObject({ "agones.dev/sdk-map": "dust" });
  expect(await eventually(() => cluster.pid("faithful"))).toBe(pid);
  await eventually(() => expect(kept()).not.toContain("duel"));

  await cluster.stadion("delete gameserver faithful");
  await eventually(() => expect(kept()).toMatch(/^\["[^"]+"\]$/));
});

it("a Ready call from before a match does not end it after both the node agent and the control plane crash", async () => {
  const { pid, sdk } = await quietGame("steadfast");
  await sdk.ready();
  await cluster.server("steadfast", "Ready");
  await killControlPlane();
  await sdk.ready();
  killAll([cluster.part("node-agent")]);
  sdk.close();

  // The next node agent writes the saved state only after the server was allocated.
  const start = cluster.launch();
  const agent = await eventually(() => cluster.part("node-agent"), { every: 5 });
  process.kill(agent.pid, "SIGSTOP");
  try {
    // Allocate by hand, because the allocator skips servers that their node agent has not confirmed as running.
    const annotations = { "agones.dev/last-allocated": new Date().toISOString() };
    const match = JSON.stringify({ metadata: { annotations }, status: { state: "Allocated" } });
    await eventually(() => cluster.kubectl(["patch", "gameserver", "steadfast", "--type=merge", "-p", match]));
  } finally {
    process.kill(agent.pid, "SIGCONT");
  }
  await start.prints(/Ctrl-C stops it/);
  await eventually(() => expect(kept()).toContain('"changes":[]'));
  await cluster.server("steadfast", "Allocated");
  expect(isAlive(pid)).toBe(true);
  await cluster.stadion("delete gameserver steadfast");
});
