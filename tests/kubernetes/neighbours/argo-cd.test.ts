/** The steps and files of docs/guides/argo-cd-and-flux.md with Argo CD, while matches run. Each suite is one installation. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import type { JsonObject } from "#api/meta/json.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { CHART } from "../../../tools/chart/files.ts";
import { PodCluster, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, send, sidecarOf } from "../pod-cluster/games.ts";
import { LAST_RELEASE as OLD } from "../pod-cluster/last-release.ts";
import { type Application, ArgoCd, application, hasArgoCd } from "./argo-cd.ts";
import { Players, ROOT, runGuideStep, smallAgonesValues, smallValues } from "./gitops.ts";

const { AGONES_CHART = "", AGONES_IMAGES = "" } = process.env;
const CHART_PATH = "deploy/helm/stadion";
const FLEETS_PATH = "examples/gitops/fleets";
const ENTRY = "allocator-client.default.crt";
const REPAIR_WITHIN_MS = 120_000;

let cluster: PodCluster;
let argo: ArgoCd;
let players: Players;

const values = (valuesObject: JsonObject) => ({ spec: { source: { helm: { valuesObject } } } });
const options = (...syncOptions: string[]) => ({ spec: { syncPolicy: { syncOptions } } });
const stadion = (...patches: JsonObject[]) => application("stadion", values(smallValues()), ...patches);

/** Registers the hooks of a suite. The repository starts with `folders` and the example fleets. */
function useArgoCd(folders: Record<string, string>) {
  beforeAll(async () => {
    cluster = await PodCluster.connect();
    await cluster.reset();
    argo = await ArgoCd.start(cluster, { ...folders, [FLEETS_PATH]: join(ROOT, FLEETS_PATH) });
  });
  afterEach(() => players.expectServed(), 600_000);
  afterAll(async () => {
    await argo?.stop();
    await cluster.reset();
  });
}

async function deploy(app: Application) {
  await argo.apply(app);
  await argo.until(app.metadata.name);
}

async function startPlaying() {
  await deploy(application("fleets"));
  players = await Players.start(cluster);
}

async function keys() {
  const names = ["allocator-tls", "allocator-tls-ca", "allocator-client-ca"];
  return Promise.all([
    ...names.map((name) => cluster.secret(name)),
    cluster.secret("allocator-client.default", "default"),
  ]);
}

/** What the Job writes into the chart's objects. A missing value is undefined. */
async function jobsWork() {
  const kinds = "validatingwebhookconfigurations,mutatingwebhookconfigurations,apiservices";
  const { items } = JSON.parse(await cluster.kubectl("get", kinds, "--selector=app=agones", "--output=json"));
  const work = { [ENTRY]: (await cluster.secret("allocator-client-ca"))[ENTRY] } as Record<string, string>;
  for (const { metadata, spec, webhooks } of items) work[metadata.name] = (spec ?? webhooks[0].clientConfig).caBundle;
  return work;
}

/** Checks once a second while `action` runs. */
async function expectNothingErased(action: () => Promise<unknown>) {
  const before = await jobsWork();
  expect(Object.values(before)).not.toContain(undefined);
  let isRunning = true;
  const acting = action().finally(() => {
    isRunning = false;
  });
  const watching = (async () => {
    while (isRunning) expect(await sleep(1000).then(jobsWork)).toEqual(before);
  })();
  await Promise.all([acting, watching]);
}

async function expectRepairAfter(action: () => Promise<unknown>) {
  const before = [await jobsWork(), await keys()];
  await action();
  await retry(async () => expect([await jobsWork(), await keys()]).toEqual(before), REPAIR_WITHIN_MS);
}

const stadionCommand = (args: string) =>
  startCommand(`--kubeconfig ${cluster.sandbox.path("kubeconfig")} ${args}`).ended;
const jobId = () => cluster.kubectl("get", "jobs", `--namespace=${SYSTEM}`, "--output=jsonpath={..metadata.uid}");

