/** Reads the output of a game server or Pod. */

import { CONTAINER_ANNOTATION } from "#api/agones/constants.ts";
import { PODS } from "#api/core/resources.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import { pathOf } from "#kube/resource.ts";
import type { Transport } from "#kube/transport/transport.ts";

export interface LogRequest {
  readonly namespace: string;
  readonly name: string;
  readonly container?: string | undefined;
  readonly follow?: boolean | undefined;
  readonly previous?: boolean | undefined;
  readonly tail?: number | undefined;
  readonly timestamps?: boolean;
  /** RFC 3339. */
  readonly sinceTime?: string;
  /** On the local cluster, selects the log of one match. */
  readonly matchUid?: string;
  /** Only the local cluster keeps the logs of ended servers. */
  readonly includeEnded: boolean;
  readonly signal: AbortSignal;
}

/** The API needs a container's name when a Pod has several. Undefined without a Pod: a kept log has this container as its default. */
export async function gameContainer(client: Reader, namespace: string, name: string): Promise<string | undefined> {
  const pod = await unlessNotFound(client.get(PODS, namespace, name));
  return pod?.metadata.annotations?.[CONTAINER_ANNOTATION];
}

export function openLog(transport: Transport, request: LogRequest): Promise<AsyncIterable<Uint8Array>> {
  const { namespace, name, container, follow, previous, tail, includeEnded, signal } = request;
  const flag = (isSet: boolean | undefined): string | undefined => (isSet ? "true" : undefined);
  return transport.text({
    method: "GET",
    path: pathOf(PODS, namespace, name, "log"),
    query: {
      container,
      follow: flag(follow),
      previous: flag(previous),
      includeEnded: flag(includeEnded),
      timestamps: flag(request.timestamps),
      sinceTime: request.sinceTime,
      matchUid: request.matchUid,
      tailLines: tail?.toString(),
    },
    signal,
  });
}
