/** The SDK server as a separate process, started as in its image, and the published client for it. */
import { join } from "node:path";
import { type PublishedSdk, publishedSdk } from "#sdkserver/testing/published-sdk.ts";
import { SIDECAR_ENVIRONMENT, SIDECAR_FILES, SIDECAR_FLAGS } from "../../tools/build/sidecar/command.ts";
import { eventually, type WaitOptions } from "./eventually.ts";
import { Program } from "./program.ts";

export type Sdk = PublishedSdk;

const ROOT = join(import.meta.dirname, "..", "..");

export interface Ports {
  readonly grpcPort: number;
  readonly httpPort: number;
  readonly healthPort?: number;
}

export class SdkServerProgram extends Program {
  readonly #clients: Sdk[] = [];

  constructor(flags: readonly string[], env: Readonly<Record<string, string>> = {}) {
    // A test runner sets TEST for itself.
    const given = { TEST: "", ...SIDECAR_ENVIRONMENT, ...env };
    super(process.execPath, [...SIDECAR_FLAGS, join(ROOT, "dist", SIDECAR_FILES.loader), ...flags], { env: given });
  }

  /** Resolves with its ports once it has logged them. */
  async ports(waitOptions?: WaitOptions): Promise<Ports> {
    return eventually(
      () => {
        const line = this.out.split("\n").find((each) => each.includes("SDK server is listening"));
        if (line)
          return Object.fromEntries(
            [...line.matchAll(/(\w+Port)"?[:=](\d+)/g)].map((each) => [each[1], Number(each[2])]),
          );
        throw new Error(`the SDK server does not serve: ${this.out}${this.err}`);
      },
      { every: 20, ...waitOptions },
    );
  }

  /** A connected client. */
  async client(): Promise<Sdk> {
    const sdk = publishedSdk((await this.ports()).grpcPort);
    this.#clients.push(sdk);
    await sdk.connect();
    return sdk;
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    for (const sdk of this.#clients) sdk.close();
    await super[Symbol.asyncDispose]();
  }
}
