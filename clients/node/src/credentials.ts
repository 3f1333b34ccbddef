/** The token and the TLS settings. Files are read for each request, so a rotation applies at once. */
import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { createSecureContext, type SecureContext } from "node:tls";
import { InvalidRequestError } from "./errors.ts";
import { check } from "./request.ts";

export interface CredentialOptions {
  /** From `stadion token create`. It needs an `https` URL, except on loopback. */
  readonly token?: string;
  readonly tokenFile?: string;
  /** The PEM certificates that sign the allocator's certificate. Default: the public authorities. */
  readonly ca?: string;
  readonly caFile?: string;
  /** The client certificate for mTLS, and its key. */
  readonly certFile?: string;
  readonly keyFile?: string;
}

export class Credentials {
  readonly #options: CredentialOptions;
  #token: string | undefined;
  #context: SecureContext | undefined;
  #tlsFiles = "[null,null,null]";

  constructor(options: CredentialOptions) {
    const { token, tokenFile, ca, caFile, certFile, keyFile } = options;
    check(token === undefined || tokenFile === undefined, "give token or tokenFile, not both");
    check(ca === undefined || caFile === undefined, "give ca or caFile, not both");
    check((certFile === undefined) === (keyFile === undefined), "certFile and keyFile need each other");
    this.#options = options;
    try {
      this.#loadToken();
      this.#loadTls();
    } catch (error) {
      throw new InvalidRequestError(`cannot load the credentials: ${(error as Error).message}`);
    }
  }

  /** `context` is the same object until a file changes. */
  current(): { readonly token: string | undefined; readonly context: SecureContext | undefined } {
    for (const load of [() => this.#loadToken(), () => this.#loadTls()]) {
      try {
        load();
      } catch {
        // A rotation is under way. The previous credentials stay in use.
      }
    }
    return { token: this.#token, context: this.#context };
  }

  #loadToken(): void {
    const token = (read("tokenFile", this.#options) ?? this.#options.token)?.trim();
    check(token === undefined || /^[!-~]+$/.test(token), "the token must be one word of visible ASCII characters");
    this.#token = token;
  }

  #loadTls(): void {
    const ca = read("caFile", this.#options) ?? this.#options.ca;
    const [cert, key] = [read("certFile", this.#options), read("keyFile", this.#options)];
    const files = JSON.stringify([ca, cert, key]);
    if (files === this.#tlsFiles) return;
    // createSecureContext() accepts empty files, and any text as a CA.
    check(cert !== "" && key !== "", "certFile or keyFile is empty");
    if (ca !== undefined) new X509Certificate(ca);
    this.#context = createSecureContext({ ca, cert, key, allowPartialTrustChain: true });
    this.#tlsFiles = files;
  }
}

/** The error leaves the path out, in case it is a secret that was passed by mistake. */
function read(option: keyof CredentialOptions, options: CredentialOptions): string | undefined {
  const path = options[option];
  try {
    return path === undefined ? undefined : readFileSync(path, "utf8");
  } catch (error) {
    throw new Error(`cannot read ${option}: ${(error as NodeJS.ErrnoException).code}`);
  }
}
