/**
 * What the node SDK server tells the forwarder in `runner/forwarder`, so that it can keep a game's streams open across a restart.
 * Running Pods keep their forwarder, so none of this can change.
 *
 * - The forwarder begins each connection, on either port, with `GET /stadion/run`. The header `stadion-run` of the response names
 *   the run that the connection serves, or is `none` if its calls will be refused. The header is optional.
 * - A reopened health stream has the header `stadion-pinged` if the game has pinged on it.
 * - A call that has waited has the header `stadion-held-ms`.
 * - A call that fails with "the SDK server is stopping" was not applied, so the forwarder repeats it.
 */
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from "node:http";
import type { CallContext } from "#net/grpc/handlers.ts";

export interface ServedRun {
  readonly number: number;
  /** Called when the forwarder reopens a health stream that the game has pinged on. */
  onHealthReopened(): void;
}

/** How long ago the game made the call. */
export const heldMs = ({ headers }: CallContext): number => Number(headers?.["stadion-held-ms"]) || 0;

/** Sees each request. Returns the headers of the response if the forwarder asks for the run. */
export function replyToForwarder(
  run: ServedRun | undefined,
  path: string | undefined,
  headers: IncomingHttpHeaders,
): OutgoingHttpHeaders | undefined {
  if (headers["stadion-pinged"]) run?.onHealthReopened();
  return path === "/stadion/run" ? { "stadion-run": run?.number ?? "none" } : undefined;
}
