/** The soak writes each result as it arrives, because its cluster and its process may not last. */
import { appendFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "#tests/conformance/workspace.ts";
import { type PodCluster, SYSTEM } from "#tests/kubernetes/pod-cluster/cluster.ts";

export const FOLDER: string = join(ROOT, "build/endurance", new Date().toISOString().replace(/:|\..*/g, ""));

export function save(file: string, line: string): void {
  mkdirSync(FOLDER, { recursive: true });
  appendFileSync(join(FOLDER, file), `${line}\n`);
}

export function log(text: string): void {
  const line = `${new Date().toISOString().slice(11, 19)} ${text}`;
  save("soak.log", line);
  console.log(line);
}

/** Keeps what explains a failure. */
export async function saveClusterState(cluster: PodCluster, phase: string): Promise<void> {
  const logs = `logs --namespace=${SYSTEM} --selector=app=agones --prefix --tail=-1 --ignore-errors`;
  const commands = {
    "components.log": logs,
    "components-previous.log": `${logs} --previous`,
    "pods.txt": "get pods --all-namespaces --output=wide",
    "warnings.txt": "get events --all-namespaces --field-selector=type=Warning",
    "records.yaml": "get gameserverrecords --output=yaml",
  };
  for (const [file, command] of Object.entries(commands))
    save(`${phase}-${file}`, await cluster.kubectl(...command.split(" "), "--request-timeout=1m").catch(String));
}
