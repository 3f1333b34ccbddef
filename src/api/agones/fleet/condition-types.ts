/**
 * Condition types and reasons for Fleets and GameServerSets; see `docs/reference/conditions.md`. GameServers use events
 * instead, because every status update increments their generation.
 */
export const FLEET_CONDITIONS = {
  /** A player can be served now. */
  Available: ["ServersReady", "NoServersReady", "NoServersWanted"],
  /** Servers are being created, replaced or deleted. */
  Progressing: ["RollingOut", "Scaling", "UpToDate", "Stalled", "Paused", "Aborted"],
  /** A rolling update is waiting for something outside Stadion's control. */
  RolloutBlocked: ["NewServersNotReady", "ServersInUse", "Aborted", "NotBlocked"],
  /** Each of these is present only while one of the fleet's sets has it. */
  ReplacementBlocked: ["ReplacementNotReady"],
  WaitingForExit: ["PreviousGameRunning"],
  WaitingForPlayers: ["PlayersConnected"],
} as const satisfies ConditionReasons;

export const GAMESERVERSET_CONDITIONS = {
  /** The desired number of servers exist, and none is still starting. */
  Available: [
    "EnoughServers",
    "ServersStarting",
    "ServersUnschedulable",
    "ContainersWaiting",
    "ServersMissing",
    "ServersStuck",
    "CreationRefused",
    "NoServersWanted",
  ],
  /** Servers fail before or just after Ready, and are replaced with increasing back-off. */
  BackingOff: ["StartsFail", "FailsAfterReady", "StartsSucceed"],
  /** Present only while `Available` reports stuck servers and some Pod fits on no node. */
  Unschedulable: ["NoNodeFits"],
  /** Present only while an idle server stays because its replacement cannot start. */
  ReplacementBlocked: ["ReplacementNotReady"],
  /** Present only while the next server of a fleet of one waits for the last game to save. */
  WaitingForExit: ["PreviousGameRunning"],
  /** Present only while a Ready server stays because it has players. */
  WaitingForPlayers: ["PlayersConnected"],
} as const satisfies ConditionReasons;

/** Reasons by condition type. */
export type ConditionReasons = Readonly<Record<string, readonly string[]>>;
