import type { VNode } from "preact";
import type { RemovedServerView } from "../../match-protocol.ts";
import { Card, Notice, PageHeader, type PageProps, Pager } from "../components/basics.tsx";
import { Logs } from "../components/logs.tsx";
import { MatchTable } from "../components/match-table.tsx";
import { plural } from "../format.ts";

export function RemovedServerPage({ view, frame }: PageProps<RemovedServerView>): VNode {
  const { server, matches } = view;
  return (
    <>
      <PageHeader title={server.name} subtitle={`Game server in ${server.namespace}`} />
      <Notice tone="info">This server no longer exists, and has no record.</Notice>
      <Card title="Matches" aside={plural(matches.total, "match", "matches")}>
        <MatchTable matches={matches.items} frame={frame} />
        <Pager page={matches} />
      </Card>
      {view.mayHaveKeptLog && (
        <div class="card">
          <Logs server={server} ended source={view} commandPrefix={frame.commandPrefix} />
        </div>
      )}
    </>
  );
}
