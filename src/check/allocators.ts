/** The two ways in which the check asks for a server. Neither retries. */
import { once } from "node:events";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import { text } from "node:stream/consumers";
import type { JsonObject } from "#api/meta/json.ts";
import { isForbidden } from "#api/meta/status.ts";
import { CHECK_USER_AGENT } from "#api/stadion/check.ts";
import type { Client } from "#kube/client.ts";
import { messageOf } from "#runtime/describe-error.ts";
import type { Reason } from "./reasons.ts";
import type { Endpoint } from "./visit.ts";

export interface Allocated extends Endpoint {
  readonly server: string;
  readonly node: string;
}

/** `fields` are spelled alike in both protocols. Rejects with `AllocationError`. */
export type Allocate = (
  matchLabels: Readonly<Record<string, string>>,
  fields?: JsonObject,
  signal?: AbortSignal,
) => Promise<Allocated>;

export class AllocationError extends Error {
  override readonly name = "AllocationError";
  readonly code: Reason;
  /** `denied`: a retry cannot help. `refused`: no server was taken. `unknown`: one may have been. */
  readonly outcome: "denied" | "refused" | "unknown";

  constructor(code: Reason, outcome: AllocationError["outcome"], message: string) {
    super(message);
    this.code = code;
    this.outcome = outcome;
  }
}

interface Response {
  readonly state?: string;
  readonly message?: string;
  readonly gameServerName?: string;
  readonly nodeName?: string;
  readonly address?: string;
  readonly ports?: readonly { readonly port: number }[] | null;
}

function serverOf({ state, gameServerName: server, nodeName: node = "", address, ports }: Response): Allocated {
  const port = ports?.[0]?.port;
  if (server && address && port) return { server, node, address, port };
  const outcome = state === "UnAllocated" ? "refused" : "unknown";
  throw new AllocationError("AllocationFailed", outcome, `the response names no server${state ? `: ${state}` : ""}`);
}

export const apiAllocator =
  (client: Client, namespace: string): Allocate =>
  async (matchLabels, fields) => {
    const response = await client
      .raw("POST", `/apis/allocation.agones.dev/v1/namespaces/${namespace}/gameserverallocations`, {
        apiVersion: "allocation.agones.dev/v1",
        kind: "GameServerAllocation",
        spec: { selectors: [{ matchLabels }], scheduling: "Distributed", ...fields },
      })
      .catch((error: unknown) => {
        // An API server that has just started denies requests until it has loaded the roles, so this is not final.
        throw new AllocationError("AllocationFailed", isForbidden(error) ? "refused" : "unknown", messageOf(error));
      });
    return serverOf((response as { status?: Response }).status ?? {});
  };

export interface AllocatorService {
  readonly url: URL;
  readonly token?: string | undefined;
  /** In PEM. */
  readonly tls: Readonly<Partial<Record<"ca" | "cert" | "key", string | undefined>>>;
}

export const serviceAllocator =
  (service: AllocatorService, namespace: string): Allocate =>
  async (matchLabels, fields, signal) => {
    const request = { namespace, gameServerSelectors: [{ matchLabels }], scheduling: "Distributed", ...fields };
    const { status, body } = await post(service, request, signal);
    if (status === 200) return serverOf(body);
    const message = `the allocator responded with ${status}${body.message ? `: ${body.message}` : ""}`;
    if (status === 401 || status === 403) throw new AllocationError("CredentialsRejected", "denied", message);
    throw new AllocationError("AllocationFailed", status === 429 ? "refused" : "unknown", message);
  };

async function post(
  { url, token, tls }: AllocatorService,
  body: JsonObject,
  signal: AbortSignal | undefined,
): Promise<{ readonly status: number | undefined; readonly body: Response }> {
  const send = url.protocol === "https:" ? httpsRequest : httpRequest;
  const headers = {
    "content-type": "application/json",
    "user-agent": CHECK_USER_AGENT,
    ...(token && { authorization: `Bearer ${token}` }),
  };
  const target = `${url.origin}${url.pathname.replace(/\/(gameserverallocation)?$/, "")}/gameserverallocation`;
  let isSecure = false;
  try {
    // A new connection for each request reaches every replica.
    const request = send(target, { ...tls, method: "POST", headers, signal, agent: false })
      .on("socket", (socket) => socket.once("secureConnect", () => (isSecure = true)))
      .on("error", () => {})
      .end(JSON.stringify(body));
    const [response] = (await once(request, "response")) as [IncomingMessage];
    return {
      status: response.statusCode,
      body: await text(response)
        .then(JSON.parse)
        .then(Object, () => ({})),
    };
  } catch (error) {
    throw connectionError(error as NodeJS.ErrnoException, isSecure);
  }
}

function connectionError({ code = "", message }: NodeJS.ErrnoException, isSecure: boolean): AllocationError {
  if (/ALERT_.*(CERTIFICATE|UNKNOWN_CA)/.test(code))
    return new AllocationError(
      "CredentialsRejected",
      "denied",
      `the allocator rejected the client certificate: ${code}`,
    );
  if (/CERT|UNABLE_TO_VERIFY/.test(code))
    return new AllocationError(
      "AllocatorNotTrusted",
      "denied",
      `the allocator's certificate is not trusted: ${message}`,
    );
  // A replica that is killed looks the same, so this is not final.
  if (isSecure && (code === "ECONNRESET" || code === "EPIPE")) {
    const cause =
      "the allocator closed the connection after the handshake, as it does for an unknown client certificate";
    return new AllocationError("CredentialsRejected", "unknown", cause);
  }
  return new AllocationError("AllocatorUnreachable", "unknown", `the allocator did not respond: ${message || code}`);
}
