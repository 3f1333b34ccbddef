import { describe, expect, it } from "vitest";
import { deepEqual, semanticEqual } from "./equality.ts";
import type { JsonValue } from "./json.ts";

describe("deepEqual", () => {
  it.each<[JsonValue | undefined, JsonValue | undefined, boolean]>([
    [{ a: 1, b: [2n] }, { b: [2], a: 1n }, true],
    [2n ** 53n, 2n ** 53n + 1n, false],
    [1n, 1.5, false],
    [1n, "1", false],
    [null, undefined, false],
    [{ a: undefined }, {}, true],
    [{ a: null }, {}, false],
    [[], {}, false],
    [[1, 2], [2, 1], false],
    [{ constructor: 1 }, {}, false],
    [{}, { toString: 1 }, false],
  ])("%o equals %o: %s", (a, b, equal) => {
    expect(deepEqual(a, b)).toBe(equal);
    expect(deepEqual(b, a)).toBe(equal);
  });
});

describe("semanticEqual", () => {
  const container = (members: JsonValue) => ({ spec: { containers: [members] } }) as unknown as JsonValue;
  it.each<[string, JsonValue | undefined, JsonValue | undefined, boolean]>([
    ["quantities compare by value", { limits: { cpu: "1000m" } }, { limits: { cpu: "1" } }, true],
    ["a numeric quantity equals its string form", { requests: { cpu: 1 } }, { requests: { cpu: "1" } }, true],
    ["quantities with different values differ", { requests: { memory: "1Gi" } }, { requests: { memory: "1G" } }, false],
    ["a zero limit differs from no limit", { limits: { gpu: "0" } }, { limits: {} }, false],
    ["volume sizes compare by value", { emptyDir: { sizeLimit: "1024Mi" } }, { emptyDir: { sizeLimit: "1Gi" } }, true],
    ["a zero size limit differs from no size limit", { emptyDir: { sizeLimit: "0" } }, { emptyDir: {} }, false],
    [
      "divisors compare by value",
      { resourceFieldRef: { divisor: "1000m" } },
      { resourceFieldRef: { divisor: 1 } },
      true,
    ],
    ["a zero divisor equals no divisor", { resourceFieldRef: { divisor: "0" } }, { resourceFieldRef: {} }, true],
    ["a label named divisor is not a quantity", { labels: { divisor: "1000m" } }, { labels: { divisor: "1" } }, false],
    ["other strings are not quantities", { image: "1000m" }, { image: "1" }, false],
    ["a null list equals an empty list", { ports: null }, { ports: [] }, true],
    ["an empty object equals an absent one", { health: {} }, {}, true],
    ["an empty selector differs from an absent one", { namespaceSelector: {} }, {}, false],
    ["a null selector equals an absent one", { labelSelector: null }, {}, true],
    ["empty selectors are equal", { selector: { matchLabels: {} } }, { selector: {} }, true],
    ["zero scalars equal absent ones", { hostPort: 0, hostNetwork: false, name: "" }, {}, true],
    ["0 differs from absent in an optional field", { terminationGracePeriodSeconds: 0 }, {}, false],
    ["false differs from absent in an optional field", { automountServiceAccountToken: false }, {}, false],
    ["false differs from absent in an optional field", { hostCgroupNamespace: false }, {}, false],
    ["declaring a parameter not private is a change", [{ name: "MAP", private: false }], [{ name: "MAP" }], false],
    ["null equals absent in an optional field", { terminationGracePeriodSeconds: null }, {}, true],
    ["a label with an empty value differs from no label", { labels: { a: "" } }, { labels: {} }, false],
    ["an empty label map equals no labels", { metadata: { labels: {} } }, {}, true],
    ["a zero counter differs from no counter", { counters: { a: { count: 0n } } }, { counters: {} }, false],
    ["counters compare by value", { counters: { a: { count: 1n } } }, { counters: { a: { count: 1 } } }, true],
    ["immutableReplicas is ignored", { immutableReplicas: 1 }, {}, true],
    ["list order matters", { args: ["a", "b"] }, { args: ["b", "a"] }, false],
    ["lists of different length differ", container({ name: "a" }), { spec: { containers: [] } }, false],
    [
      "quantities inside lists compare by value",
      container({ resources: { limits: { cpu: "0.5" } } }),
      container({ resources: { limits: { cpu: "500m" } } }),
      true,
    ],
    ["a list differs from an object", { a: [1] }, { a: { 0: 1 } }, false],
  ])("%s", (_name, a, b, equal) => {
    expect(semanticEqual(a, b)).toBe(equal);
    expect(semanticEqual(b, a)).toBe(equal);
  });
});
