import type { UrlConfiguration } from "#api/autoscaling/policy.ts";
import { certificatesOf } from "#api/autoscaling/validate-url.ts";
import { openPool } from "#kube/transport/connection-pool.ts";
import type { Clock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";

/**
 * A policy's HTTP endpoint returned no usable response. The message is shown to users, so its URL omits the password.
 */
export class PolicyServerError extends Error {
  override readonly name = "PolicyServerError";
  readonly code = "PolicyServerFailed";
}

export interface PolicyRequest {
  readonly method: "GET" | "POST";
  /** JSON. */
  readonly body?: string;
  /** Larger responses are rejected. */
  readonly maxBytes: number;
  readonly signal: AbortSignal;
}

/** Finds the `ADDRESS:PORT` behind a Service's port, where there is no cluster DNS. */
export type ResolveService = (namespace: string, name: string, port: number) => Promise<string>;

/** Time allowed for a request, including redirects and the whole response body. */
export const TIMEOUT_MS = 15_000;
export const MAX_REDIRECTS = 10;
const REDIRECT_CODES: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);

/**
 * The HTTP server that a policy names. Each request uses a new connection, because servers close idle ones between intervals. With a CA
 * bundle, only its certificates are trusted. GET follows redirects, except from HTTPS to HTTP; POST does not.
 */
export class PolicyServer {
  readonly #configuration: UrlConfiguration;
  readonly #clock: Clock;
  readonly #resolveService: ResolveService | undefined;
  readonly #requests = new Set<AbortController>();

  constructor(configuration: UrlConfiguration, clock: Clock, resolveService?: ResolveService) {
    this.#resolveService = resolveService;
    this.#configuration = configuration;
    this.#clock = clock;
  }

  /** Returns the body of a 200 response. Throws `WebhookUrlError`, `PolicyServerError` or the signal's reason. */
  async request(request: PolicyRequest): Promise<Uint8Array> {
    const text = webhookUrl(this.#configuration);
    const url = readUrl(text);
    const shown = withoutPassword(url, text);
    const abort = new AbortController();
    const cancel = this.#clock.after(TIMEOUT_MS, () =>
      abort.abort(new PolicyServerError(`no response within ${TIMEOUT_MS / 1000} s from the server: ${shown}`)),
    );
    const signal = AbortSignal.any([request.signal, abort.signal]);
    this.#requests.add(abort);
    try {
      return await this.#send(url, { ...request, signal }, shown, 0);
    } catch (error) {
      if (signal.aborted) throw signal.reason;
      if (error instanceof PolicyServerError) throw error;
      throw new PolicyServerError(`no response from the server: ${shown}: ${messageOf(error)}`, { cause: error });
    } finally {
      this.#requests.delete(abort);
      cancel();
    }
  }

  /** Fails the requests in progress. */
  close(): void {
    for (const request of this.#requests) request.abort(new PolicyServerError("the request was cancelled"));
  }

  async #send(url: URL, request: PolicyRequest, shown: string, redirects: number): Promise<Uint8Array> {
    const { method, body, maxBytes, signal } = request;
    const pool = await openPool({ origin: await this.#originOf(url), tls: this.#trust() }, undefined);
    const response = await pool.request({
      method,
      path: `${url.pathname}${url.search}`,
      headers: { host: url.host, "content-type": "application/json", "user-agent": "stadion", ...credentials(url) },
      body,
      signal,
      responseTimeoutMs: 0,
      bodyTimeoutMs: 0,
    });
    const content = await bounded(response.body, maxBytes, shown);
    if (response.code === 200) return content;
    const { location } = response.headers;
    if (method !== "GET" || !REDIRECT_CODES.has(response.code) || !location)
      throw new PolicyServerError(`bad status code ${response.code} from the server: ${shown}`);
    if (redirects === MAX_REDIRECTS)
      throw new PolicyServerError(`more than ${MAX_REDIRECTS} redirects from the server: ${shown}`);
    // URL resolution keeps the credentials only for a location without a host.
    const next = new URL(location, url);
    if (next.protocol !== "https:" && next.protocol !== url.protocol)
      throw new PolicyServerError(
        `refusing a redirect from ${url.protocol} to ${next.protocol} by the server: ${shown}`,
      );
    return this.#send(next, request, shown, redirects + 1);
  }

  /** Node checks a certificate against the Host header, so a resolved Service keeps its DNS name. */
  async #originOf(url: URL): Promise<string> {
    const [, name, namespace] = /^([^.]+)\.([^.]+)\.svc(?:\.cluster\.local)?$/.exec(url.hostname) ?? [];
    if (!name || !namespace || !this.#resolveService) return url.origin;
    const port = Number(url.port) || (url.protocol === "https:" ? 443 : 80);
    return `${url.protocol}//${await this.#resolveService(namespace, name, port)}`;
  }

  #trust(): { readonly ca?: string[] } {
    const { caBundle } = this.#configuration;
    if (!caBundle) return {};
    const certificates = certificatesOf(caBundle);
    if (certificates.length === 0) throw new PolicyServerError("no certs were appended from caBundle");
    return { ca: [...certificates] };
  }
}

function readUrl(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol === "http:" || url?.protocol === "https:") return url;
  throw new PolicyServerError(`not a valid http or https URL: ${text}`);
}

/** The text as it was given, unless it has a password. */
function withoutPassword(url: URL, text: string): string {
  if (!url.password) return text;
  const shown = new URL(url);
  shown.password = "xxxxx";
  return shown.href;
}

/** Basic authentication from a URL such as `https://user:password@host/`. */
function credentials({ username, password }: URL): { readonly authorization?: string } {
  if (!username && !password) return {};
  const pair = `${decodeURIComponent(username)}:${decodeURIComponent(password)}`;
  return { authorization: `Basic ${Buffer.from(pair).toString("base64")}` };
}

/** Leaving early closes the connection. */
async function bounded(body: AsyncIterable<Uint8Array>, maxBytes: number, shown: string): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of body) {
    length += chunk.byteLength;
    if (length > maxBytes) throw new PolicyServerError(`more than ${maxBytes} bytes from the server: ${shown}`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** The default Service port. */
const DEFAULT_PORT = 8000;

/** The configuration sets neither or both of `url` and `service`. */
export class WebhookUrlError extends Error {
  override readonly name = "WebhookUrlError";
  readonly code = "InvalidWebhookUrl";
}

/**
 * The `url` as it stands; for a Service `http://NAME.NAMESPACE.svc:PORT/PATH`, with `https` when there is a CA bundle, port
 * 8000 and namespace `default` where none are given. Throws `WebhookUrlError`.
 */
export function webhookUrl({ url, service, caBundle }: UrlConfiguration): string {
  if (typeof url === "string" && service) throw new WebhookUrlError("service and url cannot be used simultaneously");
  if (typeof url === "string") {
    if (url === "") throw new WebhookUrlError("URL was not provided");
    return url;
  }
  if (!service) throw new WebhookUrlError("service was not provided, either URL or Service must be provided");
  const { name, namespace, path, port } = service;
  const rest = !path || path.startsWith("/") ? (path ?? "") : `/${path}`;
  return `${caBundle ? "https" : "http"}://${name}.${namespace || "default"}.svc:${port || DEFAULT_PORT}${rest}`;
}
