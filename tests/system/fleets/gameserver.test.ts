/**
 * A standalone game server as seen by kubectl, players and its game, with and without sidecar containers.
 * @module-tag slow
 * @module-tag full
 */
import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import type { GameServer, GameServerPort } from "#api/agones/gameserver/gameserver.ts";
import { stringifyJson } from "#api/meta/json.ts";
import { askTcp, askUdp, type GameAddress } from "#tests/process-harness/ask.ts";
import { type Cluster, useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { hasKubectl } from "#tests/process-harness/kubectl.ts";
import { type GameOptions, gameServer, gameSpec, IMAGE } from "#tests/process-harness/manifests.ts";
import { readProcess } from "#tests/process-harness/processes.ts";

const addressOf = ({ status }: GameServer, port = 0): GameAddress => ({
  address: status?.address ?? "",
  port: status?.ports?.[port]?.port ?? 0,
});
const apply = (cluster: Cluster, input: string) => cluster.stadion("apply -f -", { input });
const withPorts = (name: string, ports: readonly GameServerPort[], game?: GameOptions): string =>
  stringifyJson({
    apiVersion: "agones.dev/v1",
    kind: "GameServer",
    metadata: { name },
    spec: { ...gameSpec(game), ports },
  });
const gone = (cluster: Cluster, name: string) =>
  eventually(async () => {
    const names = (await cluster.gameServers()).map(({ metadata }) => metadata.name);
    expect(names).not.toContain(name);
  });
interface SdkAnswer {
  readonly object_meta?: { readonly deletion_timestamp: string };
}

/** Calls a game's SDK server over REST. */
async function sdkOf(cluster: Cluster, name: string) {
  const pid = await eventually(() => cluster.pid(name));
  const { AGONES_SDK_HTTP_PORT: port = "" } = readProcess(pid)?.environment ?? {};
  return async (method: string, path: string, body?: object) => {
    const response = await fetch(`http://localhost:${port}${path}`, { method, body: body && JSON.stringify(body) });
    return { code: response.status, body: (await response.json()) as SdkAnswer };
  };
}

describe("a game server", () => {
  const cluster = useCluster("--no-quick-start");

  it("can be allocated as soon as it is Ready, although its Pod is still Pending", async () => {
    const waiting = { name: "logs", image: IMAGE, envFrom: [{ configMapRef: { name: "missing" } }] };
    const template = { spec: { containers: [{ name: "game", image: IMAGE }, waiting] } };
    const metadata = { name: "early", labels: { pod: "pending" } };
    const spec = { ...gameSpec(), container: "game", template };
    await apply(cluster, stringifyJson({ apiVersion: "agones.dev/v1", kind: "GameServer", metadata, spec }));
    await cluster.server("early");
    const { body } = await cluster.ask({
      method: "POST",
      path: "/apis/allocation.agones.dev/v1/namespaces/default/gameserverallocations",
      body: { spec: { selectors: [{ matchLabels: metadata.labels }] } },
    });
    expect(body).toMatchObject({ status: { state: "Allocated", gameServerName: "early" } });
    expect(await cluster.get("/api/v1/namespaces/default/pods/early")).toMatchObject({ status: { phase: "Pending" } });
  });

  it("records the version that created it, and becomes Unhealthy without health pings unless checks are disabled", {
    tags: "slow",
  }, async () => {
    const health = { periodSeconds: 3, failureThreshold: 1, initialDelaySeconds: 1 };
    await apply(cluster, gameServer("careless", { health: { ...health, disabled: true } }));
    await apply(cluster, gameServer("checked", { health }));
    const careless = await cluster.server("careless");
    const checked = await cluster.server("checked");
    const version = careless.metadata.annotations?.["agones.dev/sdk-version"];
    expect(version).toMatch(/^\d+\.\d+\.\d+/);
    await askUdp(addressOf(careless), "ANNOTATION map dust");
    await askUdp(addressOf(careless), "UNHEALTHY");
    await askUdp(addressOf(checked), "UNHEALTHY");
    await cluster.server("checked", "Unhealthy");
    const { metadata } = await cluster.server("careless");
    expect(metadata.annotations).toMatchObject({ "agones.dev/sdk-map": "dust", "agones.dev/sdk-version": version });
  });

  it("is deleted when its process exits with 0, and Unhealthy when it crashes or its Pod is deleted", async () => {
    for (const name of ["well", "crash", "lost"]) await apply(cluster, gameServer(name, { grace: 1 }));
    const servers = await Promise.all(["well", "crash", "lost"].map((name) => cluster.server(name)));
    const [well, crash] = servers;
    if (!well || !crash) throw new Error("no servers");
    askUdp(addressOf(well), "CRASH 0").catch(() => "is not answered");
    askUdp(addressOf(crash), "CRASH 7").catch(() => "is not answered");
    await cluster.stadion("delete pod lost");
    await gone(cluster, "well");
    await cluster.server("crash", "Unhealthy");
    await cluster.server("lost", "Unhealthy");
    // A server without an owner is not replaced.
    expect((await cluster.gameServers()).map(({ metadata }) => metadata.name)).toEqual(
      expect.arrayContaining(["crash", "lost"]),
    );
  });

  it.skipIf(!hasKubectl)("is evicted only when it allows eviction, and then becomes Unhealthy", async () => {
    await apply(cluster, gameServer("stays"));
    await apply(cluster, gameServer("evicted", { grace: 1, eviction: { safe: "Always" } }));
    await cluster.server("stays");
    await cluster.server("evicted");
    const evict = (name: string) => {
      const eviction = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name, namespace: "default" } };
      const path = `/api/v1/namespaces/default/pods/${name}/eviction`;
      return cluster.tryKubectl(["create", "--raw", path, "-f", "-"], { input: JSON.stringify(eviction) });
    };
    const refused = await evict("stays");
    expect(refused.code).toBe(1);
    expect(refused.err).toContain("Cannot evict pod as it would violate the pod's disruption budget");
    expect((await evict("evicted")).code).toBe(0);
    await cluster.server("evicted", "Unhealthy");
    await cluster.server("stays", "Ready");
  });

  it("is reachable on Static TCPUDP ports and on a Passthrough port", async () => {
    const number = await freePort();
    const fixed: GameServerPort = {
      name: "play",
      portPolicy: "Static",
      hostPort: number,
      containerPort: 7654,
      protocol: "TCPUDP",
    };
    await apply(cluster, withPorts("fixed", [fixed], { env: [{ name: "TCP", value: "true" }] }));
    await apply(
      cluster,
      withPorts("through", [{ name: "play", portPolicy: "Passthrough" }], { args: ["--passthrough"] }),
    );
    const server = await cluster.server("fixed");
    expect(server.spec.ports?.map(({ name, protocol, hostPort }) => `${name} ${protocol} ${hostPort}`)).toEqual([
      `play-tcp TCP ${number}`,
      `play-udp UDP ${number}`,
    ]);
    expect(await askTcp(addressOf(server, 0), "hello")).toBe("ACK TCP: hello\n\n");
    expect(await askUdp(addressOf(server, 1), "hello")).toBe("ACK: hello\n");
    const through = await cluster.server("through");
    const [port] = through.spec.ports ?? [];
    expect(port?.containerPort).toBe(port?.hostPort);
    expect(await askUdp(addressOf(through), "hello")).toBe("ACK: hello\n");
  });

  it("follows the states that its game requests, including an indefinite reservation", { tags: "slow" }, async () => {
    await apply(cluster, gameServer("reserved", { args: ["--ready=false"] }));
    await cluster.server("reserved", "Scheduled");
    const sdk = await sdkOf(cluster, "reserved");
    await sdk("POST", "/ready", {});
    await cluster.server("reserved");
    await sdk("POST", "/reserve", { seconds: "0" });
    await cluster.server("reserved", "Reserved");
    await sdk("POST", "/allocate", {});
    await cluster.server("reserved", "Allocated");
    await sdk("POST", "/reserve", { seconds: "1" });
    const { status } = await cluster.server("reserved", "Reserved");
    expect(status?.reservedUntil).toBeTruthy();
    await cluster.server("reserved");
    await sdk("POST", "/shutdown", {});
    await gone(cluster, "reserved");
  });

  it("still accepts SDK calls during deletion, until the game exits", async () => {
    const args = ["--gracefulTerminationDelaySec", "30"];
    await apply(cluster, gameServer("leaving", { args, grace: 60 }));
    const server = await cluster.server("leaving");
    const sdk = await sdkOf(cluster, "leaving");
    await cluster.stadion("delete gs leaving");
    await eventually(async () => {
      const { body } = await sdk("GET", "/gameserver");
      expect(body.object_meta?.deletion_timestamp).not.toBe("0");
    });
    expect(await sdk("PUT", "/metadata/label", { key: "last", value: "words" })).toMatchObject({ code: 200 });
    await eventually(async () => {
      const [left] = (await cluster.gameServers()).filter(({ metadata }) => metadata.name === "leaving");
      expect(left?.metadata.labels).toMatchObject({ "agones.dev/sdk-last": "words" });
    });
    askUdp(addressOf(server), "CRASH 0").catch(() => "is not answered");
    await gone(cluster, "leaving");
  });

  it.skipIf(!hasKubectl)(
    "with a development address is Ready without a Pod, can be allocated, and is deleted immediately",
    async () => {
      const laptop = {
        apiVersion: "agones.dev/v1",
        kind: "GameServer",
        metadata: {
          name: "laptop",
          labels: { kind: "laptop" },
          annotations: { "agones.dev/dev-address": "192.0.2.9" },
        },
        spec: {
          container: "nowhere",
          ports: [{ name: "play", portPolicy: "Static", hostPort: 7777, containerPort: 7777 }],
          template: { spec: { containers: [{ name: "game", image: "game:1" }] } },
        },
      };
      await apply(cluster, stringifyJson(laptop));
      await cluster.server("laptop");
      const allocation = {
        apiVersion: "allocation.agones.dev/v1",
        kind: "GameServerAllocation",
        spec: { selectors: [{ matchLabels: { kind: "laptop" } }] },
      };
      const made = parse(await cluster.kubectl("create -o yaml -f -", { input: stringifyJson(allocation) }));
      expect(made.status).toMatchObject({ state: "Allocated", gameServerName: "laptop", address: "192.0.2.9" });
      expect(await cluster.kubectl("get pods laptop --ignore-not-found")).toBe("");
      await cluster.kubectl("delete gs laptop");
      await gone(cluster, "laptop");
    },
  );
});

