import { describe, expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { AdmissionOperation, AdmissionRequest, AdmissionResponse } from "#api/meta/admission.ts";
import { isJsonObject, type JsonObject, type JsonValue, parseJson } from "#api/meta/json.ts";
import { applyJsonPatch } from "#api/meta/patch/json-patch.ts";
import { agonesAdmission } from "./admission.ts";

const plugin = agonesAdmission({ gates: featureGates(), version: "1.2.3" });
const plurals: Readonly<Record<string, string>> = {
  GameServer: "gameservers",
  GameServerSet: "gameserversets",
  Fleet: "fleets",
};

function request(
  object: JsonObject | null,
  operation: AdmissionOperation = "CREATE",
  oldObject: JsonObject | null = null,
): AdmissionRequest {
  const kind = String(object?.kind ?? oldObject?.kind);
  const metadata = object?.metadata;
  return {
    uid: "r-1",
    kind: { group: "agones.dev", version: "v1", kind },
    resource: { group: "agones.dev", version: "v1", resource: plurals[kind] ?? "others" },
    name: isJsonObject(metadata) ? String(metadata.name ?? "") : "",
    namespace: "games",
    operation,
    userInfo: { username: "ann", groups: [] },
    object,
    oldObject,
  };
}

const object = (kind: string, spec: JsonValue, metadata: JsonObject = { name: "duel" }): JsonObject => ({
  apiVersion: "agones.dev/v1",
  kind,
  metadata,
  spec,
});
describe("field tracking", () => {
  const owner = { apiVersion: "agones.dev/v1", kind: "GameServerSet", name: "duel", uid: "1", controller: true };
  const updated = [{ manager: "stadion", operation: "Update" }];
  const keeps = async (metadata: JsonObject, admission = plugin, operation: AdmissionOperation = "CREATE") => {
    const set = object(
      "GameServerSet",
      { replicas: 1, template: { spec: { template: pod() } } },
      { name: "duel", ...metadata },
    );
    const { patch = [] } = (await admission.mutate?.admit(request(set, operation))) ?? {};
    return "managedFields" in ((applyJsonPatch(set, patch) as JsonObject).metadata as JsonObject);
  };
  const own = { ownerReferences: [owner], managedFields: updated };

  test("ends for a new object that one of Stadion's kinds controls", async () => {
    expect(await keeps(own)).toBe(false);
  });

  test.each([
    ["has no owner", { managedFields: updated }],
    ["has another controller", { ...own, ownerReferences: [{ ...owner, apiVersion: "example.dev/v1" }] }],
    ["is not controlled by its owner", { ...own, ownerReferences: [{ ...owner, controller: false }] }],
    ["was applied", { ...own, managedFields: [{ manager: "operator", operation: "Apply" }] }],
  ])("goes on for an object that %s", async (_, metadata) => {
    expect(await keeps(metadata)).toBe(true);
  });

  test("goes on in an update, and when clearing is off", async () => {
    expect(await keeps(own, plugin, "UPDATE")).toBe(true);
    expect(await keeps(own, agonesAdmission({ gates: featureGates(), version: "1", clearManagedFields: false }))).toBe(
      true,
    );
  });
});

const container = { name: "duel", image: "registry.example.net/duel:3" };
const pod = (more: JsonObject = {}): JsonObject => ({ spec: { containers: [{ ...container, ...more }] } });
const gameServer = (spec: JsonObject = {}, metadata?: JsonObject) =>
  object("GameServer", { template: pod(), ...spec }, metadata);
const fleet = (spec: JsonObject = {}, template: JsonObject = pod()) =>
  object("Fleet", { template: { spec: { template } }, ...spec });
const set = (spec: JsonObject = {}, template: JsonObject = pod()) =>
  object("GameServerSet", { replicas: 1, template: { spec: { template } }, ...spec });
const strategy = { type: "RollingUpdate", rollingUpdate: { maxSurge: "25%", maxUnavailable: "25%" } };

const mutated = async (asked: AdmissionRequest): Promise<JsonObject> => {
  const answer = (await plugin.mutate!.admit(asked)) as AdmissionResponse;
  expect(answer.allowed).toBe(true);
  return applyJsonPatch(asked.object, answer.patch ?? []) as JsonObject;
};
const checked = async (asked: AdmissionRequest) => (await plugin.validate!.admit(asked)) as AdmissionResponse;
const at = (value: JsonValue, ...path: (string | number)[]): JsonValue =>
  path.reduce((inner, step) => (inner as Record<string | number, JsonValue>)[step] ?? null, value);

describe("the plugin", () => {
  test("always handles creates of all kinds, and updates of all but GameServers", () => {
    const [group, both] = ["agones.dev", ["CREATE", "UPDATE"]];
    const rules = [
      { group, resource: "gameservers", operations: ["CREATE"] },
      { group, resource: "gameserversets", operations: both },
      { group, resource: "fleets", operations: both },
      { group: "autoscaling.agones.dev", resource: "fleetautoscalers", operations: both },
    ];
    expect(plugin.validate?.rules).toEqual(rules);
    expect(plugin.mutate?.rules.filter(({ condition }) => !condition)).toEqual([
      ...rules,
      { group: "", resource: "pods", operations: ["CREATE"] },
    ]);
  });

  test("allows a request unchanged when it does not handle the group, kind or operation", async () => {
    for (const asked of [
      request(object("FleetAutoscaler", {})),
      { ...request(gameServer({ template: {} })), kind: { group: "other", version: "v1", kind: "GameServer" } },
      request(gameServer({ container: "nobody", template: {} }), "UPDATE"),
      request(null, "DELETE", gameServer()),
    ]) {
      expect(await checked(asked)).toEqual({ allowed: true });
      expect(await plugin.mutate!.admit(asked)).toEqual({ allowed: true });
    }
  });
});

describe("defaulting", () => {
  test("returns a minimal patch for a new GameServer", async () => {
    const written = gameServer({ ports: [{ containerPort: 7654 }] });
    const { patch = [] } = (await plugin.mutate!.admit(request(written))) as AdmissionResponse;
    expect(patch.map(({ op, path }) => `${op} ${path}`).toSorted()).toEqual([
      "add /metadata/annotations",
      "add /metadata/finalizers",
      "add /spec/container",
      "add /spec/eviction",
      "add /spec/health",
      "add /spec/scheduling",
      "add /spec/sdkServer",
      "add /status",
      "replace /spec/ports",
    ]);
    const completed = applyJsonPatch(written, patch);
    expect(at(completed, "status", "state")).toBe("PortAllocation");
    expect(at(completed, "metadata", "annotations")).toEqual({ "agones.dev/sdk-version": "1.2.3" });
  });

  test("is idempotent", async () => {
    for (const written of [gameServer(), fleet()]) {
      const once = await mutated(request(written));
      expect(await plugin.mutate!.admit(request(once))).toEqual({ allowed: true });
    }
  });

  test("sets a new Fleet's strategy but not its template", async () => {
    const completed = await mutated(request(fleet()));
    expect(at(completed, "spec", "strategy")).toEqual(strategy);
    expect(at(completed, "spec", "template")).toEqual({ spec: { template: pod() } });
  });

  test.each([
    ["helm", "old", strategy],
    ["kubectl", "old", strategy],
    [undefined, "new", strategy],
    ["kubectl-patch", "old", strategy],
    [undefined, "old", null],
  ])(
    "a strategy that the manager %s removes, with the %s manifest, becomes %j",
    async (fieldManager, manifest, expected) => {
      const stored = (spec: JsonObject, applied: string): JsonObject => ({
        ...fleet({ replicas: 1, ...spec }),
        metadata: { name: "duel", annotations: { "kubectl.kubernetes.io/last-applied-configuration": applied } },
        status: { replicas: 1 },
      });
      const update = request(stored({}, manifest), "UPDATE", stored({ strategy }, "old"));
      expect(at(await mutated({ ...update, options: { fieldManager } }), "spec", "strategy")).toEqual(expected);
    },
  );

  test("gives a replaced Fleet the spec of a new one", async () => {
    const sized = fleet({ replicas: 2 });
    const created = await mutated(request(sized));
    expect(await mutated(request(sized, "UPDATE", sized))).toEqual({ ...sized, spec: at(created, "spec") });
  });

  test.each([
    ["GameServer", (template: JsonObject) => gameServer({ template }), "CREATE"],
    ["GameServerSet", (template: JsonObject) => set({}, template), "CREATE"],
    ["GameServerSet", (template: JsonObject) => set({}, template), "UPDATE"],
    ["Fleet", (template: JsonObject) => fleet({}, template), "CREATE"],
    ["Fleet", (template: JsonObject) => fleet({}, template), "UPDATE"],
  ] as const)(
    "converts quantities in a %s to canonical strings that its schema accepts",
    async (_, make, operation) => {
      const made = (cpu: JsonValue, memory: JsonValue) => make(pod({ resources: { limits: { cpu, memory } } }));
      const before = made("1", "1Gi");
      const after = await mutated(request(made(1, "1024Mi"), operation, operation === "UPDATE" ? before : null));
      const template = at(after, "spec", "template");
      const podTemplate = _ === "GameServer" ? template : at(template, "spec", "template");
      expect(at(podTemplate, "spec", "containers", 0, "resources")).toEqual({ limits: { cpu: "1", memory: "1Gi" } });
    },
  );

  test.each([
    ["ports that are not a list", gameServer({ ports: "7000" })],
    ["a container that is null", gameServer({ template: { spec: { containers: [null] } } })],
    ["no spec", object("GameServer", undefined as never)],
    ["no template", object("GameServer", {})],
    ["labels that are not strings", gameServer({}, { name: "duel", labels: { a: 1 } })],
    ["a Fleet without a pod template", object("Fleet", { replicas: 1, template: { spec: {} } })],
    ["a Fleet without a spec", object("Fleet", undefined as never)],
  ])("returns no patch for %s, and leaves the error to the schema", async (_, written) => {
    expect(await plugin.mutate!.admit(request(written))).toEqual({ allowed: true });
  });

  test("keeps int64 exact", async () => {
    const written = parseJson(
      `{"kind":"GameServer","apiVersion":"agones.dev/v1","metadata":{"name":"duel"},"spec":{"template":{"spec":{"containers":[{"name":"duel"}]}},
        "counters":{"rooms":{"count":9223372036854775806,"capacity":9223372036854775807}}}}`,
    ) as JsonObject;
    const completed = await mutated(request(written));
    expect(at(completed, "status", "counters")).toEqual({
      rooms: { count: 9223372036854775806n, capacity: 9223372036854775807n },
    });
  });
});

describe("validation", () => {
  test("returns an Invalid status with all causes", async () => {
    const asked = await mutated(request(gameServer({ ports: [{ portPolicy: "Static" }, { hostPort: 7 }] })));
    const { allowed, status } = await checked(request(asked));
    expect(allowed).toBe(false);
    expect(status).toMatchObject({
      status: "Failure",
      reason: "Invalid",
      code: 422,
      details: { group: "agones.dev", kind: "GameServer", name: "duel" },
    });
    expect(status?.details?.causes?.map(({ reason, field }) => `${reason} ${field}`)).toEqual([
      "FieldValueRequired spec.ports[0].containerPort",
      "FieldValueRequired spec.ports[1].containerPort",
      "FieldValueForbidden spec.ports[1].hostPort",
    ]);
    expect(status?.message).toMatch(
      /^GameServer\.agones\.dev "duel" is invalid: \[spec\.ports\[0\]\.containerPort: Req/,
    );
  });

  test("reports the path of a template error, and validates a Fleet update like a create", async () => {
    const nameless = { spec: { containers: [container, { name: "tail" }] } };
    for (const asked of [
      request(set({}, nameless)),
      request(fleet({ strategy }, nameless)),
      request(fleet({ strategy }, nameless), "UPDATE", fleet()),
    ]) {
      const { status } = await checked(asked);
      expect(status?.details?.causes?.[0]?.field).toBe("spec.template.spec.container");
    }
    expect(await checked(request(fleet({ strategy }), "UPDATE", fleet()))).toEqual({ allowed: true });
  });

  test("rejects a set update only if the template changes semantically", async () => {
    const limits = (cpu: string) => pod({ resources: { limits: { cpu } } });
    const update = (from: string, to: string) =>
      checked(request(set({ replicas: 7 }, limits(to)), "UPDATE", set({}, limits(from))));
    expect(await update("1000m", "1")).toEqual({ allowed: true });
    const { status } = await update("1", "2");
    expect(status?.message).toMatch(/spec\.template: Invalid value: .*: GameServerSet template cannot be updated$/);
  });

  const unreadable = pod({ resources: { limits: { cpu: "lots" } } });
  test.each([
    ["spec", gameServer({ template: unreadable })],
    ["spec", gameServer({ template: unreadable }, { name: "duel", annotations: { "agones.dev/dev-address": "::1" } })],
    ["spec.template.spec", fleet({ strategy }, unreadable)],
    ["spec.template.spec", set({}, unreadable)],
  ])("reports the path of an invalid quantity in %s", async (path, object) => {
    const { status } = await checked(request(object));
    expect(status).toMatchObject({ reason: "Invalid", code: 422 });
    expect(status?.details?.causes).toContainEqual({
      field: `${path}.template.spec.containers[0].resources.limits[cpu]`,
      reason: "FieldValueInvalid",
      message: expect.stringMatching(/^Invalid value: "lots": quantities must match/),
    });
  });

  test("warns about a likely mistake instead of rejecting it, on the Fleet but not on its servers", async () => {
    const counters = { rooms: { count: 2, capacity: 1 } };
    const warningAt = (path: string) => ({
      allowed: true,
      warnings: [`${path}.counters[rooms].count: 2 exceeds the capacity of 1`],
    });
    const owned = { name: "duel", ownerReferences: [{ uid: "u", name: "s", kind: "GameServerSet", apiVersion: "v1" }] };
    expect(await checked(request(gameServer({ container: "duel", counters })))).toEqual(warningAt("spec"));
    expect(await checked(request(gameServer({ container: "duel", counters }, owned)))).toEqual({ allowed: true });
    const counting = fleet({ strategy, template: { spec: { counters, template: pod() } } });
    expect(await checked(request(counting))).toEqual(warningAt("spec.template.spec"));
  });

  test("reports an empty name for an object with generateName", async () => {
    const { status } = await checked(request(gameServer({ container: "nobody" }, { generateName: "duel-" })));
    expect(status?.message).toMatch(/^GameServer\.agones\.dev "" is invalid: /);
  });

  test("reports the missing fields of a Fleet without a spec", async () => {
    const { status } = await checked(request(object("Fleet", undefined as never)));
    expect(status?.details?.causes?.map(({ field }) => field)).toContain("spec.template.spec.container");
  });

  const tooLong = { health: { periodSeconds: 2147483648 } };
  const afterSchema = (kind: string) => `error unmarshalling ${kind} json after schema validation: `;
  test.each([
    ["GameServer", request(gameServer(tooLong)), afterSchema("GameServer")],
    ["Fleet", request(fleet({ template: { spec: { ...tooLong, template: pod() } } })), afterSchema("Fleet")],
    [
      "GameServerSet",
      request(set({ template: { spec: { ...tooLong, template: pod() } } })),
      afterSchema("GameServerSet"),
    ],
    [
      "new set",
      request(set({ replicas: 2147483648 }), "UPDATE", set()),
      "error unmarshalling new GameServerSet json: ",
    ],
    [
      "old set",
      request(set(), "UPDATE", set({ replicas: 2147483648 })),
      "error unmarshalling old GameServerSet json: ",
    ],
  ])("returns an internal error for a %s that cannot be decoded", async (_, asked, prefix) => {
    const { allowed, status } = await checked(asked);
    expect(allowed).toBe(false);
    expect(status).toMatchObject({
      status: "Failure",
      reason: "InternalError",
      details: { name: "duel", group: "agones.dev", kind: asked.kind.kind, causes: [{ reason: "InternalError" }] },
    });
    expect(status?.message?.startsWith(prefix)).toBe(true);
    expect(status?.details?.causes?.[0]?.message).toBe(status?.message);
  });
});

test.each([
  ["900", undefined],
  ["unlimited", undefined],
  ["5m", [expect.stringMatching(/cordon-grace-seconds\]: must be a whole number .* but is "5m"/)]],
])("a Fleet's cordon grace period of %s is allowed, with a warning if it is invalid", async (value, warnings) => {
  const metadata = { name: "duel", annotations: { "stadion.dev/cordon-grace-seconds": value } };
  expect(await checked(request({ ...fleet({ strategy }), metadata }))).toEqual({ allowed: true, warnings });
});
