/**
 * `JoinMatch` through the processor. Time is virtual.
 * @module-tag extra
 */
import { expect, onTestFinished, test } from "vitest";
import { silentLogger as log } from "#runtime/logger.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { LOADED, lobbyServer, openMatches } from "#tests/controller-harness/matches.ts";
import { Link, pass } from "#tests/controller-harness/processors.ts";
import { runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { pipelineToProcessor } from "../pipeline.ts";
import { ProcessorClient } from "./processor-client.ts";
import { openProcessorServer, type ProcessorOptions } from "./processor-server.ts";

const join = { fleet: "arena", matchId: "m-1", players: ["ana"] };

/** An allocator in front of a leader and a standby. */
async function open(options: Partial<ProcessorOptions> = {}) {
  const rig = await openMatches(lobbyServer("a"));
  const { clock, client, world } = rig;
  const start = async () => {
    const [link, engine] = [new Link(clock), await rig.replica()];
    const { allocate, matches } = engine.pipeline;
    const settings = { allocate, matches, gates, port: 0, pullIntervalMs: 200, clock, log, ...options };
    const server = await openProcessorServer(settings, link.listen);
    onTestFinished(() => server.close(0));
    return { ...server, ...engine, link };
  };
  const processors = { leader: await start(), standby: await start() };
  processors.leader.lead();
  processors.standby.standBy();
  const processor = new ProcessorClient({
    addresses: async () => Object.keys(processors),
    connect: (address) => processors[address as "leader"].link.connect(),
    ...{ clientId: "test", maxBatchSize: 100, clock, log },
  });
  const watched: string[] = [];
  const watch: typeof client.watch = (type, ...rest) =>
    client.watch(type, ...rest).finally(() => watched.push(type.plural));
  const front = pipelineToProcessor(processor, { client: { ...client, watch }, gates, clock, log });
  runDuringTest(...front.runnables);
  await pass(clock, 1000);
  const seated = async () => (await world.get("a")).status?.lists?.players?.values ?? [];
  return { ...rig, ...processors, ...rig.serving(front), direct: rig, watched, seated };
}

test("the processor holds the seats, its refusals keep their reasons, and the allocator needs no cache", {
  tags: "main",
}, async () => {
  const { allocate, call, direct, watched } = await open();
  await allocate({ matchId: "m-1" });
  expect(await call("joinMatch", join)).toMatchObject({ address: "10.0.0.1", lists: { players: { values: ["ana"] } } });
  await expect(call("joinMatch", { ...join, players: [..."12345678"] })).rejects.toThrow(/^MATCH_FULL: .* 1 of 8/);
  await expect(call("joinMatch", { ...join, list: "crew" })).rejects.toThrow(/^INVALID_REQUEST: .*"crew"/);
  await expect(call("joinMatch", { ...join, matchId: "m-2" })).rejects.toThrow("MATCH_NOT_FOUND");
  await direct.call("endMatch", { matchId: "m-1" });
  await expect(call("joinMatch", join)).rejects.toThrow("SERVER_ENDED");
  expect(watched).not.toContain("gameservers");
});

test("a processor that does not serve joins gets none", { tags: "main" }, async () => {
  const { allocate, call, leader, stateOf, seated, world } = await open({ matches: undefined });
  await allocate({ matchId: "m-1" });
  await world.make(lobbyServer("b"));
  await expect(call("joinMatch", join)).rejects.toThrow(/^UNAVAILABLE: the processor cannot join/);
  expect([leader.link.batches, await stateOf("b"), await seated()]).toEqual([[1], "Ready", []]);
});

test("a join whose processor is lost after the write takes one seat, at the standby", async () => {
  const { allocate, start, leader, clock, world, seated } = await open();
  await allocate({ matchId: "m-1" });
  const write = Promise.withResolvers<void>();
  leader.faults.plan = () => ({ type: "delay", until: write.promise });
  const joining = start.call("joinMatch", join);
  await pass(clock, 50);
  leader.link.pause();
  write.resolve();
  await pass(clock, 50);
  expect(await seated()).toEqual(["ana"]);
  leader.link.cut();
  expect(await world.until(joining)).toMatchObject({ gameServerName: "a" });
  expect(await seated()).toEqual(["ana"]);
});

test("a join that waits for a load moves on when its processor stops", async () => {
  const { direct, start, leader, clock, world, edit, seated } = await open();
  const allocating = direct.start.allocate({ matchId: "m-1", loadSeconds: 90 });
  await pass(clock, 50);
  const joining = start.call("joinMatch", join);
  await pass(clock, 1000);
  await leader.close();
  for (let seconds = 0; seconds < 60; seconds++) await pass(clock, 1000);
  expect(await seated()).toEqual([]);
  await edit("a", {}, LOADED);
  expect(await world.until(Promise.all([joining, allocating]))).toMatchObject([{ state: "Running" }, { loaded: true }]);
});
