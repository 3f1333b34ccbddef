/** What may cost players their matches, although it need not do so now. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { ExpiringCredential } from "#api/allocation/coordination.ts";
import { counted, listed, namespaceFlag } from "#api/meta/wording.ts";
import type { Finding, FleetFacts } from "./decide-fleet-cause.ts";
import type { Requests } from "./decide-requests.ts";

const HOUR_MS = 3_600_000;

export const REPLACE_TOKEN = {
  advice: `Run "token create" with another name, switch the matchmaker to the new token, and then "token revoke" the old one. To see each token's namespaces and permissions`,
  command: "token list",
};

/** For requests whose credentials the cluster does not know. They may come from a scanner, so they are no refusals. */
export function unknownCallers(requests: readonly Requests[]): Finding | undefined {
  const count = requests.reduce((sum, each) => sum + each.count, 0);
  const [last] = requests.toSorted((a, b) => b.lastAt - a.lastAt);
  return (
    last && {
      reason: "UnknownCallers",
      subject: "",
      message: `The allocator rejected ${counted(count, "request")} without known credentials: ${last.message}.`,
      advice:
        "If a matchmaker sent them, give it a valid token or certificate. The allocator's log has their addresses",
    }
  );
}

/** One for each fleet in which searches have passed a running match only because they lacked a private value. */
export function missingPrivateValues(skips: readonly Requests[]): Finding[] {
  return [...Map.groupBy(skips, ({ namespace, fleet = "" }) => `${namespace}/${fleet}`)].map(([subject, groups]) => {
    const { namespace, fleet } = groups[0] as Requests;
    const each = groups.map(({ privateParameter, count }) => `${privateParameter} (${counted(count, "request")})`);
    return {
      reason: "PrivateValueMissing",
      subject,
      message: `In ${fleet ? `fleet ${fleet}` : `namespace ${namespace}`}, searches passed a running match only because they lacked the value of a private parameter: ${listed(each.sort())}.`,
      advice:
        "Have guests send the match's value, or declare a parameter that is no secret with private: false. A search that is meant to pass such matches can send the default",
    };
  });
}

/** One for each kind. */
export function expiringCredentials(credentials: readonly ExpiringCredential[], now: number): Finding[] {
  const sorted = credentials.toSorted((a, b) => Date.parse(a.expiresAt) - Date.parse(b.expiresAt));
  return [...Map.groupBy(sorted, ({ kind }) => kind)].map(([kind, group]) => {
    const { name, expiresAt } = group[0] as ExpiringCredential;
    const others = [...new Set(group.map((each) => each.name))].slice(1);
    const hours = (Date.parse(expiresAt) - now) / HOUR_MS;
    const left = hours >= 48 ? counted(Math.round(hours / 24), "day") : counted(Math.round(hours), "hour");
    const when = hours <= 0 ? "expired" : `expires ${hours < 1 ? "within an hour" : `in ${left}`},`;
    const next = others.length > 0 ? ` Next: ${listed(others)}.` : "";
    return {
      reason: "CredentialsExpiring",
      subject: kind,
      message: `${kind} "${name}" ${when} at ${expiresAt}.${next}`,
      ...(kind === "Token" ? REPLACE_TOKEN : { advice: "Renew it, as the guide to certificates describes" }),
    };
  });
}

/** The lists that have no room, although the server's template leaves some. */
const fullLists = ({ spec, status }: GameServer): string[] =>
  Object.entries(status?.lists ?? {}).flatMap(([name, { capacity = 0n, values = [] }]) =>
    values.length >= capacity && values.length > (spec.lists?.[name]?.values?.length ?? 0) ? name : [],
  );

export const hasFullList = (server: GameServer): boolean => fullLists(server).length > 0;

/** For Ready servers that kept the players of their last match. */
export function listsFull({ fleet: { metadata }, allocatable }: FleetFacts): Finding | undefined {
  const full = allocatable.filter(hasFullList);
  const names = full.map((server) => server.metadata.name ?? "");
  if (full.length === 0) return undefined;
  const lists = listed([...new Set(full.flatMap(fullLists))]);
  return {
    reason: "ListsFull",
    subject: `${metadata.namespace}/${metadata.name}`,
    message: `In fleet ${metadata.name}, the list ${lists} is still full on ${counted(full.length, "Ready server")}, so no request gets a seat there: ${listed(names)}.`,
    advice: "Have the game empty its lists before it calls Ready(). To replace such a server",
    command: `delete gameserver ${names[0]}${namespaceFlag(metadata.namespace)}`,
  };
}
