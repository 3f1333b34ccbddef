/** Every tool can deploy a Fleet without a strategy, although a program's patch that removes the strategy is refused, as in Agones. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { run } from "#tests/process-harness/program.ts";
import { tool } from "../../tools/kubernetes-tools.ts";
import { inNamespaceOfBoth, kubeconfigs } from "./agreement/agree.ts";
import { fleet } from "./agreement/objects.ts";

const { namespace } = await inNamespaceOfBoth();
const chart = mkdtempSync(join(tmpdir(), "stadion-strategy-"));
afterAll(() => rmSync(chart, { recursive: true, force: true }));
mkdirSync(join(chart, "templates"));
writeFileSync(join(chart, "Chart.yaml"), "{apiVersion: v2, name: game, version: 1.0.0}");
const manifest = join(chart, "templates", "fleet.yaml");

const DEFAULT = { type: "RollingUpdate", rollingUpdate: { maxSurge: "25%", maxUnavailable: "25%" } };
const STRATEGIES = [undefined, { type: "Recreate" }, { type: "RollingUpdate" }, { rollingUpdate: { maxSurge: 2 } }];
const REMOVAL = [
  { op: "remove", path: "/spec/strategy" },
  { op: "replace", path: "/spec/replicas", value: 3 },
];

/** Runs a command, split at spaces, and returns its output. */
async function sh(command: string): Promise<string> {
  const [program = "", ...args] = command.split(" ");
  const where = ["--kubeconfig", kubeconfigs().kubernetes, "--namespace", namespace];
  const { code, out, err } = await run(tool(program), [...args, ...where]);
  if (code !== 0) throw new Error(`${command}: ${err}`);
  return out;
}

let serial = 0;

/** Deploys a new Fleet, and gives it a status as the controller would. */
async function deployed(command: string, strategy?: object) {
  const name = `fleet-${++serial}`;
  const deploy = (line: string, spec: object): Promise<string> => {
    writeFileSync(manifest, JSON.stringify({ ...fleet({ ...spec }), metadata: { name } }));
    return sh(line.startsWith("helm") ? `${line} ${name} ${chart}` : `${line} -f ${manifest}`);
  };
  await deploy(command, { replicas: 1, strategy });
  await sh(`kubectl patch fleet ${name} --subresource=status --type=merge -p {"status":{"replicas":1}}`);
  return { name, deploy };
}

test.each([
  ["kubectl replace", "kubectl create"],
  ["kubectl apply", "kubectl apply"],
  ["kubectl apply --server-side", "kubectl apply --server-side"],
  ["helm3 upgrade", "helm3 install"],
  ["helm3 upgrade --force", "helm3 install"],
  ["helm upgrade", "helm install"],
  ["helm upgrade", "helm3 install"],
])("%s gives a manifest without a strategy the default, after %s", { timeout: 120_000 }, async (update, create) => {
  for (const strategy of STRATEGIES) {
    const { name, deploy } = await deployed(create, strategy);
    await deploy(update, { replicas: 2 });
    expect(JSON.parse(await sh(`kubectl get fleet ${name} -o json`)).spec).toMatchObject({
      replicas: 2,
      strategy: DEFAULT,
    });
  }
});

test.each([
  ["json", REMOVAL],
  ["merge", { spec: { strategy: null, replicas: 3 } }],
])("kubectl patch --type=%s removes the strategy, and the Fleet gets the default", async (type, patch) => {
  const { name } = await deployed("kubectl apply", { type: "Recreate" });
  const patched = await sh(`kubectl patch fleet ${name} -o json --type=${type} -p ${JSON.stringify(patch)}`);
  expect(JSON.parse(patched).spec).toMatchObject({ replicas: 3, strategy: DEFAULT });
});

test("that patch is refused without a field manager, as Agones' clientset sends it", async () => {
  const { name } = await deployed("kubectl apply");
  const patch = `kubectl patch fleet ${name} --field-manager= --type=json -p ${JSON.stringify(REMOVAL)}`;
  await expect(sh(patch)).rejects.toThrow('supported values: "RollingUpdate", "Recreate"');
});
