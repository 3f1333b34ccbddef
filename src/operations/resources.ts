import type { DiscoveredResource } from "#api/meta/admission.ts";
import { isJsonObject, type JsonObject, type JsonValue, objectsOf, valueAt } from "#api/meta/json.ts";
import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { isNotFound, StatusError } from "#api/meta/status.ts";
import type { Transport } from "#kube/transport/transport.ts";
import { nearestWord } from "#runtime/nearest-word.ts";
import { StadionError } from "./errors.ts";

/** An untyped resource. Commands print and send its objects unchanged. */
export interface AnyResource extends ResourceType<KubeObject> {
  readonly names: readonly string[];
  readonly subresources: readonly string[];
  readonly verbs: readonly string[];
}

/** Identifies one object. The namespace is ignored for a cluster-scoped kind. */
export interface ObjectAddress {
  readonly resource: AnyResource;
  readonly namespace: string;
  readonly name: string;
}

export const isResource = (resource: ResourceType<KubeObject>, { group, kind }: ResourceType<KubeObject>): boolean =>
  resource.group === group && resource.kind === kind;

/** Other text cannot be part of a request's path. */
const API_VERSION = /^(\w[\w.-]*\/)?\w[\w-]*$/;

/** The server does not serve a manifest's kind in its version. */
export class UnknownKindError extends StadionError {}

/** Cached API discovery. A miss refreshes the cache, because an apply may have just created the CRD. */
export class Resources {
  readonly #transport: Transport;
  #known: Promise<readonly AnyResource[]> | undefined;
  /** Discovery results by the `apiVersion` of a manifest. */
  readonly #versions = new Map<string, Promise<readonly AnyResource[]>>();
  readonly #documents = new Map<string, Promise<JsonObject | undefined>>();

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /**
   * Finds a resource by any alias: `fleets`, `fleet`, `flt`, `Fleet`, `fleets.agones.dev` or `fleets.v1.agones.dev`.
   * Throws `StadionError`.
   */
  async named(word: string): Promise<AnyResource> {
    const name = word.toLowerCase();
    const found = await this.#find(({ names }) => names.includes(name));
    if (found) return found;
    const listed = (await this.all()).filter(isListable);
    const plurals = await this.listable();
    const near = nearestWord(name, [...plurals, ...listed.flatMap(({ names }) => names)]);
    const meant = near === undefined ? `; available types: ${plurals.join(", ")}` : `: did you mean ${near}?`;
    throw new StadionError("Usage", `unknown resource type ${JSON.stringify(word)}${meant}`);
  }

  /** The sorted plural names of the resources that can be listed. */
  async listable(): Promise<readonly string[]> {
    return [...new Set((await this.all()).filter(isListable).map(({ plural }) => plural))].sort();
  }

  /** Finds a manifest's resource. Throws `StadionError`. */
  async of({ apiVersion, kind }: KubeObject): Promise<AnyResource> {
    const [version = "", group = ""] = apiVersion.split("/").reverse();
    const fits = (each: AnyResource) => each.kind === kind && each.group === group && each.version === version;
    const known = [...((await this.#known) ?? []), ...((await this.#versions.get(apiVersion)) ?? [])];
    const found = API_VERSION.test(apiVersion) && (known.find(fits) ?? (await this.#ask(group, version)).find(fits));
    if (!found) throw new UnknownKindError("Refused", `unknown kind ${kind} in version ${apiVersion}`);
    return found;
  }

  #ask(group: string, version: string): Promise<readonly AnyResource[]> {
    const groupVersion = group ? `${group}/${version}` : version;
    const asked = resourcesAt(this.#transport, group, version).catch((error: unknown) => {
      if (isNotFound(error)) return [];
      this.#versions.delete(groupVersion);
      throw error;
    });
    this.#versions.set(groupVersion, asked);
    return asked;
  }

  async #find(fits: (resource: AnyResource) => boolean): Promise<AnyResource | undefined> {
    const found = this.#known && (await this.#known).find(fits);
    if (found) return found;
    this.#known = discover(this.#transport);
    return (await this.#known).find(fits);
  }

  /** The OpenAPI document of an API version, or `undefined` if it cannot be read. */
  openApi(apiVersion: string): Promise<JsonObject | undefined> {
    const path = `/openapi/v3/${apiVersion.includes("/") ? "apis" : "api"}/${apiVersion}`;
    const document =
      this.#documents.get(path) ??
      this.#transport.exchange({ method: "GET", path }).then(
        (json) => (isJsonObject(json) ? json : undefined),
        () => undefined,
      );
    this.#documents.set(path, document);
    return document;
  }

  /** The resources of each group's preferred version. */
  all(): Promise<readonly AnyResource[]> {
    this.#known ??= discover(this.#transport);
    return this.#known;
  }
}

const isListable = ({ verbs }: AnyResource): boolean => verbs.includes("list");

async function discover(transport: Transport): Promise<readonly AnyResource[]> {
  const found = await transport.exchange({ method: "GET", path: "/apis" });
  const groups = objectsOf(valueAt(found, "groups")).map(({ preferredVersion }) =>
    isJsonObject(preferredVersion) ? String(preferredVersion.groupVersion) : "",
  );
  const lists = await Promise.all([
    resourcesAt(transport, "", "v1"),
    ...groups.map((groupVersion) => {
      const [group = "", version = ""] = groupVersion.split("/");
      // One broken aggregated API, such as a metrics server that is down, must not block the others.
      return resourcesAt(transport, group, version).catch((error: unknown) => {
        if (error instanceof StatusError) return [];
        throw error;
      });
    }),
  ]);
  return lists.flat();
}

async function resourcesAt(transport: Transport, group: string, version: string): Promise<readonly AnyResource[]> {
  const path = group ? `/apis/${group}/${version}` : `/api/${version}`;
  return resourcesOf(await transport.exchange({ method: "GET", path }), group, version);
}

function resourcesOf(list: JsonValue, group: string, version: string): readonly AnyResource[] {
  const all = objectsOf(valueAt(list, "resources")) as unknown as readonly DiscoveredResource[];
  return all
    .filter(({ name }) => !name.includes("/"))
    .map(({ name, singularName, kind, namespaced, verbs, shortNames = [] }) => ({
      group,
      version,
      kind,
      plural: name,
      namespaced,
      verbs,
      decode: (json) => json as unknown as KubeObject,
      names: [
        ...[name, singularName, kind.toLowerCase(), ...shortNames],
        ...(group ? [`${name}.${group}`, `${singularName}.${group}`, `${name}.${version}.${group}`] : []),
      ],
      subresources: all.flatMap((each) => (each.name.startsWith(`${name}/`) ? [each.name.slice(name.length + 1)] : [])),
    }));
}
