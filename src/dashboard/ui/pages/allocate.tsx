import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Allocation, DryRun } from "../../allocation-protocol.ts";
import type { AllocateView } from "../../protocol.ts";
import { post } from "../api.ts";
import { Badge, Card, CopyButton, Notice, PageHeader, type PageProps, Scroller } from "../components/basics.tsx";
import { manifestOf, RequestFields, type RequestForm } from "../components/request-form.tsx";
import { FallbackNotice } from "../components/rollout.tsx";
import { Addresses, Meter } from "../components/status.tsx";
import { formatNumber, formatTime, plural } from "../format.ts";
import { serverHref } from "../route.ts";

const TYPING_PAUSE_MS = 200;

interface Result<T> {
  readonly value?: T;
  readonly error?: string;
}

async function send<T>(path: string, namespace: string, request: RequestForm | string): Promise<Result<T>> {
  try {
    return {
      value: await post<T>(path, { namespace, manifest: typeof request === "string" ? request : manifestOf(request) }),
    };
  } catch (error) {
    return { error: (error as Error).message };
  }
}

/** The YAML text, which lasts as long as the browser tab. A link for another fleet starts with the form instead. */
function useDraft(fleet: string | undefined): [string | undefined, (text: string | undefined) => void] {
  const [text, setText] = useState<string | undefined>(() => {
    const draft = JSON.parse(sessionStorage.getItem("request") ?? "{}");
    return !fleet || draft.fleet === fleet ? draft.text : undefined;
  });
  const save = (changed: string | undefined): void => {
    setText(changed);
    sessionStorage.setItem("request", JSON.stringify({ fleet, text: changed }));
  };
  return [text, save];
}

export function AllocatePage({ view, frame, route }: PageProps<AllocateView>): VNode {
  const { namespace, fleets, fallbacks } = view;
  const [form, setForm] = useState<RequestForm>({ selectors: [{ fleet: route.fleet ?? fleets[0] }] });
  const [yaml, setYaml] = useDraft(route.fleet);
  const [preview, setPreview] = useState<Result<DryRun> & { request?: RequestForm | string; time?: number }>({});
  const [outcome, setOutcome] = useState<Result<Allocation> & { busy?: boolean }>({});
  const request = yaml ?? form;
  // Runs again after each edit and each new outcome.
  useEffect(() => {
    let isLatest = true;
    const timer = setTimeout(async () => {
      const result = await send<DryRun>("dry-run", namespace, request);
      if (isLatest) setPreview({ ...result, request, time: Date.now() });
    }, TYPING_PAUSE_MS);
    return () => {
      isLatest = false;
      clearTimeout(timer);
    };
  }, [namespace, request, outcome]);
  const allocate = async (): Promise<void> => {
    setOutcome({ busy: true });
    setOutcome(await send<Allocation>("allocate", namespace, request));
  };
  const dryRun = preview.value;
  const modeSwitch =
    yaml === undefined ? (
      <button
        type="button"
        class="small"
        disabled={!dryRun || preview.request !== request}
        onClick={() => setYaml(dryRun?.yaml)}
      >
        Edit as YAML
      </button>
    ) : (
      <button type="button" class="small" onClick={() => setYaml(undefined)}>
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
              <RequestFields form={form} view={view} onChange={setForm} />
            ) : (
              <textarea
                aria-label="Request YAML"
                rows={18}
                spellcheck={false}
                value={yaml}
                onInput={(event) => setYaml(event.currentTarget.value)}
              />
            )}
            <div class="row end">
              <button type="button" disabled={outcome.busy} onClick={() => setOutcome({})}>
                Dry run
              </button>
              {!frame.readOnly && (
                <button
                  type="button"
                  class="primary"
                  disabled={outcome.busy}
                  onClick={(event) => event.detail < 2 && allocate()}
                >
                  Allocate
                </button>
              )}
            </div>
            {outcome.error && <Notice tone="error">{outcome.error}</Notice>}
            {outcome.value && <Outcome namespace={namespace} allocation={outcome.value} />}
          </div>
        </Card>
        <div class="stack">
          <Card title="Dry run" aside={preview.time && `As of ${formatTime(preview.time)}`}>
            <div class="body stack">
              {preview.error && <Notice tone="error">{preview.error}</Notice>}
              {dryRun && <Explanation namespace={namespace} dryRun={dryRun} />}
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
  dryRun: { selectors, multiCluster, lastResort, runningOn, used, refusal, unknown },
}: {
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
        <Notice tone="warning">No server matches this request{refusal && `: ${refusal}`}.</Notice>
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
