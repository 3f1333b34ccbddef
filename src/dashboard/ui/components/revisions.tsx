/** A fleet's revisions, the differences between their templates, and the dialog that rolls back. */
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { FleetView, Ref, RevisionRow, TemplateDiff } from "../../protocol.ts";
import { post } from "../api.ts";
import { Action } from "./actions.tsx";
import { Age, Badge, Card, Notice, Scroller } from "./basics.tsx";
import { Image } from "./status.tsx";

export function Revisions({ view, readOnly }: { view: FleetView; readOnly: boolean }): VNode {
  const { namespace, name, uid } = view.fleet;
  const fleet = { namespace, name, uid };
  const { items, unavailable } = view.revisions;
  return (
    <Card title="Revisions">
      {items.length === 0 && <p class="body muted">{unavailable ?? "No revisions are recorded yet."}</p>}
      <ul class="revisions">
        {items.map((revision, index) => (
          <li key={revision.name} class="measure">
            <div class="row spread">
              <div class="row">
                <strong>Revision {revision.number}</strong>
                <Image image={revision.image} />
                <Role
                  current={revision.current}
                  number={revision.number}
                  fallback={view.rollout?.fallback}
                  serving={view.rollout?.serving}
                />
                <Outcome revision={revision} />
                {revision.time && (
                  <span class="muted">
                    <Age time={revision.time} /> ago
                  </span>
                )}
              </div>
              {!readOnly && !revision.current && (
                <RollBack
                  small
                  fleet={fleet}
                  revision={revision}
                  paused={view.rollout?.paused === true}
                  label={`Roll back to ${revision.number}`}
                />
              )}
            </div>
            {revision.changeCause && <p class="muted">{revision.changeCause}</p>}
            {items[index + 1] && <Changes fleet={fleet} from={items[index + 1] as RevisionRow} to={revision} />}
          </li>
        ))}
      </ul>
    </Card>
  );
}

interface RoleProps {
  readonly current: boolean;
  readonly number: number | undefined;
  readonly fallback: number | undefined;
  readonly serving: number | undefined;
  /** Marks the revisions that have no other role. */
  readonly old?: boolean;
}

/** A rejected revision is not marked Current, which would suggest that players get it. */
export function Role({ current, number, fallback, serving, old }: RoleProps): VNode | null {
  if (fallback !== undefined && number === fallback)
    return <span class="badge info">{number === serving ? "Serving" : "Fallback"}</span>;
  if (current) return fallback === undefined ? <span class="badge info">Current</span> : null;
  return old ? <span class="badge Stopping">Old</span> : null;
}

const OUTCOME_TONES = {
  Stable: "success",
  Blocked: "error",
  Aborted: "error",
  Failed: "error",
  Undone: "warning",
} as const;

export const Outcome = ({ revision }: { revision: RevisionRow | undefined }): VNode | null =>
  revision?.outcome ? <Badge tone={OUTCOME_TONES[revision.outcome]}>{revision.outcome}</Badge> : null;

function Changes({ fleet, from, to }: { fleet: Ref; from: RevisionRow; to: RevisionRow }): VNode {
  const [open, setOpen] = useState(false);
  return (
    <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>Changes since revision {from.number}</summary>
      {open && <Diff key={from.name} fleet={fleet} from={from} to={to} />}
    </details>
  );
}

interface RollBackProps {
  readonly fleet: Ref;
  readonly revision: RevisionRow;
  readonly paused: boolean;
  readonly label: string;
  readonly small?: boolean;
  readonly primary?: boolean;
}

/** Keeps the revision that the dialog opened with. */
export function RollBack({ fleet, revision, paused, label, small, primary }: RollBackProps): VNode {
  const [to, setTo] = useState(revision);
  return (
    <Action
      small={small}
      primary={primary}
      label={label}
      title={`Roll ${fleet.name} back to revision ${to.number}?`}
      confirm="Roll back fleet"
      onOpen={() => setTo(revision)}
      run={(form) => post("roll-back", { ...fleet, to: to.name, force: form.has("force") })}
    >
      {to.warning && (
        <Notice tone="warning">
          <p class="sentence">{to.warning}.</p>
        </Notice>
      )}
      <p>
        This changes the fleet's template as shown. Idle servers are replaced, and running matches finish. If the fleet
        has a canary, a revision that is not stable goes through its steps.
      </p>
      <Diff fleet={fleet} to={to} />
      {paused && <Notice tone="warning">The fleet is paused. Resume it first.</Notice>}
      <p class="muted">If a GitOps tool manages this fleet, revert the change in Git instead.</p>
    </Action>
  );
}

const LINE_TAGS: Readonly<Record<string, "ins" | "del">> = { "+": "ins", "-": "del" };

/** Without `from`, it compares with the fleet's template, as a rollback would. */
function useDiff(fleet: Ref, to: RevisionRow, from?: RevisionRow): TemplateDiff | Error | undefined {
  const [diff, setDiff] = useState<TemplateDiff | Error>();
  useEffect(() => {
    post<TemplateDiff>("diff", { ...fleet, from: from?.name, to: to.name }).then(setDiff, setDiff);
  }, []);
  return diff;
}

/** What a return to the revision does not restore. Nothing, if that cannot be read. */
export function NotRestored({ fleet, to }: { fleet: Ref; to: RevisionRow }): VNode | null {
  const diff = useDiff(fleet, to);
  const text = !(diff instanceof Error) && [diff?.notRestorable, diff?.filesWarning].filter(Boolean).join(". Also, ");
  return text ? <Notice tone="warning">Warning: {text}.</Notice> : null;
}

function Diff({ fleet, from, to }: { fleet: Ref; from?: RevisionRow; to: RevisionRow }): VNode {
  const diff = useDiff(fleet, to, from);
  if (!diff) return <p class="diff-note muted loading">Loading…</p>;
  if (diff instanceof Error) return <Notice tone="error">{diff.message}</Notice>;
  return (
    <>
      <Scroller kind="diff" label={`Template changes to revision ${to.number}`}>
        <pre>
          {diff.lines.map((line, index) => {
            const Tag = LINE_TAGS[line.charAt(0)] ?? "span";
            return <Tag key={index}>{line}</Tag>;
          })}
        </pre>
      </Scroller>
      {diff.truncated && <p class="diff-note muted">The rest of the difference is too large to show.</p>}
      {diff.filesWarning && <Notice tone="warning">Warning: {diff.filesWarning}.</Notice>}
      {diff.notRestorable && (
        <>
          <Notice tone="warning">This does not bring the revision back, because {diff.notRestorable}.</Notice>
          <label class="check">
            <input type="checkbox" name="force" required />
            Restore only the template
          </label>
        </>
      )}
    </>
  );
}
