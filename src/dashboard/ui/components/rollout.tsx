/** The cards that show a fleet's rollout and its canary, with the buttons that steer them. */
import type { VNode } from "preact";
import {
  AWAITING_PROMOTION,
  type Canary,
  type Fallback,
  type FleetView,
  type RolloutSummary,
  type Version,
} from "../../protocol.ts";
import { post } from "../api.ts";
import { formatDuration, formatNumber, plural } from "../format.ts";
import { fleetHref, href } from "../route.ts";
import { FLEET_FACTS, fleetRef, fleetSubject } from "../subjects.ts";
import { Age, Badge, Card, Notice, Table } from "./basics.tsx";
import { Action } from "./dialog.tsx";
import { Diff, NotRestored, Outcome, Role, RollBack } from "./revisions.tsx";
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

/** The notice of fallbacks, for pages that do not show a fleet's rollout. */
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
  const { rollout, revisions } = view;
  const previous = revisions.items.find(({ number, previous }) =>
    rollout?.fallback === undefined ? previous : number === rollout.fallback,
  );
  // While a pause holds back a change, the revision before that change still runs.
  if (!previous || previous.current || !rollout) return null;
  return <RollBack primary={isStopped(rollout)} view={view} revision={previous} label={label(previous.number)} />;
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
  const rollBack = <FallBack view={view} label={() => "Roll back"} />;
  return (
    <Card title="Rollout" aside={strategy}>
      <div class="body stack">
        {rollout?.phase === "Paused" && (
          <Notice tone="info">
            <strong>{rollout.paused ? "Paused" : AWAITING_PROMOTION}</strong>
            <p class="sentence">{rollout.message}</p>
          </Notice>
        )}
        {rollout?.waits && (
          <Notice tone="info">
            <strong>Waiting</strong>
            <p class="sentence">{rollout.message}</p>
          </Notice>
        )}
        {rollout?.paused && rollout.phase !== "Paused" && (
          <Notice tone="info">Paused. Template changes wait until you resume.</Notice>
        )}
        {fleet.waitingImage !== undefined && (
          <Notice tone="warning">
            A change of the template waits until you resume. Its image is <Image image={fleet.waitingImage} />.
          </Notice>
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
            {rollout.canPromote && !stopped && <Promote view={view} rollout={rollout} />}
            <Pause view={view} rollout={rollout} />
            {fleet.waitingImage !== undefined && <Discard view={view} rollout={rollout} />}
            {rollout.canAbort && <Abort view={view} rollout={rollout} />}
            {!stopped && rollBack}
            {rollout.canPromote && stopped && <Promote view={view} rollout={rollout} />}
          </div>
        )}
      </div>
    </Card>
  );
}

interface Steering {
  readonly view: FleetView;
  readonly rollout: RolloutSummary;
}

/** One button for both, so that it keeps the focus. */
function Pause({ view, rollout: { paused, template, revision } }: Steering): VNode {
  const fleet = fleetRef(view);
  const { waitingImage } = view.fleet;
  if (!paused)
    return (
      <Action
        subject={fleetSubject(view, FLEET_FACTS.paused, FLEET_FACTS.phase)}
        label="Pause"
        title={`Pause the rollout of ${fleet.name}?`}
        confirm="Pause rollout"
        run={() => post("pause", { ...fleet, paused: true })}
      >
        <p>The rollout stops where it is, and template changes wait. The fleet still scales.</p>
      </Action>
    );
  return (
    <Action
      subject={fleetSubject(view, FLEET_FACTS.paused, FLEET_FACTS.template)}
      label="Resume"
      title={`Resume the rollout of ${fleet.name}?`}
      confirm="Resume rollout"
      run={() => post("pause", { ...fleet, template, paused: false })}
    >
      {waitingImage === undefined ? (
        <p>The rollout continues with the fleet's template.</p>
      ) : (
        <p>
          This releases the change that is waiting. Its image is <Image image={waitingImage} />.
        </p>
      )}
      {waitingImage !== undefined && <Diff fleet={fleet} fromNumber={revision} />}
    </Action>
  );
}

function Discard({ view, rollout: { template, revision } }: Steering): VNode | null {
  const fleet = fleetRef(view);
  const to = view.revisions.items.find(({ number }) => number === revision);
  if (!to) return null;
  return (
    <Action
      subject={fleetSubject(view, FLEET_FACTS.paused, FLEET_FACTS.template)}
      label="Discard change"
      title={`Discard the waiting change of ${fleet.name}?`}
      confirm="Discard change"
      run={() => post("roll-back", { ...fleet, template, to: to.name })}
    >
      <p>The fleet gets the template of revision {revision} back, and stays paused. No server is replaced.</p>
      <Diff fleet={fleet} to={to} />
      <p class="muted">If a GitOps tool manages this fleet, revert the change in Git instead.</p>
    </Action>
  );
}

function Promote({ view, rollout }: Steering): VNode {
  const { revision, position, phase, message, canary } = rollout;
  const next = canary?.steps[(canary.step ?? 0) + 1];
  return (
    <Action
      danger={isStopped(rollout)}
      subject={fleetSubject(view, FLEET_FACTS.position, FLEET_FACTS.phase)}
      label={isStopped(rollout) ? "Promote anyway" : "Promote"}
      title={`Promote revision ${revision}?`}
      confirm="Promote revision"
      run={(form) => post("promote", { ...fleetRef(view), position, full: form.has("full") })}
    >
      {phase === "Aborted" && <Notice tone="warning">This overrides the abort: {message}</Notice>}
      {phase === "Blocked" && (
        <Notice tone="warning">
          <strong>Its servers cannot start or stay up, and promoting it does not change that.</strong>
          <p class="sentence">{message}</p>
        </Notice>
      )}
      <p>
        {phase === "Blocked" ? "Once they work, it" : "It then"}{" "}
        {next ? `gets ${next.weight}% of new matches.` : "replaces the other versions."}
      </p>
      {next && (
        <label class="check">
          <input type="checkbox" name="full" />
          Skip all remaining steps
        </label>
      )}
    </Action>
  );
}

function Abort({ view, rollout: { revision, stableRevision, position } }: Steering): VNode {
  const fleet = fleetRef(view);
  const stable = view.revisions.items.find(({ number }) => number === stableRevision);
  return (
    <Action
      danger
      subject={fleetSubject(view, FLEET_FACTS.position, FLEET_FACTS.phase)}
      label="Abort"
      title={`Abort revision ${revision}?`}
      confirm="Abort rollout"
      run={() => post("abort", { ...fleet, position })}
    >
      <p>New matches go to revision {stableRevision}, and running matches finish. The template is not changed.</p>
      {stable && <NotRestored fleet={fleet} to={stable} />}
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
          // A promotion leaves the step at which it happened in the status.
          const isSkipped = promoted && (index > step || (index === step && !stepStartTime));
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
                {isSkipped && <Badge tone="warning">Skipped</Badge>}
                {(promoted || index < step) && !isSkipped && <Badge tone="success">Done</Badge>}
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
