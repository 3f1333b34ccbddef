/**
 * The package's public API. It runs in the caller's process, and the cluster runs in child processes.
 *
 * @example
 * const cluster = await start();
 * await cluster.apply(await readFile("fleet.yaml", "utf8"));
 * await cluster.waitForFleet("arena");
 * const { address, ports } = await cluster.allocate({ fleet: "arena" });
 * await cluster.stop();
 */

export type {
  EndedMatch,
  EndedMatchesOptions,
  EndMatchResult,
  JoinOptions,
  ListMatchesOptions,
  Match,
  MatchOptions,
  MatchOutcome,
  OpenMatch,
  OpenMatches,
  StopResult,
} from "./library/match-types.ts";
export type {
  ApiObject,
  Condition,
  Fleet,
  FleetAutoscaler,
  GameServer,
  GameServerState,
  ObjectOf,
} from "./library/object-types.ts";
export { start } from "./library/start.ts";
export type {
  AllocateOptions,
  Allocation,
  DeleteOptions,
  GetOptions,
  ListOptions,
  LocalCluster,
  LogsOptions,
  StartOptions,
  TokenOptions,
  WaitForFleetOptions,
} from "./library/types.ts";
export { StadionError, type StadionErrorCode } from "./operations/errors.ts";
