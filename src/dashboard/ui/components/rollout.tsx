/** The cards that show a fleet's rollout and its canary, with the buttons that steer them. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Canary, Fallback, FleetView, Ref, RevisionRow, RolloutSummary, Version } from "../../protocol.ts";
import { post } from "../api.ts";
import { formatDuration, formatNumber, plural } from "../format.ts";
import { fleetHref, href } from "../route.ts";
import { Action } from "./actions.tsx";
import { Age, Badge, Card, Notice, Table } from "./basics.tsx";
import { NotRestored, Outcome, Role, RollBack } from "./revisions.tsx";
import { CountsBar, describeCounts, Image, Meter } from "./status.tsx";

const isStopped = ({ phase }: RolloutSummary): boolean => phase === "Blocked" || phase === "Aborted";

/** Says first which revision players get. */
export function RolloutNotice({ rollout }: { rollout: RolloutSummary }): VNode | null {
  const { phase, revision, fallback, serving, message } = rollout;
  if (!isStopped(rollout)) return null;
  return (
    <Notice tone={serving === undefined ? "error" : "warning"}>
      {serving !== undefined && <strong>Revision {serving} is serving new matches.</strong>}
      {serving !== fallback && <strong>The fleet falls back on revision {fallback}, which has no Ready server.</strong>}
      <p>
        Revision {revision} is {phase.toLowerCase()}: {message}
      </p>
    </Notice>
  );
}

/** For pages that do not show a fleet's rollout. */
export function FallbackNotice({ fallbacks = [] }: { fallbacks: readonly Fallback[] | undefined }): VNode | null {
  if (fallbacks.length === 0) return null;
  return (
    <Notice tone="warning">
      {fallbacks.map((fleet) => (
        <p key={fleet.uid}>
          Revision {fleet.revision} is serving new matches in fleet <a href={fleetHref(fleet)}>{fleet.name}</a>.
        </p>
      ))}
    </Notice>
  );
}

/** The default rollback. It is the main action while the current revision is rejected. */
export function FallBack({ view, label }: { view: FleetView; label: (revision: number) => string }): VNode | null {
  const { fleet, rollout, revisions } = view;
  const previous = revisions.items.find(({ number, previous }) =>
    rollout?.fallback === undefined ? previous : number === rollout.fallback,
  );
  if (!previous || !rollout) return null;
  return (
    <RollBack
      primary={isStopped(rollout)}
      fleet={{ namespace: fleet.namespace, name: fleet.name, uid: fleet.uid }}
      revision={previous}
      paused={rollout.paused}
      label={label(previous.number)}
    />
  );
}

export function Rollout({ view, readOnly }: { view: FleetView; readOnly: boolean }): VNode {
  const { fleet, strategy, rollout, rolloutNote, revisions } = view;
  const isServing = ({ revision }: Version): boolean => revision !== undefined && revision === rollout?.fallback;
  const versions = view.versions.toSorted((a, b) => Number(isServing(b)) - Number(isServing(a)));
  const counts = versions.find(({ current }) => current)?.counts;
  const updated = counts ? counts.Ready + counts.Unavailable + counts.Allocated + counts.Reserved : 0;
  const wanted = Math.max(fleet.desired, updated);
  const stopped = rollout && isStopped(rollout);
  const note = rollout?.phase === "Progressing" ? rollout.message : rolloutNote;
  const rowOf = (number: number | undefined) => revisions.items.find((revision) => revision.number === number);
  const target = { namespace: fleet.namespace, name: fleet.name, uid: fleet.uid };
  const rollBack = <FallBack view={view} label={() => "Roll back"} />;
  return (
    <Card title="Rollout" aside={strategy}>
      <div class="body stack">
        {rollout?.phase === "Paused" && (
          <Notice tone="info">
            <strong>Paused</strong>
            <p class="sentence">{rollout.message}</p>
          </Notice>
        )}
        {rollout?.paused && rollout.phase !== "Paused" && (
          <Notice tone="info">Paused. Template changes wait until you resume.</Notice>
        )}
        {versions.length > 0 && rollout?.fallback === undefined && (
          <p>
            <strong>
              {formatNumber(updated)} of {formatNumber(wanted)}
            </strong>{" "}
            running the current version
          </p>
        )}
        {versions.map(({ name, image, revision, current, counts }) => (
          <div key={name} class="measure">
            <div class="row spread">
              {revision === undefined ? <Image image={image} /> : <strong>Revision {revision}</strong>}
              <div class="row">
                <Role current={current} number={revision} fallback={rollout?.fallback} serving={rollout?.serving} old />
                <Outcome revision={rowOf(revision)} />
              </div>
            </div>
            {revision !== undefined && <Image image={image} />}
            <CountsBar counts={counts} scale={wanted} />
            <div class="row spread muted">
              <a href={href({ view: "servers", namespace: fleet.namespace, q: `gameserverset=${name}` })}>{name}</a>
              {describeCounts(counts)}
            </div>
          </div>
        ))}
        {note && !stopped && <p class="muted sentence">{note}</p>}
        {rollout && !readOnly && (
          <div class="row">
            {stopped && rollBack}
            {rollout.canPromote && !stopped && <Promote fleet={target} rollout={rollout} />}
            <Pause fleet={target} rollout={rollout} />
            {rollout.canAbort && <Abort fleet={target} rollout={rollout} stable={rowOf(rollout.stableRevision)} />}
            {!stopped && rollBack}
            {rollout.canPromote && stopped && <Promote fleet={target} rollout={rollout} />}
          </div>
        )}
      </div>
    </Card>
  );
}

