import type { VNode } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import type { Allocation, DryRun } from "../../allocation-protocol.ts";
import type { AllocateView, Frame } from "../../protocol.ts";
import { post } from "../api.ts";
import { Remedy } from "../components/answer.tsx";
import { Badge, Card, CopyButton, Notice, PageHeader, type PageProps, Scroller } from "../components/basics.tsx";
import { WriteNotice } from "../components/dialog.tsx";
import { manifestOf, OutdatedFields, RequestFields, type RequestForm } from "../components/request-form.tsx";
import { FallbackNotice } from "../components/rollout.tsx";
import { Addresses, Meter } from "../components/status.tsx";
import { type Draft, useDraft } from "../draft.ts";
import { formatNumber, formatTime, plural } from "../format.ts";
import { STALE_HINT, Stale, useWrite } from "../request.ts";
import { serverHref } from "../route.ts";

const TYPING_PAUSE_MS = 200;

interface Preview {
  readonly value?: DryRun;
  readonly error?: string;
  readonly request?: RequestForm | string;
  readonly time?: number;
}

/** Rejects if a field of the form cannot be parsed. */
const send = async <T,>(path: string, namespace: string, request: RequestForm | string): Promise<T> =>
  post<T>(path, { namespace, manifest: typeof request === "string" ? request : manifestOf(request) });

export function AllocatePage({ view, frame, route }: PageProps<AllocateView>): VNode {
  const { namespace, fleets, fallbacks } = view;
  const [{ form, yaml }, save] = useDraft(namespace, route.fleet, { selectors: [{ fleet: route.fleet ?? fleets[0] }] });
  const [preview, setPreview] = useState<Preview>({});
  const [outcome, write, clearOutcome] = useWrite<Allocation>();
  const isStale = useContext(Stale);
  const request = yaml ?? form;
  // Runs again after each edit, outcome and reconnection.
  useEffect(() => {
    let isLatest = true;
    const timer = setTimeout(async () => {
      const result = await send<DryRun>("dry-run", namespace, request).then(
        (value) => ({ value }),
        ({ message }: Error) => ({ error: message }),
      );
      if (isLatest) setPreview({ ...result, request, time: Date.now() });
    }, TYPING_PAUSE_MS);
    return () => {
      isLatest = false;
      clearTimeout(timer);
    };
  }, [namespace, request, outcome, isStale]);
  const edit = (changes: Partial<Draft>): void => {
    save(changes);
    // The last result would pass for that of the new request.
    if (!outcome.phase) clearOutcome();
  };
  const dryRun = preview.value;
  const modeSwitch =
    yaml === undefined ? (
      <button
        type="button"
        class="small"
        disabled={!dryRun || preview.request !== request}
        onClick={() => edit({ yaml: dryRun?.yaml })}
      >
        Edit as YAML
      </button>
    ) : (
      <button type="button" class="small" onClick={() => edit({ yaml: undefined })}>
        Discard YAML edits
      </button>
    );
  return (
    <>
      <PageHeader
        title="Allocate"
        subtitle={`Build a request for namespace ${namespace} and see which servers it matches`}
      />
      <FallbackNotice fallbacks={fallbacks} />
      <div class="columns top">
        <Card title="Request" aside={modeSwitch}>
          <div class="body stack">
            {yaml === undefined ? (
              <RequestFields form={form} view={view} onChange={(form) => edit({ form })} />
            ) : (
              <textarea
                aria-label="Request YAML"
                rows={18}
                spellcheck={false}
                value={yaml}
                onInput={(event) => edit({ yaml: event.currentTarget.value })}
              />
            )}
            <div class="row end">
              <button type="button" disabled={!!outcome.phase} onClick={clearOutcome}>
                Dry run
              </button>
              {!frame.readOnly && (
                <button
                  type="button"
                  class="primary"
                  disabled={isStale}
                  title={isStale ? STALE_HINT : undefined}
                  // Unlike `disabled`, this keeps the focus.
                  aria-disabled={!!outcome.phase}
                  onClick={({ detail }) =>
                    detail < 2 && !outcome.phase && write(() => send("allocate", namespace, request))
                  }
                >
                  Allocate
                </button>
              )}
            </div>
            <WriteNotice write={outcome} />
            {outcome.value && <Outcome namespace={namespace} allocation={outcome.value} />}
            {yaml === undefined && <OutdatedFields form={form} view={view} />}
          </div>
        </Card>
        <div class="stack">
          <Card title="Dry run" aside={preview.time && `As of ${formatTime(preview.time)}`}>
            <div class="body stack">
              {preview.error && <Notice tone="error">{preview.error}</Notice>}
              {dryRun && <Explanation namespace={namespace} dryRun={dryRun} frame={frame} />}
            </div>
          </Card>
          {dryRun &&
            Object.entries({ YAML: dryRun.yaml, curl: dryRun.curl }).map(([format, text]) => (
              <Card key={format} title={format} aside={<CopyButton text={text} label={`Copy as ${format}`} />}>
                <Scroller label={`Request as ${format}`} kind="code">
                  <pre>{text}</pre>
                </Scroller>
              </Card>
            ))}
        </div>
      </div>
    </>
  );
}

