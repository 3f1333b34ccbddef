/** Runs the dashboards' queries and the alert rules on a real Prometheus that scrapes an installation. */
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { parse, stringify } from "yaml";
import { PODS } from "#api/core/resources.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { blocksOf } from "#tests/process-harness/tutorial.ts";
import { DASHBOARDS } from "../../../tools/chart/dashboards.ts";
import { CHART } from "../../../tools/chart/files.ts";
import { tool } from "../../../tools/kubernetes-tools.ts";
import { PodCluster, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, fleet, mtlsAllocator, startMatch, untilReady } from "../pod-cluster/games.ts";
import { autoscaler } from "../pod-cluster/manifests.ts";
import { Matchmaker } from "../pod-cluster/matchmaker.ts";
import { Child } from "../rig/child.ts";

const cluster = await PodCluster.connect();
const ALERTS = join(CHART, "monitoring", "alerts.yaml");
const ADDRESS = "127.0.0.1:9090";
let prometheus: Child;

interface Sample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [number, string];
}

async function api<T>(path: string): Promise<T> {
  const body = (await (await fetch(`http://${ADDRESS}/api/v1/${path}`)).json()) as { data: T; error?: string };
  if (body.error) throw new Error(body.error);
  return body.data;
}

async function query(expression: string): Promise<readonly Sample[]> {
  const expanded = expression
    .replaceAll("$__rate_interval", "5m")
    .replaceAll("$namespace", "default")
    .replaceAll("$fleet", "arena");
  const { result } = await api<{ result: Sample[] }>(`query?query=${encodeURIComponent(expanded)}`);
  return result.filter(({ value }) => Number.isFinite(Number(value[1])));
}

/** Includes alerts whose condition holds but whose `for` period has not passed. */
const activeAlerts = async () => (await query("ALERTS")).map(({ metric }) => metric.alertname);
const untilActive = (...names: string[]) =>
  retry(async () => expect(await activeAlerts()).toEqual(expect.arrayContaining(names)), 60_000);

const THREE_SERVERS = { type: "Buffer", buffer: { bufferSize: 1, minReplicas: 3, maxReplicas: 3 } };

beforeAll(async () => {
  await cluster.reset();
  await cluster.install("agones.ping.install=false");
  const config = parse(readFileSync("deploy/prometheus.yaml", "utf8"));
  config.scrape_configs[0].kubernetes_sd_configs[0].kubeconfig_file = cluster.sandbox.path("kubeconfig");
  const folder = mkdtempSync(cluster.sandbox.path("prometheus-"));
  writeFileSync(
    join(folder, "prometheus.yml"),
    stringify({ ...config, global: { scrape_interval: "2s", evaluation_interval: "2s" }, rule_files: [ALERTS] }),
  );
  prometheus = new Child("prometheus", tool("prometheus"), [`--web.listen-address=${ADDRESS}`], folder);
  await retry(async () => expect(await query("up == 1")).toHaveLength(3));
  await startMatch(cluster, "arena", 3);
});
afterAll(async () => {
  await prometheus?.stop();
  await cluster.reset();
});

test("a healthy installation raises no alert", async () => {
  await retry(async () => {
    expect(await query('agones_fleets_replicas_count{type="allocated"} == 1')).toHaveLength(1);
    expect(await activeAlerts()).toEqual([]);
  }, 60_000);
});

// It comes before the tests whose refusals raise StadionAllocationsFailing for five minutes.
test("a world raises no critical alert, even while another fleet refuses players", async () => {
  await cluster.apply(fleet("world", 1));
  await untilReady(cluster, "world", 1);
  const join = () => apiAllocator(cluster)("world", { exclusiveKey: "main" });
  await retry(join);
  await startMatch(cluster, "full");
  const exhausted = async () => (await query('ALERTS{alertname="StadionFleetExhausted"}')).map(({ metric }) => metric);
  await retry(async () => {
    await join();
    expect(await query('agones_fleets_replicas_count{name=~"world|full",type="allocated"} == 1')).toHaveLength(2);
    expect(await query('ALERTS{severity="critical"}')).toEqual([]);
  }, 120_000);
  await retry(async () => {
    await join();
    await expect(apiAllocator(cluster)("full")).rejects.toThrow("UnAllocated");
    expect(await exhausted()).toMatchObject([{ name: "full" }]);
  }, 60_000);
  await cluster.kubectl("delete", "fleet/world", "fleet/full");
});

