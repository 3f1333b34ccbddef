/**
 * Flux's helm-controller and kustomize-controller, as processes in the test cluster's network. A file server and generated
 * statuses stand in for source-controller, which would need a registry and a git server.
 */
import { hash } from "node:crypto";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { dirname, join } from "node:path";
import { expect } from "vitest";
import { builtIn } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { type PodCluster, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry, run } from "../pod-cluster/commands.ts";
import { Child } from "../rig/child.ts";

const { HELM_CONTROLLER = "", KUSTOMIZE_CONTROLLER = "", FLUX_CRDS = "" } = process.env;
export const hasFlux: boolean = !!(HELM_CONTROLLER && KUSTOMIZE_CONTROLLER && FLUX_CRDS);

const FLUX_SYSTEM = "flux-system";
const PUBLISH_INTERVAL_MS = 1000;
const READY_WITHIN_MS = 420_000;

interface FluxObject extends KubeObject {
  readonly spec: { readonly chart?: string; readonly ref?: { readonly tag?: string } };
  readonly status?: {
    readonly observedGeneration?: number;
    readonly artifact?: { readonly revision: string };
    readonly lastAppliedRevision?: string;
    readonly conditions?: readonly Readonly<Record<"type" | "status" | "reason" | "message", string>>[];
  };
}

interface Artifact {
  readonly revision: string;
  readonly digest: string;
  readonly content: Buffer;
}

const source = (kind: string, plural: string) => builtIn<FluxObject>("source.toolkit.fluxcd.io", kind, plural, true);
const KUSTOMIZATIONS = builtIn<FluxObject>("kustomize.toolkit.fluxcd.io", "Kustomization", "kustomizations", true);
const HELM_RELEASES = {
  ...builtIn<FluxObject>("helm.toolkit.fluxcd.io", "HelmRelease", "helmreleases", true),
  version: "v2",
};

/** The name under which each kind of source finds its artifact. */
const SOURCES: readonly (readonly [ResourceType<FluxObject>, (source: FluxObject) => string | undefined])[] = [
  [source("OCIRepository", "ocirepositories"), ({ spec }) => spec.ref?.tag],
  [source("HelmChart", "helmcharts"), ({ spec }) => spec.chart],
  [source("GitRepository", "gitrepositories"), () => "git"],
];

export class Flux {
  readonly #cluster: PodCluster;
  readonly #folder: string;
  readonly #artifacts = new Map<string | undefined, Artifact>();
  readonly #server: Server;
  #controllers: Child[] = [];
  #timer: NodeJS.Timeout | undefined;

  private constructor(cluster: PodCluster) {
    this.#cluster = cluster;
    this.#folder = mkdtempSync(cluster.sandbox.path("flux-"));
    this.#server = createServer(({ url = "" }, response) =>
      response.end(this.#artifacts.values().find(({ digest }) => url.includes(digest))?.content),
    );
  }

