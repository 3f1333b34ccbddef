/** The outcomes of the last day, and what the match history lacks. */
import type { VNode } from "preact";
import {
  type HistoryGap,
  type HistoryStatus,
  HOUR_MS,
  type Hour,
  OUTCOME_PHASES,
  type Outcome,
  type OutcomeCounts,
} from "../../match-protocol.ts";
import { formatDateTime, formatMinute, formatNumber, formatPeriod, plural } from "../format.ts";
import { hrefWith } from "../route.ts";
import { Card, Notice } from "./basics.tsx";
import { Mark } from "./status.tsx";

export const OUTCOMES = Object.keys(OUTCOME_PHASES) as Outcome[];
const HOURS_PER_LABEL = 4;

/** The chart ignores these, so a bar's link clears them. */
const UNCOUNTED_FILTERS = { hours: undefined, state: undefined, outcome: undefined, stop: undefined, q: undefined };

const sumOf = ({ outcomes }: Hour): number => OUTCOMES.reduce((sum, outcome) => sum + outcomes[outcome], 0);
const presentIn = (counts: OutcomeCounts): Outcome[] => OUTCOMES.filter((outcome) => counts[outcome] > 0);

export const describeHour = (start: number): string => `${formatMinute(start)} to ${formatMinute(start + HOUR_MS)}`;

export const OutcomeTotals = ({ counts }: { counts: OutcomeCounts }): VNode => (
  <>
    {presentIn(counts).map((outcome) => (
      <a key={outcome} href={hrefWith({ outcome })}>
        <Mark phase={OUTCOME_PHASES[outcome]}>
          {formatNumber(counts[outcome])} {outcome}
        </Mark>
      </a>
    ))}
  </>
);

/** Each bar is a link to the matches of its hour. */
function Bar({ hour, max, isSelected }: { hour: Hour; max: number; isSelected: boolean }): VNode {
  const { start, outcomes, hasGap } = hour;
  const counts = presentIn(outcomes).map((outcome) => `${formatNumber(outcomes[outcome])} ${outcome}`);
  const label = `${describeHour(start)}: ${counts.join(", ") || "no ends"}${hasGap ? ". Ends may be missing" : ""}`;
  return (
    <a
      class={hasGap ? "gap" : undefined}
      href={hrefWith({ hour: isSelected ? undefined : String(start), ...UNCOUNTED_FILTERS })}
      aria-label={label}
      aria-current={isSelected}
      tabIndex={counts.length > 0 ? undefined : -1}
      title={label}
    >
      {presentIn(outcomes).map((outcome) => (
        <span key={outcome} class={OUTCOME_PHASES[outcome]} style={{ height: `${(100 * outcomes[outcome]) / max}%` }} />
      ))}
    </a>
  );
}

export function OutcomeChart({
  hours,
  selected,
}: {
  hours: readonly Hour[];
  selected: string | undefined;
}): VNode | null {
  if (hours.length === 0) return null;
  const max = Math.max(...hours.map(sumOf));
  return (
    <Card title="Outcomes of the last day" aside={`Up to ${plural(max, "match", "matches")} an hour`}>
      <div class="hours">
        {hours.map((hour) => (
          <Bar key={hour.start} hour={hour} max={max} isSelected={String(hour.start) === selected} />
        ))}
      </div>
      <div class="hour-labels muted" aria-hidden="true">
        {hours.map(
          ({ start }, index) => index % HOURS_PER_LABEL === 0 && <span key={start}>{formatMinute(start)}</span>,
        )}
      </div>
      <ul class="legend">
        {OUTCOMES.filter((outcome) => hours.some(({ outcomes }) => outcomes[outcome] > 0)).map((outcome) => (
          <li key={outcome}>
            <Mark phase={OUTCOME_PHASES[outcome]}>{outcome}</Mark>
          </li>
        ))}
        {hours.some(({ hasGap }) => hasGap) && <li class="mark gap-key">Ends may be missing</li>}
      </ul>
    </Card>
  );
}

function describeGap({ namespace, from, to }: HistoryGap, withNamespace: boolean): string {
  const where = withNamespace ? ` in namespace ${namespace}` : "";
  return from === undefined
    ? `The history${where} begins on ${formatDateTime(to)}.`
    : `Ends${where} may be missing for ${formatPeriod(from, to)}.`;
}

/** That a history begins somewhere is no cause for a warning. */
export function HistoryNotice({
  history,
  withNamespaces,
}: {
  history: HistoryStatus;
  withNamespaces: boolean;
}): VNode | null {
  const { items, total } = history.gaps;
  const lines = [
    ...(history.missing ? [`${history.missing}, so earlier matches may be missing.`] : []),
    ...items.map((gap) => describeGap(gap, withNamespaces)),
    ...(total > items.length
      ? [`There ${total === items.length + 1 ? "is" : "are"} ${plural(total - items.length, "earlier gap")}.`]
      : []),
  ];
  if (lines.length === 0) return null;
  return items.some(({ from }) => from !== undefined) ? (
    <Notice tone="warning">
      {lines.map((line) => (
        <p key={line}>{line}</p>
      ))}
    </Notice>
  ) : (
    <p class="muted">{lines.join(" ")}</p>
  );
}
