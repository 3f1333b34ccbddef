/**
 * Sends hostile objects through the HTTP listener, Stadion's definitions and admission. Each must be accepted, or
 * rejected with a Status, at the cost of an ordinary object of the same size. Other requests must be served meanwhile,
 * and nothing may be retained in memory.
 * @module-tag slow
 */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, onTestFinished, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import { buildCustomResourceDefinitions } from "#api/definitions/crds.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { type HttpListener, openHttpListener, TOKEN } from "#local-kube/apiserver/testing/http-listener.ts";
import { agonesAdmission } from "./admission.ts";

const MANY = 20_000;
const PORTS = 100_000;
const MIB = 1 << 20;
const GAMESERVERS = "/apis/agones.dev/v1/namespaces/default/gameservers";

const many = <T>(make: (position: number) => T, count = MANY): T[] =>
  Array.from({ length: count }, (_, each) => make(each));
const duel = { name: "duel", image: "duel:3" };
const containers = (...containers: object[]) => ({ template: { spec: { containers } } });
const gameServer = (spec: object = {}, metadata: object = {}) => ({
  apiVersion: "agones.dev/v1",
  kind: "GameServer",
  metadata: { name: "hostile", ...metadata },
  spec: { ...containers(duel), ...spec },
});
const plain = JSON.stringify(gameServer());
/** Inserts text at the start of the spec. */
const inSpec = (text: string) => plain.replace('"spec":{', `"spec":{${text},`);
const labels = Object.fromEntries(many((each) => [`label-${each}`, "v".repeat(36)], 22_000));

interface Row {
  readonly name: string;
  readonly body: string | Uint8Array;
  readonly code: number;
  readonly reason?: string;
  /** Part of the rejection's message. */
  readonly messagePart?: string;
}

const taken = (name: string, body: object | string): Row => ({
  name,
  body: typeof body === "string" ? body : JSON.stringify(body),
  code: 201,
});
const refused = (
  name: string,
  body: object | string | Uint8Array,
  code: number,
  reason: string,
  messagePart: string,
): Row => ({
  name,
  body: typeof body === "string" || body instanceof Uint8Array ? body : JSON.stringify(body),
  code,
  reason,
  messagePart,
});
const bad = (name: string, body: object | string | Uint8Array, messagePart: string) =>
  refused(name, body, 400, "BadRequest", messagePart);
const invalid = (name: string, body: object | string, messagePart: string) =>
  refused(name, body, 422, "Invalid", messagePart);

const texts: readonly Row[] = [
  taken("1 MB of labels", gameServer({}, { labels })),
  taken("1 MB of labels for the Pod", gameServer({ template: { metadata: { labels }, spec: { containers: [duel] } } })),
  invalid(
    "1 MB of invalid labels",
    gameServer({
      template: {
        metadata: { labels: Object.fromEntries(many((each) => [`a ${each}`, "?"])) },
        spec: { containers: [duel] },
      },
    }),
    "and 39900 more]",
  ),
  invalid("a label of 1 MB", gameServer({}, { labels: { a: "x".repeat(MIB) } }), "metadata.labels: Invalid value"),
  invalid("annotations of 1 MB", gameServer({}, { annotations: { a: "x".repeat(MIB) } }), "Too long"),
  taken("a container name of 1 MB, which is overwritten", gameServer({ container: `${"a".repeat(MIB)}!` })),
  taken("an image name of 1 MB", gameServer(containers({ ...duel, image: "x".repeat(MIB) }))),
  invalid(
    "a quantity of 1 MB",
    gameServer(containers({ ...duel, resources: { limits: { cpu: "9".repeat(MIB) } } })),
    "unable to parse numeric part of quantity",
  ),
  invalid(
    "an invalid quantity of 1 MB",
    gameServer(containers({ ...duel, resources: { limits: { cpu: `${"9".repeat(MIB)}!` } } })),
    "quantities must match the regular expression",
  ),
  invalid(
    "a quantity suffix of 1 MB",
    gameServer(containers({ ...duel, resources: { limits: { cpu: `1${"e".repeat(MIB)}` } } })),
    "unable to parse quantity's suffix",
  ),
  taken("a name of 1 MB for a port", gameServer({ ports: [{ name: `${"a-".repeat(MIB / 2)}!`, portPolicy: "None" }] })),
  invalid(
    "a dev-address of 200 kB",
    gameServer({}, { annotations: { "agones.dev/dev-address": "1.".repeat(100_000) } }),
    "must be a valid IP address",
  ),
  refused(
    "a body of 4 MB",
    gameServer({}, { annotations: { a: "x".repeat(4 * MIB) } }),
    413,
    "RequestEntityTooLarge",
    "limit is 3145728 bytes",
  ),
  bad("invalid UTF-8", new Uint8Array([...new TextEncoder().encode(plain.slice(0, -2)), 0xff, 0xfe]), "UTF-8"),
];

