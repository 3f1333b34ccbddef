import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { printable } from "#api/meta/printable.ts";
import type { MatchLog, MatchRow, MatchView } from "../../match-protocol.ts";
import { post } from "../api.ts";
import { EndMatch } from "../components/actions.tsx";
import { Card, CopyButton, Facts, Notice, PageHeader, type PageProps, Scroller, When } from "../components/basics.tsx";
import { EndTime } from "../components/endings.tsx";
import { StateBadge } from "../components/status.tsx";
import { fleetHref, serverHref } from "../route.ts";

export function MatchPage({ view: { match }, frame }: PageProps<MatchView>): VNode {
  const { server, fleet, matchId, world, run, detail, startedAt, endedAt, endedAtExact, stopResult } = match;
  return (
    <>
      <PageHeader title="Match" badge={<StateBadge server={match} />} subtitle={`In ${server.namespace}`}>
        {!frame.readOnly && match.canEnd && <EndMatch match={match} />}
      </PageHeader>
      {detail && <Notice tone={match.phase === "Failed" ? "error" : "info"}>{detail}</Notice>}
      <Card title="Details">
        <Facts
          entries={{
            "Match ID": matchId ? <code>{matchId}</code> : "None",
            World: world && <code>{world}</code>,
            Fleet: fleet ? <a href={fleetHref({ ...server, name: fleet })}>{fleet}</a> : "None",
            Server: <a href={serverHref(server, server.uid)}>{server.name}</a>,
            Run: run,
            Started: startedAt && <When time={startedAt} />,
            Ended: endedAt && <EndTime time={endedAt} isExact={endedAtExact} />,
            Stop: stopResult !== "None" && stopResult,
          }}
        />
      </Card>
      <Log key={match.state} match={match} />
    </>
  );
}

/** Reads the log only on request, because on Kubernetes each read takes the Pod's whole log. */
function Log({ match: { server, uid } }: { match: MatchRow }): VNode {
  const [log, setLog] = useState<MatchLog>();
  const read = (): void => {
    setLog(undefined);
    post<MatchLog>("match-log", { ...server, uid }).then(setLog, ({ message }) =>
      setLog({ text: "", problem: message }),
    );
  };
  useEffect(read, []);
  return (
    <div class="card">
      <div class="panel-tools row spread">
        <span class="muted">{log ? (log.problem ?? "The last output of this match") : "Loading…"}</span>
        <div class="row">
          <button type="button" class="small" onClick={read}>
            Refresh
          </button>
          <CopyButton text={printable(log?.text ?? "")} label="Copy log" />
        </div>
      </div>
      <Scroller label="Log" kind="code log">
        <pre>{log?.text || (log && !log.problem && "No output.")}</pre>
      </Scroller>
    </div>
  );
}
