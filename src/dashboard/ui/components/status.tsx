/** Displays of server and fleet state. Each phase has its own shape as well as its own colour. */
import type { VNode } from "preact";
import { PROBLEM_TITLES } from "#diagnosis/problems/problem.ts";
import {
  type Counts,
  type EventRow,
  type FleetRow,
  type Frame,
  type Page,
  PHASES,
  type Phase,
  type Problem,
  type SeatSummary,
  type ServerRow,
  total,
  type Usage,
} from "../../protocol.ts";
import { formatNumber, plural } from "../format.ts";
import { fleetHref, href, serverHref } from "../route.ts";
import { Age, Badge, Card, CopyButton, Empty, type Parent, Table, type Tone } from "./basics.tsx";
import { Icon } from "./icon.tsx";

export const MAIN_PHASES = ["Ready", "Allocated", "Reserved", "Starting"] as const;

const FLEET_TONES: Partial<Record<FleetRow["status"], Tone>> = {
  Healthy: "success",
  Blocked: "error",
  Aborted: "error",
  Warning: "warning",
};

export const FleetBadge = ({ fleet: { status, cause }, frame }: { fleet: FleetRow; frame: Frame }): VNode =>
  frame.disconnected ? (
    <Badge tone="info">Unknown</Badge>
  ) : (
    <span class="row tight">
      {cause && <Badge tone="error">{cause}</Badge>}
      {!(cause && status === "Warning") && <Badge tone={FLEET_TONES[status] ?? "info"}>{status}</Badge>}
    </span>
  );

export const Image = ({ image }: { image: string }): VNode => <code title={image}>{image.split("/").at(-1)}</code>;

/** The image's tag, which is what differs between versions, and the revision if it is known. */
export function Version({ image, revision, role }: Pick<ServerRow, "image" | "revision" | "role">): VNode {
  const name = image?.split("/").at(-1)?.split("@")[0];
  const notes = [revision !== undefined && `rev. ${revision}`, role].filter(Boolean);
  return (
    <>
      {name && <code title={image}>{name.split(":").at(-1)}</code>} <span class="muted">{notes.join(", ")}</span>
    </>
  );
}

export const Mark = ({ phase, children }: Parent<{ phase: Phase }>): VNode => (
  <span class={`mark ${phase}`}>{children ?? phase}</span>
);

export const StateBadge = ({ server: { phase, state } }: { server: Pick<ServerRow, "phase" | "state"> }): VNode => (
  <span class={`badge mark ${phase}`}>{phase === "Unavailable" ? phase : state}</span>
);

export const describeCounts = (counts: Counts): string =>
  PHASES.flatMap((phase) => (counts[phase] > 0 ? `${formatNumber(counts[phase])} ${phase}` : [])).join(", ") ||
  "No servers";

/** The bar is full at `scale` servers. */
export const CountsBar = ({ counts, scale }: { counts: Counts; scale: number }): VNode => (
  <div class="bar" role="img" aria-label={describeCounts(counts)} title={describeCounts(counts)}>
    {PHASES.map(
      (phase) =>
        counts[phase] > 0 && (
          <span
            key={phase}
            class={phase}
            style={{ width: `${(100 * counts[phase]) / Math.max(scale, total(counts))}%` }}
          />
        ),
    )}
  </div>
);

/** Decorates numbers that are also shown as text. */
export const Meter = ({ value, max }: { value: number; max: number }): VNode => (
  <div class="bar">
    <span class="info" style={{ width: `${max > 0 ? (100 * value) / max : 0}%` }} />
  </div>
);

export const Tiles = ({ counts, namespace, fleet }: { counts: Counts; namespace: string; fleet?: string }): VNode => (
  <div class="tiles">
    {MAIN_PHASES.map((phase) => (
      <a key={phase} class="card" href={href({ view: "servers", namespace, fleet, state: phase })}>
        <Mark phase={phase} />
        <strong>{formatNumber(counts[phase])}</strong>
        <span class="muted">
          of {plural(total(counts), "server")}
          {phase === "Ready" && counts.Unavailable > 0 && `, ${formatNumber(counts.Unavailable)} unavailable`}
        </span>
      </a>
    ))}
  </div>
);

