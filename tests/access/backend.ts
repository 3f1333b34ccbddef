import { create } from "@bufbuild/protobuf";
import { outputOf, type ServeMatches } from "#allocation/matches/service.ts";
import type { Allocate } from "#allocation/outcome.ts";
import { allocatedAs } from "#tests/process-harness/allocator-fixtures.ts";

/** Stands behind a listener. It grants every call, and records which ones have reached it. */
export class Backend {
  readonly #reached = new Set<string>();

  readonly allocate: Allocate = async (request) => {
    this.#reached.add(`${request.metadata.namespace} allocate`);
    return allocatedAs(request, "a");
  };

  readonly matches: ServeMatches = async (method, { namespace }) => {
    this.#reached.add(`${namespace} ${method}`);
    return create(outputOf(method)) as never;
  };

  /** Makes a call, and returns its result and the methods that arrived in `namespace` meanwhile. */
  async during(namespace: string, call: () => Promise<string>): Promise<{ result: string; methods: string[] }> {
    this.#reached.clear();
    const result = await call();
    const methods = [...this.#reached].flatMap((each) => (each.startsWith(`${namespace} `) ? each.split(" ")[1]! : []));
    return { result, methods };
  }
}
