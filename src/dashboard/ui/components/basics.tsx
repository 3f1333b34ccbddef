/** Building blocks that know nothing about game servers. */
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Frame, Page } from "../../protocol.ts";
import { formatDuration, formatNumber } from "../format.ts";
import { hrefWith, type Route } from "../route.ts";
import { Icon, type IconName } from "./icon.tsx";

export type Tone = "success" | "warning" | "error" | "info";
export type Parent<Props> = Props & { children?: ComponentChildren };

export interface PageProps<View> {
  readonly view: View;
  readonly frame: Frame;
  readonly route: Route;
}

/** A namespace column is left out if every row would have the same value. */
export const showsNamespaces = ({ namespace, namespaces }: Frame): boolean => !namespace && namespaces.length > 1;

export const PageHeader = ({
  title,
  badge,
  subtitle,
  children,
}: Parent<{ title: string; badge?: VNode; subtitle: ComponentChildren }>): VNode => (
  <div class="page-header">
    <div>
      <div class="row">
        <h1>{title}</h1>
        {badge}
      </div>
      <p class="muted">{subtitle}</p>
    </div>
    <div class="row">{children}</div>
  </div>
);

export const Card = ({ title, aside, children }: Parent<{ title: string; aside?: ComponentChildren }>): VNode => (
  <section class="card" aria-label={title}>
    <header>
      <h2>{title}</h2>
      <div class="row muted">{aside}</div>
    </header>
    {children}
  </section>
);

export const Empty = ({
  icon,
  title,
  page,
  children,
}: Parent<{ icon: IconName; title: string; page?: boolean }>): VNode => (
  <div class="empty">
    <Icon name={icon} />
    {page ? <h1>{title}</h1> : <strong>{title}</strong>}
    <p class="muted">{children}</p>
  </div>
);

export const Notice = ({ tone, children }: Parent<{ tone: Tone }>): VNode => (
  <div class={`notice ${tone}`} role={tone === "error" ? "alert" : "status"}>
    <Icon name={tone} />
    <div>{children}</div>
  </div>
);

export const Badge = ({ tone, children }: Parent<{ tone: Tone }>): VNode => (
  <span class={`badge ${tone}`}>
    <Icon name={tone} />
    {children}
  </span>
);

/** Entries without a value are left out. */
export const Facts = ({ entries }: { entries: Readonly<Record<string, ComponentChildren>> }): VNode => (
  <dl class="facts">
    {Object.entries(entries).map(
      ([name, value]) =>
        value !== undefined && (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ),
    )}
  </dl>
);

/** Focusable, so that it can be scrolled with the keyboard. */
export const Scroller = ({ label, kind = "", children }: Parent<{ label: string; kind?: string }>): VNode => (
  // biome-ignore lint/a11y/noNoninteractiveTabindex: scrollable regions need keyboard focus
  <section class={`scroller ${kind}`} aria-label={label} tabIndex={0}>
    {children}
  </section>
);

export interface Column<Row> {
  readonly title: string;
  readonly class?: "number" | "fill" | "wrap" | "wide" | "prose";
  /** Left out where the table is narrow. On a phone, so is any cell without a value. */
  readonly minor?: boolean;
  /** Makes the heading a link that sorts by this column, largest first. */
  readonly sort?: { readonly href: string; readonly isActive: boolean };
  readonly cell: (row: Row) => ComponentChildren;
}

interface TableProps<Row> {
  readonly label: string;
  readonly kind?: "short";
  readonly rows: readonly Row[];
  readonly columns: readonly (Column<Row> | false)[];
}

export function Table<Row extends { readonly uid: string }>({ label, rows, columns, kind }: TableProps<Row>): VNode {
  const shown = columns.filter((column) => column !== false);
  return (
    <Scroller kind={kind} label={`Table of ${label}`}>
      <table>
        <thead>
          <tr>
            {shown.map(({ title, sort, minor, class: style }) => (
              <th
                key={title}
                data-minor={minor || undefined}
                class={style}
                aria-sort={sort?.isActive ? "descending" : undefined}
              >
                {sort ? <a href={sort.href}>{title}</a> : title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={row.uid}>
              {shown.map(({ title, minor, cell, class: style }) => {
                const content = cell(row);
                return (
                  <td
                    key={title}
                    data-title={title}
                    data-minor={minor || undefined}
                    data-blank={content === "–" || undefined}
                    class={style}
                  >
                    {content}
                  </td>
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
    </Scroller>
  );
}

export function Pager({ page: { items, total, offset, number } }: { page: Page<unknown> }): VNode | null {
  if (items.length === total) return null;
  const end = offset + items.length;
  const turn = (by: number): void => location.assign(hrefWith({ page: String(number + by) }));
  return (
    <footer class="row">
      <span class="muted">
        {formatNumber(offset + 1)}–{formatNumber(end)} of {formatNumber(total)}
      </span>
      <button type="button" disabled={offset === 0} onClick={() => turn(-1)}>
        Previous
      </button>
      <button type="button" disabled={end === total} onClick={() => turn(1)}>
        Next
      </button>
    </footer>
  );
}

export function CopyButton({ text, label }: { text: string; label: string }): VNode {
  const [outcome, setOutcome] = useState("");
  const copy = async (): Promise<void> => {
    setOutcome(
      await navigator.clipboard.writeText(text).then(
        () => "Copied",
        () => "Copy failed",
      ),
    );
    setTimeout(() => setOutcome(""), 1500);
  };
  return (
    <button type="button" class="small" aria-live="polite" onClick={copy}>
      <Icon name="copy" />
      {outcome || label}
    </button>
  );
}

/** The current time, updated every second. */
function useNow(): number {
  const [, setTick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTick(Date.now()), 1000);
    return () => clearInterval(timer);
  }, []);
  return Date.now();
}

/** The time since `time`, kept up to date. */
export const Age = ({ time }: { time: number }): VNode => (
  <span title={new Date(time).toString()}>{formatDuration(useNow() - time)}</span>
);

/** How far `time` is from now, as "in 5s" or "5s ago". */
export function When({ time }: { time: number }): VNode {
  const left = time - useNow();
  return (
    <span title={new Date(time).toString()}>
      {left >= 1000 ? `in ${formatDuration(left)}` : `${formatDuration(-left)} ago`}
    </span>
  );
}
