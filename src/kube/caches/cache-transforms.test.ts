/** @module-tag extra */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { KubeObject } from "#api/meta/object.ts";
import { deepFreeze } from "../runtime/shared-informer.ts";
import { shareEqualParts } from "./cache-transforms.ts";

const objectOf = (owner: string, name: string, spec: unknown): KubeObject & { spec: unknown } => ({
  apiVersion: "v1",
  kind: "Thing",
  metadata: { name, ownerReferences: [{ apiVersion: "v1", kind: "Set", name: owner, uid: owner, controller: true }] },
  spec,
});

test("objects of one owner share their template, even when owners alternate", { tags: "main" }, () => {
  const share = shareEqualParts<ReturnType<typeof objectOf>>();
  const [first, , second] = ["a", "b", "a"].map(
    (owner, port) => share(objectOf(owner, `${port}`, { port, template: { images: [owner] } })).spec,
  ) as { template: object }[];
  expect(second).toEqual({ port: 2, template: { images: ["a"] } });
  expect(second?.template).toBe(first?.template);
});

test("sharing changes neither its input nor the value of any object", async () => {
  // Few keys and values, so that near matches are common.
  const key = fc.constantFrom("0", "a", "length", "__proto__", "constructor");
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      fc.constantFrom(null, 0, 0n, "", "0", false),
      fc.array(tie("value"), { maxLength: 2 }),
      fc.array(fc.tuple(key, tie("value")), { maxLength: 2 }).map(Object.fromEntries),
    ),
  }));
  const canonical = (each: unknown): unknown =>
    typeof each === "object" && each !== null
      ? [Array.isArray(each), ...Object.entries(each).map(([name, member]) => [name, canonical(member)])].sort((a, b) =>
          String(a).localeCompare(String(b)),
        )
      : each;
  await fc.assert(
    fc.property(fc.array(value, { minLength: 10 }), (specs) => {
      const objects = specs.map((spec, at) => deepFreeze(objectOf("a", `${at}`, spec)));
      expect(objects.map(shareEqualParts()).map(canonical)).toEqual(objects.map(canonical));
    }),
  );
});

test("deep nesting does not overflow the stack", { tags: "main" }, () => {
  const nested = () => JSON.parse(`${"[".repeat(50_000)}${"]".repeat(50_000)}`);
  const share = shareEqualParts();
  share(objectOf("a", "first", nested()));
  expect(share(objectOf("a", "second", nested())).metadata.name).toBe("second");
});
