/** Settings for nodes that go away. The controller and every program that allocates must agree on the taints. */

import { formatDuration, parseDuration } from "#api/meta/duration.ts";
import { isQualifiedName } from "#api/meta/names.ts";
import { DEFAULT_NODE_TAINTS, type NodeTaints, type TerminationTaint } from "#rules/gameserver/leaving-node.ts";
import { type Config, duration, type Option } from "#runtime/config.ts";

/** A comma-separated list, which may be empty. `parseItem` returns undefined for an invalid item. */
function parseList<T>(text: string, parseItem: (item: string) => T | undefined): T[] | undefined {
  const items = text
    .split(",")
    .flatMap((item) => item.trim() || [])
    .map(parseItem);
  return items.every((item) => item !== undefined) ? items : undefined;
}

const parseKey = (key: string): string | undefined => (isQualifiedName(key).length === 0 ? key : undefined);

function parseTermination(item: string): TerminationTaint | undefined {
  const [, key = "", notice] = /^([^=]*)(?:=(.*))?$/s.exec(item) ?? [];
  if (!parseKey(key)) return undefined;
  if (notice === undefined) return { key };
  const noticeMs = parseDuration(notice);
  return noticeMs >= 0 ? { key, noticeMs } : undefined;
}

const leaving: Option<readonly string[]> = {
  default: DEFAULT_NODE_TAINTS.leaving,
  defaultText: DEFAULT_NODE_TAINTS.leaving.join(", "),
  help: "keys of the taints that mean a node will be removed once its Pods have ended",
  kind: "comma-separated taint keys",
  mayBeEmpty: true,
  parse: (text) => parseList(text, parseKey),
};

const termination: Option<readonly TerminationTaint[]> = {
  default: DEFAULT_NODE_TAINTS.termination,
  defaultText: DEFAULT_NODE_TAINTS.termination
    .map(({ key, noticeMs }) => (noticeMs === undefined ? key : `${key}=${formatDuration(noticeMs)}`))
    .join(", "),
  help: "keys of the taints that mean a node will stop regardless, each with its notice period if that is known",
  kind: "comma-separated taints as KEY or KEY=DURATION",
  mayBeEmpty: true,
  parse: (text) => parseList(text, parseTermination),
};

export const taintSettings = { "leaving-taints": leaving, "termination-taints": termination };

export type TaintSettings = Config<typeof taintSettings>;

export const nodeTaints = ({ leavingTaints, terminationTaints }: TaintSettings): NodeTaints => ({
  leaving: leavingTaints,
  termination: terminationTaints,
});

export const consolidationSettings = {
  "consolidate-after": duration({
    default: 0,
    help: "move the idle servers off a node that has had no match for this long, if other nodes have room; 0 never does",
  }),
};
