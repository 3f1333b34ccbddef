/** What no row times. The lists of commands, calls and pages come from the product, so a new one needs a row or a reason. */
import type { Command } from "commander";
import { VIEWS } from "#dashboard/view-query.ts";
import { AllocationService } from "#proto/gen/allocation/allocation_pb.ts";
import { MatchService } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { AllocatorClient } from "../../clients/node/src/index.ts";
import { stadionProgram } from "../../tools/reference/commands.ts";
import { GROUPS } from "./groups.ts";

export const REASONS: Readonly<Record<string, string>> = {
  "stadion check": "it plays matches at a set rate; see the benchmark check",
  "stadion migrate check": "it needs a Kubernetes cluster that runs Agones",
  "stadion notify": "it runs until it is stopped, on the cache that the row of the dashboard's start times",
  "stadion support-dashboard": "it runs until it is stopped, and serves the pages that the dashboard's rows time",
  "stadion dev": "it serves one game for as long as that runs",
  "stadion wrap": "it serves one game for as long as that runs",
  "stadion sdk-server": "it serves one game for as long as that runs; see the benchmark sidecar",
  "stadion token copy": "it needs a second cluster, and copies one token",
  "grpc awaitLoad": "only another allocator calls it, and it waits for a game to load",
  "grpc abandonLoad": "only another allocator calls it, while it waits for a game to load",
  "client close": "it sends no request",
};

const commandsOf = ({ commands }: Command, prefix: string): readonly string[] =>
  commands.flatMap((each) => {
    const name = `${prefix} ${each.name()}`;
    return each.commands.length > 0 ? commandsOf(each, name) : name;
  });

export async function untimed(): Promise<readonly { readonly name: string; readonly reason: string | undefined }[]> {
  const methods = Object.getOwnPropertyNames(AllocatorClient.prototype).filter((name) => name !== "constructor");
  const all = [
    ...commandsOf(await stadionProgram(), "stadion"),
    ...[...AllocationService.methods, ...MatchService.methods].map(({ localName }) => `grpc ${localName}`),
    ...methods.map((name) => `client ${name}`),
    ...VIEWS.map((name) => `page ${name}`),
  ];
  const rows = GROUPS.flatMap((group) => group.rows.map(({ name }) => `${name} `));
  return all
    .filter((name) => !rows.some((row) => row.startsWith(`${name} `)))
    .map((name) => ({ name, reason: REASONS[name] }));
}
