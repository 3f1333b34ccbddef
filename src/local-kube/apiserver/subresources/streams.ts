/** `pods/exec` and `pods/attach`. As on Kubernetes, the node speaks their protocol, and the API server passes the bytes on. */
import type { ApiRequest, UpgradeResponse } from "#api/meta/exchange.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { booleanParameter } from "../request/options.ts";
import { metaOf } from "../resources/object-fields.ts";
import { assertHasHost, containerOf } from "./log.ts";

export type StreamKind = "exec" | "attach";

/** Opens a stream on the node. Rejects with a `StatusError` if the node refuses it. */
export type OpenPodStream = (
  kind: StreamKind,
  query: URLSearchParams,
  handshake: Readonly<Record<string, string | undefined>>,
  signal: AbortSignal,
) => Promise<UpgradeResponse>;

const isHandshakeHeader = (name: string): boolean => /^(connection|upgrade|sec-websocket-.*)$/.test(name);

export function podStream(
  open: OpenPodStream,
  kind: StreamKind,
  pod: JsonObject,
  { method, query, headers, signal }: ApiRequest,
): Promise<UpgradeResponse> {
  const { name = "", namespace = "" } = metaOf(pod);
  const container = containerOf(pod, query.get("container") || undefined) ?? "";
  assertHasHost(pod);
  const forNode = new URLSearchParams({ namespace, pod: name, container });
  for (const flag of ["stdin", "stdout", "stderr", "tty"]) forNode.set(flag, String(booleanParameter(query, flag)));
  for (const word of query.getAll("command")) forNode.append("command", word);
  // After any refusal, kubectl tries SPDY and prints only that response. So the node checks those requests too.
  const handshake = method === "GET" ? Object.entries(headers).filter(([header]) => isHandshakeHeader(header)) : [];
  return open(kind, forNode, Object.fromEntries(handshake), signal);
}
