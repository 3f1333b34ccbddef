import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import { GAMESERVERSETS } from "#api/agones/resources.ts";
import { deepEqual } from "#api/meta/equality.ts";
import type { JsonValue } from "#api/meta/json.ts";
import type { JsonPatchOperation } from "#api/meta/patch/json-patch.ts";
import { isConflict, isForbidden, isInvalid } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { ExpectedRetry } from "#kube/runtime/controller.ts";

const MUTABLE = ["replicas", "scheduling", "priorities", "allocationOverflow"] as const;

/**
 * Writes a set's spec and labels, unless either has changed since `known` was read. A busy set's status changes faster
 * than a lagging cache shows, so the resource version alone would reject every attempt.
 */
export async function updateSet(client: Client, known: GameServerSet, wanted: GameServerSet): Promise<GameServerSet> {
  const { namespace = "", name = "" } = known.metadata;
  try {
    return await client.update(GAMESERVERSETS, wanted);
  } catch (error) {
    if (!isConflict(error)) throw error;
  }
  try {
    return await client.patch(GAMESERVERSETS, namespace, name, { type: "json", operations: changes(known, wanted) });
  } catch (error) {
    // A failed test is reported as Invalid, and Agones' role does not allow patches.
    if (!isInvalid(error) && !isForbidden(error)) throw error;
  }
  const { metadata, status } = await client.get(GAMESERVERSETS, namespace, name);
  if (!GUARDS.every((field) => deepEqual(metadata[field], known.metadata[field])))
    throw new ExpectedRetry("the GameServerSet has changed");
  const { labels } = wanted.metadata;
  return client.update(GAMESERVERSETS, { ...wanted, metadata: { ...metadata, labels }, ...(status && { status }) });
}

const GUARDS = ["uid", "generation", "labels"] as const;

function changes(known: GameServerSet, wanted: GameServerSet): readonly JsonPatchOperation[] {
  return [
    ...GUARDS.map(
      (field) => ({ op: "test", path: `/metadata/${field}`, value: known.metadata[field] ?? null }) as const,
    ),
    { op: "add", path: "/metadata/labels", value: wanted.metadata.labels ?? {} },
    ...MUTABLE.filter((field) => !deepEqual(known.spec[field], wanted.spec[field])).map((field): JsonPatchOperation => {
      const [path, value] = [`/spec/${field}`, wanted.spec[field] as JsonValue | undefined];
      return value === undefined ? { op: "remove", path } : { op: "add", path, value };
    }),
  ];
}
