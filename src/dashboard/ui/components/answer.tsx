/** Whether players are getting matches, the cause if they are not, and the recent requests of each fleet. */
import type { VNode } from "preact";
import { type Cause, titleOf } from "#rules/allocation/allocation-status.ts";
import type { Answer, Frame, RequestRow } from "../../protocol.ts";
import { formatNumber, plural } from "../format.ts";
import { fleetHref } from "../route.ts";
import { type Column, CopyButton, Table, type Tone } from "./basics.tsx";
import { Icon } from "./icon.tsx";

const TONES: Record<Answer["state"], Tone> = {
  Refusing: "error",
  Failing: "error",
  Waiting: "warning",
  AtRisk: "warning",
  Serving: "success",
  Idle: "info",
  Unknown: "info",
};

interface Props {
  readonly answer: Answer;
  readonly frame: Frame;
}

export const OverviewAnswer = ({ answer, frame }: Props): VNode => (
  <section class={`card answer ${TONES[answer.state]}`} aria-label="Matches">
    <h2>
      <Icon name={TONES[answer.state]} />
      {answer.summary}
    </h2>
    <Causes answer={answer} frame={frame} />
    {answer.fleets.total > 0 && <Requests answer={answer} frame={frame} />}
  </section>
);

export function FleetAnswer({ answer, frame }: Props): VNode | null {
  if (answer.fleets.total === 0 || frame.disconnected) return null;
  return (
    <section class={`card answer ${TONES[answer.state]}`} aria-label="Matches">
      <h2>
        <Icon name={TONES[answer.state]} />
        {answer.summary}
      </h2>
      <Causes answer={answer} frame={frame} />
    </section>
  );
}

export const Remedy = ({
  cause: { message, advice, command },
  frame: { commandPrefix },
}: {
  cause: Pick<Cause, "message" | "advice" | "command">;
  frame: Frame;
}): VNode => (
  <div class="measure">
    <p>{message}</p>
    {advice && <p>{advice}</p>}
    {command && (
      <div class="command">
        <code>
          {commandPrefix} {command}
        </code>
        <CopyButton text={`${commandPrefix} ${command}`} label="Copy command" />
      </div>
    )}
  </div>
);

/** Only the main cause is expanded. */
function Causes({ answer: { causes }, frame }: Props): VNode | null {
  const [main, ...others] = causes.items;
  if (!main) return null;
  return (
    <div class="body measure">
      <h3>
        {!main.ongoing ? "Earlier" : main.affectsFleets ? "Cause" : "Warning"}: {titleOf(main)}
      </h3>
      <Remedy cause={main} frame={frame} />
      {others.map((cause) => (
        <details key={cause.key}>
          <summary>
            {cause.ongoing ? "Also" : "Earlier"}: {titleOf(cause)}
          </summary>
          <Remedy cause={cause} frame={frame} />
        </details>
      ))}
      {causes.total > causes.items.length && <p class="muted">{causes.total} causes in all.</p>}
    </div>
  );
}

/** Why a fleet with requests is not in this cluster. */
function absenceOf({ forwarded, served, failedMatches }: RequestRow): string {
  if (forwarded > 0) return "in another cluster";
  return served + failedMatches > 0 ? "deleted" : "not found";
}

function Requests({ answer: { fleets, state }, frame }: Props): VNode {
  const count = (title: string, of: (row: RequestRow) => number): Column<RequestRow> | false =>
    state !== "Unknown" && { title, class: "number", cell: (row) => formatNumber(of(row)) };
  const ifAny = (title: string, of: (row: RequestRow) => number): Column<RequestRow> | false =>
    fleets.items.some(of) && count(title, of);
  const hasNamespaces = !frame.namespace && fleets.items.some(({ namespace }) => namespace !== "default");
  return (
    <>
      <Table
        label="requests of the last 5 minutes"
        rows={fleets.items}
        columns={[
          {
            title: "Fleet",
            cell: (row) => (
              <>
                {hasNamespaces && <span class="muted">{row.namespace}/</span>}
                {row.exists ? <a href={fleetHref(row)}>{row.name}</a> : row.name || "None"}
                {!row.exists && row.name && <span class="muted"> ({absenceOf(row)})</span>}
              </>
            ),
          },
          count("Served", ({ served }) => served),
          ifAny("Forwarded", ({ forwarded }) => forwarded),
          count("Refused", ({ refused }) => refused),
          count("Waiting", ({ waiting }) => waiting),
          ifAny("Passed on", ({ passedOn }) => passedOn),
          ifAny("Failed matches", ({ failedMatches }) => failedMatches),
          ifAny("No room", ({ noRoom }) => noRoom),
          { title: "Ready", class: "number", cell: (row) => (row.exists ? formatNumber(row.allocatable) : "–") },
          { title: "Cause", class: "fill", cell: ({ title }) => title },
        ]}
      />
      {fleets.total > fleets.items.length && (
        <footer class="row muted">
          The first {fleets.items.length} of {plural(fleets.total, "fleet")} with requests
        </footer>
      )}
    </>
  );
}
