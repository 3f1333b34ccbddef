import { cpSync, readFileSync } from "node:fs";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import type { JsonObject } from "#api/meta/json.ts";
import { checkChartValues } from "#cli/migrate/chart-values/check.ts";
import { SAMPLED_RELEASES, unpackSample } from "#tests/system/stored-data/samples.ts";
import { CHART } from "../../../tools/chart/files.ts";
import { tool } from "../../../tools/kubernetes-tools.ts";
import { run } from "../pod-cluster/commands.ts";
import { render } from "./render.ts";

/** The error must name the path of the first setting in each row. */
const INVALID = [
  "agones.controller.replicas=two",
  "agones.controller.pdb.minAvailable=null",
  "agones.controller.logLevel=loud",
  "agones.controller.resources.limits.memory=1GB",
  "agones.controller.tlsCert=-----BEGIN CERTIFICATE-----,agones.controller.generateTLS=false",
  "agones.extensions.webhooks.port=8080",
  "agones.allocator.remoteAllocationTimeout=10",
  "agones.allocator.service.loadBalancerIP=example.com",
  "agones.allocator.service.http.targetPort=8080,agones.allocator.service.grpc.enabled=false",
  "agones.allocator.service.grpc.port=443,agones.allocator.service.grpc.targetPort=9443",
  "stadion.allocator.tokens.enabled=true,agones.allocator.disableTLS=true",
  "agones.ping.udp.serviceType=Public",
  "agones.image.sdk.cpuRequest=lots",
  "agones.image.sdk.cpuLimit=0.02",
  "agones.image.sdk.memoryLimit=32M",
  "agones.image.sdk.memoryLimit=1G,agones.image.sdk.memoryRequest=1Gi",
  "agones.image.registry=https://registry.example.com",
  "agones.image.registry=us-docker.pkg.dev/agones-images/release",
  "agones.featureGates=Teleport=true",
  "agones.featureGates=PlayerTracking=yes",
  "agones.priorityClassName=",
  "gameservers.maxPort=70000",
  "gameservers.minPort=9000",
  "gameservers.namespaces={Games}",
  "gameservers.additionalPortRanges.voice={8000,8100}",
  "gameservers.additionalPortRanges.voice={9100,9000}",
  "stadion.certificates.provider=vault",
  "stadion.flowControl.enabled=maybe",
  "stadion.flowControl.waitingAllocations=0",
  "stadion.flowControl.waitingAllocations=many",
  "stadion.flowControl.allocationShares=0",
  "stadion.nodeSdkServer.enable=true",
  "stadion.nodeSdkServer.updateStrategy.type=Recreate",
  "stadion.nodeSdkServer.maxConnections=null",
  "gameservers.selectableFields={.status.state},stadion.nodeSdkServer.enabled=true",
  "gameservers.additionalPortRanges.default={9000,9100}",
  "agones.controller.replicas=-1",
  "agones.metrics=null",
];

/** The values that `--set` would produce. */
function valuesOf(settings: string): JsonObject {
  const values = {};
  for (const [, path = "", text = ""] of settings.matchAll(/([\w.]+)=(\{.*?\}|[^,]*)/g)) {
    const keys = path.split(".");
    let parent: Record<string, unknown> = values;
    for (const key of keys.slice(0, -1)) {
      parent[key] ??= {};
      parent = parent[key] as typeof parent;
    }
    const typed = /^(-?\d+|true|false|null|\{.*\})$/.test(text);
    parent[keys.at(-1) ?? ""] = typed ? parse(text.replace(/^\{(.*)\}$/, "[$1]")) : text;
  }
  return values;
}

function emptyPaths(values: object, prefix = ""): string[] {
  return Object.entries(values).flatMap(([key, value]) => {
    if (["{}", "[]", '""'].includes(JSON.stringify(value))) return [prefix + key];
    return typeof value === "object" ? emptyPaths(value, `${prefix}${key}.`) : [];
  });
}

describe.each(["helm3", "helm"])("%s", (helm) => {
  test("lints the chart", async () => {
    expect(await run([tool(helm), "lint", "--strict", CHART])).toContain("0 chart(s) failed");
  });

  test("renders the same objects when values with an empty default are set to null", async () => {
    const defaults = parse(readFileSync(join(CHART, "values.yaml"), "utf8"), { merge: true });
    expect(
      await render(
        emptyPaths(defaults).map((path) => `${path}=null`),
        helm,
      ),
    ).toEqual(await render([], helm));
  });

  test("accepts sidecar limits that equal the requests in other units", async () => {
    const settings = ["cpuRequest=30m", "cpuLimit=0.03", "memoryRequest=33554432", "memoryLimit=32Mi"];
    const objects = await render(
      settings.map((setting) => `agones.image.sdk.${setting}`),
      helm,
    );
    expect(objects).toHaveProperty(["Deployment/agones-controller"]);
  });

  test.each(INVALID)("rejects %s with its path", async (setting) => {
    const keys = setting.slice(0, setting.indexOf("=")).split(".");
    // Helm 4 separates keys with slashes. Both versions name an unknown or missing key after the path of its parent.
    await expect(render([setting], helm)).rejects.toThrow(
      new RegExp(`${keys.slice(0, -1).join("[./]")}.*${keys.at(-1)}`),
    );
  });
});

test.each(INVALID)("checkChartValues also refuses %s", (setting) => {
  const refused = checkChartValues(valuesOf(setting)).filter(({ verdict }) => verdict === "refused");
  expect(refused.map(({ path }) => path.replace(/\.\d+$/, ""))).toEqual([setting.slice(0, setting.indexOf("="))]);
});

test.for(SAMPLED_RELEASES)("renders with the values of %s, as `helm upgrade --reuse-values` does", async (version) => {
  await using chart = await mkdtempDisposable(join(tmpdir(), "stadion-chart-"));
  cpSync(CHART, chart.path, { recursive: true });
  unpackSample(version, chart.path, "values.yaml");
  const flags = ["--is-upgrade", "--set=agones.crds.install=false,stadion.certificates.provider=job"];
  expect(await run([tool("helm"), "template", "games", chart.path, ...flags])).toContain("name: agones-controller");
});

test("the chart and checkChartValues refuse an affinity together with dedicated nodes", async () => {
  const settings = "agones.ping.affinity.nodeAffinity=x,agones.requireDedicatedNodes=true";
  const [{ path, message } = {}] = checkChartValues(valuesOf(settings));
  await expect(render([settings])).rejects.toThrow(`${path}: ${message}`);
});