interface Steering {
  readonly fleet: Ref;
  readonly rollout: RolloutSummary;
}

const Pause = ({ fleet, rollout: { paused } }: Steering): VNode => (
  <Action
    key={paused}
    label={paused ? "Resume" : "Pause"}
    title={`${paused ? "Resume" : "Pause"} the rollout of ${fleet.name}?`}
    confirm={paused ? "Resume rollout" : "Pause rollout"}
    run={() => post("pause", { ...fleet, paused: !paused })}
  >
    <p>
      {paused
        ? "The rollout continues, with any template change that was made meanwhile."
        : "The rollout stops where it is, and template changes wait. The fleet still scales."}
    </p>
  </Action>
);

/** Keeps the state that the dialog opened with, so that a late click cannot decide a later step. */
function Promote({ fleet, rollout }: Steering): VNode {
  const [seen, setSeen] = useState(rollout);
  const { revision, position, phase, canary } = seen;
  const next = canary?.steps[(canary.step ?? 0) + 1];
  return (
    <Action
      danger={isStopped(rollout)}
      label={isStopped(rollout) ? "Promote anyway" : "Promote"}
      title={`Promote revision ${revision}?`}
      confirm="Promote revision"
      onOpen={() => setSeen(rollout)}
      run={(form) => post("promote", { ...fleet, position, full: form.has("full") })}
    >
      {phase === "Aborted" && <Notice tone="warning">This overrides the abort: {seen.message}</Notice>}
      <p>{next ? `It then gets ${next.weight}% of new matches.` : "It then replaces the other versions."}</p>
      {next && (
        <label class="check">
          <input type="checkbox" name="full" />
          Skip all remaining steps
        </label>
      )}
    </Action>
  );
}

function Abort({ fleet, rollout, stable }: Steering & { readonly stable: RevisionRow | undefined }): VNode {
  const [{ revision, stableRevision, position }, setSeen] = useState(rollout);
  return (
    <Action
      danger
      label="Abort"
      title={`Abort revision ${revision}?`}
      confirm="Abort rollout"
      onOpen={() => setSeen(rollout)}
      run={() => post("abort", { ...fleet, position })}
    >
      <p>New matches go to revision {stableRevision}, and running matches finish. The template is not changed.</p>
      {stable && <NotRestored key={stable.name} fleet={fleet} to={stable} />}
    </Action>
  );
}

export function CanaryCard({ rollout, canary }: { rollout: RolloutSummary; canary: Canary }): VNode {
  const { steps, step = 0, promoted, stepMatches = 0, stepStartTime, maxFailurePercent } = canary;
  const isAborted = rollout.phase === "Aborted";
  const versions = [
    { uid: `New, revision ${rollout.revision}`, matches: canary.matches ?? 0, failures: canary.failures ?? 0 },
    {
      uid: `Stable, revision ${rollout.stableRevision}`,
      matches: canary.stableMatches ?? 0,
      failures: canary.stableFailures ?? 0,
    },
  ];
  return (
    <Card title="Canary" aside={`Tolerates ${maxFailurePercent} points more failures than stable`}>
      <ol class="body stack">
        {steps.map(({ weight, minMatches, minSeconds }, index) => {
          const isCurrent = index === step && !promoted;
          const needs = [
            minMatches &&
              `${isCurrent ? `${formatNumber(stepMatches)} of ` : ""}${plural(minMatches, "match", "matches")}`,
            minSeconds && formatDuration(minSeconds * 1000),
          ].filter(Boolean);
          return (
            <li key={index} class="measure" aria-current={isCurrent ? "step" : undefined}>
              <div class="row spread">
                <strong>
                  Step {index + 1}: {weight}% of matches
                </strong>
                {isCurrent && !isAborted && <Badge tone="info">Current</Badge>}
                {(promoted || index < step) && <Badge tone="success">Done</Badge>}
              </div>
              <p class="muted">
                {needs.join(" and ") || "Until promoted"}
                {isCurrent && !isAborted && stepStartTime && (
                  <>
                    {" "}
                    · started <Age time={Date.parse(stepStartTime)} /> ago
                  </>
                )}
              </p>
              {isCurrent && minMatches && <Meter value={Math.min(stepMatches, minMatches)} max={minMatches} />}
            </li>
          );
        })}
      </ol>
      <Table
        label="failures by version"
        rows={versions}
        columns={[
          { title: "Version", class: "wrap", cell: ({ uid }) => uid },
          { title: "Matches", class: "number", cell: ({ matches }) => formatNumber(matches) },
          {
            title: "Failed",
            class: "number",
            cell: ({ matches, failures }) =>
              `${formatNumber(failures)}${matches > 0 ? ` (${((100 * failures) / matches).toFixed(1)}%)` : ""}`,
          },
        ]}
      />
    </Card>
  );
}
