/** The classes that hold state, in groups that share their nearby tests. Mistakes in the earlier groups do more harm. */

export interface Subjects {
  readonly sources: readonly string[];
  readonly tests: readonly string[];
}

const inside = (module: string, sources: readonly string[], tests: readonly string[]): Subjects => ({
  sources: sources.map((glob) => `src/${module}/${glob}.ts`),
  tests: tests.map((glob) => `src/${module}/${glob}.test.ts`),
});

export const STATEFUL: Readonly<Record<string, Subjects>> = {
  "allocation-writes": inside(
    "allocation",
    [
      "write/{abandoned-servers,batch,committer,dispatcher,plugin-runner,server-finder,ticket-queue,waiting-tickets}",
      "select/{allocation-cache,selector-watches,world-hosts}",
    ],
    [
      "engine",
      "write/*",
      "keys/*",
      "select/!(select.prop)",
      "admit/overload",
      "matches/this-cluster/joins",
      "route/multi-cluster",
    ],
  ),
  "sdk-writes": inside(
    "sdkserver",
    ["writes/{change-journal,change-writer,pending-changes,read-first,unheard-allocations,write-queue}", "lost-writes"],
    [
      ...["writes/*", "counts/{counters,lists}", "{game-server-session,lost-writes,order,stalled-watch}"],
      ...["seats/{late-and-returning,seats}", "runs/game-runs", "node/forwarder-protocol"],
    ],
  ),
  sets: inside(
    "controllers",
    ["gameserverset/{controller,reconciler,roster,write-status,server-requests,making-room,pass-pacer}", "own-writes"],
    ["gameserverset/*", "{own-writes,fleet-conditions,launching-fleet}", "fleet/recreate"],
  ),
  "allocation-keys": inside(
    "allocation",
    ["engine", "keys/{cluster-pin,idempotency-key,one-place,world-key}"],
    [
      ...["engine", "keys/*", "write/*", "route/{cluster-pin,follow-key,pin-overload}", "admit/{overload,fairness}"],
      "select/{join-world,leaving-nodes,seats,suspect-nodes,version-weights}",
      "matches/{this-cluster/joins,this-cluster/join-in-drains,steps/await-load}",
      "../controllers/allocation/claim-controller",
    ],
  ),
  "sdk-sessions": inside(
    "sdkserver",
    [
      "{game-server-reader,game-server-session,health-check,newest-game-server,reserve-timer}",
      "seats/{departures,list-appender,seat-timers}",
    ],
    [
      ...["!(shared-server)", "seats/*", "counts/{counters,players}", "runs/{game-runs,launch,restore}"],
      "writes/{allocation-race,change-journal,decide-size-limit,drain-writes,first-read,match-start}",
      ...["writes/{read-first,unheard-allocations,waiting-calls}", "node/forwarder-protocol"],
    ],
  ),
  gameservers: inside(
    "controllers",
    ["gameserver/{reconciler,refused-pods}", "ports/{port-allocator,port-pool}", "allocation/claim-controller"],
    ["gameserver/!(decide*)", "ports/*", "allocation/*", "gameserverset/requests"],
  ),
  "sdk-runs": inside(
    "sdkserver",
    ["runs/{game-runs,initial-values,late-values,run-view}"],
    [
      "runs/*",
      "{game-server-session,later-run,lost-writes,order,slow-api}",
      "writes/{allocation-race,loaded,match-start}",
      "node/forwarder-protocol",
    ],
  ),
  matches: inside(
    "allocation",
    [
      "matches/this-cluster/{ends,fresh-reads,joins,match-index,matches}",
      "matches/steps/{current-server,match-servers}",
    ],
    ["matches/this-cluster/*", "matches/steps/*", "serve/join-routes"],
  ),
  drains: inside(
    "controllers",
    ["drain/{consolidator,leaving-nodes,room}", "lifetime/{reuse-controller,reuse-history}", "endings/record-keeper"],
    ["drain/*", "lifetime/*", "endings/*", "{reuse,reusing-fleet}"],
  ),
  fleets: inside(
    "controllers",
    ["fleet/{controller,set-requests,rollout-observer,canary-counter,match-ends,match-tally,*-tracker}"],
    ["fleet/!(decide*|releases.prop)", "{fleet-rollout,launching-fleet}"],
  ),
  "start-failures": inside(
    "controllers",
    ["gameserverset/{back-off,bad-nodes,failure-streaks,short-lives,start-failures}"],
    ["gameserverset/*"],
  ),
  autoscalers: inside(
    "controllers",
    ["fleetautoscaler/{controller,fleet-activity,fleet-capacities,policy-state,waiting-demand}"],
    ["fleetautoscaler/!(decide*|wasm*|bad-days)", "allocated-fleet", "fleet/recreate"],
  ),
  admission: inside(
    "allocation",
    ["admit/{admission,lane,restore-pause,returning-callers}"],
    ["admit/*", "engine", "../manager/restore-wait"],
  ),
  "sdk-nodes": inside(
    "sdkserver",
    [
      "{shared-server,idle-removal,game-streams}",
      "node/{connection-router,node-games}",
      "sidecar/{sidecar,sidecar-end}",
    ],
    ["{shared-server,game-streams,order,watchers}", "node/*", "sidecar/*"],
  ),
  processor: inside("allocation", ["processor/processor-{client,server,stream}"], ["processor/*"]),
  routes: inside(
    "allocation",
    ["route/{cluster-monitor,endpoint-health,multi-cluster-request}"],
    ["route/!(decide*|forwarded-request.prop)", "keys/one-place", "select/leaving-nodes"],
  ),
};
