/** The objects that dialogs act on, and the facts about them that a dialog relies on. */
import type { MatchRow } from "../match-protocol.ts";
import type { FleetView, Ref, ServerRow } from "../protocol.ts";
import type { Fact, Subject } from "./components/dialog.tsx";

type FleetFact = (view: FleetView) => Fact;

export const FLEET_FACTS = {
  size: ({ fleet }) => ({ name: "The fleet's size", value: fleet.desired }),
  autoscaler: ({ autoscaler }) => ({ name: "The autoscaler", value: autoscaler?.name }),
  matches: ({ fleet: { counts } }) => ({ name: "The number of matches", value: counts.Allocated + counts.Reserved }),
  phase: ({ rollout }) => ({ name: "The rollout's phase", value: rollout?.phase }),
  paused: ({ rollout }) => ({ name: "The rollout", value: rollout?.paused ? "paused" : "not paused" }),
  position: ({ rollout }) => ({
    name: "The rollout's revision, step or abort",
    value: rollout?.position,
    isOpaque: true,
    isDecisive: true,
  }),
  template: ({ rollout }) => ({
    name: "The fleet's template",
    value: rollout?.template,
    isOpaque: true,
    isDecisive: true,
  }),
} satisfies Record<string, FleetFact>;

export const fleetRef = ({ fleet: { namespace, name, uid } }: FleetView): Ref => ({ namespace, name, uid });

export function fleetSubject(opened: FleetView, ...facts: readonly FleetFact[]): Subject {
  const { namespace, name, uid } = opened.fleet;
  const factsOf = (view: FleetView): Fact[] => facts.map((fact) => fact(view));
  return {
    route: { view: "fleet", namespace, name },
    facts: factsOf(opened),
    read: (view) => {
      if (view.type !== "fleet") return `Fleet ${name} no longer exists.`;
      return view.fleet.uid === uid ? factsOf(view) : `Fleet ${name} was deleted and created again.`;
    },
  };
}

export const isInUse = ({ phase }: ServerRow): boolean => phase === "Allocated" || phase === "Reserved";

export function serverSubject(opened: ServerRow): Subject {
  const { namespace, name, uid } = opened;
  const factsOf = (server: ServerRow): Fact[] => [
    { name: "The server's state", value: server.state },
    {
      name: "Its match",
      value: isInUse(server) ? (server.matchStart ?? 0) : undefined,
      isOpaque: true,
      isDecisive: true,
    },
  ];
  return {
    route: { view: "server", namespace, name, uid },
    facts: factsOf(opened),
    read: (view) =>
      view.type === "server" && !view.server.ending ? factsOf(view.server) : `Server ${name} has already ended.`,
  };
}

export function matchSubject(opened: MatchRow): Subject {
  const { namespace, name } = opened.server;
  const factsOf = ({ state }: MatchRow): Fact[] => [{ name: "The match's state", value: state }];
  return {
    route: { view: "match", namespace, name, uid: opened.uid },
    facts: factsOf(opened),
    read: (view) => {
      if (view.type !== "match" || view.match.endedAt !== undefined) return "This match has already ended.";
      return view.match.canEnd ? factsOf(view.match) : "The server now hosts other matches too, which would also end.";
    },
  };
}
