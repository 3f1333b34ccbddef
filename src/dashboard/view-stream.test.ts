import { expect, onTestFinished, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import { withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { ClusterCaches } from "./cluster-cache.ts";
import type { Backend } from "./options.ts";
import type { Frame } from "./protocol.ts";
import { parseViewQuery } from "./view-query.ts";
import { streamView } from "./view-stream.ts";

test("a page that stays open shows the same as a new one, also after its objects were gone for a while", {
  tags: "extra",
}, async () => {
  const world = await withFleet(fleetOf("arena", 1));
  const { clock } = world;
  const { client } = world.api;
  const transport = { exchange: () => Promise.reject(new Error("no match service")) } as never;
  const caches = new ClusterCaches({ client, transport }, clock);
  onTestFinished(() => caches.stop());
  const backend = { caches, client, clock, namespace: "default" } as unknown as Backend;
  const openPage = (query: string) => {
    const closed = new AbortController();
    const page = { query, view: undefined as Frame["view"] | undefined, close: () => closed.abort() };
    onTestFinished(page.close);
    void (async () => {
      for await (const event of streamView(backend, parseViewQuery(new URLSearchParams(query)), closed.signal)) {
        const text = Buffer.from(event).toString();
        if (text.startsWith("data: ")) page.view = JSON.parse(text.slice("data: ".length)).view;
      }
    })();
    return page;
  };
  const pages = ["view=servers", "view=fleet&namespace=default&name=arena"].map(openPage);
  const release = (version: string) =>
    client.patch(FLEETS, "default", "arena", {
      type: "merge",
      patch: { spec: { template: templateOf(version) } } as never,
    });

  for (const change of [
    async () => {},
    () => world.scale("arena", 0),
    () => release("2"),
    () => world.scale("arena", 1),
    () => client.delete(FLEETS, "default", "arena"),
    () => client.create(FLEETS, fleetOf("arena", 1, "3")),
  ]) {
    await change();
    await world.pass(2000, 500);
    const fresh = pages.map(({ query }) => openPage(query));
    await clock.advance(1000);
    expect(pages.map(({ view }) => view)).toEqual(fresh.map(({ view }) => view));
    for (const page of fresh) page.close();
  }
  expect(pages.map(({ view }) => view?.type)).toEqual(["servers", "fleet"]);
});
