import { expect, test } from "vitest";
import { render, template } from "./render.ts";

const ALL_PODS = ["agones.featureGates=ProcessorAllocator=true", "agones.crds.cleanupOnDelete=true"];
const OPENSHIFT = ["--api-versions=security.openshift.io/v1"];

test("on OpenShift, no component, hook or sidecar asks for a user ID", async () => {
  const objects = await render(ALL_PODS, "helm", OPENSHIFT);
  expect(JSON.stringify(objects)).not.toContain("runAsUser");
  expect(JSON.stringify(objects["Deployment/agones-controller"])).toContain("SIDECAR_SECURITY_CONTEXT");
  expect(await render([...ALL_PODS, "stadion.openShift=true"])).toEqual(objects);
  expect(await render([...ALL_PODS, "stadion.openShift=null"], "helm", OPENSHIFT)).toEqual(objects);
  expect(await render([...ALL_PODS, "stadion.openShift=false"], "helm", OPENSHIFT)).toEqual(await render(ALL_PODS));
});

test("only the node SDK server, and only on OpenShift, is granted a security context constraint", async () => {
  const granted = async (flags: readonly string[]) =>
    Object.entries(await render(["stadion.nodeSdkServer.enabled=true"], "helm", flags))
      .filter(([, object]) => JSON.stringify(object).includes("securitycontextconstraints"))
      .map(([name]) => name);
  expect(await granted(OPENSHIFT)).toEqual(["ClusterRole/stadion-node-sdk-server"]);
  expect(await granted([])).toEqual([]);
});

test("the allocator gets the setting and the rule for tokens only when they are enabled", async () => {
  const changed = async (...settings: string[]) =>
    Object.entries(await render(settings))
      .filter(([, object]) => /allocator_?tokens/i.test(JSON.stringify(object)))
      .map(([name]) => name);
  expect(await changed("stadion.allocator.tokens=null")).toEqual([]);
  const proxy = ["agones.allocator.disableTLS=true", "stadion.allocator.tokens.behindTlsProxy=true"];
  expect(await changed("stadion.allocator.tokens.enabled=true", ...proxy)).toEqual([
    "ClusterRole/agones-allocator",
    "Deployment/agones-allocator",
  ]);
});

test("no webhook sets the namespaceSelector, which AKS takes over", async () => {
  const webhooks = Object.values(await render([])).flatMap(({ webhooks }) => webhooks ?? []);
  expect(webhooks).toHaveLength(4);
  for (const webhook of webhooks) expect(webhook).not.toHaveProperty("namespaceSelector");
});

test("a chart rendered without a cluster has no test Pod", async () => {
  expect(Object.keys(await render([])).filter((name) => /^Pod\/|-test$/.test(name))).toEqual([]);
});

test.each([
  [[], ["Role/default/", "Role/"], true],
  [["stadion.allocator=null"], ["Role/default/", "Role/"], true],
  [["stadion.allocator.releaseNamespaceSecrets=false"], ["Role/default/"], false],
  [["gameservers.namespaces={system}"], ["Role/"], false],
  [["stadion.allocator.clusterWideSecrets=true"], ["ClusterRole/"], false],
])("with %j, Secrets are readable through %j", async (settings, roles, reserves) => {
  const objects = await render(settings);
  expect(Object.keys(objects).filter((name) => name.endsWith("/stadion-multicluster"))).toEqual(
    roles.map((role) => `${role}stadion-multicluster`),
  );
  for (const component of ["allocator", "extensions"])
    expect(JSON.stringify(objects[`Deployment/agones-${component}`]).includes("system/allocator-tls")).toBe(reserves);
});

test.for(["helm", "helm3"])("%s warns of a cluster that is older than Kubernetes 1.31", async (helm) => {
  const warns = async (...flags: string[]) => (await template([], helm, flags)).includes("WARNING: Kubernetes");
  const cluster = "--api-versions=apps/v1/Deployment";
  expect(await warns(cluster, "--kube-version=v1.30.9-gke.100")).toBe(true);
  expect(await warns(cluster, "--kube-version=v1.31.0-eks-a737599")).toBe(false);
  expect(await warns()).toBe(false);
});
