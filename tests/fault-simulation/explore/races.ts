/** Makes games and parties act while a write is on its way, which they would rarely do by chance. */
import { stateOf } from "../server-oracle.ts";
import { AwkwardGame } from "./awkward-game.ts";
import type { Backends, Wish } from "./backends.ts";
import { type Context, TRAFFIC_MS } from "./context.ts";

/** Each party costs CPU time. */
const MAX_RUSHES = 6;

export function startRaces(context: Context, backends: Backends): void {
  const { has, timeline, home, clusters } = context;
  const dice = context.dice("races");
  const endsAt = timeline.now + TRAFFIC_MS;
  const send = (delayMs: number, wish?: Wish): void =>
    void timeline.after(delayMs, () => home.supervise("a party", backends.serveParty(false, wish)));
  let rushes = 0;
  const rush = (): void => {
    if (++rushes > MAX_RUSHES) return;
    for (const delayMs of [0, dice.around(home.settings.watchLagMs)]) send(delayMs);
  };
  if (has("rushes")) context.during("rushes", 30_000, rush);
  context.onEntry((entry) => {
    // A server that nobody writes to shows whether allocators notice that its build was rejected.
    if (entry.type === "operated" && entry.allowed === "2" && has("undo")) send(0, { kind: "private", isTrial: true });
    // Several parties open one world while writes are slow.
    if (entry.type === "fault" && entry.fault === "slow-writes" && has("worlds"))
      for (const delayMs of [0, 50, 100]) send(delayMs, { kind: "world", world: `new-${Math.round(entry.at)}` });
    if (entry.type === "operated" && entry.rejected)
      for (const delayMs of [1600, 6000, 12_000, 18_000])
        timeline.after(delayMs, () => home.supervise("a preview", backends.preview(`${entry.region}`)));
  });
  if (has("self-allocation"))
    context.during("self-allocation", 6000, () => {
      const { game } = dice.pick([...dice.pick([...clusters.values()]).games.values()]) ?? {};
      if (game instanceof AwkwardGame) game.allocateItself();
    });
  for (const { network, games, settings, records } of clusters.values())
    network.onWriteSent.push(({ role }, { path }) => {
      if (timeline.now > endsAt) return;
      // A set that is resized may remove idle servers.
      if (has("rushes") && /\/gameserversets\/[^/]+$/.test(path)) rush();
      const name = /\/gameservers\/(.+)/.exec(path)?.[1] ?? "";
      const game = games.get(name)?.game;
      if (!(game instanceof AwkwardGame)) return;
      if (role === "allocator" && has("racing-calls") && dice.chance(0.3))
        timeline.after(dice.around(settings.writeLatencyMs), () => game.interfere());
      if (role === "allocator" && has("blind-resets") && dice.chance(0.5))
        timeline.after(dice.around(settings.writeLatencyMs), () => game.resetBlindly());
      if (role === "controller" && has("self-allocation") && stateOf(records.server(name).stored) === "Ready")
        timeline.after(dice.around(50), () => game.allocateItself());
    });
}
