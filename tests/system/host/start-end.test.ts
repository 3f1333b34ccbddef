/** Shutdown by a terminal, a shell or an init system leaves no orphaned process. */
import { writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { Cluster, GRACEFUL_SHUTDOWN, ROOT, STADION } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { fleet } from "#tests/process-harness/manifests.ts";
import { killAll } from "#tests/process-harness/processes.ts";
import { Program } from "#tests/process-harness/program.ts";
import { isInstalled } from "../../../tools/install.mjs";

let cluster: Cluster;
beforeEach(() => {
  cluster = new Cluster();
});
afterEach(async () => {
  expect(await cluster.end()).toEqual([]);
});

/** Uses game servers that take a moment to exit. */
async function startWithServers(): Promise<void> {
  await cluster.start("--no-quick-start");
  await cluster.stadion("apply -f -", { input: fleet("arena", { replicas: 2 }) });
  await cluster.servers("arena", 2);
}

describe("cluster shutdown", { tags: ["slow", "full"] }, () => {
  it.each(["SIGTERM", "SIGHUP"] as const)("is graceful on %s", async (signal) => {
    await startWithServers();
    const path = "/apis/allocation.agones.dev/v1/namespaces/default/gameserverallocations";
    await cluster.ask({ method: "POST", path, body: {} });
    cluster.supervisor.signal(signal);
    const { code, err } = await cluster.supervisor.ended;
    expect([code, err]).toEqual([0, expect.stringMatching(GRACEFUL_SHUTDOWN)]);
    expect(err).toContain(", which ends 1 match (an Allocated game server) …");
    expect(cluster.processes()).toEqual([]);
  });

  /** `slow` takes until the test lets it finish, and calls its SDK server meanwhile. `broken` crashes while it saves. */
  async function startSavingGames(): Promise<void> {
    await cluster.start("--no-quick-start");
    const sdk = 'fetch("http://localhost:" + process.env.AGONES_SDK_HTTP_PORT + "/gameserver")';
    const save = `setInterval(async () => fs.existsSync(${JSON.stringify(join(cluster.home, "go"))}) && process.exit((await ${sdk}).ok ? 0 : 9), 50)`;
    const run = (name: string, onStop: string) => {
      const script = `process.on("SIGTERM", () => ${onStop}); console.log("up"); setInterval(() => {}, 1000)`;
      return cluster.stadion(["run", "--name", name, "--ready-on-log=up", "--", process.execPath, "-e", script]);
    };
    await Promise.all([run("slow", save), run("broken", "process.exit(3)")]);
  }

  it("waits for a save even if the terminal closes, and reports a crash", async () => {
    await startSavingGames();
    cluster.supervisor.ctrlC();
    await cluster.supervisor.prints(/Waiting up to \d+ s for \d game servers? \(.*slow-/);
    cluster.supervisor.signal("SIGHUP");
    expect((await cluster.supervisor.ended).code).toBe(130);
    await using stop = new Program(process.execPath, [STADION, "--data-dir", cluster.dataDir, "stop"]);
    await stop.prints(/Waiting up to/);
    writeFileSync(join(cluster.home, "go"), "");
    const { code, err } = await stop.ended;
    expect([code, err.match(/^Warning.*/gm)]).toEqual([0, [expect.stringMatching(/broken-.*crashed .*exit code 3/)]]);
  });

  it.each(["a second Ctrl-C", "stop --now"])("is cut short by %s, which names the games that it kills", async (how) => {
    await startSavingGames();
    cluster.supervisor.ctrlC();
    await cluster.supervisor.prints(/Ctrl-C again/);
    if (how !== "stop --now") cluster.supervisor.ctrlC();
    const { code, err } = await (how === "stop --now" ? cluster.tryStadion(how) : cluster.supervisor.ended);
    expect([code, err]).toEqual([how === "stop --now" ? 0 : 130, expect.stringMatching(/^Killing .*slow-/m)]);
    await eventually(() => expect(cluster.processes()).toEqual([]));

    writeFileSync(join(cluster.home, "go"), "");
    await cluster.start();
    await eventually(async () =>
      expect(JSON.parse(await cluster.stadion("why slow -o json")).failures).toMatchObject([
        { reason: "ClusterStopped", stopFailure: "Killed", exitCode: 137 },
      ]),
    );
  });

  it("completes when the terminal has already closed", async () => {
    await startWithServers();
    cluster.supervisor.closeOutput();
    cluster.supervisor.signal("SIGHUP");
    expect((await cluster.supervisor.ended).code).toBe(0);
    expect(cluster.processes()).toEqual([]);
  });

  it("also stops the game servers of a hung node agent", async () => {
    await startWithServers();
    process.kill(cluster.part("node-agent").pid, "SIGSTOP");
    cluster.supervisor.ctrlC();
    expect(await cluster.supervisor.ended).toMatchObject({
      code: 0,
      err: expect.stringContaining("a new one takes over"),
    });
    expect(cluster.processes()).toEqual([]);
  });

  it("does not wait after a second Ctrl-C, and still ends the game servers", async () => {
    await startWithServers();
    // An unresponsive control plane blocks the first Ctrl-C.
    process.kill(cluster.part("control-plane").pid, "SIGSTOP");
    const controlPlane = cluster.part("control-plane");
    cluster.supervisor.ctrlC();
    await cluster.supervisor.prints(/Stopping the game servers/);
    await eventually(() => {
      if (cluster.supervisor.isRunning) cluster.supervisor.ctrlC();
      expect(cluster.supervisor.isRunning).toBe(false);
    });
    expect((await cluster.supervisor.ended).code).toBe(130);
    killAll([controlPlane]);
    await eventually(() => expect(cluster.processes()).toEqual([]));
  });
});

it("a cluster keeps running after its output is closed", { tags: "slow" }, async () => {
  await startWithServers();
  cluster.supervisor.closeOutput();
  const { pid } = cluster.part("control-plane");
  // Neither its exit nor the agent's can be reported.
  killAll([{ pid }, cluster.part("node-agent")]);
  await eventually(() => expect(cluster.part("control-plane").pid).not.toBe(pid));
  await eventually(() => cluster.stadion("status"));
  expect(cluster.supervisor.isRunning).toBe(true);
  await cluster.stadion("scale fleet arena --replicas 3");
  await cluster.servers("arena", 3);
  cluster.supervisor.signal("SIGTERM");
  expect((await cluster.supervisor.ended).code).toBe(0);
});

// A test must not replace the packages that it runs on.
describe.skipIf(!isInstalled())("npm start", () => {
  const start = () => {
    const words = ["start", "--", "--data-dir", cluster.dataDir, "--api-port=0"];
    return new Program("npm", words, { cwd: ROOT, env: withOtherNode() });
  };

  it("starts the cluster, gives games the user's PATH, and stops gracefully on Ctrl-C", async () => {
    await using npm = start();
    await npm.prints(/Ctrl-C stops it/);
    const [game] = cluster.processes().filter(({ environment }) => environment.AGONES_SDK_HTTP_PORT);
    expect(game?.environment.PATH).toBe(withOtherNode().PATH);
    expect(Object.keys(game?.environment ?? {}).filter((name) => /^(npm|NODE)_/.test(name))).toEqual([]);
    npm.ctrlC();
    expect((await npm.ended).err).toMatch(GRACEFUL_SHUTDOWN);
    expect(cluster.processes()).toEqual([]);
  });

  it("stops gracefully when only its own process is signalled", { tags: "slow" }, async () => {
    await using npm = start();
    await npm.prints(/Ctrl-C stops it/);
    npm.signal("SIGTERM");
    expect((await npm.ended).err).toMatch(GRACEFUL_SHUTDOWN);
    expect(cluster.processes()).toEqual([]);
  });
});

/** A PATH without this project's packages, so that the system's Node, which may be older, runs npm and its scripts. */
function withOtherNode(): { readonly PATH: string } {
  const folders = (process.env.PATH ?? "").split(delimiter);
  return { PATH: folders.filter((folder) => !folder.endsWith("node_modules/.bin")).join(delimiter) };
}
