/** The roles for people, and `notify`. `pods/team` uses them on a real cluster. */
import { expect, test } from "vitest";
import type { JsonObject } from "#api/meta/json.ts";
import { render } from "./render.ts";

const ROLES = ["viewer", "releaser", "operator", "cluster-viewer"].map((name) => `stadion-${name}`);
const AGGREGATE = "rbac.authorization.k8s.io/aggregate-to-view";

type Objects = Record<string, JsonObject>;
type Rule = Record<"resources" | "verbs", string[]> & { readonly resourceNames?: string[] };

const grants = (objects: Objects, role: string): string[] =>
  (objects[`ClusterRole/${role}`] as unknown as { rules: Rule[] }).rules.flatMap(
    ({ resources, verbs, resourceNames }) =>
      resources.flatMap((resource) => verbs.map((verb) => [verb, resource, ...(resourceNames ?? [])].join(" "))),
  );
const writes = (objects: Objects, role: string): string[] =>
  grants(objects, role).filter((grant) => !/^(get|list|watch) /.test(grant));
const keysWith = (objects: Objects, text: string): string[] =>
  Object.keys(objects).filter((key) => JSON.stringify(objects[key]).includes(text));

// An upgrade with --reuse-values has neither section.
test.for(["", "stadion.roles=null,stadion.notify=null"])(
  "with %j, nobody is given a role, and notify is off",
  async (setting) => {
    const objects = await render([setting]);
    for (const role of ROLES) expect(keysWith(objects, `"${role}"`)).toEqual([`ClusterRole/${role}`]);
    expect(keysWith(objects, "aggregate-to-")).toEqual([]);
    expect(keysWith(objects, "stadion-notify")).toEqual([]);
  },
);

test("no role reaches into a container, deletes anything, or reads a Secret but the trust list", async () => {
  const objects = await render(["stadion.roles.aggregateToView=true"]);
  const all = ROLES.flatMap((role) => grants(objects, role));
  expect(all.filter((grant) => /secrets|exec|attach|delete|\*/.test(grant))).toEqual([
    "get secrets allocator-client-ca",
  ]);
  expect(writes(objects, "stadion-cluster-viewer")).toEqual([]);
  expect(writes(objects, "stadion-viewer")).toEqual(
    ["checkmatches", "getmatch", "listmatches"].map((call) => `create gameserverallocations/${call}`),
  );
  expect(keysWith(objects, AGGREGATE)).toEqual(["ClusterRole/stadion-viewer"]);
  expect(grants(objects, "stadion-viewer").join()).not.toMatch(/secrets|nodes/);
});

test.for(["stadion.roles.install=false", "agones.rbacEnabled=false"])("%s leaves the roles out", async (setting) => {
  const objects = await render([setting]);
  expect(ROLES.flatMap((role) => keysWith(objects, role))).toEqual([]);
});

test("notify runs once, and is bound only in the game namespaces", async () => {
  const objects = await render(["stadion.notify.urlSecret=hook", "gameservers.namespaces={red,blue}"]);
  expect(keysWith(objects, "stadion-notify").sort()).toEqual([
    "ClusterRole/stadion-notify",
    "Deployment/stadion-notify",
    "RoleBinding/blue/stadion-notify",
    "RoleBinding/red/stadion-notify",
    "ServiceAccount/stadion-notify",
  ]);
  expect(writes(objects, "stadion-notify")).toEqual(["create gameserverallocations/checkmatches"]);
  expect(objects["Deployment/stadion-notify"]?.spec).toMatchObject({
    replicas: 1,
    strategy: { type: "Recreate" },
    template: { spec: { containers: [{ args: expect.arrayContaining(["--namespace=red", "--namespace=blue"]) }] } },
  });
});

test.for([
  ["stadion.notify.urlSecret=https://example.com/hook", "urlSecret"],
  ["stadion.notify.urlSecret=hook,stadion.notify.format=teams", "format"],
  ["stadion.notify.urlSecret=hook,gameservers.namespaces=null", "gameservers.namespaces"],
])("%s is refused", async ([setting = "", field]) => {
  await expect(render([setting])).rejects.toThrow(field);
});
