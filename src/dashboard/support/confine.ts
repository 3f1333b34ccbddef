/** All that the support dashboard asks of the cluster, and all that it learns, passes through here. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { matchCallAt } from "#api/allocation/resources.ts";
import { asObject, isJsonObject, type JsonObject, type JsonValue } from "#api/meta/json.ts";
import type { WatchEvent } from "#api/meta/object.ts";
import { statusError } from "#api/meta/status.ts";
import type { Transport, TransportRequest } from "#kube/transport/transport.ts";
import { untestedParameters } from "#rules/gameserver/launch.ts";
import { PARAMETERS_ANNOTATION } from "#rules/match/keys.ts";

const NAMESPACED_PATH = /^\/(?:api|apis\/[^/]+)\/[^/]+\/namespaces\/([^/]+)\/[^/]/;

/**
 * Sends only reads in `namespaces`, whatever its credentials allow, and refuses the rest as the cluster would.
 * The values of a match's launch parameters are dropped as they arrive, so no view can show them.
 */
export function confine(transport: Transport, namespaces: readonly string[]): Transport {
  const allowed = (request: TransportRequest): TransportRequest => {
    const { method, path } = request;
    const isRead = method === "GET" || (method === "POST" && matchCallAt(path)?.method === "checkMatches");
    if (isRead && namespaces.includes(NAMESPACED_PATH.exec(path)?.[1] ?? "")) return request;
    throw statusError("Forbidden", "This dashboard only reads the game namespaces");
  };
  return {
    exchange: async (request) => concealResponse(await transport.exchange(allowed(request))),
    watch: async (request) => concealEvents(await transport.watch(allowed(request))),
    text: async (request) => transport.text(allowed(request)),
  };
}

function concealResponse(response: JsonValue): JsonValue {
  if (!isJsonObject(response)) return response;
  const { items } = response;
  return Array.isArray(items) ? { ...response, items: items.map(concealResponse) } : conceal(response);
}

async function* concealEvents(batches: AsyncIterable<readonly WatchEvent[]>): AsyncGenerator<readonly WatchEvent[]> {
  for await (const batch of batches) yield batch.map((event) => ({ ...event, object: conceal(event.object) }));
}

/** A diagnosis needs to know which parameters differ from their defaults, so those keep their names. */
function conceal(object: JsonObject): JsonObject {
  const metadata = asObject(object.metadata);
  const annotations = asObject(metadata.annotations);
  if (annotations[PARAMETERS_ANNOTATION] === undefined) return object;
  const server = { spec: {}, ...object } as unknown as GameServer;
  const hidden = JSON.stringify(Object.fromEntries(untestedParameters(server).map(([name]) => [name, "(hidden)"])));
  return { ...object, metadata: { ...metadata, annotations: { ...annotations, [PARAMETERS_ANNOTATION]: hidden } } };
}