describe.runIf(hasArgoCd)("a new installation", () => {
  useArgoCd({ [CHART_PATH]: CHART });

  test("becomes Synced and Healthy, and so do fleets that are created with it", async () => {
    await runGuideStep(cluster, "fleet-health.lua");
    await argo.apply(application("fleets"));
    await deploy(stadion());
    await startPlaying();
  });

  test("selfHeal undoes an edit and recreates the Job, and erases nothing", async () => {
    const job = await jobId();
    await expectNothingErased(async () => {
      const objects = ["secret/allocator-client-ca", "mutatingwebhookconfiguration/agones-mutation-webhook"];
      await cluster.kubectl("label", ...objects, `--namespace=${SYSTEM}`, "--overwrite", "chart=edited");
      await cluster.kubectl("delete", "jobs", `--namespace=${SYSTEM}`, "--selector=component=certificates");
      await argo.until("stadion");
    });
    expect(["", job]).not.toContain(await jobId());
  });

  test("a sync with Replace=true succeeds and is repaired, also if it writes a webhook after the Job did", async () => {
    const before = await jobsWork();
    await argo.apply(stadion(options("Replace=true")));
    await expectRepairAfter(() => argo.sync("stadion"));
    // Argo CD loses this race only now and then, so the test repeats its write.
    const erase = JSON.stringify([{ op: "remove", path: "/webhooks/0/clientConfig/caBundle" }]);
    await expectRepairAfter(() =>
      cluster.kubectl("patch", "mutatingwebhookconfiguration/zzz-agones-mutation-webhook", "--type=json", "-p", erase),
    );
    await argo.until("stadion");
    expect(await jobsWork()).toEqual(before);
  });

  test("stadion status names a bundle that selfHeal has replaced, and its remedy works", async () => {
    const name = "agones-validation-webhook";
    await expectRepairAfter(async () => {
      await cluster.kubectl("label", `validatingwebhookconfiguration/${name}`, "--overwrite", "chart=edited");
      await retry(async () => expect((await jobsWork())[name]).toBeUndefined(), 400_000);
      const { out } = await stadionCommand("status");
      expect(out).toContain(name);
      await cluster.run(
        out
          .replaceAll(/\s+/g, " ")
          .match(/"(kubectl delete .*?)"/)?.[1]
          ?.split(" ") ?? [],
      );
    });
    await argo.until("stadion");
  });

  test("a repair keeps the old and the new keys trusted in each step of a renewal", async () => {
    const renewal = (step: string) =>
      values({ stadion: { certificates: { renewal: { clients: step, servers: step } } } });
    const first = await players.fetchKeys();
    const count = (pem = "") => pem.match(/BEGIN CERTIFICATE/g)?.length;
    for (const [step, trusted] of Object.entries({ prepare: 2, switch: 2, none: 1 })) {
      await deploy(stadion(renewal(step), options("Replace=true")));
      const { [ENTRY]: entry, ...bundles } = await jobsWork();
      const counts = [count(entry), ...Object.values(bundles).map((bundle) => count(atob(bundle)))];
      expect(counts, step).toEqual(Array(6).fill(trusted));
      await players.expectServed();
      await players.fetchKeys();
    }
    await retry(() => expect(first("arena")).rejects.toThrow(/certificate|alert|socket hang up|ECONNRESET/), 30_000);
    await argo.apply(stadion());
  }, 1_800_000);

  test("renaming a Fleet ends no match, and draining the old one leaves the Application Synced", async () => {
    const file = `${FLEETS_PATH}/arena.yaml`;
    const original = readFileSync(join(ROOT, file), "utf8");
    await argo.commit({ files: { [file]: original.replaceAll(": arena", ": harbor") } });
    await argo.until("fleets", "OutOfSync");
    await players.expectServed("harbor");

    const match = await retry(() => apiAllocator(cluster)("harbor"));
    await argo.commit({ files: { [file]: original } });
    await argo.until("fleets", "OutOfSync");
    expect(await send(match, "EXIT")).toBe("ACK: EXIT");
    expect((await stadionCommand("delete fleet harbor --drain")).out).toContain("fleets/harbor deleted");
    await argo.until("fleets");
  });
});

