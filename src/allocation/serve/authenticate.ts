/** Who sent a request, by its bearer token or its connection's client certificate. */
import type { X509Certificate } from "node:crypto";
import { type AllocatorToken, hasExpired, isToken, TOKEN_PREFIX } from "#api/allocation/token.ts";
import type { HttpRequest } from "#net/connect/dual-protocol-server.ts";
import type { Peer } from "#net/connect/peer.ts";
import { bearerOf, tokenHash } from "#net/http/bearer-token.ts";
import type { Rejection } from "./access-report.ts";
import type { TokenStore } from "./token-store.ts";

export interface TokenOptions {
  readonly store: Pick<TokenStore, "isLoaded" | "find">;
  /** Accepts tokens in plaintext from any address, because a proxy has terminated TLS. */
  readonly behindTlsProxy?: boolean;
}

export interface Caller {
  /** `token:NAME`, `certificate:COMMON_NAME` or `anonymous`. */
  readonly name: string;
  /** Only a token limits the caller, and can lose its validity during a request. */
  readonly token?: AllocatorToken["spec"];
  readonly certificate?: X509Certificate | undefined;
}

const LOOPBACK = /^(?:::1$|(?:::ffff:)?127\.)/;

/** A token comes first, so that its scope also holds behind a proxy that has a certificate. */
export function authenticate(
  { headers }: Pick<HttpRequest, "headers">,
  { address, certificate }: Pick<Peer, "address" | "certificate">,
  { tokens, isEncrypted, now }: { readonly tokens?: TokenOptions; readonly isEncrypted: boolean; readonly now: number },
): Caller | Rejection {
  const trusted = certificate?.isTrusted
    ? { name: `certificate:${certificate.commonName}`, certificate: certificate.leaf }
    : undefined;
  if (!tokens) return trusted ?? { name: "anonymous" };
  // A client with a certificate may send other credentials, meant for a proxy.
  if (trusted && !headers.authorization?.includes(TOKEN_PREFIX)) return trusted;
  const token = bearerOf(headers);
  if (token === undefined) {
    if (certificate && !certificate.isTrusted && certificate.isPresent)
      return { reason: "BadCertificate", message: certificate.problem, fingerprint: certificate.leaf?.fingerprint256 };
    const alternative = certificate ? ", or a client certificate" : "";
    return { reason: "NoCredentials", message: `the header "Authorization: Bearer TOKEN" is required${alternative}` };
  }
  if (!isEncrypted && !tokens.behindTlsProxy && !LOOPBACK.test(address))
    return { reason: "Plaintext", message: "tokens are accepted only over TLS, or on loopback" };
  if (!isToken(token))
    return { reason: "UnknownToken", message: `the token must be ${TOKEN_PREFIX} and 64 hexadecimal digits` };
  return callerOfHash(tokenHash(token), tokens, now);
}

export function callerOfHash(sha256: string, { store }: TokenOptions, now: number): Caller | Rejection {
  if (!store.isLoaded) return { reason: "TokensNotLoaded", message: "the allocator has not loaded its tokens yet" };
  const found = store.find(sha256);
  if (!found) return { reason: "UnknownToken", message: "the token is unknown or revoked", fingerprint: sha256 };
  const name = `token:${found.metadata.name}`;
  if (!hasExpired(found, now)) return { name, token: found.spec };
  return {
    reason: "ExpiredToken",
    message: `the token expired at ${found.spec.expiresAt}`,
    caller: name,
    namespace: found.spec.namespaces[0],
  };
}