test("every dashboard query returns data", async () => {
  await cluster.apply(autoscaler("arena", THREE_SERVERS));
  const matchmaker = new Matchmaker(cluster, "arena", [apiAllocator(cluster), await mtlsAllocator(cluster)]);
  await matchmaker.progress(3).finally(() => matchmaker.stop());
  for (const expression of DASHBOARDS.flatMap(({ panels }) =>
    panels.flatMap(({ queries }) => Object.values(queries)),
  )) {
    await retry(async () => expect(await query(expression), expression).not.toEqual([]), 30_000);
  }
});

test("the dashboards' variables find the fleet", async () => {
  for (const expression of DASHBOARDS.flatMap(({ variables = {} }) => Object.values(variables))) {
    const [, series = "", label = ""] = /^label_values\((.*), (\w+)\)$/.exec(expression) ?? [];
    expect(["default", "arena"]).toContain((await query(series))[0]?.metric[label]);
  }
});

test("the panel and the guide give the cores that a fleet's Pods request, in matches and idle", async () => {
  await cluster.apply(fleet("costly", 2));
  await untilReady(cluster, "costly", 2);
  await retry(() => apiAllocator(cluster)("costly"));
  expect(await cluster.kubectl("get", "pods", "--selector=stadion.dev/fleet=costly", "--output=name")).toMatch(
    /^(pod\/costly.*\n){2}$/,
  );
  // The example game's 20m, and the sidecar's 10m.
  const cores = 0.03;
  const costOf = async (expression: string, type?: string): Promise<number> => {
    const samples = await query(expression);
    return Number(samples.find(({ metric }) => metric.fleet_name === "costly" && metric.type === type)?.value[1]);
  };
  const { queries = {} } = DASHBOARDS[0]?.panels.find(({ title }) => title.startsWith("Core-hours")) ?? {};
  const [guide = ""] = blocksOf(readFileSync("docs/guides/monitoring.md", "utf8"), "promql");
  // Twelve steps stand for an hour.
  const hour = guide.replace("[30d:5m]", "[24s:2s]").replace("[5m]", "[10s]");
  expect(await query(guide)).toBeInstanceOf(Array);
  await retry(async () => {
    for (const each of Object.values(queries))
      expect(await costOf(each.replace("$__rate_interval", "10s").replace("$fleet", ".*"))).toBeCloseTo(cores, 3);
    for (const type of ["Allocated", "Ready"]) expect(await costOf(hour, type)).toBeCloseTo(cores, 3);
  }, 90_000);
  expect(await costOf("stadion_fleet_server_request_bytes")).toBe(64 * 2 ** 20);
  await cluster.kubectl("delete", "fleet/costly");
});

test("an exhausted fleet and a broken autoscaler raise alerts", async () => {
  await cluster.apply(autoscaler("missing", THREE_SERVERS));
  for (let left = 2; left > 0; left--) await retry(() => apiAllocator(cluster)("arena"));
  await retry(async () => {
    await expect(apiAllocator(cluster)("arena")).rejects.toThrow("UnAllocated");
    expect(await activeAlerts()).toContain("StadionAllocationsFailing");
  }, 60_000);
  await untilActive("StadionFleetExhausted", "StadionAutoscalerAtMaximum", "StadionAutoscalerFailing");
});

