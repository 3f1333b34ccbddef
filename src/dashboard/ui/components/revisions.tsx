/** A fleet's revisions, the differences between their templates, and the dialog that rolls back. */
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { FleetView, Frame, Ref, RevisionRow, TemplateDiff } from "../../protocol.ts";
import { post } from "../api.ts";
import { FLEET_FACTS, fleetRef, fleetSubject } from "../subjects.ts";
import { Age, Badge, Card, Notice, Scroller } from "./basics.tsx";
import { Action, Confirmation } from "./dialog.tsx";
import { Image } from "./status.tsx";

export function Revisions({ view, frame }: { view: FleetView; frame: Frame }): VNode {
  const { items, unavailable } = view.revisions;
  return (
    <Card title="Revisions">
      {items.length === 0 && <p class="body muted">{unavailable ?? "No revisions are recorded yet."}</p>}
      <ul class="revisions">
        {items.map((revision) => (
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
              {!frame.readOnly && !revision.current && (
                <RollBack small view={view} revision={revision} label={`Roll back to ${revision.number}`} />
              )}
            </div>
            {revision.changeCause && <p class="muted">{revision.changeCause}</p>}
            {!frame.forSupport && <Changes view={view} revision={revision} />}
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

/** What a release changed. Without the revision that it replaced, this compares it with the one before that, and says so. */
function Changes({ view, revision }: { view: FleetView; revision: RevisionRow }): VNode | null {
  const older = view.revisions.items.find(({ number }) => number < revision.number);
  const latest = revision.replaced
    ? { from: revision.replaced, title: `Changes since revision ${revision.number - 1}` }
    : older && {
        from: older.name,
        title: `Difference from revision ${older.number}, which is not the one it replaced`,
      };
  // While it is open, it keeps comparing the same two revisions.
  const [opened, setOpened] = useState<typeof latest>();
  const shown = opened ?? latest;
  if (!shown) return null;
  return (
    <details onToggle={({ currentTarget }) => setOpened(currentTarget.open ? shown : undefined)}>
      <summary>{shown.title}</summary>
      {opened && <Diff fleet={fleetRef(view)} from={opened.from} to={revision} />}
    </details>
  );
}

interface RollBackProps {
  readonly view: FleetView;
  readonly revision: RevisionRow;
  readonly label: string;
  readonly small?: boolean;
  readonly primary?: boolean;
}

export function RollBack({ view, revision: to, label, small, primary }: RollBackProps): VNode {
  const fleet = fleetRef(view);
  const { template, paused } = view.rollout ?? {};
  return (
    <Action
      small={small}
      primary={primary}
      subject={fleetSubject(view, FLEET_FACTS.template, FLEET_FACTS.phase, FLEET_FACTS.paused)}
      label={label}
      title={`Roll ${fleet.name} back to revision ${to.number}?`}
      confirm="Roll back fleet"
      run={(form) => post("roll-back", { ...fleet, template, to: to.name, force: form.has("force") })}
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
      {paused && (
        <Notice tone="warning">
          {view.fleet.waitingImage === undefined
            ? "The fleet is paused. Resume it first."
            : "This discards the change that is waiting. The fleet stays paused until you resume it."}
        </Notice>
      )}
      <p class="muted">If a GitOps tool manages this fleet, revert the change in Git instead.</p>
    </Action>
  );
}

const LINE_TAGS: Readonly<Record<string, "ins" | "del">> = { "+": "ins", "-": "del" };

/** The fleet's template takes the place of a revision that is left out. `from` is a revision's name. */
interface Comparison {
  readonly fleet: Ref;
  readonly from?: string;
  /** The revision's number, in place of `from`, because a page can know the running revision's number before its name. */
  readonly fromNumber?: number | undefined;
  readonly to?: RevisionRow;
}

function useDiff({ fleet, from, fromNumber, to }: Comparison): TemplateDiff | Error | undefined {
  const [diff, setDiff] = useState<TemplateDiff | Error>();
  useEffect(() => {
    post<TemplateDiff>("diff", { ...fleet, from, fromNumber, to: to?.name }).then(setDiff, setDiff);
  }, []);
  return diff;
}

/** What a return to the revision does not restore. Nothing, if that cannot be read. */
export function NotRestored({ fleet, to }: { fleet: Ref; to: RevisionRow }): VNode | null {
  const diff = useDiff({ fleet, to });
  const text = !(diff instanceof Error) && [diff?.notRestorable, diff?.filesWarning].filter(Boolean).join(". Also, ");
  return text ? <Notice tone="warning">Warning: {text}.</Notice> : null;
}

export function Diff(comparison: Comparison): VNode {
  const [diff, { to }] = [useDiff(comparison), comparison];
  if (!diff) return <p class="diff-note muted loading">Loading…</p>;
  if (diff instanceof Error) return <Notice tone="error">{diff.message}</Notice>;
  return (
    <>
      <Scroller kind="diff" label={to ? `Template changes to revision ${to.number}` : "Waiting template changes"}>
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
          <Notice tone="warning">This rollback is not safe, because {diff.notRestorable}.</Notice>
          <Confirmation name="force" label="Roll back anyway" />
        </>
      )}
    </>
  );
}
