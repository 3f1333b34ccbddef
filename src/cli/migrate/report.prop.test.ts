import * as fc from "fast-check";
import { expect, test } from "vitest";
import { isJsonObject, type JsonObject, type JsonValue } from "#api/meta/json.ts";
import { StadionError } from "#operations/errors.ts";
import chart from "./chart-values/chart.generated.json" with { type: "json" };
/** From Helm's `genSelfSignedCert`, `genCA` and `genSignedCert`, with the empty names that Agones' chart gives them. */
import generated from "./testing/helm-certificates.json" with { type: "json" };
import { type Cluster, check, deployment, image, named, release, SYSTEM } from "./testing/installation.ts";

const env = [
  { name: "SIDECAR_CPU_REQUEST", value: "30m" },
  { name: "SIDECAR_MEMORY_LIMIT", value: "0" },
  { name: "SDK_SERVICE_ACCOUNT", value: "agones-sdk" },
  { name: "POD_NAME", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
];
const component = (name: string, first: readonly object[] = []) => ({
  ...deployment(name, {}, { labels: { chart: "agones-1.57.0", release: "games" } }),
  spec: {
    replicas: 2,
    template: {
      spec: {
        containers: [
          ...first,
          { name: `agones-${name}`, image: "agones/all:1", env, resources: { limits: { cpu: "2" } } },
        ],
        volumes: [{ name: "certs", secret: { secretName: "games-cert" } }],
      },
    },
  },
});
const secret = (name: string, data: object) => ({ metadata: named(name, SYSTEM), data });
const schedule = { activePeriod: { timezone: "UTC" }, policy: { type: "Buffer" } };
const os = { key: "kubernetes.io/os", operator: "In", values: ["linux"] };
const pod = {
  nodeSelector: { pool: "games" },
  affinity: {
    nodeAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchExpressions: [os] }] },
    },
  },
};

/** A default Helm installation with one object of every kind that the checks read. */
const INSTALLATION = {
  apiservices: [{ metadata: { name: "v1.allocation.agones.dev" }, spec: { service: { namespace: SYSTEM } } }],
  deployments: ["controller", "extensions", "allocator"].map((name) => component(name)),
  secrets: [
    release({ agones: { image } }),
    secret("allocator-client-ca", { "default.crt": btoa(generated.client), "ca.crt": btoa(generated.ca) }),
    secret("allocator-tls", { "tls.crt": btoa(generated.server) }),
    secret("games-cert", { "server.crt": btoa(generated.server) }),
  ],
  fleets: [{ metadata: named("arena"), spec: { template: { spec: { template: { spec: pod } } } } }],
  gameservers: [
    { metadata: named("a", "default", { labels: { "agones.dev/fleet": "arena" } }), status: { nodeName: "n" } },
  ],
  nodes: [{ metadata: { name: "windows", labels: { "kubernetes.io/os": "windows" } } }],
  fleetautoscalers: [{ metadata: named("arena"), spec: { fleetName: "arena", policy: { chain: [{ schedule }] } } }],
  gameserverallocationpolicies: [
    { metadata: named("eu"), spec: { connectionInfo: { secretName: "eu", allocationEndpoints: ["eu.example.com"] } } },
  ],
  clusterroles: [{ metadata: { name: "agones-sdk" }, rules: [{ resources: ["gameservers"], verbs: ["patch"] }] }],
};

type Path = readonly string[];
type Change = readonly [Path, JsonValue | undefined];

const pathsIn = (value: unknown, at: Path = []): Path[] =>
  typeof value === "object" && value !== null
    ? Object.entries(value).flatMap(([key, member]) => [[...at, key], ...pathsIn(member, [...at, key])])
    : [];

function changed<T>(original: T, changes: readonly Change[]): T {
  const copy = JSON.parse(JSON.stringify(original));
  for (const [path, value] of changes) {
    const parent = path.slice(0, -1).reduce((each, key) => each?.[key], copy);
    if (isJsonObject(parent) || Array.isArray(parent))
      Object.assign(parent, { [path.at(-1) ?? ""]: structuredClone(value) });
  }
  return JSON.parse(JSON.stringify(copy));
}

const odd = fc.constantFrom<JsonValue | undefined>(
  ...[undefined, null, true, 0, -1, 1.5, 1e21, [], [null], [[]], {}, { toString: 1 }],
  ...["", "0", "x", "1e999", "1.2.3Gi", "%", "constructor"],
);
const changesOf = (paths: readonly Path[], value: fc.Arbitrary<JsonValue | undefined>) =>
  fc.array(fc.tuple(fc.constantFrom(...paths), value), { minLength: 1, maxLength: 3 });

/** The API server guarantees `metadata` itself. */
const FIELDS = pathsIn(INSTALLATION).filter((path) => path.length > 3 || (path.length === 3 && path[2] !== "metadata"));

/** The reasons why checks failed. A change can also hide Agones, which is refused. */
async function failures(cluster: Cluster, values?: JsonObject): Promise<string[]> {
  try {
    const { checks } = await check(cluster, values);
    expect(checks).toHaveLength(11);
    return checks.flatMap(({ notChecked }) => notChecked).filter((reason) => !reason.includes("--values"));
  } catch (error) {
    if (error instanceof StadionError) return [];
    throw error;
  }
}

test("a default Helm installation, whose certificates have empty names, is checked in full", async () => {
  expect(await check(INSTALLATION)).toMatchObject({
    result: "ready",
    found: ["certificates warning NoCaKey Secret agones-system/allocator-tls, tls.crt"],
  });
});

test("Agones' container is found behind an injected one", async () => {
  const deployments = [component("controller", [{ name: "proxy", image: `${image.registry}/proxy` }])];
  expect(await check({ deployments })).toMatchObject({ result: "ready", found: [] });
});

test("a check that fails is incomplete and keeps its findings, and the others still run", async () => {
  const broken = secret("allocator-client-ca", { "a.crt": 1 });
  const clusterroles = [
    { metadata: { name: "agones-sdk" }, rules: [{ resources: ["gameservers"], verbs: ["update"] }] },
  ];
  const report = await check({ secrets: [broken, ...INSTALLATION.secrets], clusterroles });
  expect(report).toMatchObject({
    result: "incomplete",
    found: [expect.stringContaining("NoCaKey"), expect.stringContaining("SidecarUpdateVerb")],
  });
  expect(report.notChecked).toEqual({ certificates: expect.stringMatching(/^internal error .* a bug in Stadion/) });
});

test("no check fails because a field is missing or null", { tags: "slow" }, async () => {
  const fields = FIELDS.filter((path) => !/^\d+$/.test(path.at(-1) ?? "") && path.at(-1) !== "name");
  for (const path of fields)
    for (const value of [undefined, null])
      expect([path, await failures(changed(INSTALLATION, [[path, value]]))]).toEqual([path, []]);
});

test("there is a report whatever the objects hold", { tags: "slow" }, () =>
  fc.assert(
    fc.property(changesOf(FIELDS, odd), async (changes) => {
      for (const reason of await failures(changed(INSTALLATION, changes))) expect(reason).toContain("a bug in Stadion");
    }),
    { numRuns: 50 },
  ),
);

test("no check fails whatever the values hold", { tags: "slow" }, () =>
  fc.assert(
    fc.property(changesOf(pathsIn(chart.defaults), odd), async (changes) => {
      expect(await failures(INSTALLATION, changed(chart.defaults, changes))).toEqual([]);
    }),
    { numRuns: 50 },
  ),
);
