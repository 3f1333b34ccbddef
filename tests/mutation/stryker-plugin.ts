/**
 * A Stryker test runner that loads the tests once, in one Vitest worker (`worker.ts`). Stryker's own Vitest runner starts a worker
 * and loads the modules again for each mutant, which takes far longer than the tests of a pure function.
 */
import { once } from "node:events";
import { BroadcastChannel } from "node:worker_threads";
import { createVitest } from "vitest/node";
import { CHANNEL, type Request, type Result } from "./protocol.ts";

interface MutantRunOptions {
  readonly activeMutant: { readonly id: string };
  readonly testFilter?: readonly string[];
  readonly hitLimit?: number;
}

class WarmVitestRunner {
  readonly #channel = new BroadcastChannel(CHANNEL);
  /** Rejects when the worker ends. Stryker ends it, together with this process. */
  #ended: Promise<never> = new Promise(() => {});

  /** No mutant needs a reload, because those that run only while a module loads are ignored. */
  capabilities(): { readonly reloadEnvironment: boolean } {
    return { reloadEnvironment: true };
  }

  async init(): Promise<void> {
    const vitest = await createVitest("test", {
      config: false,
      watch: false,
      pool: "threads",
      experimental: { viteModuleRunner: false, nodeLoader: false },
      include: ["tests/mutation/worker.ts"],
      setupFiles: ["tools/tests/property-seed.ts", "tools/tests/no-bare-patterns.ts"],
      tags: [{ name: "slow", skip: true }, { name: "extra" }, { name: "main" }, { name: "linux" }, { name: "full" }],
      // The worker and Stryker apply their own time limits.
      testTimeout: 0,
      expect: { poll: { timeout: 15_000 } },
      bail: 1,
      reporters: [{}],
    });
    this.#ended = vitest.start().then(({ testModules }) => {
      const errors = testModules.flatMap((module) => [
        ...module.errors(),
        ...(module.children.allTests().next().value?.result().errors ?? []),
      ]);
      const messages = errors.map(({ message }) => message);
      throw new Error(`the Vitest worker has ended: ${messages.join("; ")}`);
    });
    await this.#reply();
  }

  dryRun(): Promise<Result> {
    return this.#ask({});
  }

  /** After an error, Stryker tries the mutant again in a new process. */
  async mutantRun({ activeMutant: { id }, testFilter = [], hitLimit }: MutantRunOptions): Promise<Result> {
    const result = await this.#ask({ mutant: { id, tests: testFilter, hitLimit } });
    if (result.status === "unreliable") throw new Error(result.reason);
    return result;
  }

  #ask(request: Request): Promise<Result> {
    this.#channel.postMessage(request);
    return this.#reply();
  }

  async #reply(): Promise<Result> {
    const [{ data }] = await Promise.race([once(this.#channel, "message"), this.#ended]);
    return data;
  }
}

export const strykerPlugins = [{ kind: "TestRunner", name: "warm-vitest", injectableClass: WarmVitestRunner }];
