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

export { StadionError, type StadionErrorCode } from "./operations/errors.ts";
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
} from "./start-api/match-types.ts";
export type {
  ApiObject,
  Condition,
  Fleet,
  FleetAutoscaler,
  GameServer,
  GameServerState,
  ObjectOf,
} from "./start-api/object-types.ts";
export { start } from "./start-api/start.ts";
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
} from "./start-api/types.ts";