describe.runIf(hasArgoCd)("the last release, with Argo CD's default options", () => {
  const clientSide = options("CreateNamespace=true");
  useArgoCd({ [CHART_PATH]: OLD.chart });

  test("an upgrade keeps the keys and the servers, and becomes Synced", async () => {
    cluster.sandbox.ctr("images", "import", OLD.images);
    await deploy(stadion(clientSide, values({ agones: { image: { tag: OLD.tag } } })));
    await startPlaying();
    expect(await sidecarOf(cluster, players.longMatch)).toContain(OLD.tag);
    const sets = () => cluster.kubectl("get", "gameserversets", "--output=jsonpath={..metadata.uid}");
    const before = [await keys(), await sets()];

    await expectNothingErased(async () => {
      // A new path lets one change of the Application move both the chart and the images.
      await argo.commit({ folders: { next: CHART } });
      await deploy(stadion(clientSide, { spec: { source: { path: "next" } } }));
    });
    expect([await keys(), await sets()]).toEqual(before);
  });

  test("moving to the guide's options erases nothing, and a removed client CA is still revoked", async () => {
    const withCa = values({ agones: { allocator: { clientCAs: { "studio.crt": (await jobsWork())[ENTRY] ?? "" } } } });
    await expectNothingErased(async () => {
      await argo.commit({ folders: { [CHART_PATH]: CHART } });
      await deploy(stadion(clientSide, withCa));
      expect(await cluster.secret("allocator-client-ca")).toHaveProperty(["studio.crt"]);
      await deploy(stadion());
    });
    expect(Object.keys(await cluster.secret("allocator-client-ca"))).toEqual([ENTRY]);
  });
});

describe.runIf(hasArgoCd && AGONES_CHART && AGONES_IMAGES)("Agones", () => {
  const agones = () => application("agones", values(smallAgonesValues()));
  /** The CRDs of some Agones versions never become Synced. */
  const deployAgones = async () => {
    await argo.apply(agones());
    await argo.until("agones", "either");
  };
  const named = { metadata: { name: "agones" } };
  /** Step 4 of the guide's switch. */
  const switched = (): Application => ({ ...agones(), spec: { ...agones().spec, source: stadion().spec.source } });
  let original: Awaited<ReturnType<typeof keys>>;
  const expectSameKeys = async () => {
    const [server, ca, , client] = await keys();
    expect([server, ca, client]).toEqual([original[0], original[1], original[3]]);
  };
  useArgoCd({ agones: AGONES_CHART, [CHART_PATH]: CHART });

  test("the switch keeps the keys, and ends Synced and Healthy", async () => {
    cluster.sandbox.ctr("images", "import", AGONES_IMAGES);
    await deployAgones();
    await startPlaying();
    original = await keys();

    await runGuideStep(cluster, "kubectl annotate secrets");
    await deploy(switched());
    await players.expectServed();
    await expectNothingErased(() => deploy(stadion(named)));
    await argo.until("fleets");
    await expectSameKeys();
  }, 1_800_000);

  test.each([
    ["server-side", ["ServerSideApply=true"]],
    ["client-side", []],
  ])("removing ignoreDifferences after a %s apply erases nothing", async (_name, syncOptions) => {
    const ignoring = { spec: { ignoreDifferences: (agones().spec as JsonObject).ignoreDifferences ?? [] } };
    await argo.apply(stadion(named, ignoring, options(...syncOptions, "RespectIgnoreDifferences=true")));
    await argo.sync("agones");
    await argo.until("agones");
    await expectNothingErased(async () => {
      await argo.apply(stadion(named, options(...syncOptions)));
      await argo.until("agones", "either");
      // selfHeal now applies these objects, without running the Job.
      const objects = "secrets,apiservices,validatingwebhookconfigurations,mutatingwebhookconfigurations";
      const selector = "--selector=app=agones";
      await cluster.kubectl("label", objects, selector, `--namespace=${SYSTEM}`, "--overwrite", "chart=edited");
      await retry(async () => expect(await cluster.kubectl("get", objects, "-A", "--selector=chart=edited")).toBe(""));
      // After a client-side apply without the Job, only a whole sync gets the trust list Synced.
      if (syncOptions.length === 0) await argo.sync("agones");
      await argo.until("agones");
    });
  });

  test("the switch back keeps the keys, and ends Healthy", async () => {
    await deployAgones();
    await cluster.untilServing();
    await argo.until("fleets");
    await expectSameKeys();
  });
});
