import type { AllocationOverflow } from "#api/agones/common.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import { deletionOrder, type NodeServerCounts } from "#rules/fleet/deletion-order.ts";
import { LAST_RUN_ANNOTATION } from "#rules/match/keys.ts";

const carries = (
  have: Readonly<Record<string, string>> | undefined,
  want: Readonly<Record<string, string>> | undefined,
): boolean => Object.entries(want ?? {}).every(([name, value]) => have?.[name] === value);

const hasMarks = (overflow: AllocationOverflow | null | undefined): overflow is AllocationOverflow =>
  Object.keys({ ...overflow?.labels, ...overflow?.annotations }).length > 0;

const hasAll = ({ metadata }: GameServer, overflow: AllocationOverflow | null | undefined): boolean =>
  hasMarks(overflow) &&
  carries(metadata.labels, overflow.labels) &&
  carries(metadata.annotations, overflow.annotations);

/** True if the set has overflow labels or annotations, and the server carries all of them. */
export const isMarked = (server: GameServer, { spec }: GameServerSet): boolean =>
  hasAll(server, spec.allocationOverflow);

/** A surplus server is not reused, which also keeps the set's marks from reaching another match. */
const overflowOf = ({
  spec: { allocationOverflow, template },
}: GameServerSet): AllocationOverflow | null | undefined =>
  template.spec.reuse
    ? { ...allocationOverflow, annotations: { ...allocationOverflow?.annotations, [LAST_RUN_ANNOTATION]: "Surplus" } }
    : allocationOverflow;

/** False if `decideOverflow` would mark none of this many Allocated servers. */
export const mayOverflow = (set: GameServerSet, allocated: number): boolean =>
  allocated > set.spec.replicas && hasMarks(overflowOf(set));

/**
 * Applies the overflow labels and annotations to Allocated servers in excess of the set's replicas, so that the game
 * can tell that it is surplus. Returns the updated servers in deletion order, after any for which `goesFirst` is true.
 * The metadata is never removed.
 */
export function decideOverflow(
  set: GameServerSet,
  servers: readonly GameServer[],
  nodes: ReadonlyMap<string, NodeServerCounts>,
  goesFirst: (server: GameServer) => boolean = () => false,
): readonly GameServer[] {
  const overflow = overflowOf(set);
  if (!hasMarks(overflow)) return [];
  const allocated = servers.filter((server) => server.status?.state === "Allocated" && !isBeingDeleted(server));
  const unmarked = allocated.filter((server) => !hasAll(server, overflow));
  const marked = allocated.length - unmarked.length;
  const wanted = Math.max(0, allocated.length - set.spec.replicas - marked);
  return deletionOrder(set.spec.scheduling, set.spec.priorities ?? [], unmarked, nodes)
    .toSorted((a, b) => Number(goesFirst(b)) - Number(goesFirst(a)))
    .slice(0, wanted)
    .map((server) => ({
      ...server,
      metadata: {
        ...server.metadata,
        labels: { ...server.metadata.labels, ...overflow.labels },
        annotations: { ...server.metadata.annotations, ...overflow.annotations },
      },
    }));
}
