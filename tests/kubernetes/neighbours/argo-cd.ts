/** Argo CD's controller and repo server, with Redis and a git server. They run in the test cluster's network. */
import { randomBytes } from "node:crypto";
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect } from "vitest";
import type { JsonObject } from "#api/meta/json.ts";
import { applyMergePatch } from "#api/meta/patch/merge-patch.ts";
import { tool } from "../../../tools/kubernetes-tools.ts";
import type { PodCluster } from "../pod-cluster/cluster.ts";
import { retry, run } from "../pod-cluster/commands.ts";
import { Child } from "../rig/child.ts";
import { example } from "./gitops.ts";

const { ARGOCD_BINARY = "", ARGOCD_CRDS = "", REDIS_SERVER = "redis-server" } = process.env;
const APPLICATIONS = "/apis/argoproj.io/v1alpha1/namespaces/argocd/applications";
const SYNC_TIMEOUT_MS = 420_000;

export const hasArgoCd: boolean = ARGOCD_BINARY !== "" && ARGOCD_CRDS !== "";

export interface Application {
  readonly metadata: { readonly name: string; readonly annotations?: Readonly<Record<string, string>> };
  readonly spec: { readonly source: JsonObject; readonly syncPolicy: JsonObject };
  readonly operation?: JsonObject;
  readonly status?: {
    readonly sync?: { readonly status: string; readonly revision?: string };
    readonly health?: { readonly status: string };
    readonly conditions?: readonly JsonObject[];
    readonly operationState?: { readonly phase: string; readonly message: string; readonly startedAt: string };
    readonly resources?: readonly {
      readonly kind: string;
      readonly name: string;
      readonly status?: string;
      readonly health?: { readonly status: string };
    }[];
  };
}

/** An Application from `examples/gitops/argo-cd`, with the test's repository and the given merge patches. */
export function application(name: string, ...patches: readonly JsonObject[]): Application {
  const local = { spec: { source: { repoURL: "git://127.0.0.1/repository" } } };
  const [original = {}] = example(`argo-cd/${name}.yaml`);
  return [local, ...patches].reduce((app, patch) => applyMergePatch(app, patch) as JsonObject, original) as never;
}

export class ArgoCd {
  readonly #cluster: PodCluster;
  readonly #folder: string;
  readonly #children: Child[] = [];

  private constructor(cluster: PodCluster) {
    this.#cluster = cluster;
    this.#folder = mkdtempSync(cluster.sandbox.path("logs", "argo-cd-"));
  }