function Outcome({
  namespace,
  allocation: { state, name, addresses, replayed, refusal },
}: {
  namespace: string;
  allocation: Allocation;
}): VNode {
  if (state !== "Allocated")
    return (
      <Notice tone="warning">
        Nothing was allocated:{" "}
        {state === "Contention" ? "the matching servers stayed busy" : (refusal ?? "no server matched")}.
      </Notice>
    );
  return (
    <Notice tone="success">
      <p>
        {replayed ? "The match is already on" : "Allocated"} <a href={serverHref({ namespace, name })}>{name}</a>
      </p>
      <Addresses addresses={addresses} />
    </Notice>
  );
}

function Explanation({
  namespace,
  dryRun: { selectors, multiCluster, lastResort, runningOn, used, refusal, cause, unknown },
  frame,
}: {
  frame: Frame;
  namespace: string;
  dryRun: DryRun;
}): VNode {
  const names = (examples: readonly string[], count: number): VNode => (
    <div class="row muted">
      {examples.map((name) => (
        <a key={name} href={serverHref({ namespace, name })} target="_blank" rel="noopener">
          {name}
        </a>
      ))}
      {count > examples.length && `and ${formatNumber(count - examples.length)} more`}
      {count === 0 && "None"}
    </div>
  );
  return (
    <>
      {runningOn && (
        <Notice tone="info">
          This match is already on <a href={serverHref({ namespace, name: runningOn })}>{runningOn}</a>, so the request
          would get no new server.
        </Notice>
      )}
      {!runningOn && used === undefined && (
        <Notice tone="warning">
          <p>No server matches this request{refusal && `: ${refusal}`}.</p>
          {cause && <Remedy cause={cause} frame={frame} />}
        </Notice>
      )}
      {unknown && (
        <Notice tone="warning">
          The dry run cannot tell whether the match ID or key has been used, and assumes that it has not: {unknown}
        </Notice>
      )}
      {lastResort && <Notice tone="warning">The request would get a last resort: {lastResort}.</Notice>}
      {multiCluster && <Notice tone="info">The dry run covers only this cluster.</Notice>}
      {[...selectors.entries()].map(([index, { candidates, clauses, matched, examples }]) => {
        let remaining = candidates;
        return (
          <div key={index} class="measure">
            <div class="row spread">
              <h3>
                selectors[{index}]: {formatNumber(matched)} of {plural(candidates, "server")}
              </h3>
              {index === used ? (
                <Badge tone="success">Would be used</Badge>
              ) : (
                <span class="muted">{matched > 0 ? "Not needed" : "No match"}</span>
              )}
            </div>
            {clauses.map(({ clause, removed, examples }) => {
              remaining -= removed;
              return (
                <details key={clause}>
                  <summary>
                    <code>{clause}</code> <span class="muted">removed {formatNumber(removed)}</span>
                    <Meter value={remaining} max={candidates} />
                  </summary>
                  {names(examples, removed)}
                </details>
              );
            })}
            {matched > 0 && (
              <details>
                <summary>
                  Matching servers <strong>{formatNumber(matched)}</strong>
                </summary>
                {names(examples, matched)}
              </details>
            )}
          </div>
        );
      })}
    </>
  );
}
