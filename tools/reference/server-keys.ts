/** The table of how long the keys of a GameServer last. */
import { KEYS, type KeyRule, KINDS, SCOPES, type Scope } from "#rules/match/keys.ts";
import { code, table } from "./markdown.ts";

const ENDS: Readonly<Record<Scope, string>> = {
  allocation: "The next allocation, or the end of the match",
  match: "The return to Ready or Reserved, or the end of the run",
  run: "The end of the run",
  server: "The end of the server",
};

function keysWith(test: (rule: KeyRule) => boolean): string {
  const keys = KINDS.flatMap((kind) => [...KEYS[kind]].flatMap(([key, rule]) => (test(rule) ? key : [])));
  return [...new Set(keys)].sort().map(code).join(", ");
}

export function lifetimeBlocks(): ReadonlyMap<string, string> {
  const rows = SCOPES.map((scope) => [
    ENDS[scope],
    keysWith(({ lasts, hidden }) => lasts === scope && hidden !== "always"),
    keysWith(({ lasts, hidden }) => lasts === scope && hidden === "always"),
  ]);
  return new Map([["lifetimes", table(["Kept at most until", "Shown by the SDK", "Not shown"], rows)]]);
}

export const requestKeyBlocks = (): ReadonlyMap<string, string> =>
  new Map([["requests", `A request can always set these: ${keysWith(({ setBy }) => setBy === "anyone")}.`]]);
