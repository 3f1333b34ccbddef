/** Tests of typed updates and of deliberate removals, which run on the local API server and on Kubernetes. */
import { describe, expect, test } from "vitest";
import { GAMESERVER_STATES } from "#api/agones/gameserver/gameserver.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { applyMergePatch } from "#api/meta/patch/merge-patch.ts";
import type { Transport } from "#kube/transport/transport.ts";
import { annotated, throughGoTypes, withAgonesFields } from "./agones-types.ts";

type Stored = KubeObject & { readonly spec: JsonObject; readonly status?: JsonObject };

interface Sample {
  readonly kind: string;
  readonly spec: JsonObject;
  /** Merge patches that add and remove Stadion's fields. */
  readonly add: JsonObject;
  readonly remove?: JsonObject;
  readonly status: JsonObject;
  /** A change to one of Agones' fields. */
  readonly edit: JsonObject;
}

const game = {
  ports: [{ name: "play", containerPort: 7777 }],
  template: { spec: { containers: [{ name: "game", image: "game:1", command: ["/game"] }] } },
};
const standalone = { lifetime: { maxAllocatedSeconds: 60 }, launch: { when: "Allocated" } };
const template = { spec: { ...standalone, reuse: { maxMatches: 5 } } };
const conditions = [
  { type: "Available", status: "True", reason: "Test", message: "", lastTransitionTime: "2030-01-01T00:00:00Z" },
];

const server: Sample = {
  kind: "GameServer",
  spec: game,
  add: standalone,
  remove: { lifetime: null, launch: null },
  status: { state: "Ready" },
  edit: { health: { periodSeconds: 9 } },
};
const samples: readonly Sample[] = [
  server,
  {
    kind: "GameServerSet",
    spec: { replicas: 1, template: { spec: game } },
    add: { template },
    status: { replicas: 1, conditions, startProblems: [{ reason: "StartsFail", detail: "exit 1" }] },
    edit: { replicas: 0 },
  },
  {
    kind: "Fleet",
    spec: { replicas: 1, template: { spec: game } },
    add: { template, paused: true, minReadySeconds: 3, strategy: { canary: { steps: [{ weight: 5 }] } } },
    remove: {
      template: { spec: { ...server.remove, reuse: null } },
      paused: null,
      minReadySeconds: null,
      strategy: { canary: null },
    },
    status: { replicas: 1, conditions, rollout: { revision: 2, phase: "Paused" } },
    edit: { replicas: 0, template: { spec: server.edit } },
  },
  {
    kind: "FleetAutoscaler",
    spec: { fleetName: "arena", policy: { type: "Buffer", buffer: { bufferSize: 2, maxReplicas: 9 } } },
    add: { behavior: { scaleToZero: true } },
    remove: { behavior: null },
    status: { currentReplicas: 1, conditions, adaptiveBuffer: { size: 2, demandPerMinute: 1.5, burstiness: 1 } },
    edit: { policy: { buffer: { bufferSize: 3 } } },
  },
];

const merged = (object: Stored, patch: JsonObject) =>
  applyMergePatch(object as unknown as JsonObject, patch) as unknown as Stored;
const contentOf = ({ spec, status }: Stored) => ({ spec, status });
let names = 0;

/** The requests for one new object. */
function requestsFor({ transport, namespace }: Target, { kind, spec, add, status }: Sample) {
  const apiVersion = kind === "FleetAutoscaler" ? "autoscaling.agones.dev/v1" : "agones.dev/v1";
  const plain: Stored = { apiVersion, kind, metadata: { name: `typed-${++names}` }, spec };
  const full = merged(plain, { spec: add });
  const send = async (method: "PUT" | "PATCH", body: object, type: string, fieldManager?: string, subresource = "") =>
    (await transport.exchange({
      method,
      path: `/apis/${apiVersion}/namespaces/${namespace}/${kind.toLowerCase()}s/${plain.metadata.name}${subresource}`,
      query: fieldManager ? { fieldManager } : {},
      body: body as JsonObject,
      contentType: `application/${type}`,
    })) as unknown as Stored;
  const ofStatus = kind === "GameServer" ? "" : "/status";
  const apply = (object: Stored) => send("PATCH", object, "apply-patch+yaml", "gitops");
  return {
    plain,
    full,
    apply,
    put: (object: Stored, manager?: string) => send("PUT", object, "json", manager),
    putStatus: (object: Stored) => send("PUT", object, "json", undefined, ofStatus),
    patch: (patch: JsonObject, manager?: string) => send("PATCH", patch, "merge-patch+json", manager),
    /** Applies the manifest, and writes a status as a controller would. */
    create: (manifest = full) =>
      apply(manifest).then(() => send("PATCH", { status }, "merge-patch+json", "controller", ofStatus)),
  };
}

