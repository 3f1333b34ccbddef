/** The log of one server's container. */
import { statusError } from "#api/meta/status.ts";
import { openLog } from "#operations/logs.ts";
import type { Backend } from "./options.ts";
import { MAX_LOG_LINES } from "./protocol.ts";
import { newestNamed } from "./server-page.ts";
import { requireName } from "./view-query.ts";

export interface LogTarget {
  readonly namespace: string;
  readonly name: string;
  readonly container: string | undefined;
}

export const parseLogTarget = (parameters: URLSearchParams): LogTarget => ({
  namespace: requireName("namespace", parameters.get("namespace")),
  name: requireName("name", parameters.get("name")),
  container: parameters.has("container") ? requireName("container", parameters.get("container")) : undefined,
});

/** Only the logs of game servers are offered, not those of any Pod that the user may read. */
export function followLog(
  { caches, transport, isLocal = false }: Backend,
  target: LogTarget,
  signal: AbortSignal,
): Promise<AsyncIterable<Uint8Array>> {
  const { namespace, name } = target;
  const cache = caches.for(namespace);
  if (!(isLocal ? newestNamed(cache, namespace, name) : cache.servers.lister.get(`${namespace}/${name}`)))
    throw statusError("NotFound", `There is no game server ${name} in namespace ${namespace}`);
  return openLog(transport, { ...target, follow: true, tail: MAX_LOG_LINES, includeEnded: isLocal, signal });
}
