/** Runs one scenario against both the embedded API server and a real one, and compares the results. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, inject, test } from "vitest";
import type { JsonValue } from "#api/meta/json.ts";
import { DEFAULT_KUBERNETES_VERSION, kubernetesVersion } from "../../../tools/kubernetes-tools.ts";
import { ApiServer } from "./api-server.ts";
import { differences } from "./differences.ts";
import { type Note, Session } from "./session.ts";

export interface Kubeconfigs {
  readonly kubernetes: string;
  readonly embedded: string;
}

declare module "vitest" {
  interface ProvidedContext {
    readonly kubeconfigs: readonly Kubeconfigs[];
  }
}

/** This worker's API servers. No other test file uses them at the same time. */
export const kubeconfigs = (): Kubeconfigs =>
  inject("kubeconfigs")[Number(process.env.VITEST_POOL_ID) - 1] as Kubeconfigs;

export type Scenario = (session: Session) => Promise<void>;

const documented = readFileSync(join(import.meta.dirname, "../../../maintainers/minor-differences.md"), "utf8");
const prefix = `t${process.pid.toString(36)}`;
/** The real API server first. */
export type Both = readonly [kubernetes: ApiServer, embedded: ApiServer];
let servers: Both | undefined;
let scenarios = 0;

/** The default installation, which a worker's test files share. */
function shared(): Both {
  servers ??= [
    new ApiServer("Kubernetes", kubeconfigs().kubernetes),
    new ApiServer("embedded", kubeconfigs().embedded),
  ];
  return servers;
}

/** Both servers, and a new namespace that exists in each. */
export async function inNamespaceOfBoth(both: Both = shared()) {
  const namespace = `${prefix}-${++scenarios}`;
  const body = { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } };
  for (const server of both) {
    const made = await server.call("POST", "/api/v1/namespaces", body);
    if (made.status !== 201)
      throw new Error(`${server.name}: could not create the namespace: ${JSON.stringify(made.body)}`);
  }
  return { both, namespace };
}

/** Runs the scenario on both servers, and returns their normalized responses. */
async function onBoth(
  scenario: Scenario,
  servers: Both,
): Promise<readonly [kubernetes: readonly Note[], embedded: readonly Note[]]> {
  const { both, namespace } = await inNamespaceOfBoth(servers);
  const run = async (server: ApiServer): Promise<readonly Note[]> => {
    const session = new Session(server, namespace);
    await scenario(session);
    return session.notes;
  };
  return Promise.all([run(both[0]), run(both[1])]);
}

/**
 * Defines a test that both servers return the same statuses, messages, warnings and objects for a scenario. A
 * documented difference must still occur, and its ID must be an anchor in `maintainers/minor-differences.md`. `both` is called when
 * the test runs.
 */
export function agree(name: string, scenario: Scenario, both: () => Both = shared): void {
  test(`the embedded server matches Kubernetes: ${name}`, async ({ skip }) => {
    const [kubernetes, embedded] = await onBoth(scenario, both());
    expect(kubernetes.length).toBeGreaterThan(0);
    expect(embedded.map(({ what }) => what)).toEqual(kubernetes.map(({ what }) => what));
    const found = kubernetes.flatMap(({ what, differenceId, answer }, position) => {
      const differing = differences(answer as JsonValue, embedded[position]?.answer, `${position}: ${what}`);
      if (differenceId === undefined) return differing;
      if (!documented.includes(`<a id="${differenceId}">`))
        return [`${what}: maintainers/minor-differences.md has no anchor "${differenceId}"`];
      return differing.length > 0 ? [] : [`${what}: "${differenceId}" is no longer a difference`];
    });
    // The embedded server follows one version, down to the wording of its errors.
    skip(found.length > 0 && kubernetesVersion() !== DEFAULT_KUBERNETES_VERSION, found.join("\n"));
    expect(found).toEqual([]);
  });
}
