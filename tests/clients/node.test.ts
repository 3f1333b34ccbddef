/** The Node.js client's sources. `npm run test:conformance` runs the same scenarios on every package. */
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { freePort } from "#tests/process-harness/free-port.ts";
import { AllocatorClient, InvalidRequestError, NoServerError, UnavailableError } from "../../clients/node/src/index.ts";
import { RetryBudget } from "../../clients/node/src/retry-budget.ts";
import { Cluster, POLL } from "./clusters.ts";
import { serve } from "./drivers/node/commands.mjs";
import { refusal, success } from "./fault-proxy.ts";
import { testClient } from "./scenarios.ts";

const SOURCE = new URL("../../clients/node/src/index.ts", import.meta.url).href;

testClient(
  async () => [process.execPath, join(import.meta.dirname, "drivers/node/driver.mjs"), SOURCE],
  ["slow"],
  (line, write) => serve(AllocatorClient, line, write),
);

test("mistakes that only JavaScript allows are refused before anything is sent", async () => {
  const endpoint = await (await Cluster.open("a")).endpoint();
  const { url } = endpoint;
  expect(() => new AllocatorClient({ url, tokne: "t" } as never)).toThrow('no field "tokne"');
  expect(() => new AllocatorClient({} as never)).toThrow("url is required");
  const client = new AllocatorClient({ url });
  const cases: [object, string][] = [
    [{ matchID: "m" }, 'no field "matchID"'],
    [{ matchId: "" }, "matchId must be a non-empty string"],
    [{ region: "" }, "region must be a non-empty string"],
    [{ matchId: 17 }, "matchId must be a non-empty string: 17"],
    [{ seats: { players: ["p"], hold: 5 } }, 'seats has no field "hold"'],
    [{ counters: { rooms: { action: "Increment", amount: 2 ** 53 } } }, "amount must be a safe integer or a bigint"],
    [{ timeoutMs: Number.NaN }, "timeoutMs must be above 0"],
  ];
  for (const [request, message] of cases) {
    const refused = client.allocate({ fleet: "arena", ...request });
    await expect(refused).rejects.toThrow(message);
    await expect(refused).rejects.toBeInstanceOf(InvalidRequestError);
  }
  await expect(client.joinMatch({ matchId: "m" }, { players: ["p"], hold: 5 } as never)).rejects.toThrow(
    'no field "hold"',
  );
  await expect(client.joinMatch({ matchId: "m" }, undefined as never)).rejects.toThrow("players must be an array");
  await expect(client.endedMatches([] as never).next()).rejects.toThrow("needs a function");
  await expect(client.endedMatches(() => [], { onErorr() {} } as never).next()).rejects.toThrow('no field "onErorr"');
  const reason = new Error("the party left");
  await expect(client.allocate({ fleet: "arena", signal: AbortSignal.abort(reason) })).rejects.toBe(reason);
  expect(endpoint.connections).toBe(0);
});

test("a call that names a match does not wait for a cluster in a long outage", async () => {
  const url = [`http://127.0.0.1:${await freePort()}`, await (await Cluster.open("a")).serve()];
  const client = new AllocatorClient({ url });
  onTestFinished(() => client.close());
  await client.allocate({ fleet: "arena" });
  const now = performance.now.bind(performance);
  using _later = vi.spyOn(performance, "now").mockImplementation(() => now() + 5000);
  using pause = vi.spyOn(RetryBudget.prototype, "pause");
  const selectors = [{ gameServerState: "Allocated", matchLabels: { match: "m" } }] as const;
  await expect(client.allocate({ fleet: "arena", selectors })).rejects.toBeInstanceOf(UnavailableError);
  expect(pause).not.toHaveBeenCalled();
});

test("a loop of ends fails once every URL has lacked the call for five minutes", { tags: "slow" }, async () => {
  const cluster = await Cluster.open("a");
  const client = new AllocatorClient({ url: (await cluster.endpoint({ lacks: ["match-check"] })).url });
  onTestFinished(() => client.close());
  const result = await client.allocate({ fleet: "arena" });
  const now = performance.now.bind(performance);
  let [laterMs, isReported] = [0, false];
  using _later = vi.spyOn(performance, "now").mockImplementation(() => now() + laterMs);
  // Each round after the first report takes two more minutes.
  const open = () => {
    if (isReported) laterMs += 120_000;
    return [result];
  };
  const onError = () => {
    isReported = true;
  };
  await expect(client.endedMatches(open, { onError }).next()).rejects.toMatchObject({ reason: "UNSUPPORTED" });
  expect(laterMs).toBeGreaterThanOrEqual(300_000);
});

test("a loop of ends asks about each result with its own namespace, region and source", async () => {
  const endpoint = await (await Cluster.open()).endpoint();
  endpoint.byPath.set("/matches/check", success({ ended: [] }));
  const client = new AllocatorClient({ url: endpoint.url });
  onTestFinished(() => client.close());
  const first = { namespace: "default", region: "eu", source: "local" };
  const places = [first, ...Object.keys(first).map((field) => ({ ...first, [field]: "other" }))];
  const results = places.map((place, at) => ({ ...place, endpoint: endpoint.url, name: "a", matchUid: `uid/${at}` }));
  void client.endedMatches(() => results).next();
  const checkOf = (matchUid: string) => endpoint.posts.find(({ body }) => matchUid in Object(body.matches))?.body;
  const checks = () => results.map(({ matchUid }) => checkOf(matchUid));
  await expect.poll(checks, POLL).not.toContain(undefined);
  expect(checks()).toMatchObject(places);
});

test("a loop of ends outlasts any number of single refusals", async () => {
  const cluster = await Cluster.open("a");
  const endpoint = await cluster.endpoint();
  const client = new AllocatorClient({ url: endpoint.url });
  onTestFinished(() => client.close());
  const result = await client.allocate({ fleet: "arena", matchId: "m" });
  const now = performance.now.bind(performance);
  let laterMs = 0;
  using _later = vi.spyOn(performance, "now").mockImplementation(() => now() + laterMs);
  // Most of each round passes at once.
  const open = () => {
    laterMs += 450;
    return [result];
  };
  const loop = client.endedMatches(open, { onError: () => {} });
  let heard: unknown;
  void loop
    .next()
    .then(({ value }) => value, String)
    .then((news) => (heard = news));
  for (const fault of [
    refusal(401, "UNAUTHENTICATED"),
    refusal(403, "PERMISSION_DENIED"),
    refusal(401, "UNAUTHENTICATED"),
  ]) {
    endpoint.faults.push(fault);
    const posts = endpoint.posts.length + 5;
    await expect.poll(() => heard !== undefined || endpoint.posts.length >= posts, POLL).toBe(true);
    expect(heard).toBeUndefined();
  }
  await cluster.crash(result.name);
  await expect.poll(() => heard, POLL).toMatchObject({ matchId: "m", outcome: "Failed" });
  await loop.return();
});

test("an undefined label is left out, unless it would name a running match", async () => {
  const client = new AllocatorClient({ url: await (await Cluster.open("a")).serve() });
  onTestFinished(() => client.close());
  const select = (gameServerState: "Ready" | "Allocated", label: string) =>
    client.allocate({ fleet: "arena", selectors: [{ gameServerState, matchLabels: { [label]: undefined as never } }] });
  expect((await select("Ready", "match")).name).toBe("a");
  expect((await select("Allocated", "mode")).name).toBe("a");
  await expect(select("Allocated", "match")).rejects.toBeInstanceOf(NoServerError);
});
