import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { membersOf, titled } from "#api/meta/testing/contract-case.ts";
import { agonesAdmission } from "../admission.ts";
import { apiService, webhookConfigurations } from "./registration.ts";
import { registrations } from "./registration-cases.ts";

const plugin = agonesAdmission({ gates: featureGates(), version: "1.2.3" });
const service = { namespace: "games-system", name: "agones-controller-service" };
const group = { group: "allocation.agones.dev", version: "v1" };
const objects = [...webhookConfigurations(plugin, { service }), apiService(group, service)];
const nameOf = (object: JsonObject) => (object.metadata as { readonly name: string }).name;

test("the registered objects match the registrations table", () => {
  expect(objects.map(nameOf).toSorted()).toEqual(registrations.map(({ object }) => object).toSorted());
});

test.each(titled(registrations))("%s", (_name, { object, shows }) => {
  expect(
    membersOf(
      objects.find((each) => nameOf(each) === object),
      shows,
    ),
  ).toEqual(shows);
});

test("includes the CA certificate in base64 when it is known", () => {
  const [validation] = webhookConfigurations(plugin, { url: "https://127.0.0.1:1" }, { authority: "PEM" });
  const shows = { "webhooks.0.clientConfig": { url: "https://127.0.0.1:1/validate", caBundle: "UEVN" } };
  expect(membersOf(validation, shows)).toEqual(shows);
});

test("registers exactly the operations that the plugin has rules for", () => {
  const wanted = [plugin.mutate, plugin.validate].flatMap((step) =>
    (step?.rules ?? []).flatMap(({ group, resource, subresource, operations }) =>
      operations.map(
        (operation) => `${step?.webhook} ${group}/${resource}${subresource ? "/status" : ""} ${operation}`,
      ),
    ),
  );
  const asked = webhookConfigurations(plugin, { service }).flatMap(({ webhooks }) =>
    (webhooks as unknown as { name: string; rules: Record<string, string[]>[] }[]).flatMap(({ name, rules }) =>
      rules.flatMap(({ apiGroups = [], resources = [], operations = [] }) =>
        resources.flatMap((resource) =>
          operations.map((operation) => `${name} ${apiGroups[0]}/${resource} ${operation}`),
        ),
      ),
    ),
  );
  expect(asked.toSorted()).toEqual(wanted.toSorted());
});
