/** Server-side apply: the same objects, conflicts and field ownership as a real API server. */
import { expect } from "vitest";
import type { JsonObject } from "#api/meta/json.ts";
import { managedFieldsOf } from "#local-kube/apiserver/apply/managed-fields.ts";
import { agree } from "./agreement/agree.ts";
import { AGONES, fleet, fleetAutoscaler } from "./agreement/objects.ts";
import type { Session } from "./agreement/session.ts";

const FLEET = `${AGONES}/fleets/duel`;

async function apply(api: Session, manager: string, object: JsonObject, path = FLEET): Promise<void> {
  const { body } = await api.patch(path, "apply", object, `?fieldManager=${manager}`);
  const owners = managedFieldsOf(body as JsonObject).map(({ time: _, ...entry }) => [entry.manager, entry]);
  api.note("owners", Object.fromEntries(owners));
}

agree("apply creates, updates and removes fields", async (api) => {
  const full = fleet(
    { replicas: 2, scheduling: "Distributed", strategy: { type: "Recreate" } },
    { labels: { a: "1", b: "2" } },
  );
  await apply(api, "one&dryRun=All", full);
  await apply(api, "one", full);
  await apply(api, "one", full);
  await apply(api, "one", fleet({ replicas: 3 }, { labels: { b: "3" } }));
  await apply(api, "one", fleet());
});

agree("an apply that drops replicas keeps the size of a fleet that has an autoscaler", async (api) => {
  await apply(api, "one", fleet({ replicas: 3 }));
  const autoscaler = fleetAutoscaler(
    { type: "Buffer", buffer: { bufferSize: 3, maxReplicas: 9 } },
    { fleetName: "duel" },
  );
  await api.create(autoscaler);
  for (const labels of [{ a: "1" }, { a: "2" }]) {
    await apply(api, "one", fleet({}, { labels }));
    expect((await api.get(FLEET)).body).toMatchObject({ spec: { replicas: 3 } });
  }
});

agree("shared fields and conflicts between field managers", async (api) => {
  await apply(
    api,
    "one",
    fleet({ replicas: 2 }, { labels: { a: "1" }, finalizers: ["example.dev/a", "example.dev/b"] }),
  );
  await apply(api, "two", fleet({ replicas: 2 }, { finalizers: ["example.dev/c", "example.dev/b"] }));
  await apply(api, "three", fleet({ replicas: 3 }, { labels: { a: "2" } }));
  await apply(api, "one", fleet());
  await apply(api, "three&force=true", fleet({ replicas: 3 }));
});

agree("field ownership after patches and subresource writes", async (api) => {
  await apply(api, "one", fleet({ replicas: 2 }));
  await api.patch(`${FLEET}/scale`, "merge", { spec: { replicas: 5 } }, "?fieldManager=scaler");
  await api.patch(FLEET, "merge", { metadata: { labels: { a: "1" } } }, "?fieldManager=edit");
  await apply(api, "one", fleet({ replicas: 2 }));
  await apply(api, "one", fleet({}, { labels: { a: "2" } }));
  await apply(api, "one", fleet());
  await apply(api, "status", { ...fleet({ replicas: 9 }), status: { replicas: 1 } }, `${FLEET}/status`);
});

agree("an update clears the field ownership with [{}], but not with [] or through a subresource", async (api) => {
  const clear = async (path: string, managedFields: readonly JsonObject[]): Promise<void> => {
    const { body } = await api.patch(path, "merge", { metadata: { managedFields } });
    api.note("managers", managedFieldsOf(body as JsonObject).length);
  };
  await apply(api, "one", fleet({ replicas: 2 }));
  await clear(FLEET, []);
  await clear(`${FLEET}/status`, [{}]);
  await clear(FLEET, [{}]);
  await api.patch(FLEET, "apply", fleet({ replicas: 2 }, { labels: { a: "1" } }), "?fieldManager=two");
  await api.patch(FLEET, "apply", fleet({ replicas: 2 }), "?fieldManager=two");
});

agree("apply merges built-in kinds", async (api) => {
  const path = "/api/v1/namespaces/NS/serviceaccounts/a";
  const account = (...names: string[]) => ({
    apiVersion: "v1",
    kind: "ServiceAccount",
    metadata: { name: "a" },
    secrets: names.map((name) => ({ name })),
  });
  await apply(api, "one", account("a", "b", "c"), path);
  await apply(api, "two", account("d", "b"), path);
  await apply(api, "one", account("e", "c", "a"), path);
  await apply(api, "two", account("f"), path);
});

agree("invalid server-side apply requests", async (api) => {
  await apply(api, "", fleet());
  await apply(api, "one", fleet({ replicas: -1 }));
  await apply(api, "one", fleet(), `${FLEET}/status`);
  await apply(api, "one", fleet({}, { managedFields: [{ manager: "x" }] }));
  await apply(api, "one", fleet());
  await apply(api, "one", fleet({ replicas: 1 }, { resourceVersion: "1" }));
});
