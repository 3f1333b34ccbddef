import { expect, test } from "vitest";
import { checkChartValues } from "./check.ts";

// tests/kubernetes/chart compares the findings with Helm's.

test("reports every invalid value together with the unknown keys", () => {
  const components = ["controller", "extensions", "allocator", "ping"];
  const wrong = { replicas: "two", logLevel: "loud", labels: { tier: 1 } };
  const findings = checkChartValues({ agones: Object.fromEntries(components.map((name) => [name, wrong])), old: 1 });
  expect(findings.filter(({ verdict }) => verdict === "refused")).toHaveLength(12);
  expect(findings).toContainEqual({
    path: "agones.ping.replicas",
    verdict: "refused",
    message: 'must be integer, got "two"',
  });
  expect(findings.at(-1)).toMatchObject({ path: "old", verdict: "warning" });
});

test("refuses a section that is not an object", () => {
  expect(checkChartValues({ agones: { image: "agones:1.50.0" }, gameservers: null })).toMatchObject([
    { path: "gameservers", verdict: "refused" },
    { path: "agones.image", verdict: "refused" },
  ]);
});

test("omits an invalid private key's value from the message", () => {
  const [finding] = checkChartValues({ agones: { allocator: { tlsKey: "c2VjcmV0" } } });
  expect(finding?.path).toBe("agones.allocator.tlsKey");
  expect(finding?.message).not.toContain("c2VjcmV0");
});

test("changes neither its argument nor the defaults", () => {
  const given = { agones: { featureGates: "SafeToEvict=true", ping: { udp: null } } };
  const copy = structuredClone(given);
  expect(checkChartValues(given)).toHaveLength(1);
  expect(given).toEqual(copy);
  expect(checkChartValues({})).toEqual([]);
});