type Write = (requests: ReturnType<typeof requestsFor>, stored: Stored) => Promise<Stored>;

interface Target {
  readonly transport: Transport;
  readonly namespace: string;
}

export function testTypedUpdates(target: Target): void {
  describe.each(samples)("a typed update of a $kind", (sample) => {
    test.each<[string, (object: Stored) => Stored, string | undefined]>([
      ["Go's types", throughGoTypes, undefined],
      ["Go's types, with a field manager", throughGoTypes, "ingress"],
      ["types that add no empty values", withAgonesFields, undefined],
      ["such types and kubectl replace", withAgonesFields, "kubectl-replace"],
    ])("through %s changes only the annotation, each time", async (_, types, manager) => {
      const { create, put } = requestsFor(target, sample);
      const before = await create();
      const after = await put(annotated(types(await put(annotated(types(before)), manager)), "again"), manager);
      expect(contentOf(after)).toEqual(contentOf(before));
      expect(after.metadata).toMatchObject({
        generation: before.metadata.generation,
        annotations: { "example.com/seen": "again" },
      });
    });

    test("changes nothing before a controller has seen the object", async () => {
      const { apply, full, put } = requestsFor(target, sample);
      const before = await apply(full);
      expect(await put(throughGoTypes(before))).toEqual(before);
    });

    test("can change the spec", async () => {
      const { create, put } = requestsFor(target, sample);
      const [before, edit] = [await create(), { spec: sample.edit }];
      expect(await put(merged(throughGoTypes(before), edit))).toMatchObject(contentOf(merged(before, edit)));
    });

    test("can change the status", async () => {
      const { create, putStatus } = requestsFor(target, sample);
      const [field = ""] = Object.keys(sample.status);
      const [before, edit] = [await create(), { status: { [field]: sample === server ? "Shutdown" : 7 } }];
      expect(contentOf(await putStatus(merged(throughGoTypes(before), edit)))).toEqual(contentOf(merged(before, edit)));
    });

    test("leaves nothing for the next server-side apply to do", async () => {
      const { create, put, apply, full } = requestsFor(target, sample);
      const updated = await put(annotated(throughGoTypes(await create())));
      // Admission adds defaults to a new GameServer's ports, which an apply of the manifest would remove in any case.
      const again = await apply(sample === server ? merged(full, { spec: { ports: updated.spec.ports } }) : full);
      expect(again.metadata.resourceVersion).toBe(updated.metadata.resourceVersion);
    });
  });

  test.each(GAMESERVER_STATES)("a typed update keeps the fields of a server that is %s", async (state) => {
    const status = { state, ...(state === "Reserved" && { reservedUntil: "2030-01-01T00:00:00Z" }) };
    const { create, put } = requestsFor(target, { ...server, status });
    const before = await create();
    expect(contentOf(await put(throughGoTypes(before)))).toEqual(contentOf(before));
  });

  test.each([
    ["Ready", {}],
    ["Allocated", { match: "42" }],
  ])("a replace with the manifest keeps what it cannot know of a server that is %s", async (state, kept) => {
    const { create, plain, patch, put } = requestsFor(target, server);
    await create(plain);
    const { spec, status, metadata } = await patch({
      metadata: { labels: { match: "42", "agones.dev/sdk-map": "harbor" } },
      spec: { ports: [{ name: "play", containerPort: 7777, hostPort: 7001 }] },
      status: { state },
    });
    const manifest = merged(plain, { metadata: { resourceVersion: metadata.resourceVersion, labels: { team: "a" } } });
    const after = await put(manifest, "kubectl-replace");
    expect(after).toMatchObject({ spec, status, metadata: { finalizers: metadata.finalizers } });
    expect(after.metadata.labels).toEqual({ ...kept, team: "a", "agones.dev/sdk-map": "harbor" });
  });

  describe("a server whose only Stadion field is its lifetime", () => {
    const sample = { ...server, add: { lifetime: standalone.lifetime }, status: { state: "Ready", nodeName: "north" } };
    const removal = { spec: { lifetime: null } };
    const labelled = { ...removal, metadata: { labels: { overtime: "true" } } };
    const applied = { metadata: { annotations: { "kubectl.kubernetes.io/last-applied-configuration": "{}" } } };

    test.each<[string, Write]>([
      ["a patch that also sets a label", ({ patch }) => patch(labelled)],
      ["a patch that also sets the state", ({ patch }) => patch({ ...removal, status: { state: "Allocated" } })],
      ["an untyped update that also sets a label", ({ put }, stored) => put(merged(stored, labelled))],
      ["kubectl replace", ({ put }, stored) => put(merged(stored, { ...removal, ...applied }), "kubectl-replace")],
    ])("loses it through %s", async (_, write) => {
      const requests = requestsFor(target, sample);
      const stored = await requests.put(annotated(throughGoTypes(await requests.create())));
      expect(stored.spec).toMatchObject(sample.add);
      expect((await write(requests, stored)).spec.lifetime).toBeUndefined();
    });

    test("keeps it through types that lack a part of the status", async () => {
      const { create, put } = requestsFor(target, sample);
      const typed = merged(withAgonesFields(await create()), { status: { nodeName: null } });
      expect((await put(typed)).spec).toMatchObject(sample.add);
    });
  });

  test.each<[string, Write]>([
    ["change nothing", ({ put }, stored) => put(withAgonesFields(stored))],
    ["name a field manager", ({ put }, stored) => put(annotated(withAgonesFields(stored)), "director")],
    ["have no status", ({ put }, stored) => put(merged(withAgonesFields(stored), { status: null }))],
  ])("a server keeps launch through types that omit nulls and %s", async (_, write) => {
    const requests = requestsFor(target, server);
    expect((await write(requests, await requests.create())).spec).toMatchObject(standalone);
  });

  test.each(["kubectl", "kubectl-patch", "kubectl-edit", "kubectl-client-side-apply", "stadion"])(
    "a server loses launch, with its other Stadion fields, through %s",
    async (manager) => {
      const { create, put, patch } = requestsFor(target, server);
      await put(annotated(throughGoTypes(await create())));
      const after = await patch({ spec: server.remove, metadata: { labels: { plain: "true" } } }, manager);
      expect(Object.keys(after.spec).filter((field) => field in standalone)).toEqual([]);
    },
  );

  test("a typed update can add an empty selector, and remove it", async () => {
    const { create, full, put } = requestsFor(target, samples[2] as Sample);
    const withTerm = (fleet: Stored, more: JsonObject): Stored => {
      const podAntiAffinity = { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: "zone", ...more }] };
      return merged(fleet, { spec: { template: { spec: { template: { spec: { affinity: { podAntiAffinity } } } } } } });
    };
    let stored = await create(withTerm(full, {}));
    for (const more of [{ namespaceSelector: {} }, {}, { labelSelector: {} }]) {
      stored = await put(withTerm(throughGoTypes(stored), more));
      expect(stored.spec).toEqual(withTerm(stored, more).spec);
    }
  });

  const removable = samples.with(0, { ...server, add: { lifetime: standalone.lifetime } });
  describe.each(removable.filter(({ remove }) => remove))("after a typed update of a $kind", (sample) => {
    const removal = { spec: sample.remove };
    const label = { metadata: { labels: { release: "2" } } };
    test.each<[string, Write]>([
      ["a server-side apply", ({ apply, plain }) => apply(merged(plain, label))],
      ["a patch", ({ patch }) => patch(removal)],
      ["kubectl edit, with other changes,", ({ patch }) => patch({ ...removal, ...label }, "kubectl-edit")],
      ["an untyped update", ({ put }, stored) => put(merged(stored, removal))],
      [
        "a replace with the manifest",
        ({ put, plain }, { metadata: { resourceVersion } }) =>
          put(merged(plain, { metadata: { resourceVersion } }), "kubectl-replace"),
      ],
    ])("%s removes Stadion's fields", async (_, remove) => {
      const requests = requestsFor(target, sample);
      const after = await remove(requests, await requests.put(annotated(throughGoTypes(await requests.create()))));
      expect(after.spec).toEqual(merged(after, removal).spec);
    });

    test("fields that a patch adds survive the next one", async () => {
      const { create, plain, put, patch } = requestsFor(target, sample);
      await put(throughGoTypes(await create(plain)));
      const before = await patch({ spec: sample.add });
      expect((await put(throughGoTypes(before))).spec).toEqual(before.spec);
    });
  });
}
