import { expect, test } from "vitest";
import type { KubeObject } from "#api/meta/object.ts";
import { inProcessTransport } from "#kube/transport/transport-in-process.ts";
import { startTestServer } from "#local-kube/apiserver/testing/test-server.ts";
import { widgetDefinition } from "#local-kube/apiserver/testing/widgets.ts";
import { Resources } from "./resources.ts";

async function open(unavailablePath?: string) {
  const server = await startTestServer();
  const requests: string[] = [];
  const transport = inProcessTransport(
    (request) => {
      requests.push(request.path);
      if (request.path === unavailablePath) return Promise.resolve({ type: "json", status: 503, value: {} });
      return server.handler(request);
    },
    { username: "admin", groups: ["system:masters"] },
  );
  return { server, requests, resources: new Resources(transport) };
}

test("an ambiguous name resolves to the core resource unless a group is given", async () => {
  const { resources } = await open();
  expect(await resources.named("events")).toMatchObject({ group: "", version: "v1" });
  expect(await resources.named("events.events.k8s.io")).toMatchObject({ group: "events.k8s.io" });
});

test("returns scope and subresources", async () => {
  const { resources } = await open();
  expect(await resources.named("po")).toMatchObject({ plural: "pods", namespaced: true });
  expect((await resources.named("pods")).subresources).toContain("log");
  expect(await resources.named("no")).toMatchObject({ plural: "nodes", namespaced: false });
});

test("runs discovery only once", async () => {
  const { resources, requests } = await open();
  await resources.named("pods");
  const asked = requests.length;
  await resources.named("nodes");
  await resources.of({ apiVersion: "v1", kind: "Pod", metadata: {} } as KubeObject);
  expect(requests.length).toBe(asked);
});

test("fetches only a manifest's own API version, once", async () => {
  const { resources, requests } = await open();
  const pod = { apiVersion: "v1", kind: "Pod", metadata: {} } as KubeObject;
  expect(await resources.of(pod)).toMatchObject({ plural: "pods" });
  expect(await resources.of({ ...pod, kind: "Node" })).toMatchObject({ plural: "nodes" });
  expect(await resources.of({ ...pod, apiVersion: "coordination.k8s.io/v1", kind: "Lease" })).toMatchObject({
    plural: "leases",
  });
  expect(requests).toEqual(["/api/v1", "/apis/coordination.k8s.io/v1"]);
});

test("finds a resource that was defined after discovery", async () => {
  const { resources, server } = await open();
  const widget = { apiVersion: "example.dev/v1", kind: "Widget", metadata: {} } as KubeObject;
  await expect(resources.of(widget)).rejects.toMatchObject({ code: "Refused" });
  await server.make("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", widgetDefinition());
  expect(await resources.of(widget)).toMatchObject({ plural: "widgets", group: "example.dev" });
});

test("an unavailable API group does not hide the others", async () => {
  const { resources, requests } = await open("/apis/policy/v1");
  expect(await resources.named("pods")).toMatchObject({ kind: "Pod" });
  expect(requests).toContain("/apis/policy/v1");
});