const shapes: readonly Row[] = [
  bad("objects nested 10,000 deep", inSpec(`"a":${'{"a":'.repeat(10_000)}1${"}".repeat(10_000)}`), "nests deeper than"),
  bad("lists nested 10,000 deep", inSpec(`"a":${"[".repeat(10_000)}1${"]".repeat(10_000)}`), "nests deeper than"),
  bad("a million open brackets", "[".repeat(MIB), "nests deeper than 256 levels"),
  taken("a key repeated many times", inSpec(`${'"container":"a",'.repeat(MANY)}"container":"b"`)),
  taken("20,000 unknown keys", gameServer(Object.fromEntries(many((each) => [`unknown${each}`, 1])))),
  taken(
    "prototype keys",
    inSpec(
      '"__proto__":{"polluted":1},"constructor":{"prototype":{"polluted":1}},"counters":{"__proto__":{"count":1},"constructor":{"count":2}}',
    ),
  ),
  invalid(
    "an invalid label named constructor",
    gameServer({}, { labels: { constructor: "?" } }),
    "a valid label must be",
  ),
  invalid("a count beyond 64 bits", inSpec('"counters":{"a":{"count":99999999999999999999}}'), "spec.counters.a.count"),
  bad("a number that overflows a double", inSpec('"health":{"periodSeconds":1e400}'), "number out of range: 1e400"),
  bad(
    "a number of a million digits",
    inSpec(`"counters":{"a":{"count":${"9".repeat(MIB)}}}`),
    "number out of range: 999",
  ),
  invalid("20,000 long numbers", inSpec(`"ports":[${many(() => "1234567890123456789").join()}]`), "and 19900 more]"),
];

const lists: readonly Row[] = [
  refused(
    "100,000 ports",
    gameServer({ ports: many(() => ({ portPolicy: "None" }), PORTS) }),
    413,
    "RequestEntityTooLarge",
    "the object is too large",
  ),
  taken("20,000 ports", gameServer({ ports: many(() => ({ portPolicy: "None" })) })),
  invalid("100,000 empty ports", gameServer({ ports: many(() => ({}), PORTS) }), "and 99900 more]"),
  invalid(
    "20,000 ports of an unknown policy",
    gameServer({ ports: many(() => ({ portPolicy: "x" })) }),
    "and 19900 more]",
  ),
  taken(
    "10,000 ports of the last of 10,000 containers",
    gameServer({
      ...containers(...many((each) => ({ name: `c${each}` }), MANY / 2)),
      container: "c0",
      ports: many(() => ({ portPolicy: "None", container: "c9999" }), MANY / 2),
    }),
  ),
  taken(
    "20,000 environment variables",
    gameServer(containers({ ...duel, env: many((each) => ({ name: `E${each}` })) })),
  ),
  invalid(
    "20,000 counters",
    gameServer({ counters: Object.fromEntries(many((each) => [`c${each}`, {}])) }),
    "Too many: 20000",
  ),
  invalid(
    "20,000 list values",
    gameServer({ lists: { a: { values: many((each) => `v${each}`) } } }),
    "Too many: 20000",
  ),
  invalid("20,000 duplicate values", gameServer({ lists: { a: { values: many(() => "v") } } }), "Duplicate value"),
];

const rows = [...texts, ...shapes, ...lists];

interface Measurement {
  readonly code: number;
  readonly text: string;
  readonly cpu: number;
}

