import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { quoted } from "#api/meta/quote.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { isInMatch, readMatch } from "#rules/match/read.ts";

export interface SplitWorldOptions {
  readonly informers: { readonly gameServers: Pick<Informer<GameServer>, "addHandler" | "addIndex" | "lister"> };
  readonly recorder: EventRecorder;
}

const BY_WORLD = "world";

function runningWorldOf(server: GameServer): string | undefined {
  const key = isInMatch(server) && readMatch(server).world;
  return key ? `${server.metadata.namespace}/${key}` : undefined;
}

/** Warns when a world runs on two servers, as when an SDK server reports it late after an etcd restore. Both matches go on. */
export function warnOfSplitWorlds({ informers: { gameServers }, recorder }: SplitWorldOptions): void {
  gameServers.addIndex(BY_WORLD, (server) => [runningWorldOf(server)].filter((world) => world !== undefined));
  const check = (server: GameServer, old?: GameServer): void => {
    const world = runningWorldOf(server);
    if (!world || (old && runningWorldOf(old) === world)) return;
    const other = gameServers.lister
      .byIndex(BY_WORLD, world)
      .find(({ metadata }) => metadata.uid !== server.metadata.uid);
    if (!other) return;
    const message = `World ${quoted(readMatch(server).world ?? "")} also runs on game server ${other.metadata.name}`;
    recorder.event(server, "Warning", "WorldSplit", message);
  };
  gameServers.addHandler({ add: check, update: check });
}
