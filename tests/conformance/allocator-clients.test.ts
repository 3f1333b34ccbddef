/** The packaged clients for matchmakers, and the snippets, against real allocators. */
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { Cluster } from "#tests/clients/clusters.ts";
import { PACKAGES, SNIPPETS, withPythonClient } from "#tests/clients/packages.ts";
import { testClient } from "#tests/clients/scenarios.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { AllocatorClient } from "../../clients/node/src/index.ts";
import { isSelected } from "./sdk.ts";
import { BUILD_TIMEOUT_MS, type Command, Workspace } from "./workspace.ts";

for (const [id, { build }] of Object.entries(PACKAGES))
  describe.runIf(isSelected(id))(id, () => testClient(() => build(new Workspace(id)), ["full"]));

test.runIf(isSelected("client-python"))(
  "client-python: asyncio calls start no thread",
  { timeout: BUILD_TIMEOUT_MS },
  async () => {
    const workspace = new Workspace("client-python");
    const command = await withPythonClient(workspace, "without_threads.py");
    const endpoint = await (await Cluster.open("a", "b")).endpoint();
    endpoint.faults.push("lost");
    const urls = [`http://127.0.0.1:${await freePort()}`, endpoint.url];
    const output = await workspace.run([...command, ...urls]);
    expect(JSON.parse(output)).toEqual({ results: ["Running", 2, "Ended"], threads: [] });
  },
);

test.runIf(isSelected("client-python"))(
  "client-python: a response that arrives in time counts, even if the event loop is blocked past the deadline",
  { timeout: BUILD_TIMEOUT_MS },
  async () => {
    const workspace = new Workspace("client-python");
    expect(await workspace.run(await withPythonClient(workspace, "blocked_loop.py"))).toBe("a\n");
  },
);

for (const [id, { build }] of Object.entries(SNIPPETS))
  describe.runIf(isSelected(id))(id, () => {
    const workspace = new Workspace(id);
    let driver: Command;
    beforeAll(async () => {
      driver = await build(workspace);
    }, BUILD_TIMEOUT_MS);
    const allocate = (url: string, token: string, { matchId = "eu:17/a", fields = {}, seconds = 30 } = {}) => {
      const request = JSON.stringify({ namespace: "default", ...fields });
      return workspace.run([...driver, url, token, matchId, request, String(seconds)]);
    };

    test("a lost response takes one server, and a match whose server has ended gets another", async () => {
      const cluster = await Cluster.open("a", "b");
      const { token, tokens } = await cluster.acceptToken();
      const endpoint = await cluster.endpoint({}, { tokens, unallocatedStatus: 200 });
      const headers = { "stadion-reason": "OVERLOADED", "retry-after": "0" };
      endpoint.faults.push("lost", { status: 503, body: "{}", headers });
      const first = JSON.parse(await allocate(endpoint.url, token));
      expect([first.replayed, await cluster.allocated()]).toEqual([true, [first.gameServerName]]);
      expect(endpoint.posts[0]?.timeoutMs).toBeLessThan(15_000);
      expect(await allocate(endpoint.url, token, { fields: { scheduling: "Distributed" } })).toBe("KEY_REUSED");
      await cluster.end(first.gameServerName);
      const second = JSON.parse(await allocate(endpoint.url, token));
      expect(await cluster.allocated()).toEqual([second.gameServerName]);
      expect(await allocate(endpoint.url, token, { matchId: "other" })).toBe("NO_SERVER");
    });

    test("a match has the same server and replacement as with a client", async () => {
      const cluster = await Cluster.open("a", "b", "c", "d");
      const url = await cluster.serve();
      const client = new AllocatorClient({ url });
      onTestFinished(() => client.close());
      const matchId = 'eu:17/"a"\\$1';
      const fields = { gameServerSelectors: [{ matchLabels: { "agones.dev/fleet": "arena" } }] };
      for (const _ of ["first", "replacement"]) {
        const { gameServerName: name, metadata } = JSON.parse(await allocate(url, "t", { matchId, fields }));
        expect(metadata).toMatchObject({
          labels: { match: expect.stringMatching(/^[0-9a-f]{32}$/) },
          annotations: { match: matchId },
        });
        expect(await client.allocate({ fleet: "arena", matchId })).toMatchObject({ name, replayed: true });
        await cluster.end(name);
      }
    });

    test("each call for a world has a key of its own", async () => {
      const endpoint = await (await Cluster.open("a", "b")).endpoint();
      const enter = async () => JSON.parse(await allocate(endpoint.url, "t", { fields: { exclusiveKey: "w" } }));
      endpoint.faults.push("lost");
      const [first, second] = [await enter(), await enter()];
      expect([first.replayed, Boolean(second.replayed)]).toEqual([true, false]);
      expect(second.gameServerName).toBe(first.gameServerName);
    });

    test("the URL's path is kept", async () => {
      const endpoint = await (await Cluster.open()).endpoint();
      endpoint.always = { status: 429, body: "{}", headers: { "stadion-reason": "NO_SERVER" } };
      for (const path of ["/west", "/west/", "/west/gameserverallocation"]) await allocate(endpoint.url + path, "t");
      expect(endpoint.posts.map(({ url }) => url.split("?")[0])).toEqual(Array(3).fill("/west/gameserverallocation"));
    });

    test("a misspelled field is not repeated, and silence ends as an unknown outcome", async () => {
      const endpoint = await (await Cluster.open("a")).endpoint();
      expect(await allocate(endpoint.url, "t", { fields: { gameServerSelector: [] } })).toBe("INVALID_REQUEST");
      expect(endpoint.posts).toHaveLength(1);
      endpoint.isSilent = true;
      expect(await allocate(endpoint.url, "t", { seconds: 1 })).toBe("OUTCOME_UNKNOWN");
    });
  });