  /** Also creates the GitRepository that `flux bootstrap` would. It starts with the files of `folder`, at `path`. */
  static async start(cluster: PodCluster, path: string, folder: string): Promise<Flux> {
    const flux = new Flux(cluster);
    await once(flux.#server.listen(0, "127.0.0.1"), "listening");
    await cluster.kubectl("apply", "--server-side", `--filename=${FLUX_CRDS}`);
    await cluster.kubectl("wait", "--for=condition=Established", `--filename=${FLUX_CRDS}`);
    await cluster.apply(
      ...[FLUX_SYSTEM, SYSTEM].map((name) => ({ apiVersion: "v1", kind: "Namespace", metadata: { name } })),
      {
        apiVersion: "source.toolkit.fluxcd.io/v1",
        kind: "GitRepository",
        metadata: { name: FLUX_SYSTEM, namespace: FLUX_SYSTEM },
        spec: { url: "https://git.example.com/games/stadion.git", interval: "1m" },
      },
    );
    cpSync(folder, join(flux.#folder, "git", path), { recursive: true });
    await flux.commit({});
    const env = { KUBECONFIG: cluster.sandbox.path("kubeconfig"), HOME: flux.#folder, TMPDIR: flux.#folder };
    flux.#controllers = Object.entries({ helm: HELM_CONTROLLER, kustomize: KUSTOMIZE_CONTROLLER }).map(
      ([name, file]) =>
        new Child(
          `${name}-controller`,
          file,
          ["--metrics-addr=0", "--health-addr=0"],
          cluster.sandbox.path("logs"),
          env,
        ),
    );
    // A failed write is repeated in the next round.
    flux.#timer = setInterval(() => flux.#publishStatuses().catch(() => {}), PUBLISH_INTERVAL_MS);
    return flux;
  }

  /** Does what `npm run push` does with the chart. An OCIRepository finds it by its tag. */
  async pushChart(chart: string, tag: string): Promise<void> {
    const content = await this.#package(chart, `--version=${tag}`, `--app-version=${tag}`);
    this.#publish(tag, content, (digest) => `${tag}@sha256:${digest}`);
  }

  /** A HelmRelease's `chart` finds it by its name, whatever version it asks for. */
  async addToHelmRepository(chart: string, name: string, version: string): Promise<void> {
    this.#publish(name, await this.#package(chart), () => version);
  }

  /** `files` are by path. */
  async commit(files: Readonly<Record<string, string>>): Promise<void> {
    const [tree, archive] = [join(this.#folder, "git"), join(this.#folder, "git.tgz")];
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(tree, path)), { recursive: true });
      writeFileSync(join(tree, path), text);
    }
    await run(["tar", "--create", "--gzip", `--file=${archive}`, `--directory=${tree}`, "."]);
    this.#publish("git", readFileSync(archive), (digest) => `main@sha1:${digest.slice(0, 40)}`);
  }

  /** Waits until a HelmRelease's latest spec has this reason in the condition of this type. */
  untilRelease(name: string, reason: string, type = "Ready"): Promise<void> {
    return retry(async () => {
      const { metadata, status } = await this.#cluster.client.get(HELM_RELEASES, SYSTEM, name);
      expect(status, JSON.stringify(status?.conditions)).toMatchObject({
        conditions: expect.arrayContaining([
          expect.objectContaining({ type, reason, observedGeneration: metadata.generation }),
        ]),
      });
    }, READY_WITHIN_MS);
  }

  /** Waits until a Kustomization is Ready with the last commit. */
  untilApplied(name: string): Promise<void> {
    return retry(async () => {
      const { metadata, status } = await this.#cluster.client.get(KUSTOMIZATIONS, FLUX_SYSTEM, name);
      expect(status, JSON.stringify(status?.conditions)).toMatchObject({
        observedGeneration: metadata.generation,
        lastAppliedRevision: this.#artifacts.get("git")?.revision,
        conditions: expect.arrayContaining([expect.objectContaining({ type: "Ready", status: "True" })]),
      });
    }, READY_WITHIN_MS);
  }

  /** Leaves what Flux has installed. Its own objects lose their finalizers, so that their CRDs can be deleted. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#controllers.map((each) => each.kill()));
    this.#server.closeAllConnections();
    this.#server.close();
    rmSync(this.#folder, { recursive: true, force: true });
    const { client } = this.#cluster;
    const patch = { type: "merge", patch: { metadata: { finalizers: null } } } as const;
    for (const type of [HELM_RELEASES, KUSTOMIZATIONS])
      for (const { metadata } of (await client.list(type)).items)
        await client.patch(type, metadata.namespace ?? "", metadata.name ?? "", patch);
  }

  async #package(chart: string, ...flags: readonly string[]): Promise<Buffer> {
    const output = await this.#cluster.helm("package", chart, `--destination=${this.#folder}`, ...flags);
    return readFileSync(output.trim().split(": ").at(-1) ?? "");
  }

  #publish(name: string, content: Buffer, revisionOf: (digest: string) => string): void {
    const digest = hash("sha256", content);
    this.#artifacts.set(name, { content, digest, revision: revisionOf(digest) });
  }

  async #publishStatuses(): Promise<void> {
    const { client } = this.#cluster;
    for (const [type, artifactName] of SOURCES)
      for (const object of (await client.list(type)).items) {
        const { namespace = "", name = "", generation = 0, resourceVersion = "" } = object.metadata;
        const artifact = this.#artifacts.get(artifactName(object));
        const { observedGeneration, artifact: published } = object.status ?? {};
        if (!artifact || (observedGeneration === generation && published?.revision === artifact.revision)) continue;
        const patch = { metadata: { resourceVersion }, status: this.#statusOf(artifact, generation) };
        await client.patch(type, namespace, name, { type: "merge", patch }, "status");
      }
  }

  #statusOf({ revision, digest }: Artifact, observedGeneration: number): JsonObject {
    const [path, now] = [`${digest}.tgz`, new Date().toISOString()];
    const url = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/${path}`;
    return {
      observedGeneration,
      artifact: { path, url, revision, digest: `sha256:${digest}`, lastUpdateTime: now },
      conditions: [
        {
          type: "Ready",
          status: "True",
          reason: "Succeeded",
          message: "",
          observedGeneration,
          lastTransitionTime: now,
        },
      ],
    };
  }
}
