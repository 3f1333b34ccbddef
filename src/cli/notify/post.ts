/** Sends one request to a webhook, through the proxy that the other commands use. */
import { once } from "node:events";
import { request as httpRequest, type IncomingHttpHeaders, type IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import { unescape as decode } from "node:querystring";
import { readBytes } from "#runtime/text-file.ts";
import { proxyAgents } from "../kubernetes-proxy.ts";

/** How much of a response is read. A service's own refusal is much shorter. */
const MAX_BODY_BYTES = 4096;

export interface Reply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** The response's body, or empty if it is long or cut off. It can quote the URL. */
  readonly text: string;
}

/** Follows no redirect. Rejects if there is no response. */
export async function post(target: URL, body: object, proxy: URL | undefined, signal: AbortSignal): Promise<Reply> {
  const url = Object.assign(new URL(target), { username: "", password: "" });
  const { username, password } = target;
  const agent = proxy && (await proxyAgents(proxy, undefined))({});
  const request = (url.protocol === "https:" ? httpsRequest : httpRequest)(url, {
    method: "POST",
    headers: { "content-type": "application/json", "user-agent": "stadion" },
    auth: username || password ? `${decode(username)}:${decode(password)}` : undefined,
    agent,
    signal,
  });
  // An error after the response would otherwise be thrown.
  request.on("error", () => {}).end(JSON.stringify(body));
  const [response] = (await once(request, "response")) as [IncomingMessage];
  const text = await readBytes(response, MAX_BODY_BYTES).then(String, () => "");
  return { status: response.statusCode ?? 0, headers: response.headers, text };
}
