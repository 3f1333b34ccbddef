/** Which servers take a request's launch parameters. */

import type { GameServer, GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec, GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { type FieldError, key } from "#api/meta/field.ts";
import { defaultParameters, parametersOf } from "../gameserver/launch.ts";
import { valueProblem } from "../gameserver/parameter-values.ts";
import { PARAMETERS_ANNOTATION } from "../match/keys.ts";
import { namesMatchByLabel, type Peers, surelyNamesMatch } from "./named-match.ts";
import { avoidsWorlds } from "./selectors.ts";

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

/**
 * A running match cannot change its settings, so it must have the same values. A parameter that is left out means its default,
 * unless the request names the match. Undefined if every server passes.
 */
export function parametersMatcher(
  spec: GameServerAllocationSpec,
  selector: GameServerSelector,
  peers?: Peers,
): ((server: GameServer) => boolean) | undefined {
  if (selector.gameServerState !== "Allocated")
    return hasParameters(spec) ? templateMatcher(spec.parameters) : undefined;
  const implied = impliedDefaults(spec, selector, peers);
  const isGiven = hasParameters(spec);
  if (implied === "None" && !isGiven) return undefined;
  return (server) => {
    if (!server.spec.launch) return !isGiven;
    const running = new Map(Object.entries(parametersOf(server)));
    const defaults = Object.entries(defaultParameters(server.spec)).filter(
      ([name, value]) => implied === "All" || (implied === "Secrets" && mayBeSecret(name, value)),
    );
    const wanted = { ...Object.fromEntries(defaults), ...spec.parameters };
    return Object.entries(wanted).every(([name, value]) => running.get(name) === value);
  };
}

const SECRET_NAME =
  /pass(w|code|phrase)|secret|token|(^|_)(pass|pin|private|pwd?)($|_)|(access|invite|join|server)_?(code|key|pass)/i;

const mayBeSecret = (name: string, defaultValue: string): boolean => defaultValue === "" || SECRET_NAME.test(name);

/**
 * Which parameters must have their defaults in a running match, if the request leaves them out. A request that may or may not name
 * its match is held only to those that may be secrets.
 */
export function impliedDefaults(
  spec: GameServerAllocationSpec,
  selector: GameServerSelector,
  peers?: Peers,
): "All" | "Secrets" | "None" {
  const isForWorld = spec.exclusiveKey || !avoidsWorlds(selector);
  if (selector.gameServerState !== "Allocated" || isForWorld || surelyNamesMatch(selector, spec)) return "None";
  return ({ Yes: "None", Unclear: "Secrets", No: "All" } as const)[
    peers ? namesMatchByLabel(selector, spec, peers) : "No"
  ];
}

/** A dry run joins no match, so it is not told one's values. */
export function withoutParameters(server: GameServer): GameServer {
  const { [PARAMETERS_ANNOTATION]: values, ...annotations } = server.metadata.annotations ?? {};
  return values === undefined ? server : { ...server, metadata: { ...server.metadata, annotations } };
}
