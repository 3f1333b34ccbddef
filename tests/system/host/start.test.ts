/**
 * @module-tag slow
 * @module-tag full
 */
import { once } from "node:events";
import { existsSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { dirname, join } from "node:path";
import { crc32 } from "node:zlib";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { Node } from "#api/core/node.ts";
import { Cluster, GRACEFUL_SHUTDOWN, ROOT, useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { hasKubectl } from "#tests/process-harness/kubectl.ts";
import { fleet } from "#tests/process-harness/manifests.ts";
import { isAlive, killAll } from "#tests/process-harness/processes.ts";
import { Program, run } from "#tests/process-harness/program.ts";

/** A loopback port that is in use. */
async function takePort() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  return { port: String(port), [Symbol.asyncDispose]: async () => void server.close() };
}

describe("start in a new folder", () => {
  const cluster = useCluster();

  it("creates the quick-start fleet, reports progress, and prints the next steps", async () => {
    const { out, err } = cluster.supervisor;
    expect(err).toContain(`Starting a new cluster in ${cluster.dataDir}`);
    expect(err).toMatch(/Fleet simple-game-server: 0 of 3 game servers Ready/);
    expect(err).toMatch(/Fleet simple-game-server: 3 of 3 game servers Ready/);
    expect(out).toMatch(/API +https:\/\/127\.0\.0\.1:\d+/);
    expect(out).toContain(cluster.kubeconfig);

    const [, list = "", allocate = "", kubectl = ""] =
      /another shell:\n +(.*)\n +(.*)\n +.* dashboard\n +(.*)\n\n/.exec(out) ?? [];
    const shell = (command: string) => run("sh", ["-c", command], { cwd: ROOT });
    expect((await shell(list)).out).toMatch(/(simple-game-server-.* Ready .*\s+){3}/);
    expect((await shell(allocate)).out).toMatch(/simple-game-server-.*127\.0\.0\.1/);
    expect(kubectl).toMatch(/^kubectl /);
    if (hasKubectl) expect((await shell(kubectl)).out).toContain("Allocated");
  });

  it("creates the data folder with mode 700 and its secrets with mode 600", () => {
    const mode = (path: string) => (statSync(path).mode & 0o777).toString(8);
    expect(mode(cluster.dataDir)).toBe("700");
    const secrets = readdirSync(cluster.dataDir).filter((name) => /^(kubeconfig|token|.*\.key)$/.test(name));
    expect(secrets).toContain("kubeconfig");
    for (const name of secrets) expect([name, mode(join(cluster.dataDir, name))]).toEqual([name, "600"]);
  });

  it("rejects a folder that another process is using, and names the folder and the process", async () => {
    const { code, err } = await cluster.tryStadion("start --api-port 0");
    expect(code).toBe(2);
    expect(err).toContain(`the data folder ${cluster.dataDir} is in use by process ${cluster.supervisor.pid}`);
    expect(err).toContain("--data-dir");
    expect(await cluster.stadion("status")).toMatch(/Control plane +running/);
  });
});

let cluster: Cluster;
beforeEach(() => {
  cluster = new Cluster();
});
afterEach(async () => {
  expect(await cluster.end()).toEqual([]);
});

describe("cluster shutdown", () => {
  const names = async () => (await cluster.gameServers()).map(({ metadata }) => metadata.name);
  const pids = async () => [...(await cluster.containers()).values()].map(({ pid }) => pid ?? 0).sort();

  it("stops the game servers too on Ctrl-C, and a later start restores the fleet", { tags: "slow" }, async () => {
    await cluster.start();
    const processes = await pids();
    expect(processes).toHaveLength(3);
    const { code, err } = await cluster.stop();
    expect(code).toBe(0);
    expect(err).toMatch(GRACEFUL_SHUTDOWN);
    expect(cluster.processes()).toEqual([]);
    expect(processes.filter(isAlive)).toEqual([]);

    await cluster.start();
    expect(cluster.supervisor.err).not.toContain("new cluster");
    await cluster.servers("simple-game-server", 3);
  });

  it("keeps game servers with --keep-servers; a rejected start leaves them alone and the next start adopts them", {
    tags: "slow",
  }, async () => {
    await cluster.start("--keep-servers");
    const before = [await names(), await pids()];
    expect(before[0]).toHaveLength(3);
    expect((await cluster.stop()).code).toBe(0);

    await using taken = await takePort();
    const { code, err } = await cluster.launch("--api-port", taken.port).ended;
    expect(code).not.toBe(0);
    expect(err).toMatch(new RegExp(`port ${taken.port} .*in use.*--api-port`));

    await cluster.start();
    expect(cluster.supervisor.err).toMatch(/Adopted the node agent that was running \(process \d+\)/);
    expect([await names(), await pids()]).toEqual(before);
    await cluster.servers("simple-game-server", 3);
  });

  it("works on Ctrl-C before the cluster is serving", async () => {
    const start = cluster.launch();
    await start.prints(/Starting a new cluster/);
    start.ctrlC();
    expect(await start.ended).toMatchObject({ code: 0, err: expect.stringMatching(/Stopped\.\n$/) });
    expect(cluster.processes()).toEqual([]);
  });

  it.each([
    ["the node agent", ["node-agent"]],
    ["the control plane", ["control-plane"]],
    ["both components", ["control-plane", "node-agent"]],
  ] as const)("stops all game servers even if %s has just died", { tags: "slow" }, async (_, parts) => {
    await cluster.start();
    killAll(parts.map((part) => cluster.part(part)));
    expect((await cluster.stop()).code).toBe(0);
    expect(cluster.processes()).toEqual([]);
  });

  it("leaves no process when the start fails on a busy API port, and the error names --api-port", {
    tags: "slow",
  }, async () => {
    await using taken = await takePort();
    const { code, err } = await cluster.launch("--api-port", taken.port).ended;
    expect(code).not.toBe(0);
    expect(err).toMatch(new RegExp(`port ${taken.port} .*in use.*--api-port`));
    expect(cluster.processes()).toEqual([]);
  });
});

describe("flags of start", () => {
  it("set the players' address, the node's resources and the port ranges", { tags: "slow" }, async () => {
    const size = ["--node-cpu", "1500m", "--node-memory", "1Gi"];
    await cluster.start(
      "--no-quick-start",
      "--node-address",
      "192.0.2.7",
      "--game-ports",
      "7100-7101",
      "--sdk-ports",
      "7102-7105",
      ...size,
    );
    const env = [{ name: "LISTEN_ADDRESS", value: "127.0.0.1" }];
    await cluster.stadion("apply -f -", { input: fleet("arena", { replicas: 3, env }) });
    const servers = await eventually(async () => {
      const servers = await cluster.gameServers("arena");
      const states = servers.map(({ status }) => status?.state).sort();
      expect(states).toEqual(["Ready", "Ready", "Starting"]);
      return servers.filter(({ status }) => status?.state === "Ready");
    });
    expect(servers.map(({ status }) => status?.ports?.[0]?.port).sort()).toEqual([7100, 7101]);
    const sdkPorts = cluster
      .processes()
      .flatMap(({ environment: { AGONES_SDK_GRPC_PORT: grpc, AGONES_SDK_HTTP_PORT: http } }) =>
        grpc ? [grpc, http] : [],
      );
    expect(new Set(sdkPorts)).toEqual(new Set(["7102", "7103", "7104", "7105"]));
    expect(servers.map(({ status }) => status?.address)).toEqual(["192.0.2.7", "192.0.2.7"]);
    const { items } = await cluster.get<{ items: readonly [Node] }>("/api/v1/nodes");
    expect(items[0].status).toMatchObject({ capacity: { cpu: "1500m", memory: "1Gi" } });
    await eventually(async () => expect(await cluster.stadion("get events")).toMatch(/FailedScheduling .*free ports/));
    expect(await cluster.stadion("status")).toMatch(/192\.0\.2\.7,127\.0\.0\.1/);
  });

  it("that differ from a running node agent's replace that agent, and its game servers keep running", {
    tags: "slow",
  }, async () => {
    const pids = async () => [...(await cluster.containers()).values()].map(({ pid }) => pid ?? 0).sort();
    const status = async () => (await cluster.get<{ items: readonly [Node] }>("/api/v1/nodes")).items[0].status;
    const first = (type: string) => (address: { type: string }) => address.type === type;
    await cluster.start("--keep-servers");
    const before = await pids();
    const { cpu } = (await status())?.capacity ?? {};
    await cluster.stop();

    await cluster.start("--keep-servers", "--node-cpu", "1500m", "--node-address", "192.0.2.7");
    expect(cluster.supervisor.err).toMatch(
      /Replacing the node agent .* settings changed; its game servers keep running/,
    );
    await eventually(async () => {
      expect(await status()).toMatchObject({ capacity: { cpu: "1500m" } });
      expect((await status())?.addresses?.find(first("ExternalIP"))).toMatchObject({ address: "192.0.2.7" });
    });
    await cluster.servers("simple-game-server", 3);
    expect(await pids()).toEqual(before);
    // Idle servers at an address that is removed would be replaced.
    await cluster.ask({
      method: "PATCH",
      path: "/apis/agones.dev/v1/namespaces/default/fleets/simple-game-server",
      body: { metadata: { annotations: { "stadion.dev/move-idle-servers": "false" } } },
      headers: { "content-type": "application/merge-patch+json" },
    });
    await cluster.stop();

    await cluster.start();
    await eventually(async () => {
      expect((await status())?.capacity?.cpu).toBe(cpu);
      expect((await status())?.addresses?.find(first("ExternalIP"))).toBeUndefined();
    });
    await eventually(async () => expect(await pids()).toEqual(before));
  });

  it.each([
    ["--node-address", "nonsense", /host name/],
    ["--node-address", "999.1.1.1", /IP address/],
    ["--node-address", "", /IP address/],
    ["--node-cpu", "-2", /greater than zero/],
    ["--node-cpu", "0", /greater than zero/],
    ["--node-memory", "0", /greater than zero/],
    ["--sdk-ports", "1024-30000", /must not overlap --game-ports/],
    ["--game-ports", "8000-7000", /first port must not be greater than the last/],
  ])("are rejected when invalid: %s '%s'", { tags: "slow" }, async (flag, value, rule) => {
    const { code, err } = await cluster.launch(`${flag}=${value}`).ended;
    expect(code).toBe(2);
    expect(err).toMatch(rule);
    expect(err).toContain(flag);
    expect(err).toContain(value);
    expect(existsSync(cluster.dataDir)).toBe(false);
  });

  it("show 8643 as the default --api-port in --help", async () => {
    expect(await cluster.stadion("start --help")).toMatch(/--api-port[^-]*8643/);
  });
});

describe("a data folder", () => {
  const stopped = async () => {
    await cluster.start("--no-quick-start");
    await cluster.stop();
    const file = join(cluster.dataDir, "store", "objects.db");
    expect(statSync(file).size).toBeGreaterThan(10_000);
    return file;
  };

  it("that is unwritable is rejected and named", async () => {
    writeFileSync(cluster.dataDir, "");
    const { code, err } = await cluster.launch().ended;
    expect(code).toBe(2);
    expect(err).toContain(`the data folder ${cluster.dataDir} cannot be written`);
  });

  it("from a newer version is rejected and named", { tags: "slow" }, async () => {
    const file = await stopped();
    const marker = { format: 9999, reserved: 7, checksum: crc32("9999 7") };
    writeFileSync(join(dirname(file), "objects.marker"), JSON.stringify(marker));
    const { code, err } = await cluster.launch().ended;
    expect(code).not.toBe(0);
    expect(err).toContain(`${dirname(file)} was written by a newer version`);
    expect(cluster.processes()).toEqual([]);
  });

  it("whose database is missing starts empty, reports it, and suggests creating a fleet", {
    tags: "slow",
  }, async () => {
    rmSync(dirname(await stopped()), { recursive: true });
    await cluster.start();
    const { err, out } = cluster.supervisor;
    expect(err).toContain(`the cluster's database, ${join(cluster.dataDir, "store")}, is missing`);
    expect(out).toMatch(/run --replicas 3 -- /);
    expect(out).not.toContain("allocate");
  });

  it("whose database is corrupt is rejected with the file name, and left intact", { tags: "slow" }, async () => {
    const file = await stopped();
    const { size } = statSync(file);
    writeFileSync(file, Buffer.alloc(size, 7));
    const { code, err } = await cluster.launch().ended;
    expect(code).not.toBe(0);
    expect(err).toContain(file);
    expect(statSync(file).size).toBe(size);
  });
});

describe("npx stadion", { tags: "slow" }, () => {
  it("starts a cluster, and stops it gracefully on Ctrl-C", async () => {
    const words = ["stadion", "--data-dir", cluster.dataDir, "start", "--api-port=0"];
    await using npx = new Program("npx", words, { cwd: ROOT });
    await npx.prints(/Ctrl-C stops it/);
    npx.ctrlC();
    expect((await npx.ended).err).toMatch(GRACEFUL_SHUTDOWN);
    expect(cluster.processes()).toEqual([]);
  });
});
