/** The dashboard on a real Kubernetes API server, as an administrator and as a user with a namespaced, read-only role. */
import { readFileSync, writeFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { createClient } from "#kube/api-client.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { recordRevision, reportRollout } from "#tests/cli-harness/rollouts.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { hasChromium, startChromium } from "#tests/process-harness/chromium.ts";
import {
  accessibilityViolations,
  button,
  link,
  region,
  runDashboard,
  shows,
  storedServer,
} from "#tests/process-harness/dashboard.ts";
import { kubeconfigs } from "./agreement/agree.ts";

const namespace = "dashboard";

test.skipIf(!hasChromium)("the dashboard acts with the user's own permissions", { timeout: 180_000 }, async () => {
  const kubeconfig = kubeconfigs().kubernetes;
  const transport = httpsTransport(await kubeconfigAccess(kubeconfig, { clock }));
  onTestFinished(() => transport.close());
  const client = createClient(transport);
  await client.raw("POST", "/api/v1/namespaces", { metadata: { name: namespace } });
  const fleet = await client.create(FLEETS, { ...fleetOf("arena", 2), metadata: { name: "arena", namespace } });
  await recordRevision(client, fleet, 1, templateOf("0"));
  await reportRollout(client, { phase: "Blocked", message: "it crashes", revision: 2, stableRevision: 1 }, namespace);
  for (const name of ["one", "two"]) await client.create(GAMESERVERS, storedServer({ name, namespace }));
  await using browser = await startChromium();
  const page = await browser.newPage();
  const scaleTo = async (replicas: number): Promise<void> => {
    await link(region(page, "Fleets"), "arena").click();
    await button(page, "Scale").click();
    await page.getByLabel("Replicas").fill(String(replicas));
    await button(page, "Scale fleet").click();
  };

  await using administrator = await runDashboard("--kubeconfig", kubeconfig);
  await page.goto(administrator.url);
  await page.getByLabel("Namespace").selectOption(namespace);
  await shows(page.getByRole("main"), `1 fleet and 2 servers in namespace ${namespace}`);
  await scaleTo(3);
  await shows(page.getByRole("main"), "3 desired");
  await button(page, "Roll back").click();
  await button(page, "Roll back fleet").click();
  // It has no server, so it is not called Serving.
  await shows(region(page, "Revisions"), /Revision 1.*Fallback/);
  await expect
    .poll(async () => (await client.get(FLEETS, namespace, "arena")).spec.template, { timeout: 30_000 })
    .toMatchObject(templateOf("0"));
  await link(page.getByRole("main"), "Allocate").click();
  await shows(region(page, "Dry run"), "2 of 2 servers");
  await button(page, "Allocate").click();
  await page
    .getByRole("status")
    .getByRole("link", { name: /^(one|two)$/ })
    .click();
  await link(page, "Events").click();
  await shows(page.getByRole("table"), "Allocated");

  const metadata = { name: "viewer" };
  const accounts = `/api/v1/namespaces/${namespace}/serviceaccounts`;
  const rbac = `/apis/rbac.authorization.k8s.io/v1/namespaces/${namespace}`;
  const rules = [{ apiGroups: ["agones.dev"], resources: ["fleets", "gameservers"], verbs: ["list", "watch"] }];
  await client.raw("POST", accounts, { metadata });
  await client.raw("POST", `${rbac}/roles`, { metadata, rules });
  await client.raw("POST", `${rbac}/rolebindings`, {
    metadata,
    roleRef: { kind: "Role", ...metadata },
    subjects: [{ kind: "ServiceAccount", namespace, ...metadata }],
  });
  const { status } = (await client.raw("POST", `${accounts}/viewer/token`, { spec: {} })) as { status: JsonObject };
  const config = JSON.parse(readFileSync(kubeconfig, "utf8"));
  config.users[0].user = { token: status.token };
  writeFileSync(`${kubeconfig}-viewer`, JSON.stringify(config), { mode: 0o600 });

  await using viewer = await runDashboard("--kubeconfig", `${kubeconfig}-viewer`);
  await page.goto(viewer.url);
  await shows(page.getByRole("main"), /Access denied.*cannot list resource "gameservers"/);
  expect(await accessibilityViolations(page)).toEqual([]);
  await page.getByLabel("Namespace").fill(namespace);
  await page.keyboard.press("Enter");
  await link(page, "Allocated 1 of 2 servers").waitFor();
  await shows(page.getByRole("status"), "gameserversets, fleetautoscalers, pods, events");
  await scaleTo(0);
  await shows(page.getByRole("alert"), 'cannot patch resource "fleets/scale"');
  await button(page, "Cancel").click();
  await shows(page.getByRole("main"), "it crashes");
  await shows(region(page, "Revisions"), "permission to list and watch controllerrevisions");
  expect(await button(page, "Roll back").count()).toBe(0);
  expect((await client.get(FLEETS, namespace, "arena")).spec.replicas).toBe(3);
});