  /** The repository starts with copies of `folders`, by their path in it. */
  static async start(cluster: PodCluster, folders: Readonly<Record<string, string>>): Promise<ArgoCd> {
    const argo = new ArgoCd(cluster);
    await run(["git", "init", "--initial-branch=main", join(argo.#folder, "repository")]);
    await argo.commit({ folders });
    await argo.#configure();
    argo.#startPrograms();
    return argo;
  }

  /** Leaves what the Applications have deployed. */
  async stop(): Promise<void> {
    await Promise.all(this.#children.map((child) => child.stop()));
    // Argo CD adds a finalizer for the pre-delete hook of Agones' chart.
    const names = await this.#cluster.kubectl("get", "applications", "--namespace=argocd", "--output=name");
    for (const name of names.split("\n").filter(Boolean)) {
      const patch = '--patch={"metadata":{"finalizers":null}}';
      await this.#cluster.kubectl("patch", name, "--namespace=argocd", "--type=merge", patch);
      await this.#cluster.kubectl("delete", name, "--namespace=argocd");
    }
  }

  /** Replaces folders with copies of others, and writes files. */
  async commit({
    folders = {},
    files = {},
  }: Partial<Record<"folders" | "files", Readonly<Record<string, string>>>>): Promise<void> {
    const repository = join(this.#folder, "repository");
    for (const [path, source] of Object.entries(folders)) {
      rmSync(join(repository, path), { recursive: true, force: true });
      cpSync(source, join(repository, path), { recursive: true });
    }
    for (const [path, text] of Object.entries(files)) writeFileSync(join(repository, path), text);
    await this.#git("add", "--all");
    await this.#git("-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--message=Change");
  }

  /** Creates the Application, or replaces its annotations and spec. */
  async apply(app: Application): Promise<void> {
    await this.#cluster.apply(app);
  }

  async get(name: string): Promise<Application> {
    return (await this.#cluster.client.raw("GET", `${APPLICATIONS}/${name}`)) as never;
  }

  /** Waits until Argo CD has compared the last commit and the present spec with the cluster. */
  async refresh(name: string): Promise<void> {
    const key = "argocd.argoproj.io/refresh";
    await this.#cluster.kubectl(
      "annotate",
      `application/${name}`,
      "--namespace=argocd",
      "--overwrite",
      `${key}=normal`,
    );
    await retry(async () => expect((await this.get(name)).metadata.annotations?.[key]).toBeUndefined());
  }

  /** Syncs the whole Application with its own options, as `argocd app sync` does. Resolves when the operation has succeeded. */
  async sync(name: string): Promise<void> {
    const { spec } = await this.#idle(name);
    const operation = { sync: { prune: true, syncOptions: spec.syncPolicy.syncOptions } };
    const patch = JSON.stringify({ operation, status: { operationState: null } });
    await this.#cluster.kubectl("patch", `application/${name}`, "--namespace=argocd", "--type=merge", "-p", patch);
    expect((await this.#idle(name)).status?.operationState).toMatchObject({ phase: "Succeeded" });
  }

  /** Waits until the Application is Healthy, with the given sync status, and no sync has failed or is running. */
  async until(name: string, sync: "Synced" | "OutOfSync" | "either" = "Synced"): Promise<Application> {
    await this.refresh(name);
    return retry(async () => {
      const app = await this.get(name);
      const { resources = [], conditions, operationState, health } = app.status ?? {};
      const odd = resources.filter(
        (each) => each.status !== "Synced" || (each.health?.status ?? "Healthy") !== "Healthy",
      );
      expect(
        [app.status?.sync?.status, health?.status, operationState?.phase, app.operation],
        JSON.stringify({ odd, conditions, message: operationState?.message }),
      ).toEqual([sync === "either" ? expect.stringMatching(/Sync/) : sync, "Healthy", "Succeeded", undefined]);
      return app;
    }, SYNC_TIMEOUT_MS);
  }

  #idle(name: string): Promise<Application> {
    return retry(async () => {
      const app = await this.get(name);
      expect(app.operation).toBeUndefined();
      expect(app.status?.operationState?.phase).toMatch(/Succeeded|Failed|Error/);
      return app;
    }, SYNC_TIMEOUT_MS);
  }

  #git(...args: readonly string[]): Promise<string> {
    return run(["git", "-C", join(this.#folder, "repository"), ...args]);
  }

  async #configure(): Promise<void> {
    const crds = ["application", "appproject"].map((kind) => `--filename=${join(ARGOCD_CRDS, `${kind}-crd.yaml`)}`);
    await this.#cluster.kubectl("apply", "--server-side", ...crds);
    await retry(() => this.#cluster.kubectl("wait", "--for=condition=Established", ...crds));
    await this.#cluster.kubectl("delete", "configmap/argocd-cm", "--namespace=argocd", "--ignore-not-found");
    const metadata = (name: string) => ({
      name,
      namespace: "argocd",
      labels: { "app.kubernetes.io/part-of": "argocd" },
    });
    await this.#cluster.apply(
      { apiVersion: "v1", kind: "Namespace", metadata: { name: "argocd" } },
      { apiVersion: "v1", kind: "ConfigMap", metadata: metadata("argocd-cm") },
      {
        apiVersion: "v1",
        kind: "Secret",
        metadata: metadata("argocd-secret"),
        stringData: { "server.secretkey": randomBytes(32).toString("hex") },
      },
      {
        apiVersion: "argoproj.io/v1alpha1",
        kind: "AppProject",
        metadata: metadata("default"),
        spec: {
          sourceRepos: ["*"],
          destinations: [{ server: "*", namespace: "*" }],
          clusterResourceWhitelist: [{ group: "*", kind: "*" }],
        },
      },
    );
  }

  #startPrograms(): void {
    const folder = this.#folder;
    // Argo CD's image has Helm 3.
    const helm = join(folder, "bin", "helm");
    mkdirSync(dirname(helm));
    symlinkSync(tool("helm3"), helm);
    const variables = [
      `PATH=${dirname(helm)}:${process.env.PATH}`,
      `HOME=${folder}`,
      `TMPDIR=${folder}`,
      `ARGOCD_ASK_PASS_SOCK=${join(folder, "ask-pass.sock")}`,
      "ARGOCD_FAKE_IN_CLUSTER=true",
      "ARGOCD_GPG_ENABLED=false",
    ];
    const start = (name: string, ...command: readonly string[]): void => {
      const [file, ...args] = this.#cluster.sandbox.inNetwork([...variables, `ARGOCD_BINARY_NAME=${name}`, ...command]);
      this.#children.push(new Child(name, file, args, folder));
    };
    const redis = "--redis=127.0.0.1:6379";
    start("git", "git", "daemon", "--listen=127.0.0.1", "--reuseaddr", "--export-all", `--base-path=${folder}`);
    start("redis", REDIS_SERVER, "--bind", "127.0.0.1", "--save", "");
    start(
      "argocd-repo-server",
      ARGOCD_BINARY,
      redis,
      "--address=127.0.0.1",
      "--metrics-address=127.0.0.1",
      "--disable-tls",
    );
    start(
      "argocd-application-controller",
      ARGOCD_BINARY,
      redis,
      "--namespace=argocd",
      "--repo-server=127.0.0.1:8081",
      "--repo-server-plaintext",
      "--persist-resource-health",
    );
  }
}
