/** Servers whose annotations leave no room for those of another request. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { ANNOTATIONS_MAX_BYTES, entriesBytes } from "#api/meta/object.ts";
import { counted, listed, namespaceFlag } from "#api/meta/wording.ts";
import { fullServerIn } from "#rules/allocation/full-annotations.ts";
import type { Finding, FleetFacts } from "./decide-fleet-cause.ts";
import type { Requests } from "./decide-requests.ts";

const NEARLY_FULL_BYTES = 0.9 * ANNOTATIONS_MAX_BYTES;

const ADVICE =
  "Have requests send less, or reuse the keys of closed rooms. Remove the keys that are no longer needed with kubectl annotate";

/** Without `server`, it is in another cluster or has gone. */
const finding = (subject: string, message: string, server: GameServer | undefined): Finding => ({
  reason: "AnnotationsFull",
  subject,
  message,
  advice: server ? `${ADVICE}. To see them` : ADVICE,
  ...(server && {
    command: `get gameserver ${server.metadata.name}${namespaceFlag(server.metadata.namespace)} -o yaml`,
  }),
});

/** For requests whose update the API server rejected. */
export function fullAnnotationsCause(
  { namespace, fleet = "", message }: Requests,
  servers: readonly GameServer[],
): Finding | undefined {
  const name = fullServerIn(message);
  if (!name) return undefined;
  const server = servers.find(({ metadata }) => metadata.name === name);
  return finding(`${server?.metadata.namespace ?? namespace}/${fleet}`, `Requests failed, because ${message}.`, server);
}

/** For a fleet whose requests get no server. One that holds seats skips a full server, and so reports no such error. */
export function fullAnnotationsWarning({ fleet: { metadata }, servers }: FleetFacts): Finding | undefined {
  const full = servers.filter((each) => entriesBytes(each.metadata.annotations ?? {}) >= NEARLY_FULL_BYTES);
  if (full.length === 0) return undefined;
  const names = listed(full.map((each) => each.metadata.name ?? ""));
  const message = `In fleet ${metadata.name}, the annotations of ${counted(full.length, "server")} are near their limit of ${ANNOTATIONS_MAX_BYTES / 1024} KiB, so a request's annotations or seats may not fit: ${names}.`;
  return finding(`${metadata.namespace}/${metadata.name}`, message, full[0]);
}
