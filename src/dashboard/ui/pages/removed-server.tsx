import type { VNode } from "preact";
import type { RemovedServerView } from "../../match-protocol.ts";
import { Card, Notice, PageHeader, type PageProps, Pager } from "../components/basics.tsx";
import { MatchTable } from "../components/match-table.tsx";
import { plural } from "../format.ts";

export function RemovedServerPage({ view: { server, matches }, frame }: PageProps<RemovedServerView>): VNode {
  return (
    <>
      <PageHeader title={server.name} subtitle={`Game server in ${server.namespace}`} />
      <Notice tone="info">This server no longer exists, and has no record. Only its matches are known.</Notice>
      <Card title="Matches" aside={plural(matches.total, "match", "matches")}>
        <MatchTable matches={matches.items} frame={frame} />
        <Pager page={matches} />
      </Card>
    </>
  );
}
