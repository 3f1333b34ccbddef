/** Builds the bundles, starts both API servers once for each worker, and removes their processes and files afterwards. */
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestProject } from "vitest/node";
import packageJson from "../../package.json" with { type: "json" };
import { bundle } from "../../tools/build/bundle.ts";
import { isBundled } from "../../tools/bundled.mjs";
import type { Kubeconfigs } from "./agreement/agree.ts";
import { ApiServer } from "./agreement/api-server.ts";
import { startControlPlane } from "./rig/control-plane.ts";
import { startEmbedded } from "./rig/embedded.ts";
import { installExtensions } from "./rig/extensions.ts";

export default async function setUp(project: TestProject): Promise<() => Promise<void>> {
  const root = join(import.meta.dirname, "..", "..");
  if (!isBundled()) await bundle(root, join(root, "dist"));
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "stadion-kubernetes-")));
  const ends: (() => unknown)[] = [() => rmSync(folder, { recursive: true, force: true })];
  const tearDown = async (): Promise<void> => {
    for (const end of ends.splice(0).reverse()) await end();
  };
  const start = async (home: string): Promise<Kubeconfigs> => {
    const kubernetes = await startControlPlane(home);
    ends.push(() => kubernetes.stop());
    const server = new ApiServer("Kubernetes", kubernetes.kubeconfig);
    ends.push(() => server.close());
    const extensions = await installExtensions(server, home);
    ends.push(() => extensions.program.stop());
    const embedded = await startEmbedded(home, packageJson.version);
    ends.push(() => embedded.stop());
    return { kubernetes: kubernetes.kubeconfig, embedded: embedded.kubeconfig };
  };
  try {
    const kubeconfigs: Kubeconfigs[] = [];
    for (let worker = 1; worker <= project.config.maxWorkers; worker++)
      kubeconfigs.push(await start(join(folder, `${worker}`)));
    project.provide("kubeconfigs", kubeconfigs);
  } catch (error) {
    await tearDown();
    throw error;
  }
  return tearDown;
}
