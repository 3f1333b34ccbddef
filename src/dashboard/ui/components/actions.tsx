/** The buttons and dialogs that scale, delete and end a match. */

import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { MatchRow } from "../../match-protocol.ts";
import { type FleetRow, type FleetView, type ServerRow, total } from "../../protocol.ts";
import { post } from "../api.ts";
import { plural } from "../format.ts";
import { href } from "../route.ts";
import { Notice, type Parent } from "./basics.tsx";

type ActionProps = Parent<{
  label: string;
  title: string;
  confirm: string;
  danger?: boolean;
  small?: boolean;
  primary?: boolean;
  onOpen?: () => void;
  run: (form: FormData) => Promise<unknown>;
}>;

/** A button that asks for confirmation in a dialog. */
export function Action(props: ActionProps): VNode {
  const [open, setOpen] = useState(false);
  const show = (): void => {
    props.onOpen?.();
    setOpen(true);
  };
  return (
    <>
      <button
        type="button"
        class={(["danger", "small", "primary"] as const).filter((style) => props[style]).join(" ")}
        onClick={show}
      >
        {props.label}
      </button>
      {open && <Dialog {...props} onClose={() => setOpen(false)} />}
    </>
  );
}

function Dialog({ title, confirm, danger, run, onClose, children }: ActionProps & { onClose: () => void }): VNode {
  const dialog = useRef<HTMLDialogElement>(null);
  const [state, setState] = useState<{ busy?: boolean; error?: string }>({});
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const close = (): void => dialog.current?.close();
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    setState({ busy: true });
    run(new FormData(event.target as HTMLFormElement)).then(close, ({ message }: Error) =>
      setState({ error: message }),
    );
  };
  return (
    <dialog ref={dialog} aria-label={title} onClose={onClose}>
      <form class="stack" onSubmit={submit}>
        <h2>{title}</h2>
        {children}
        {state.error && <Notice tone="error">{state.error}</Notice>}
        <div class="row end">
          <button type="button" onClick={close}>
            Cancel
          </button>
          <button type="submit" class={danger ? "primary danger" : "primary"} disabled={state.busy}>
            {confirm}
          </button>
        </div>
      </form>
    </dialog>
  );
}

/** The field keeps the size that it opened with. A new default would drop the selection, and a typed 5 would become 53. */
function Replicas({ desired }: { desired: number }): VNode {
  const [opened] = useState(desired);
  return (
    <>
      <label class="field">
        Replicas
        <input
          name="replicas"
          type="number"
          min={0}
          required
          defaultValue={String(opened)}
          onFocus={(event) => event.currentTarget.select()}
        />
      </label>
      {desired !== opened && (
        <Notice tone="warning">
          The fleet's size has changed from {opened} to {desired} since you opened this dialog.
        </Notice>
      )}
    </>
  );
}

export const ScaleFleet = ({
  view: {
    fleet: { namespace, name, desired },
    autoscaler,
  },
}: {
  view: FleetView;
}): VNode => (
  <Action
    label="Scale"
    title={`Scale ${name}`}
    confirm="Scale fleet"
    run={(form) => post("scale", { namespace, name, replicas: Number(form.get("replicas")) })}
  >
    <Replicas desired={desired} />
    <p class="muted">Scaling down never removes Allocated or Reserved servers.</p>
    {autoscaler && (
      <Notice tone="warning">Autoscaler {autoscaler.name} manages this fleet and will override the number.</Notice>
    )}
  </Action>
);

/** A checkbox, so that a click meant for an idle server cannot end a match that began while the dialog was open. */
const EndMatches = ({ label }: { label: string }): VNode => (
  <label class="check">
    <input type="checkbox" name="endMatches" required />
    {label}
  </label>
);

export function DeleteFleet({ fleet: { namespace, name, uid, counts } }: { fleet: FleetRow }): VNode {
  const matches = counts.Allocated + counts.Reserved;
  const run = async (form: FormData): Promise<void> => {
    await post("delete-fleet", { namespace, name, uid, endMatches: form.has("endMatches") });
    location.assign(href({ view: "overview", namespace }));
  };
  return (
    <Action danger label="Delete" title={`Delete fleet ${name}?`} confirm="Delete fleet" run={run}>
      <p>
        This deletes the fleet and its {plural(total(counts), "server")}. To let matches finish, scale it to 0 instead.
      </p>
      {matches > 0 && (
        <Notice tone="warning">This ends {plural(matches, "match", "matches")} and disconnects the players.</Notice>
      )}
      <EndMatches label="End every match on this fleet" />
    </Action>
  );
}

export function DeleteServer({ server: { namespace, name, uid, phase, fleet } }: { server: ServerRow }): VNode {
  const inUse = phase === "Allocated" || phase === "Reserved";
  return (
    <Action
      danger
      label="Delete"
      title={`Delete ${name}?`}
      confirm="Delete server"
      run={(form) => post("delete-server", { namespace, name, uid, endMatches: form.has("endMatches") })}
    >
      <p>This stops the game's process.{fleet && ` Fleet ${fleet} starts a replacement if it needs one.`}</p>
      {inUse && (
        <Notice tone="warning">This server is {phase}. Deleting it ends the match and disconnects the players.</Notice>
      )}
      {inUse && <EndMatches label="End the match on this server" />}
    </Action>
  );
}

/** The key closes the dialog if the server moves on to another match. */
export const EndMatch = ({
  match: { uid, server, matchId, world },
  small,
}: {
  match: MatchRow;
  small?: boolean;
}): VNode => (
  <Action
    key={uid}
    danger
    small={small}
    label="End match"
    title={world ? `End world ${world}?` : `End match ${matchId || `on ${server.name}`}?`}
    confirm="End this match"
    run={() => post("end-match", { ...server, matchUid: uid })}
  >
    <p>This stops the game on {server.name} and disconnects the players.</p>
  </Action>
);
