/** The changes that `drain` makes to a Node. */

import type { Node, Taint } from "#api/core/node.ts";
import { NODES } from "#api/core/resources.ts";
import { isConflict } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { MAINTENANCE_TAINT } from "#rules/gameserver/leaving-node.ts";

const MAX_ATTEMPTS = 5;

/** With `refusal`, also adds the maintenance taint. Its deadline, in milliseconds since the epoch, is never postponed. */
export function cordon(
  client: Client,
  name: string,
  refusal?: { readonly deadline: number | undefined },
): Promise<Node> {
  return patchNode(client, name, true, (taints) => {
    if (!refusal) return taints;
    const earlier = Number(taints.find(isMaintenance)?.value) || Number.POSITIVE_INFINITY;
    const second = Math.min(earlier, Math.floor((refusal.deadline ?? Number.POSITIVE_INFINITY) / 1000));
    const value = Number.isFinite(second) ? { value: String(second) } : {};
    return [
      ...taints.filter((taint) => !isMaintenance(taint)),
      { key: MAINTENANCE_TAINT, ...value, effect: "NoSchedule" },
    ];
  });
}

export const uncordon = (client: Client, name: string): Promise<Node> =>
  patchNode(client, name, false, (taints) => taints.filter((taint) => !isMaintenance(taint)));

const isMaintenance = ({ key }: Taint): boolean => key === MAINTENANCE_TAINT;

/** A patch replaces the whole list of taints, so it is conditional on the version that was read. */
async function patchNode(
  client: Client,
  name: string,
  unschedulable: boolean,
  change: (taints: readonly Taint[]) => readonly Taint[],
): Promise<Node> {
  for (let attempt = 1; ; attempt++) {
    const { metadata, spec } = await client.get(NODES, "", name);
    const taints = change(spec?.taints ?? []).map((taint) => ({ ...taint }));
    const patch = {
      metadata: { resourceVersion: metadata.resourceVersion },
      spec: { unschedulable: unschedulable || null, taints: taints.length > 0 ? taints : null },
    };
    try {
      return await client.patch(NODES, "", name, { type: "merge", patch });
    } catch (error) {
      if (!isConflict(error) || attempt === MAX_ATTEMPTS) throw error;
    }
  }
}
