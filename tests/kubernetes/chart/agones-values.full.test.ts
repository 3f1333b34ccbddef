import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { parse } from "yaml";
import { checkChartValues } from "#cli/migrate/chart-values/check.ts";
import { render, template } from "./render.ts";

/** Values that the Agones chart accepts, the keys that get a warning, and settings that must render the same objects. */
const CASES: readonly (readonly [title: string, values: string, warned: readonly string[], same?: string])[] = [
  ["no values", "{}", []],
  ["a key that Agones never read", "gameservers: {tolerations: [{operator: Exists}]}", ["gameservers.tolerations"]],
  ["keys at the wrong level", "{controller: {numWorkers: 5}, x-shared: {a: 1}}", ["controller"]],
  [
    "unknown keys in objects that are copied into manifests",
    `agones:
      controller: {hostNetwork: true, healthCheck: {path: /live}, resources: {cpu: 1}}
      serviceaccount: {controller: {namespace: other}}
      allocator: {service: {http: {protocol: UDP}}, clientCAs: {matchmaker: text}}`,
    [
      "agones.controller.hostNetwork",
      "agones.controller.healthCheck.path",
      "agones.controller.resources.cpu",
      "agones.serviceaccount.controller.namespace",
      "agones.allocator.service.http.protocol",
      "agones.allocator.clientCAs.matchmaker",
    ],
  ],
  ["a key with = and a line break", 'agones: {"featureGates=A\\nkind: B": true}', ["agones.featureGates=A?kind"]],
  [
    "values that only Agones uses",
    "agones: {crds: {includeKubernetesPatchKeys: true}, controller: {persistentLogs: false}, old: null}",
    ["agones.crds.includeKubernetesPatchKeys"],
  ],
  [
    "gates of older releases",
    "agones: {featureGates: SafeToEvict=true&PlayerTracking=true&StateAllocationFilter=true}",
    ["agones.featureGates", "agones.featureGates"],
    "agones.featureGates=PlayerTracking=true",
  ],
  [
    "a gate that Agones no longer turns off",
    "agones: {featureGates: CountsAndLists=false}",
    ["agones.featureGates"],
    "agones.featureGates=CountsAndLists=false",
  ],
  [
    "a mirror of Agones' images",
    "agones: {image: {registry: a.test/mirror, tag: 1.50.0, controller: {name: agones-controller}, sdk: {name: agones-sdk, tag: 1.49.0}}}",
    ["agones.image.tag", "agones.image.controller.name", "agones.image.sdk.name", "agones.image.sdk.tag"],
    "agones.image.registry=a.test/mirror",
  ],
  [
    "a tag that may be either project's",
    "agones: {image: {tag: 1.50.0}}",
    ["agones.image.tag"],
    "agones.image.tag=1.50.0",
  ],
  [
    "an allocator without listeners",
    "agones: {allocator: {service: {http: {enabled: false}, grpc: {enabled: false}}}}",
    ["agones.allocator.service"],
    "agones.allocator.install=false",
  ],
  [
    "null values",
    "agones: {controller: {numWorkers: null}, metrics: {prometheusServiceDiscovery: null}, ping: {udp: null}}",
    [],
    "agones.metrics.prometheusServiceDiscovery=false,agones.ping.udp.expose=false",
  ],
  [
    "null replicas",
    `agones:
      controller: {replicas: null}
      extensions: {replicas: null}
      allocator: {replicas: null, processor: {replicas: null}}
      ping: {replicas: null}`,
    ["controller", "extensions", "allocator", "allocator.processor", "ping"].map((path) => `agones.${path}.replicas`),
  ],
  [
    "no controller and no extensions",
    "agones: {controller: {replicas: 0}, extensions: {replicas: 0}}",
    ["agones.controller.replicas", "agones.extensions.replicas"],
    "agones.controller.replicas=0,agones.extensions.replicas=0",
  ],
];

const folder = mkdtempSync(join(tmpdir(), "stadion-values-"));
afterAll(() => rmSync(folder, { recursive: true }));

const EXTRA_OBJECTS = `agones:
  extraObjects:
    - {apiVersion: v1, kind: ConfigMap, metadata: {name: "{{ .Release.Name }}-object"}, data: {port: "7000"}}
    - |
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: {{ include "agones.fullname" . }}-string}
      data: {app: {{ include "agones.name" . }}, port: {{ quote .Values.gameservers.maxPort }}}`;

describe.each(["helm3", "helm"])("%s", (helm) => {
  test("renders extra objects as templates", async () => {
    const file = join(folder, "values.yaml");
    writeFileSync(file, EXTRA_OBJECTS);
    expect(await render([], helm, [`--values=${file}`])).toMatchObject({
      "ConfigMap/games-object": { data: { port: "7000" } },
      "ConfigMap/games-agones-string": { data: { app: "agones", port: "8000" } },
    });
    expect(checkChartValues(parse(EXTRA_OBJECTS))).toEqual([]);
  });

  test("takes extra objects as a map too", async () => {
    const file = join(folder, "values.yaml");
    const values = "agones: {extraObjects: {first: {apiVersion: v1, kind: ConfigMap, metadata: {name: first}}}}";
    writeFileSync(file, values);
    expect(await render([], helm, [`--values=${file}`])).toHaveProperty(["ConfigMap/first"]);
    expect(checkChartValues(parse(values))).toEqual([]);
  });

  test.for(CASES)("accepts %s", async ([, values, warned, same]) => {
    const file = join(folder, "values.yaml");
    writeFileSync(file, values);
    const flags = [`--values=${file}`];

    const warnings = [...(await template([], helm, flags)).matchAll(/^# WARNING: (.*)/gm)].map(([, text = ""]) => text);
    expect(warnings.map((text) => text.split(": ")[0]).sort()).toEqual(warned.toSorted());
    expect(await render([], helm, flags)).toEqual(await render(same ? [same] : [], helm));

    const predicted = checkChartValues(parse(values)).map(({ path, verdict, message }) =>
      `${verdict} ${path}: ${message}`.replace("\n", "?"),
    );
    expect(predicted.sort()).toEqual(warnings.map((text) => `warning ${text}`).sort());
  });
});
