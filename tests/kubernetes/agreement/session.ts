import type { JsonObject, JsonValue } from "#api/meta/json.ts";
import { type ApiResponse, type ApiServer, type CallOptions, objectPath } from "./api-server.ts";
import { normalised, withoutEmpty, withoutMessages } from "./normalise.ts";

/** One server's response to one request of a scenario. */
export interface Note {
  readonly what: string;
  readonly answer: JsonValue;
  /** The anchor in `maintainers/minor-differences.md` of the difference that is expected here. */
  readonly differenceId?: string;
}

const patchTypes = {
  json: "application/json-patch+json",
  merge: "application/merge-patch+json",
  strategic: "application/strategic-merge-patch+json",
  apply: "application/apply-patch+yaml",
} as const;

/** How strictly the following responses are compared. */
type Comparison =
  | { readonly kind: "exactly" }
  /** Compares a rejection's status, reason and kind, but not its messages, which come from Kubernetes' JSON decoder. */
  | { readonly kind: "loosely" }
  | { readonly kind: "documented"; readonly differenceId: string };

/** Runs one scenario on one server in its own namespace, and records every response. */
export class Session {
  readonly server: ApiServer;
  readonly namespace: string;
  readonly notes: Note[] = [];
  readonly #generated: string[] = [];
  /** Go serializes empty fields of built-in types. */
  emptyIsAbsent = false;
  #manner: Comparison = { kind: "exactly" };

  constructor(server: ApiServer, namespace: string) {
    this.server = server;
    this.namespace = namespace;
  }

  async call(method: string, path: string, body?: JsonValue | Uint8Array, options?: CallOptions): Promise<ApiResponse> {
    const answer = await this.server.call(method, this.path(path), body, options);
    const { status, contentType, warnings } = answer;
    this.note(`${method} ${path}`, {
      status,
      contentType,
      ...(warnings.length > 0 && { warnings: [...warnings] }),
      body: answer.body,
    });
    return answer;
  }

  /** Not recorded. Use it for setup. */
  async quietly(method: string, path: string, body?: JsonValue, options?: CallOptions): Promise<JsonObject> {
    return (await this.server.call(method, this.path(path), body, options)).body as JsonObject;
  }

  note(what: string, answer: JsonValue): void {
    const response = normalised(answer, this.#generated);
    const seen = this.emptyIsAbsent ? withoutEmpty(response) : response;
    const manner = this.#manner;
    this.notes.push({
      what,
      answer: manner.kind === "loosely" ? withoutMessages(seen) : seen,
      ...(manner.kind === "documented" && { differenceId: manner.differenceId }),
    });
  }

  /** Compares only the kind of each response in `step`. */
  loosely(step: () => Promise<unknown>): Promise<void> {
    return this.#as({ kind: "loosely" }, step);
  }

  /** Expects the documented difference in each response in `step`. */
  differing(differenceId: string, step: () => Promise<unknown>): Promise<void> {
    return this.#as({ kind: "documented", differenceId }, step);
  }

  async #as(manner: Comparison, step: () => Promise<unknown>): Promise<void> {
    const before = this.#manner;
    this.#manner = manner;
    try {
      await step();
    } finally {
      this.#manner = before;
    }
  }

  /** Each server generates its own suffix for names with this prefix. */
  generates(prefix: string): void {
    this.#generated.push(prefix);
  }

  /** `NS` in a path is the scenario's namespace. */
  path(path: string): string {
    return path.replace("/NS/", `/${this.namespace}/`);
  }

  /** POST into the collection of its kind. */
  create(object: JsonObject, query = ""): Promise<ApiResponse> {
    return this.call("POST", `${objectPath(object, "NS")}${query}`, object);
  }

  get(path: string, accept?: string): Promise<ApiResponse> {
    return this.call("GET", path, undefined, accept === undefined ? {} : { accept });
  }

  patch(path: string, type: keyof typeof patchTypes, patch: JsonValue, query = ""): Promise<ApiResponse> {
    return this.call("PATCH", `${path}${query}`, patch, { contentType: patchTypes[type] });
  }
}