export const Addresses = ({ addresses }: Pick<ServerRow, "addresses">): VNode => (
  <>
    {addresses.map(({ name, address }) => (
      <div key={name + address} class="row">
        <code>{address}</code>
        {addresses.length > 1 && <span class="muted">{name}</span>}
        <CopyButton text={address} label="Copy address" />
      </div>
    ))}
  </>
);

export const Unchecked = ({ text }: { text: string }): VNode | null => (text ? <p class="muted">{text}</p> : null);

export function Problems({ problems: { items, total } }: { problems: Page<Problem> }): VNode | null {
  if (total === 0) return null;
  return (
    <Card
      title="Problems"
      aside={total > items.length ? `First ${items.length} of ${total}` : plural(total, "problem")}
    >
      <ul class="problems">
        {items.map((problem) => (
          <li key={problem.name + problem.message} class={problem.severity}>
            <Icon name={problem.severity} />
            <div>
              <div class="row">
                <strong>{PROBLEM_TITLES[problem.reason]}</strong>
                {problem.kind !== "Fleet" && problem.kind !== "GameServer" ? (
                  `${problem.kind} ${problem.name}`
                ) : (
                  <a href={problem.kind === "Fleet" ? fleetHref(problem) : serverHref(problem, problem.uid)}>
                    {problem.name}
                  </a>
                )}
                {!!problem.similar && <span class="muted">and {formatNumber(problem.similar)} more</span>}
              </div>
              <p class="muted">{problem.message}</p>
            </div>
          </li>
        ))}
      </ul>
    </Card>
  );
}

export function UsageCard({
  usage,
  seats,
}: {
  usage: readonly Usage[];
  seats?: SeatSummary | undefined;
}): VNode | null {
  if (usage.length === 0) return null;
  return (
    <Card title="Counters and lists">
      <ul class="body stack">
        {usage.map(({ kind, name, count, capacity, values = [], held = [] }) => (
          <li key={kind + name} class="measure">
            <div class="row spread">
              <span>
                <strong>{name}</strong> <span class="muted">{kind}</span>
              </span>
              <span>
                {formatNumber(BigInt(count))} of {formatNumber(BigInt(capacity))}
              </span>
            </div>
            <Meter value={Number(count)} max={Number(capacity)} />
            {values.length > held.length && (
              <code class="muted">{values.filter((value) => !held.includes(value)).join(", ")}</code>
            )}
            {held.length > 0 && (
              <div>
                <Badge tone="info">{formatNumber(held.length)} held</Badge> <code class="muted">{held.join(", ")}</code>
              </div>
            )}
          </li>
        ))}
        {!!seats?.expired && (
          <li class="muted">
            {formatNumber(seats.expired)} {seats.expired === 1 ? "seat has" : "seats have"} expired on this server.
          </li>
        )}
        {seats?.warning && (
          <li>
            <Badge tone="warning">Seats kept</Badge> {seats.warning}.
          </li>
        )}
      </ul>
    </Card>
  );
}

function Reason({ event: { warning, reason } }: { event: EventRow }): VNode {
  if (warning) return <Badge tone="warning">{reason}</Badge>;
  // As a Normal event, this reason only means that old matches are still running.
  return <span title={reason}>{reason === "RolloutBlocked" ? "Old servers in use" : reason}</span>;
}

export function Events({ events }: { events: readonly EventRow[] }): VNode {
  if (events.length === 0)
    return (
      <Empty icon="clock" title="No events">
        The cluster keeps events for a limited time.
      </Empty>
    );
  return (
    <Table
      label="events"
      kind="short"
      rows={events}
      columns={[
        { title: "Age", cell: ({ time }) => <Age time={time} /> },
        { title: "Object", cell: ({ kind }) => kind },
        {
          title: "Reason",
          class: "wide",
          cell: (event) => <Reason event={event} />,
        },
        {
          title: "Message",
          class: "fill",
          cell: ({ message, count }) => (count > 1 ? `${message} (${count} times)` : message),
        },
      ]}
    />
  );
}