async function open(): Promise<HttpListener> {
  const listener = await openHttpListener({
    admission: [agonesAdmission({ gates: featureGates(), version: "1" })],
    history: 8,
  });
  for (const definition of buildCustomResourceDefinitions())
    await listener.server.make(
      "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
      definition as unknown as JsonObject,
    );
  return listener;
}

async function send(listener: HttpListener, path: string, body: Row["body"]): Promise<Measurement> {
  const before = process.cpuUsage();
  const answer = await fetch(listener.url + path, {
    method: "POST",
    body: body as string,
    headers: { authorization: `Bearer ${TOKEN}`, "content-type": "application/json" },
  });
  const text = await answer.text();
  const { user, system } = process.cpuUsage(before);
  return { code: answer.status, text, cpu: user + system };
}

const remove = (listener: HttpListener, path: string) => listener.server.call("DELETE", path);

/** The cost of an ordinary object with 20,000 fields. */
async function ordinaryCost(listener: HttpListener): Promise<number> {
  const path = "/api/v1/namespaces/default/configmaps";
  const data = Object.fromEntries(many((each) => [`key-${each}`, "value"]));
  const body = JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata: { name: "ordinary" }, data });
  const costs: number[] = [];
  for (let each = 0; each < 2; each++) {
    const { code, cpu } = await send(listener, path, body);
    expect(code).toBe(201);
    costs.push(cpu);
    await remove(listener, `${path}/ordinary`);
  }
  return Math.min(...costs);
}

/** Superlinear work would cost at least a hundred times this. */
const MAX_TIMES = 25;

test.each(rows.map((row) => [row.name, row] as const))(
  "accepts or rejects a GameServer at a bounded CPU cost: %s",
  { timeout: 60_000 },
  async (name, { body, code, reason, messagePart }) => {
    const listener = await open();
    const [answer, other] = await Promise.all([
      send(listener, GAMESERVERS, body),
      fetch(`${listener.url}/api/v1/namespaces/default`, { headers: { authorization: `Bearer ${TOKEN}` } }),
    ]);
    expect(other.status).toBe(200);
    await other.body?.cancel();
    expect([answer.code, answer.text.slice(0, code === answer.code ? 0 : 500)]).toEqual([code, ""]);
    if (reason !== undefined) {
      const status = JSON.parse(answer.text) as JsonObject;
      expect(status).toMatchObject({ kind: "Status", status: "Failure", code, reason });
      expect(String(status.message)).toContain(messagePart);
      expect(answer.text.length).toBeLessThan(3 * body.length + 100_000);
    }
    const allowed = MAX_TIMES * (await ordinaryCost(listener)) * (name.startsWith("100,000") ? PORTS / MANY : 1);
    const lowestCpu = answer.cpu <= allowed ? answer.cpu : Math.min(answer.cpu, (await again(listener, body)).cpu);
    expect(lowestCpu, "the CPU it took").toBeLessThanOrEqual(allowed);
    expect((await listener.server.call("GET", "/api/v1/namespaces/default")).status).toBe(200);
    expect(Object.keys(Object.prototype)).toEqual([]);
    expect(({} as { readonly polluted?: number }).polluted).toBeUndefined();
  },
);

/** Retry once, because a busy machine or a cold start can inflate the time. */
async function again(listener: HttpListener, body: Row["body"]): Promise<Measurement> {
  await remove(listener, `${GAMESERVERS}/hostile`);
  return send(listener, GAMESERVERS, body);
}

test("no hostile object is retained in memory", { tags: "full", timeout: 60_000 }, async () => {
  setFlagsFromString("--expose-gc");
  onTestFinished(() => setFlagsFromString("--no-expose-gc"));
  const collect = runInNewContext("gc") as () => void;
  const listener = await open();
  const heapAfterAll = async (): Promise<number> => {
    for (const { body } of rows) {
      await send(listener, GAMESERVERS, body);
      await remove(listener, `${GAMESERVERS}/hostile`);
    }
    for (let each = 0; each < 20; each++) {
      await send(listener, GAMESERVERS, plain);
      await remove(listener, `${GAMESERVERS}/hostile`);
    }
    collect();
    return process.memoryUsage().heapUsed;
  };
  const once = await heapAfterAll();
  expect(await heapAfterAll()).toBeLessThan(1.25 * once);
});
