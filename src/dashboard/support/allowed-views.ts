/**
 * The views and fields that the support dashboard sends. Nothing else leaves it: a new view or required field fails the type check
 * until it is listed here, and an optional field is left out. List no field that holds a launch parameter's value, annotations,
 * or an object's YAML.
 */
import type { View } from "../protocol.ts";

const pick = <V extends View, Key extends keyof V>(view: V, ...keys: readonly Key[]): Pick<V, Key | "type"> =>
  Object.fromEntries(["type" as const, ...keys].map((key) => [key, view[key]])) as Pick<V, Key | "type">;

export function allowedPart(view: View): View {
  switch (view.type) {
    case "overview":
      return {
        ...pick(view, "answer", "counts", "failedMatches", "problems", "unchecked"),
        ...pick(view, "leavingNodes", "clusters", "fleets", "history"),
      };
    case "fleets":
      return pick(view, "fleets");
    case "fleet":
      return {
        ...pick(view, "fleet", "answer", "scheduling", "strategy", "failedMatches", "problems", "unchecked", "history"),
        ...pick(view, "versions", "rolloutNote", "rollout", "revisions", "autoscaler", "usage", "nodes", "events"),
      };
    case "matches":
      return pick(view, "matches", "running", "refused", "totals", "hours", "history", "fleets", "unchecked");
    case "match":
      return pick(view, "match", "logLink");
    case "servers":
    case "ended":
      return {
        ...pick(view, "servers", "serverCount", "hasResources", "matchCount", "refusalCount"),
        ...pick(view, "fleets", "recordsUnavailable", "fallbacks"),
      };
    case "server":
      return {
        ...pick(view, "server", "match", "lastMatch", "replaced", "run", "problems", "mayHaveKeptLog", "lastOutput"),
        ...pick(view, "labels", "usage", "seats", "timeline", "events"),
        parameters: view.parameters.map(({ name }) => ({ name })),
        // An SDK server's log can quote the whole GameServer.
        containers: view.containers.slice(0, 1),
      };
    case "removed-server":
      return pick(view, "server", "matches", "mayHaveKeptLog");
    case "loading":
    case "forbidden":
    case "missing":
    case "unavailable":
      return pick(view, "message");
    case "allocate":
      return { type: "missing", message: "This dashboard cannot allocate." };
  }
}
