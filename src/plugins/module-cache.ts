import { hash } from "node:crypto";
import { LRUCache } from "lru-cache";
import type { UrlConfiguration } from "#api/autoscaling/policy.ts";
import type { Clock } from "#runtime/clock.ts";
import { downloadModule, WasmHashError } from "./download-module.ts";
import { PluginError } from "./extism-host.ts";
import { limitMemory, notAModule } from "./limit-memory.ts";
import { PolicyServer, type ResolveService, webhookUrl } from "./policy-server.ts";
import { type CompiledModule, compileModule } from "./wasm-module.ts";

export interface ModuleSource {
  readonly url: UrlConfiguration;
  readonly hash?: string | undefined;
}

export const MAX_DOWNLOADS = 8;

/** The call was not made, and may succeed later. */
export class TooManyDownloads extends Error {
  override readonly name = "TooManyDownloads";
  readonly code = "TooManyDownloads";
}

/** Sources with the same key share a module. */
export const moduleKey = ({ url, hash: expected = "" }: ModuleSource): string =>
  hash("sha256", JSON.stringify([webhookUrl(url), url.caBundle ?? "", expected.toLowerCase()]));

/** Compiled modules with limited memory. A download goes on if its callers leave, so that their next attempt finds the module. */
export class ModuleCache {
  readonly #modules: LRUCache<string, CompiledModule>;
  /** Separate, so that a download that fails evicts nothing. */
  readonly #downloads = new Map<string, Promise<CompiledModule>>();
  readonly #clock: Clock;
  readonly #resolveService: ResolveService | undefined;

  constructor(size: number, clock: Clock, resolveService?: ResolveService) {
    this.#modules = new LRUCache({ max: size });
    this.#clock = clock;
    this.#resolveService = resolveService;
  }

  /** An error never says anything about the downloaded bytes. */
  async get(source: ModuleSource): Promise<CompiledModule> {
    const key = moduleKey(source);
    const known = this.#modules.get(key) ?? this.#downloads.get(key);
    if (known) return known;
    if (this.#downloads.size >= MAX_DOWNLOADS) throw new TooManyDownloads();
    const download = this.#download(source);
    this.#downloads.set(key, download);
    try {
      const module = await download;
      this.#modules.set(key, module);
      return module;
    } finally {
      this.#downloads.delete(key);
    }
  }

  async #download(source: ModuleSource): Promise<CompiledModule> {
    const server = new PolicyServer(source.url, this.#clock, this.#resolveService);
    const bytes = await downloadModule(server, source, new AbortController().signal).catch((error: unknown) => {
      // The hash of a short document would reveal it.
      throw error instanceof WasmHashError ? new PluginError(`hash mismatch: expected ${source.hash}`) : error;
    });
    return compileModule(limitMemory(bytes)).catch(() => Promise.reject(notAModule()));
  }
}
