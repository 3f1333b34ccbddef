/** Which servers take a request's launch parameters. */

import type { GameServer, GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import type { LaunchParameter } from "#api/agones/gameserver/launch.ts";
import type { GameServerAllocationSpec, GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { type FieldError, key } from "#api/meta/field.ts";
import { defaultParameters, parametersOf } from "../gameserver/launch.ts";
import { valueProblem } from "../gameserver/parameter-values.ts";
import { PARAMETERS_ANNOTATION } from "../match/keys.ts";
import { isAssumedPrivate } from "./assumed-private.ts";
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

/**
 * The conditions that launch parameters add to a selector. A Ready server's template must accept the request's values. A running match
 * must already have them, and a selector that leaves out a private parameter asks for its default, unless it names the match.
 */
export function parameterClauses(
  spec: GameServerAllocationSpec,
  selector: GameServerSelector,
  mayHaveRoomCode: boolean,
): Clause[] {
  const given = spec.parameters ?? {};
  const isJoin = selector.gameServerState === "Allocated";
  const ofGiven: Clause[] = hasParameters(spec)
    ? [
        {
          clause: "takes the parameters",
          matches: isJoin ? (server) => hasValues(server, given) : templateMatcher(given),
        },
      ]
    : [];
  if (!isJoin) return ofGiven;
  const isNamed = certainNameTest(selector, spec);
  return [
    ...ofGiven,
    {
      clause: "has the defaults of omitted private parameters",
      matches: (server) => hasDefaults(server, given, (parameter) => parameter.private === true) || isNamed(server),
    },
    {
      clause: "has the defaults of omitted parameters that lack private: false in launch.parameters",
      matches: (server) =>
        hasDefaults(server, given, (each) => isAssumedPrivate(each, mayHaveRoomCode)) || isNamed(server),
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

/** Whether the match has the default of each parameter that `given` leaves out and `applies` selects. */
function hasDefaults(server: GameServer, given: Parameters, applies: (parameter: LaunchParameter) => boolean): boolean {
  const omitted = server.spec.launch?.parameters?.filter((each) => !Object.hasOwn(given, each.name) && applies(each));
  if (!omitted?.length) return true;
  const running = parametersOf(server);
  return omitted.every((parameter) => running[parameter.name] === (parameter.default ?? ""));
}

/** A dry run joins no match, so it is not told one's values. */
export function withoutParameters(server: GameServer): GameServer {
  const { [PARAMETERS_ANNOTATION]: values, ...annotations } = server.metadata.annotations ?? {};
  return values === undefined ? server : { ...server, metadata: { ...server.metadata, annotations } };
}