test("a fleet with a Counter policy raises alerts only once it is full, and keeps its series when it is empty", async () => {
  const alerts = async () => (await query('ALERTS{name="hub"}')).map(({ metric }) => metric.alertname).sort();
  await startMatch(cluster, "hub", 1, { counters: { rooms: { capacity: 10 } } });
  await cluster.apply(
    autoscaler("hub", { type: "Counter", counter: { key: "rooms", bufferSize: 2, maxCapacity: 10 } }),
  );
  await retry(async () => {
    expect(await query('stadion_fleet_joinable_slots{name="hub"} == 10')).toHaveLength(1);
    expect(await query('agones_fleets_replicas_count{name="hub",type="ready"} == 0')).toHaveLength(1);
  });
  // Two more evaluations of the rules.
  await sleep(4000);
  await retry(async () => expect(await alerts()).toEqual([]));
  await apiAllocator(cluster)("hub", {
    selectors: [{ matchLabels: { "agones.dev/fleet": "hub" }, gameServerState: "Allocated" }],
    counters: { rooms: { action: "Increment", amount: 10 } },
  });
  await retry(async () => expect(await alerts()).toEqual(["StadionAutoscalerAtMaximum"]));
  await retry(async () => {
    await expect(apiAllocator(cluster)("hub")).rejects.toThrow("UnAllocated");
    expect(await alerts()).toEqual(["StadionAutoscalerAtMaximum", "StadionFleetExhausted"]);
  });

  await cluster.kubectl("delete", "fleetautoscaler/hub");
  await cluster.kubectl("scale", "fleet/hub", "--replicas=0");
  await cluster.kubectl("delete", "gameservers", "--selector=agones.dev/fleet=hub");
  await sleep(8000);
  expect(await query('agones_gameservers_count{fleet_name="hub",type="Allocated"} == 0')).toHaveLength(1);
});

test("every alert rule evaluates, and uses only metrics and labels that exist", async () => {
  const optional = ["stadion.nodeSdkServer.enabled=true", "stadion.allocator.tokens.enabled=true"];
  await cluster.install("agones.ping.install=false", "agones.featureGates=ProcessorAllocator=true", ...optional);
  const token = `--kubeconfig ${cluster.sandbox.path("kubeconfig")} token create soon -n default --expires 1h`;
  expect(await startCommand(token).ended).toMatchObject({ code: 0 });
  const connectionInfo = { clusterName: "far", namespace: "default", allocationEndpoints: ["127.0.0.1:1"] };
  await cluster.apply({
    apiVersion: "multicluster.agones.dev/v1",
    kind: "GameServerAllocationPolicy",
    metadata: { name: "far" },
    spec: { priority: 1, weight: 1, connectionInfo },
  });
  await cluster.apply(
    autoscaler("hub", { type: "Counter", counter: { key: "rooms", bufferSize: 2, maxCapacity: 10 } }),
  );
  const { gameServerName } = await startMatch(cluster, "crashes");
  cluster.killContainer(await cluster.client.get(PODS, "default", gameServerName));

  const { groups } = await api<{ groups: { rules: { health: string; query: string }[] }[] }>("rules");
  const rules = groups.flatMap((group) => group.rules);
  expect(new Set(rules.map(({ health }) => health))).toEqual(new Set(["ok"]));
  const selectors = rules.flatMap(({ query }) => query.match(/\b(up|(agones|stadion)_\w+)\b(\{.*?\})?/g) ?? []);
  // A value such as phase="Aborted" exists only on a bad day. A target's labels always do.
  const wanted = new Set(
    selectors.map((each) => (/^up/.test(each) ? each : each.replace(/(=~?|![=~])".*?"/g, '!=""'))),
  );
  wanted.delete("stadion_local_cluster");
  await retry(async () => {
    for (const each of wanted) if ((await query(each)).length > 0) wanted.delete(each);
    expect([...wanted]).toEqual([]);
  }, 90_000);
  await untilActive("StadionCredentialsExpiring", "StadionClusterDown");
  await cluster.install("agones.ping.install=false");
});

test("a dead allocator raises an alert, which ends when the allocator is disabled", async () => {
  await cluster.kubectl("scale", "deployment", "agones-allocator", `--namespace=${SYSTEM}`, "--replicas=0");
  await untilActive("StadionAllocatorDown");
  expect(await activeAlerts()).not.toContain("StadionProcessorDown");
  await cluster.install("agones.ping.install=false", "agones.allocator.install=false");
  await retry(async () => {
    expect(await query('up{stadion_dev_expects_allocator="false"} == 1')).toHaveLength(1);
    expect(await activeAlerts()).not.toContain("StadionAllocatorDown");
  }, 60_000);
});

test("missing components raise alerts", async () => {
  await cluster.kubectl(
    "scale",
    "deployment",
    "agones-controller",
    "agones-extensions",
    `--namespace=${SYSTEM}`,
    "--replicas=0",
  );
  await untilActive("StadionNoActiveController", "StadionExtensionsDown");
});
