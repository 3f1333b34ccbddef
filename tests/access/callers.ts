/** Gives the table's callers their credentials, and connects them. */
import { once } from "node:events";
import { Agent, request as httpRequest } from "node:http";
import { type ClientHttp2Session, connect } from "node:http2";
import { Agent as HttpsAgent, request as httpsRequest } from "node:https";
import { type DescMethod, fromJson, toBinary } from "@bufbuild/protobuf";
import { ALLOCATORTOKENS } from "#api/allocation/token.ts";
import type { Client } from "#kube/client.ts";
import { tokenHash } from "#net/http/bearer-token.ts";
import type { KeyAndCertificate } from "#net/tls/self-signed.ts";
import { createCertificate } from "#net/tls/x509.ts";
import { createToken } from "#operations/tokens.ts";
import { nameOf } from "./routes.ts";
import type { Credentials, Token } from "./table.ts";

/** The namespace of the requests, and one whose policy leads out of the tokens' namespaces. */
export const [GAMES, HUB] = ["games", "hub"];
const YEAR_MS = 365 * 86_400_000;

// Both have the same name, so that only the signature tells them apart.
const newAuthority = () =>
  createCertificate({ profile: "ca", subject: { commonName: "studio" }, issuedAt: Date.now() });
const [trusted, other] = [await newAuthority(), await newAuthority()];
export const AUTHORITY = trusted.certificate;

const issued = new Map<string, Promise<KeyAndCertificate>>();

export const issue = (commonName: string, flaw?: Credentials["flaw"]): Promise<KeyAndCertificate> =>
  issued.getOrInsertComputed(`${commonName} ${flaw}`, () =>
    createCertificate({
      profile: "leaf",
      subject: { commonName, names: ["localhost"], addresses: ["127.0.0.1"] },
      issuer: (flaw === "another issuer" ? other : trusted).signer,
      issuedAt: Date.now() - (flaw === "expired" ? 11 * YEAR_MS : 0),
    }),
  );

export interface Presented extends Partial<KeyAndCertificate> {
  readonly token?: string | undefined;
  readonly headers: Readonly<Record<string, string>>;
}

/** Stores the caller's token, if it has one, in `client`'s cluster. */
export async function present({ certificate, flaw, token, headers }: Credentials, client: Client): Promise<Presented> {
  const text = token && (await tokenFor(token, client));
  return {
    ...(certificate && (await issue(certificate, flaw))),
    token: text,
    headers: { ...headers, ...(text && { authorization: `Bearer ${text}` }) },
  };
}

async function tokenFor(token: Token, client: Client): Promise<string> {
  const { name = `token-${crypto.randomUUID()}`, namespaces = [GAMES, HUB], permissions, state } = token;
  if (state === "unknown") return `stadion_${"0".repeat(64)}`;
  const expiresAt = Date.now() + (state === "expired" ? -YEAR_MS : YEAR_MS);
  const text = await createToken(client, name, namespaces, expiresAt, permissions);
  if (state === "revoked, with a finalizer")
    await client.patch(ALLOCATORTOKENS, "", name, {
      type: "merge",
      patch: { metadata: { finalizers: ["a.dev/keep"] } },
    });
  if (state?.startsWith("revoked")) await client.delete(ALLOCATORTOKENS, "", name);
  return state === "only its hash" ? `stadion_${tokenHash(text)}` : text;
}

const GRPC_CODES: Record<string, string> = { 0: "OK", 7: "PermissionDenied", 16: "Unauthenticated" };
const HTTP_CODES: Record<string, string> = { 200: "OK", 201: "OK", 401: "Unauthenticated", 403: "PermissionDenied" };

/** One caller's connections to a port on loopback. A call resolves with `OK`, the name of a refusal, or another code. */
export class Connection implements Disposable {
  readonly #origin: string;
  readonly #headers: Presented["headers"];
  readonly #tls: object | undefined;
  readonly #agent: Agent;
  #session: ClientHttp2Session | undefined;

  /** Uses TLS if it is given the server's `ca`. */
  constructor(port: number, { certificate: cert, key, headers }: Presented, ca?: string) {
    this.#origin = `${ca ? "https" : "http"}://127.0.0.1:${port}`;
    this.#headers = headers;
    this.#tls = ca ? { ca, cert, key, servername: "localhost" } : undefined;
    this.#agent = new (ca ? HttpsAgent : Agent)({ keepAlive: true, ...this.#tls });
  }

  /** A string is sent as it is. Does not wait for the end of a stream. */
  async rest(route: string, body?: object | string): Promise<string> {
    const [method, path] = route.split(" ");
    const text = typeof body === "object" ? JSON.stringify(body) : body;
    const described = text && { "content-type": "application/json", "content-length": Buffer.byteLength(text) };
    const headers = { ...described, ...this.#headers };
    const request = (this.#tls ? httpsRequest : httpRequest)(this.#origin, {
      method,
      path,
      headers,
      agent: this.#agent,
    });
    request.on("error", () => {}).end(text);
    const [response] = await once(request, "response").catch(() => []);
    if (!response) return "no connection";
    response.on("error", () => {}).resume();
    if (response.headers["content-length"]) await once(response, "close");
    return HTTP_CODES[response.statusCode] ?? `HTTP ${response.statusCode}`;
  }

  grpc(method: DescMethod, body: object): Promise<string> {
    if (!this.#session || this.#session.closed || this.#session.destroyed)
      this.#session = connect(this.#origin, this.#tls).on("error", () => {});
    const { host, ...headers } = this.#headers;
    const stream = this.#session.request({
      ...{ ":method": "POST", ":path": `/${nameOf(method)}`, ...(host && { ":authority": host }) },
      ...{ "content-type": "application/grpc", te: "trailers", ...headers },
    });
    const message = toBinary(method.input, fromJson(method.input, body as never));
    const prefix = Buffer.alloc(5);
    prefix.writeUInt32BE(message.length, 1);
    stream.end(Buffer.concat([prefix, message]));
    return new Promise<string>((resolve) => {
      const finish = ({ "grpc-status": code, ":status": status = 200 }: Record<string, unknown>) => {
        if (code !== undefined) resolve(GRPC_CODES[`${code}`] ?? `gRPC ${code}`);
        else if (status !== 200) resolve(HTTP_CODES[`${status}`] ?? `HTTP ${status}`);
      };
      stream.on("response", finish).on("trailers", finish);
      stream.on("data", () => resolve("OK"));
      stream.on("error", () => {}).on("close", () => resolve("no connection"));
    });
  }

  [Symbol.dispose](): void {
    this.#agent.destroy();
    this.#session?.destroy();
  }
}
