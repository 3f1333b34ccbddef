/** What a return to a revision does not restore: its ConfigMaps and Secrets, and on the local cluster its files. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { podSpecOf } from "#api/agones/gameserver/containers.ts";
import type { KeyProjection, PodSpec } from "#api/core/pod.ts";
import { CONFIG_MAPS, type ConfigMap, SECRETS } from "#api/core/resources.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import { previousRevision, type Revision } from "#rules/fleet/rollout.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { loadImages, runsInPlace } from "./images.ts";
import { lostBuild, type UndoProblem } from "./lost-builds.ts";
import { listRevisions } from "./rollout.ts";

export interface UndoContext {
  readonly client: Reader;
  readonly isLocal?: boolean | undefined;
  readonly dataDir?: string | undefined;
}

/** A check that cannot run is reported, and needs no force. */
export async function undoProblems(
  { client, isLocal, dataDir }: UndoContext,
  fleet: Fleet,
  revisions: readonly Revision[],
  target: Revision,
): Promise<UndoProblem[]> {
  const files = isLocal
    ? await loadImages(client)
        .then((map) => lostBuild(map, fleet, revisions, target, dataDir))
        .catch((error: unknown) => [unchecked(`the files of revision ${target.number}`, error)])
    : [];
  return [...files, ...(await settingsProblems(client, fleet, target))];
}

export const isInPlace = async ({ client, isLocal }: UndoContext, fleet: Fleet): Promise<boolean> =>
  !!isLocal && runsInPlace(await loadImages(client).catch(() => ({})), fleet);

/** Why the default undo would be refused, for commands that suggest it. Undefined if nothing is known against it. */
export async function undoObstacle(context: UndoContext, fleet: Fleet): Promise<string | undefined> {
  const revisions = await listRevisions(context.client, fleet).catch(() => []);
  const target = previousRevision(fleet, revisions, await isInPlace(context, fleet));
  const problems = target ? await undoProblems(context, fleet, revisions, target) : [];
  return problems.find(({ needsForce }) => needsForce)?.message;
}

const unchecked = (subject: string, error: unknown): UndoProblem => ({
  message: `cannot check ${subject}: ${messageOf(error)}`,
  needsForce: false,
});

interface Reference {
  readonly kind: "ConfigMap" | "Secret";
  readonly name: string;
  /** The keys without which a Pod cannot start. Undefined if it starts without the object. */
  readonly keys: readonly string[] | undefined;
}

type Source = Pick<KeyProjection, "items" | "optional"> & {
  readonly name?: string;
  readonly secretName?: string;
  readonly key?: string;
};

interface Sources {
  readonly configMap?: Source | undefined;
  readonly secret?: Source | undefined;
}

function referencesOf({ containers, initContainers, volumes }: PodSpec): Reference[] {
  const all = [...containers, ...(initContainers ?? [])];
  // The kubelet ignores a volume that no container mounts.
  const mounted = new Set(all.flatMap(({ volumeMounts }) => volumeMounts ?? []).map(({ name }) => name));
  const sources: Sources[] = [
    ...all.flatMap(({ env, envFrom }) => [
      ...(env ?? []).map(({ valueFrom }) => ({
        configMap: valueFrom?.configMapKeyRef,
        secret: valueFrom?.secretKeyRef,
      })),
      ...(envFrom ?? []).map(({ configMapRef, secretRef }) => ({ configMap: configMapRef, secret: secretRef })),
    ]),
    ...(volumes ?? [])
      .filter(({ name }) => mounted.has(name))
      .flatMap((volume) => [volume, ...((volume.projected as { sources?: Sources[] } | undefined)?.sources ?? [])]),
  ];
  const reference = (kind: Reference["kind"], source: Source | undefined): Reference[] => {
    const { secretName, name = secretName, key, items, optional } = source ?? {};
    const keys = key ? [key] : (items ?? []).map((item) => item.key);
    return name ? [{ kind, name, keys: optional ? undefined : keys }] : [];
  };
  return sources.flatMap(({ configMap, secret }) => [
    ...reference("ConfigMap", configMap),
    ...reference("Secret", secret),
  ]);
}

async function settingsProblems(client: Reader, fleet: Fleet, { number, template }: Revision): Promise<UndoProblem[]> {
  const objects = Map.groupBy(referencesOf(podSpecOf(template.spec)), ({ kind, name }) => `${kind} ${name}`);
  const problems: UndoProblem[] = [];
  const others: string[] = [];
  for (const [label, uses] of objects) {
    const missing = await missingPart(client, fleet.metadata.namespace ?? "", label, uses).catch(
      (error: unknown) => void problems.push(unchecked(`whether ${label} exists`, error)),
    );
    if (!missing) others.push(label);
    else
      problems.push({
        message: `revision ${number} needs ${missing}, which is missing, so its servers cannot start`,
        needsForce: true,
        remedy: "Restore it and try again",
      });
  }
  const message = `a rollback does not restore ${others.join(", ")}: new servers of revision ${number} get the current contents`;
  return others.length > 0 ? [...problems, { message, needsForce: false }] : problems;
}

/** Names the object or its keys, if they are required and missing. */
async function missingPart(
  client: Reader,
  namespace: string,
  label: string,
  uses: readonly Reference[],
): Promise<string | undefined> {
  const required = uses.find(({ keys }) => keys);
  if (!required) return undefined;
  const type = required.kind === "Secret" ? SECRETS : CONFIG_MAPS;
  const stored = await unlessNotFound(client.get<ConfigMap>(type, namespace, required.name));
  if (!stored) return label;
  const data = { ...stored.data, ...stored.binaryData };
  const absent = new Set(uses.flatMap(({ keys = [] }) => keys).filter((key) => !Object.hasOwn(data, key)));
  return absent.size > 0 ? `the key ${[...absent].join(", ")} of ${label}` : undefined;
}
