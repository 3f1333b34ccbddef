/** Which servers take a request's launch parameters. */

import type { GameServer, GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec, GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { type FieldError, key } from "#api/meta/field.ts";
import { defaultParameters, parametersOf } from "../gameserver/launch.ts";
import { valueProblem } from "../gameserver/parameter-values.ts";
import { PARAMETERS_ANNOTATION } from "../match/keys.ts";
import { certainNameTest } from "./named-match.ts";
import type { Clause } from "./selectors.ts";

type Parameters = Readonly<Record<string, string>>;
type Launch = GameServerSpec["launch"];

export const hasParameters = <Spec extends Pick<GameServerAllocationSpec, "parameters">>(
  spec: Spec,
): spec is Spec & { readonly parameters: Parameters } => Object.keys(spec.parameters ?? {}).length > 0;

/** In the message of a `LOAD_TIMEOUT`, before their names. */
export const SUSPECTED_PARAMETERS = "the game may not accept the parameters";

/** No error repeats a value, which may be a password. */
export function parameterErrors(launch: Launch, given: Parameters): FieldError[] {
  const declared = launch?.parameters ?? [];
  const names = declared.map(({ name }) => name).join(", ") || "none";
  return Object.entries(given).flatMap(([name, value]): FieldError | [] => {
    const parameter = declared.find((each) => each.name === name);
    if (parameter && value === (parameter.default ?? "")) return [];
    const problem = parameter
      ? valueProblem(parameter, value)
      : `must be declared in the template's launch.parameters, which has ${names}`;
    return problem
      ? { field: key("spec.parameters", name), reason: "FieldValueInvalid", body: `Invalid value: ${problem}` }
      : [];
  });
}

/** Tests whether a template takes the parameters. The servers of a revision share their `launch` in a cache, so each is checked once. */
export function templateMatcher(given: Parameters): (server: GameServer) => boolean {
  const results = new WeakMap<object, boolean>();
  return ({ spec: { launch } }) =>
    launch !== undefined && results.getOrInsertComputed(launch, () => parameterErrors(launch, given).length === 0);
}

/** A Ready server's template must accept the request's values, and a running match must already have them. */
export function givenValuesClause(spec: GameServerAllocationSpec, selector: GameServerSelector): Clause[] {
  if (!hasParameters(spec)) return [];
  const { parameters: given } = spec;
  const isJoin = selector.gameServerState === "Allocated";
  const matches = isJoin ? (server: GameServer) => hasValues(server, given) : templateMatcher(given);
  return [{ clause: "takes the parameters", matches }];
}

/**
 * Lists the private parameters whose values a selector would need to join a server's match. A request that leaves one out asks for its
 * default, unless the selector names the match. A parameter is private unless it says otherwise.
 */
export function missingPrivateValues(
  spec: GameServerAllocationSpec,
  selector: GameServerSelector,
): (server: GameServer) => string[] {
  const isNamed = certainNameTest(selector, spec);
  return (server) => {
    const omitted = server.spec.launch?.parameters?.filter(
      (each) => each.private !== false && !Object.hasOwn(spec.parameters ?? {}, each.name),
    );
    if (!omitted?.length || isNamed(server)) return [];
    const running = parametersOf(server);
    return omitted.flatMap(({ name, default: fallback = "" }) => (running[name] === fallback ? [] : name));
  };
}

/** Its description has the parameters' names, and never a value. */
export function privateValuesClause(spec: GameServerAllocationSpec, selector: GameServerSelector): Clause[] {
  if (selector.gameServerState !== "Allocated") return [];
  const missing = missingPrivateValues(spec, selector);
  return [
    {
      clause: "needs no value for a private parameter",
      matches: (server) => missing(server).length === 0,
      detail: (removed) => [...new Set(removed.flatMap(missing))].sort().join(", "),
    },
  ];
}

/** Whether `given` would have started the server's match. `private` plays no part, because a repeat is not a search. */
export const wasStartedWith = (server: GameServer, given: Parameters = {}): boolean =>
  hasValues(server, { ...defaultParameters(server.spec), ...given });

function hasValues(server: GameServer, wanted: Parameters): boolean {
  const running = parametersOf(server);
  return Object.entries(wanted).every(([name, value]) => running[name] === value);
}

/** A dry run joins no match, so it is not told one's values. */
export function withoutParameters(server: GameServer): GameServer {
  const { [PARAMETERS_ANNOTATION]: values, ...annotations } = server.metadata.annotations ?? {};
  return values === undefined ? server : { ...server, metadata: { ...server.metadata, annotations } };
}
