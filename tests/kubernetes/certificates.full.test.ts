/** Certificates across upgrades and changes of provider, and those of cert-manager. */
import { writeFileSync } from "node:fs";
import { expect, test, vi } from "vitest";
import { parseAllDocuments } from "yaml";
import { Workspace } from "#tests/conformance/workspace.ts";
import { allocates, buildMatchmakers } from "./matchmakers/clients.ts";
import { Release } from "./matchmakers/release.ts";
import { renewEverything } from "./matchmakers/renewal.ts";
import { releasedChart } from "./pod-cluster/last-release.ts";

const expectAllToAllocate = await buildMatchmakers();
const openRelease = await Release.startCluster();
const workspace = new Workspace("certificates");
vi.setConfig({ testTimeout: 900_000 });

/** It stores one client key for all namespaces. Such Secrets outlast upgrades. */
const SHARED_KEY_CHART = releasedChart("53b8a83");

test.each([
  ["helm", "helm"],
  ["helm3", "helm"],
  ["helm", "job"],
  ["helm3", "job"],
])(
  "with %s, a client key shared by namespaces survives an upgrade to provider %s, and a renewal gives each namespace its own",
  async (helm, name) => {
    const release = openRelease(helm);
    const provider = `stadion.certificates.provider=${name}`;
    await release.install([], SHARED_KEY_CHART);
    const port = await release.serve();
    const shared = await release.credentials("red");

    await release.install([provider]);
    await release.mount();
    expect(await allocates(port, shared)).toBe(true);
    await release.settle();
    await release.upgrade(provider);
    expect([await release.credentials("red"), await release.credentials("blue")]).toEqual([shared, shared]);
    await expectAllToAllocate(port, shared);

    await renewEverything(release, port, provider);
    const [red, blue] = [await release.credentials("red"), await release.credentials("blue")];
    await release.upgrade(provider, "gameservers.namespaces={blue}");
    expect(await allocates(port, red)).toBe(false);
    await expectAllToAllocate(port, blue);
  },
);

test.each(["helm", "helm3"])("with %s, upgrades and a rollback keep a client CA that the user added", async (helm) => {
  const release = openRelease(helm);
  const setting = "agones.allocator.generateClientTLS=false";
  const entries = async () => Object.keys(await release.secret("allocator-client-ca"));
  await release.install([setting], SHARED_KEY_CHART);
  await release.kubectl("patch", "secret/allocator-client-ca", '--patch={"stringData":{"own.crt":"own"}}');
  await release.install([setting]);
  await release.helm("rollback", "games");
  expect(await entries()).toEqual(["own.crt"]);

  await release.install([setting, "agones.allocator.clientCAs.other\\.crt=-----BEGIN CERTIFICATE-----"]);
  expect(await entries()).toEqual(["other.crt", "own.crt"]);
  await release.install([setting]);
  expect(await entries()).toEqual(["own.crt"]);
});

test("all clients allocate with the certificate that cert-manager's library issues", async () => {
  const release = openRelease();
  const rendered = parseAllDocuments(await release.template("stadion.certificates.provider=cert-manager"));
  const certificates = rendered.map((document) => document.toJS()).filter(({ kind }) => kind === "Certificate");
  const cwd = workspace.copy("tests/kubernetes/matchmakers/cert-manager", "cert-manager");
  const issued = await workspace.run(["go", "run", ".", JSON.stringify(certificates)], {
    cwd,
    env: { CGO_ENABLED: "0" },
  });

  // With either provider, the Job issues the client's certificate.
  await release.upgrade("stadion.certificates.provider=job");
  await release.kubectl(
    "patch",
    "secret/allocator-tls",
    `--patch=${JSON.stringify({ data: JSON.parse(issued)["allocator-tls"] })}`,
  );
  await release.kubectl("delete", "secret/allocator-tls-ca");
  await expectAllToAllocate(await release.serve(), await release.credentials("red"));
});

test("reapplying helm template output keeps the keys, and its Job revokes the client of a removed namespace", async () => {
  const release = openRelease();
  const provider = "stadion.certificates.provider=job";
  const sync = async (...settings: string[]) => {
    writeFileSync(workspace.path("rendered.yaml"), await release.template(provider, ...settings));
    await release.kubectl("apply", "--filename", workspace.path("rendered.yaml"));
    await release.settle();
  };
  await release.kubectl("create", "namespace", "agones-system").catch(() => {});
  try {
    await sync();
    const port = await release.serve();
    const [red, blue] = [await release.credentials("red"), await release.credentials("blue")];
    await sync();
    expect(await allocates(port, red)).toBe(true);
    await sync("gameservers.namespaces={blue}");
    expect([await allocates(port, red), await allocates(port, blue)]).toEqual([false, true]);
  } finally {
    writeFileSync(workspace.path("rendered.yaml"), await release.template(provider));
    await release.kubectl("delete", "--ignore-not-found", "--filename", workspace.path("rendered.yaml"));
    await release.kubectl("delete", "jobs", "--all");
  }
});
