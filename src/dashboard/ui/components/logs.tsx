import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { printable } from "#api/meta/printable.ts";
import { namespaceFlag } from "#api/meta/wording.ts";
import { MAX_LOG_LINES, type Ref, type ServerView } from "../../protocol.ts";
import { type ApiError, follow } from "../api.ts";
import { plural } from "../format.ts";
import { queryString } from "../route.ts";
import { CopyButton, Scroller } from "./basics.tsx";

const MAX_LOG_LENGTH = 256 * 1024;
const REPAINT_MS = 200;
/** How long the first lines may take after the response has begun. */
const FIRST_LINES_MS = 1000;
const REMOVED = "The server has ended, and the cluster no longer has its log.";

interface LogsProps {
  readonly server: Ref;
  readonly ended: boolean;
  readonly source: Pick<ServerView, "mayHaveKeptLog"> & Partial<Pick<ServerView, "containers" | "lastOutput">>;
  readonly commandPrefix: string;
}

/** Follows a container's log. What was received stays on the page after the server has ended. */
export function Logs({ server, ended, source, commandPrefix }: LogsProps): VNode {
  const { containers = [], mayHaveKeptLog, lastOutput } = source;
  const [container, setContainer] = useState(containers[0]);
  const [text, setText] = useState("");
  const [paused, setPaused] = useState<string>();
  const [filter, setFilter] = useState("");
  const [status, setStatus] = useState("Connecting…");
  // Until then, an empty text does not show that the game has printed nothing.
  const [hasRead, setRead] = useState(false);
  const path = `logs?${queryString({ namespace: server.namespace, name: server.name, container })}`;
  useEffect(() => {
    if (ended && !mayHaveKeptLog) return setStatus(REMOVED);
    let latest = ended ? text : "";
    let openedAt = Infinity;
    const timer = setInterval(() => {
      setText(latest);
      if (performance.now() - openedAt >= FIRST_LINES_MS) setRead(true);
    }, REPAINT_MS);
    const open = (): ((chunk: string) => void) => {
      // Every connection starts with the tail of the log, which replaces the text so far.
      let received = "";
      openedAt = performance.now();
      setStatus(ended ? "Loading…" : "Following");
      return (chunk) => {
        received = (received + chunk).slice(-MAX_LOG_LENGTH);
        latest = received;
      };
    };
    const close = (error?: ApiError): void => {
      openedAt = Infinity;
      setText(latest);
      setRead(!error);
      if (ended && (!error || error.status === 404)) {
        stop();
        setStatus(error ? REMOVED : "The server has ended. This is its kept log.");
      } else setStatus(error?.message ?? "The log has ended");
    };
    const stop = follow(path, { open, close });
    return () => {
      stop();
      clearInterval(timer);
      setText(latest);
    };
  }, [path, ended, mayHaveKeptLog]);
  const received = paused ?? (text || (container === containers[0] && lastOutput) || "");
  const lines = printable(received).replace(/\n$/, "").split("\n").slice(-MAX_LOG_LINES);
  const isCut = lines.length === MAX_LOG_LINES || received.length === MAX_LOG_LENGTH;
  const shown = lines
    .filter((line) => line.toLowerCase().includes(filter.toLowerCase()))
    .join("\n")
    .trimEnd();
  const containerFlag = container === containers[0] ? "" : ` -c ${container}`;
  return (
    <>
      <div class="panel-tools row spread">
        <div class="row">
          {containers.length > 1 && (
            <select
              aria-label="Container"
              disabled={(ended && !mayHaveKeptLog) || paused !== undefined}
              value={container}
              onChange={(event) => {
                setText("");
                setRead(false);
                setContainer(event.currentTarget.value);
              }}
            >
              {containers.map((name) => (
                <option key={name}>{name}</option>
              ))}
            </select>
          )}
          <input
            aria-label="Filter lines"
            placeholder="Filter lines"
            value={filter}
            onInput={(event) => setFilter(event.currentTarget.value)}
          />
          <span class="muted">
            {paused === undefined ? status : "Paused"}
            {status === REMOVED && !text && lastOutput && " These are its last lines."}
          </span>
        </div>
        <div class="row">
          <button
            type="button"
            class="small"
            disabled={ended && paused === undefined}
            onClick={() => setPaused(paused === undefined ? text : undefined)}
          >
            {paused === undefined ? "Pause" : "Resume"}
          </button>
          <CopyButton text={shown} label="Copy log" />
        </div>
      </div>
      {isCut && (
        <p class="panel-tools muted">
          Only the last {plural(lines.length, "line")} are shown and filtered.{" "}
          {status !== REMOVED && (
            <>
              For earlier ones, run{" "}
              <code>{`${commandPrefix} logs ${server.name}${containerFlag}${namespaceFlag(server.namespace)}`}</code>
            </>
          )}
        </p>
      )}
      <Scroller label="Log" kind="code log">
        <pre>{shown || (received && filter ? "No lines match the filter." : hasRead && "No output.")}</pre>
      </Scroller>
    </>
  );
}
