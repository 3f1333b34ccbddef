import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import type { Node } from "#api/core/node.ts";
import type { InformerHandler } from "../runtime/informer.ts";
import { NodeCounts } from "./node-counts.ts";

const server = (uid: string, nodeName: string, state: GameServerState, resourceVersion?: string): GameServer => ({
  apiVersion: "agones.dev/v1",
  kind: "GameServer",
  metadata: { name: uid, uid, resourceVersion },
  spec: { template: { spec: { containers: [] } } },
  status: { nodeName, state },
});

describe("NodeCounts", () => {
  test("a duplicate event counts once", () => {
    const view = new NodeCounts();
    view.add(server("a", "n1", "Ready"));
    view.add(server("a", "n1", "Ready"));
    view.update(server("a", "n1", "Allocated"));
    view.update(server("a", "n1", "Allocated"));
    expect(view.counts.get("n1")).toMatchObject({ ready: 0, allocated: 1 });
  });

  test("a server that changes its node is moved from one to the other", () => {
    const view = new NodeCounts();
    view.add(server("a", "n1", "Ready"));
    view.update(server("a", "n2", "Ready"));
    expect(view.counts.get("n1")).toMatchObject({ ready: 0, allocated: 0 });
    expect(view.counts.get("n2")).toMatchObject({ ready: 1, allocated: 0 });
  });

  test("a deletion subtracts the last known state, whatever the final object contains", () => {
    const view = new NodeCounts();
    view.add(server("a", "n1", "Ready"));
    view.delete(server("a", "n1", "Shutdown"));
    view.delete(server("a", "n1", "Shutdown"));
    expect(view.counts.get("n1")).toMatchObject({ ready: 0, allocated: 0 });
  });

  test("a deleted node stays unknown when its servers are deleted", () => {
    const view = new NodeCounts();
    view.add(server("a", "n1", "Ready"));
    view.nodeDeleted("n1");
    view.delete(server("a", "n1", "Ready"));
    expect(view.counts.has("n1")).toBe(false);
  });

  test("a deleted node is counted again, with its remaining servers, once a new server is added to it", () => {
    const view = new NodeCounts();
    view.add(server("a", "n1", "Ready"));
    view.add(server("b", "n1", "Ready"));
    view.nodeDeleted("n1");
    view.update(server("a", "n1", "Unhealthy"));
    expect(view.counts.has("n1")).toBe(false);
    view.add(server("c", "n1", "Ready"));
    expect(view.counts.get("n1")).toMatchObject({ ready: 2, allocated: 0 });
  });

  test("an update with an older resource version is ignored", () => {
    const view = new NodeCounts();
    view.add(server("a", "n1", "Allocated", "10"));
    view.update(server("a", "n1", "Ready", "9"));
    expect(view.counts.get("n1")).toMatchObject({ ready: 0, allocated: 1 });
  });

  test("an anticipated change counts immediately and can be reverted, but never restores a deleted server", () => {
    const view = new NodeCounts();
    view.add(server("a", "n1", "Ready", "9"));
    view.anticipate(server("a", "n1", "Allocated", "9"));
    expect(view.counts.get("n1")).toMatchObject({ ready: 0, allocated: 1 });
    view.anticipate(server("a", "n1", "Ready", "9"));
    expect(view.counts.get("n1")).toMatchObject({ ready: 1, allocated: 0 });
    view.delete(server("a", "n1", "Ready", "9"));
    view.anticipate(server("a", "n1", "Allocated", "10"));
    expect(view.counts.get("n1")).toMatchObject({ ready: 0, allocated: 0 });
  });

  test("after any sequence of events, the counts match the remaining servers", async () => {
    const event = fc.record({
      uid: fc.constantFrom("a", "b", "c", "d"),
      node: fc.constantFrom("", "n1", "n2"),
      state: fc.constantFrom<GameServerState>("Ready", "Allocated", "Shutdown"),
      gone: fc.boolean(),
    });
    await fc.assert(
      fc.property(fc.array(event), (events) => {
        const view = new NodeCounts();
        const existing = new Map<string, GameServer>();
        for (const { uid, node, state, gone } of events) {
          const gameServer = server(uid, node, state);
          if (gone) {
            existing.delete(uid);
            view.delete(gameServer);
          } else {
            existing.set(uid, gameServer);
            view.update(gameServer);
          }
        }
        for (const node of ["n1", "n2"]) {
          const on = [...existing.values()].filter(({ status }) => status?.nodeName === node);
          const count = (state: string) => on.filter(({ status }) => status?.state === state).length;
          expect(view.counts.get(node) ?? { ready: 0, allocated: 0 }).toMatchObject({
            ready: count("Ready"),
            allocated: count("Allocated"),
          });
        }
      }),
    );
  });
});

/** One node and its servers, as the informers report them. */
function followNode() {
  const view = new NodeCounts();
  let nodes: InformerHandler<Node> = {};
  const addHandler = (handler: InformerHandler<Node>) => {
    nodes = handler;
  };
  view.follow({ gameServers: { addHandler: () => {} }, nodes: { addHandler } } as never);
  const servers: GameServer[] = [];
  let node: Node | undefined;
  let serial = 0;
  const register = (unschedulable: boolean) => {
    const old = node;
    node = { apiVersion: "v1", kind: "Node", metadata: { name: "n1" }, spec: { unschedulable } };
    if (old) nodes.update?.(node, old);
    else nodes.add?.(node);
  };
  const events = {
    uncordon: () => register(false),
    cordon: () => register(true),
    deleteNode: () => {
      if (node) nodes.delete?.(node);
      node = undefined;
    },
    addServer: () => {
      if (!node) return;
      const added = server(String(serial++), "n1", "Ready");
      servers.push(added);
      view.add(added);
    },
    deleteServer: () => {
      const gone = servers.shift();
      if (gone) view.delete(gone);
    },
  };
  const check = () => {
    if (node) expect(view.availabilityOf("n1")).toBe(node.spec?.unschedulable ? "Cordoned" : "Available");
    else if (servers.length > 0) expect(view.availabilityOf("n1")).toBe("Unavailable");
  };
  return { events, check };
}

test("a node's availability follows its latest version, and a deleted node's servers are unavailable", async () => {
  const event = fc.constantFrom("uncordon", "cordon", "deleteNode", "addServer", "deleteServer");
  await fc.assert(
    fc.property(fc.array(event, { minLength: 20, maxLength: 30 }), (names) => {
      const { events, check } = followNode();
      for (const name of names) {
        events[name]();
        check();
      }
    }),
  );
});
