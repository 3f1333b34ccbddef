import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { printable } from "#api/meta/printable.ts";
import { namespaceFlag } from "#api/meta/wording.ts";
import { MAX_LOG_LINES, type ServerView } from "../../protocol.ts";
import { type ApiError, follow } from "../api.ts";
import { plural } from "../format.ts";
import { queryString } from "../route.ts";
import { CopyButton, Scroller } from "./basics.tsx";

const MAX_LOG_LENGTH = 256 * 1024;
const REPAINT_MS = 200;
const REMOVED = "The server has ended, and the cluster no longer has its log.";

/** Follows a container's log. What was received stays on the page after the server has ended. */
export function Logs({ view, commandPrefix }: { view: ServerView; commandPrefix: string }): VNode {
  const { server, containers, mayHaveKeptLog, lastOutput } = view;
  const [container, setContainer] = useState(containers[0]);
  const [text, setText] = useState("");
  const [paused, setPaused] = useState<string>();
  const [filter, setFilter] = useState("");
  const [status, setStatus] = useState("Connecting…");
  const ended = server.ending !== undefined;
  const path = `logs?${queryString({ namespace: server.namespace, name: server.name, container })}`;
  useEffect(() => {
    if (ended && !mayHaveKeptLog) return setStatus(REMOVED);
    let latest = ended ? text : "";
    const timer = setInterval(() => setText(latest), REPAINT_MS);
    const open = (): ((chunk: string) => void) => {
      // Every connection starts with the tail of the log, which replaces the text so far.
      let received = "";
      setStatus(ended ? "Loading…" : "Following");
      return (chunk) => {
        received = (received + chunk).slice(-MAX_LOG_LENGTH);
        latest = received;
      };
    };
    const close = (error?: ApiError): void => {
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
        <pre>{shown || (filter ? "No lines match the filter." : "No output.")}</pre>
      </Scroller>
    </>
  );
}
