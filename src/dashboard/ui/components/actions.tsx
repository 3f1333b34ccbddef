/** The buttons and dialogs that scale, delete and end a match. */

import type { VNode } from "preact";
import type { MatchRow } from "../../match-protocol.ts";
import { type FleetView, type ServerRow, total } from "../../protocol.ts";
import { post } from "../api.ts";
import { formatNumber, plural } from "../format.ts";
import { href } from "../route.ts";
import { FLEET_FACTS, fleetSubject, isInUse, matchSubject, serverSubject } from "../subjects.ts";
import { Notice } from "./basics.tsx";
import { Action, Confirmation } from "./dialog.tsx";

/** A change by both this factor and this many servers may be a slip, such as a digit too many or too few. */
const LARGE_FACTOR = 3;
const LARGE_STEP = 10;

const isLargeJump = (from: number, to: number): boolean =>
  Math.abs(to - from) >= LARGE_STEP && Math.max(from, to) >= LARGE_FACTOR * Math.min(from, to);

export function ScaleFleet({ view }: { view: FleetView }): VNode {
  const { namespace, name, uid, desired } = view.fleet;
  const replicasIn = (form: FormData): number => Number(form.get("replicas"));
  return (
    <Action
      subject={fleetSubject(view, FLEET_FACTS.size, FLEET_FACTS.autoscaler)}
      label="Scale"
      title={`Scale ${name}`}
      confirm="Scale fleet"
      doubt={(form, [size]) => {
        const [from, to] = [Number(size?.value), replicasIn(form)];
        return isLargeJump(from, to)
          ? `This is a large change. Scale from ${formatNumber(from)} to ${plural(to, "server")}`
          : undefined;
      }}
      run={(form) => post("scale", { namespace, name, uid, replicas: replicasIn(form) })}
    >
      <label class="field">
        Replicas
        <input
          name="replicas"
          type="number"
          min={0}
          required
          defaultValue={String(desired)}
          onFocus={(event) => event.currentTarget.select()}
        />
      </label>
      <p class="muted">Scaling down never removes Allocated or Reserved servers.</p>
      {view.autoscaler && (
        <Notice tone="warning">
          Autoscaler {view.autoscaler.name} manages this fleet and will override the number.
        </Notice>
      )}
    </Action>
  );
}

export function DeleteFleet({ view }: { view: FleetView }): VNode {
  const { namespace, name, uid, counts } = view.fleet;
  const matches = counts.Allocated + counts.Reserved;
  const run = async (form: FormData): Promise<unknown> => {
    const from = location.hash;
    const result = await post("delete-fleet", { namespace, name, uid, endMatches: form.has("endMatches") });
    // After a late answer, the user may be on another page.
    if (location.hash === from) location.assign(href({ view: "overview", namespace }));
    return result;
  };
  return (
    <Action
      danger
      subject={fleetSubject(view, FLEET_FACTS.matches)}
      label="Delete"
      title={`Delete fleet ${name}?`}
      confirm="Delete fleet"
      run={run}
    >
      <p>
        This deletes the fleet and its {plural(total(counts), "server")}. To let matches finish, scale it to 0 instead.
      </p>
      {matches > 0 && (
        <Notice tone="warning">This ends {plural(matches, "match", "matches")} and disconnects the players.</Notice>
      )}
      <Confirmation name="endMatches" label="End every match on this fleet" />
    </Action>
  );
}

export function DeleteServer({ server }: { server: ServerRow }): VNode {
  const { namespace, name, uid, phase, fleet, matchStart } = server;
  const inUse = isInUse(server);
  return (
    <Action
      danger
      subject={serverSubject(server)}
      label="Delete"
      title={`Delete ${name}?`}
      confirm="Delete server"
      run={(form) => post("delete-server", { namespace, name, uid, matchStart, endMatches: form.has("endMatches") })}
    >
      <p>This stops the game's process.{fleet && ` Fleet ${fleet} starts a replacement if it needs one.`}</p>
      {inUse && (
        <Notice tone="warning">This server is {phase}. Deleting it ends the match and disconnects the players.</Notice>
      )}
      {inUse && <Confirmation name="endMatches" label="End the match on this server" />}
    </Action>
  );
}

export function EndMatch({ match, small }: { match: MatchRow; small?: boolean }): VNode {
  const { uid, server, matchId, world } = match;
  return (
    <Action
      danger
      small={small}
      subject={matchSubject(match)}
      label="End match"
      title={world ? `End world ${world}?` : `End match ${matchId || `on ${server.name}`}?`}
      confirm="End this match"
      run={() => post("end-match", { ...server, matchUid: uid })}
    >
      <p>This stops the game on {server.name} and disconnects the players.</p>
    </Action>
  );
}