describe("a game server without sidecar containers", { tags: "slow" }, () => {
  const cluster = useCluster("--no-quick-start", "--feature-gates", "SidecarContainers=false");

  it("is restarted when it crashes before Ready, but not when it crashes afterwards", async () => {
    await apply(cluster, gameServer("restarted", { args: ["--ready=false"] }));
    const server = await cluster.server("restarted", "Scheduled");
    const pid = await eventually(() => cluster.pid("restarted"));
    const crash = () => askUdp(addressOf(server), "CRASH 3").catch(() => "is not answered");
    await eventually(() => askUdp(addressOf(server), "hello"));
    void crash();
    await eventually(async () => expect(await cluster.pid("restarted")).not.toBe(pid));
    expect((await cluster.server("restarted", "Scheduled")).status?.state).toBe("Scheduled");
    await eventually(() => askUdp(addressOf(server), "READY"));
    const { metadata } = await cluster.server("restarted");
    const pod = await cluster.get<GameServer>("/api/v1/namespaces/default/pods/restarted");
    const mark = metadata.annotations?.["agones.dev/ready-container-id"];
    expect(mark).toBeTruthy();
    expect(pod.metadata.annotations?.["agones.dev/ready-container-id"]).toBe(mark);
    void crash();
    await cluster.server("restarted", "Unhealthy");
  });

  it("is Unhealthy when its Static port is taken on the only node", async () => {
    const ports: GameServerPort[] = [
      { name: "play", portPolicy: "Static", hostPort: await freePort(), containerPort: 7654 },
    ];
    await apply(cluster, withPorts("first", ports));
    await cluster.server("first");
    await apply(cluster, withPorts("second", ports));
    await cluster.server("second", "Unhealthy");
    expect((await cluster.server("first")).status?.state).toBe("Ready");
  });
});
