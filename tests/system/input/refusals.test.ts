/** @module-tag extra */
import { afterAll, expect, test } from "vitest";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { openTestApi } from "#tests/controller-harness/embedded-api.ts";
import { protobufPod } from "./protobuf-pod.ts";

const api = await openTestApi({ clock: new FakeClock(), random: () => 0.5 });
afterAll(() => api.close());

const CONFIG_MAPS = "/api/v1/namespaces/default/configmaps";
const PODS = "/api/v1/namespaces/default/pods";
const GAMESERVERS = "/apis/agones.dev/v1/namespaces/default/gameservers";

async function send(method: "POST" | "PATCH", path: string, type: string, body: string | Buffer | object, query = "") {
  const response = await api.handler({
    method,
    path,
    query: new URLSearchParams(`fieldManager=test&${query}`),
    headers: { "content-type": `application/${type}` },
    body: body instanceof Buffer ? body : Buffer.from(typeof body === "string" ? body : JSON.stringify(body)),
    user: { username: "admin", groups: [] },
    signal: new AbortController().signal,
  });
  return (response as unknown as { value: { code?: number; message: string } }).value;
}

const container = { name: "game", image: "game" };
await send("POST", PODS, "json", { metadata: { name: "a" }, spec: { containers: [container] } });

test.each([
  ["POST", "json", "[".repeat(1_000_000), "the body nests deeper than 256 levels"],
  ["POST", "json", `[${"{},".repeat(1_000_000)}`, "the body has more than 250000 values"],
  ["POST", "yaml", "[".repeat(200_000), "the body nests deeper than 256 levels"],
  ["POST", "yaml", "a: 1\n---\nb: 2", "the body is not valid YAML: it has more than one document"],
  ["POST", "vnd.kubernetes.protobuf", protobufPod(1_000_000), "the body has more than 250000 values"],
  ["PATCH", "apply-patch+yaml", `{"a":[${"{},".repeat(1_000_000)}`, "the body has more than 250000 values"],
  ["PATCH", "merge-patch+json", '{"a":'.repeat(500_000), "the body nests deeper than 256 levels"],
] as const)(
  "%s of a %s body beyond a limit returns 400 and names the limit (case %#)",
  { tags: "main" },
  async (method, type, body, message) => {
    expect(await send(method, method === "POST" ? PODS : `${PODS}/a`, type, body)).toMatchObject({
      code: 400,
      message,
    });
  },
);

test("an applied YAML configuration may hold text that looks like deep JSON", async () => {
  const data = { text: "[".repeat(300) };
  const yaml = `apiVersion: v1\nkind: ConfigMap\ndata:\n  text: |-\n    ${data.text}`;
  expect(await send("PATCH", `${CONFIG_MAPS}/brackets`, "apply-patch+yaml", yaml)).toMatchObject({ data });
});

test.each(["copy", "move"])("JSON Patch operations cannot nest a value beyond the limit with %s", async (op) => {
  const nest = [
    { op: "add", path: "/outer", value: {} },
    { op, from: "/inner", path: "/outer/a" },
    { op: "move", from: "/outer", path: "/inner" },
  ];
  const patch = [{ op: "add", path: "/inner", value: {} }, ...Array(3000).fill(nest).flat()];
  expect(await send("PATCH", `${PODS}/a`, "json-patch+json", patch)).toMatchObject({
    code: 400,
    message: "the patched object nests deeper than 256 levels",
  });
});

test.each<[string, object]>([
  ["metadata.finalizers", { metadata: { name: "b", finalizers: Array(130_000).fill("-") } }],
  ["env[0].name", { metadata: { name: "b" }, spec: { containers: [{ ...container, env: Array(130_000).fill({}) }] } }],
])(
  "returns 422 for 130,000 errors in %s, which is more than a function call's argument limit",
  { tags: "slow" },
  async (field, pod) => {
    expect(await send("POST", PODS, "json", pod)).toMatchObject({ code: 422, message: expect.stringContaining(field) });
  },
);

test("a strategic merge patch cannot repeat one list item without limit", async () => {
  const patch = (count: number) =>
    send("PATCH", `${PODS}/a`, "strategic-merge-patch+json", { spec: { containers: Array(count).fill(container) } });
  expect(await patch(20)).toMatchObject({ kind: "Pod" });
  expect((await patch(21)).message).toContain("more than 20 items of a list have the same name");
});

test.each<[string, object]>([
  ["invalid values", { values: Array(2000).fill(0) }],
  ["unknown fields", Object.fromEntries(Array.from({ length: 2000 }, (_, n) => [n, 0]))],
])("the error message for many %s under a 100 kB key stays below 1.1 MB", async (_, list) => {
  const spec = { template: { spec: { containers: [container] } }, lists: { ["x".repeat(100_000)]: list } };
  const body = { apiVersion: "agones.dev/v1", kind: "GameServer", metadata: { name: "a" }, spec };
  const { message } = await send("POST", GAMESERVERS, "json", body, "fieldValidation=Strict");
  expect(message).toContain("spec.lists.xxx");
  expect(message.length).toBeLessThan(1_100_000);
});
