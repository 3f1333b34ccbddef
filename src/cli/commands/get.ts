import type { Command } from "commander";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { GAMESERVERRECORDS, type GameServerRecord } from "#api/endings/record.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "#api/meta/json.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { namespaceFlag } from "#api/meta/wording.ts";
import { type EndedServer, findEnded, isAboutMatch, recordMatcher } from "#diagnosis/ends/ended-servers.ts";
import { type Source, sourceOf, whatIsKept } from "#diagnosis/source.ts";
import { pathOf } from "#kube/resource.ts";
import type { Transport } from "#kube/transport/transport.ts";
import { StadionError } from "#operations/errors.ts";
import { shellWord } from "#operations/hints.ts";
import { type AnyResource, isResource, Resources } from "#operations/resources.ts";
import { references } from "../arguments.ts";
import { oneByOne } from "../one-by-one.ts";
import { isTable, type Output, TABLE } from "../output.ts";
import { ownColumns } from "../own-columns.ts";
import { addShowOptions, printerFor, type ShowOptions, writeResult } from "../printers.ts";
import type { Session } from "../session.ts";
import { describeOmitted, endedTable } from "../why/ended-table.ts";
import { getClusters } from "./get-clusters.ts";

/** `get`: prints objects of any kind as a server-side table, JSON, YAML or a JSONPath template. */
export function addGet(program: Command, session: Session): void {
  const command = program
    .command("get")
    .description("list or show objects")
    .argument(
      "<kind>",
      "resource types, such as gs or fleets,pods; KIND/NAME; or clusters, for the health of multi-cluster policies",
    )
    .argument("[name...]", "object names; all objects by default");
  addShowOptions(command, session)
    .addHelpText(
      "after",
      `
Examples:
  npx stadion get fleets,gameservers
  npx stadion get all
  npx stadion get gs -l agones.dev/fleet=arena -o wide
  npx stadion get gs -l match=17
  npx stadion get fleet arena -o yaml
  npx stadion get gs -o 'jsonpath={.items[*].status.address}'
  npx stadion get events
  npx stadion get clusters`,
    )
    .action((kind: string, names: readonly string[], options: ShowOptions) => get(session, [kind, ...names], options));
}

/** The kinds that `all` expands to. */
const ALL = ["fleets", "fleetautoscalers", "gameserversets", "gameservers", "pods"];

/** Not a kind of the API: it stands for the multi-cluster policies with their health. */
export const isClusterKind = (kind: string): boolean => /^clusters?$/i.test(kind);

interface Target {
  readonly resource: AnyResource;
  readonly name?: string;
}

// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split this function when you rewrite it
async function get(session: Session, words: readonly string[], options: ShowOptions): Promise<void> {
  const named = references(words);
  if (named.length > 0) checkNameOptions(options);
  const kinds = named.length > 0 ? named.map(({ kind }) => kind) : words;
  if (kinds.every((kind) => isClusterKind(kind)))
    return getClusters(
      session,
      named.map(({ name }) => name),
      options,
    );
  await using connection = session.connect();
  const { transport } = connection;
  const resources = new Resources(transport);
  const targets: Target[] = [];
  for (const { kind, name } of named) targets.push({ resource: await resources.named(kind), name });
  const everything = words[0] === "all" && named.length === 0;
  if (named.length === 0)
    for (const kind of everything ? ALL : (words[0] ?? "").split(","))
      targets.push({ resource: await resources.named(kind) });

  const found: { readonly resource: AnyResource; readonly response: JsonValue }[] = [];
  const asked = oneByOne(session.terminal, targets, {
    name: ({ resource, name = "" }) => `${resource.plural}/${name}`,
    act: async ({ resource, name }) => {
      found.push({ resource, response: await ask(transport, { resource, name }, options) });
    },
  });
  // Print the objects that were found before failing for the rest.
  const failure = await asked.then(
    () => undefined,
    (error: unknown) => ({ error }),
  );
  const source = sourceOf(session, connection);
  let [gap, printed] = ["", false];
  for (const { resource, response } of shown(found, options.output)) {
    const text = await printerFor(options, resource)(response);
    const ended = resource && isResource(resource, GAMESERVERS) ? await endedOf(source, response, options) : undefined;
    // Other formats, and tables without headers, are read by programs, which expect only the objects that exist.
    const table = ended?.length && isForPeople(options) ? endedTable(ended, options.allNamespaces === true) : undefined;
    for (const each of [text, table]) {
      if (each === undefined) continue;
      writeResult(session.terminal, options.output, gap + each);
      printed = true;
      if (isForPeople(options)) gap = "\n";
    }
    if (text === undefined && !table && !everything) session.terminal.err(nothing(resource, options));
    if (ended?.length)
      session.terminal.err([...(table ? describeOmitted(ended) : []), endedHint(session, ended, options)].join("\n"));
    else if (ended && text === undefined) session.terminal.err(whatIsKept(source));
  }
  if (everything && !printed) session.terminal.err(nothing(undefined, options));
  if (failure) throw failure.error;
}

const isForPeople = ({ output, headers }: ShowOptions): boolean => isTable(output) && headers !== false;

/** Throws `StadionError` for options that cannot be combined with names. */
export function checkNameOptions({ allNamespaces, selector }: Omit<ShowOptions, "output">): void {
  if (allNamespaces) throw new StadionError("Usage", "a name cannot be combined with --all-namespaces");
  if (selector !== undefined) throw new StadionError("Usage", "a name cannot be combined with --selector");
}

export function nothing(
  resource: AnyResource | undefined,
  { allNamespaces, namespace }: Omit<ShowOptions, "output">,
): string {
  const where = resource?.namespaced && !allNamespaces ? ` in namespace ${namespace}` : "";
  return `No ${resource?.plural ?? "objects"} found${where}.`;
}

async function ask(transport: Transport, { resource, name }: Target, options: ShowOptions): Promise<JsonValue> {
  const { allNamespaces, namespace, selector, output } = options;
  const matches = selector && isResource(resource, GAMESERVERRECORDS) ? recordMatcher(selector) : undefined;
  const response = await transport.exchange({
    method: "GET",
    path: pathOf(resource, allNamespaces ? undefined : namespace, name),
    query: matches
      ? { includeObject: isTable(output) ? "Object" : undefined }
      : { ...tableQuery(resource, output), labelSelector: selector },
    accept: acceptOf(output),
  });
  if (!matches || !isJsonObject(response)) return response;
  const kept = entriesOf(response).filter((entry) => matches(objectOf(entry) as unknown as GameServerRecord));
  return { ...response, [isTable(output) ? "rows" : "items"]: kept };
}

/** The rows of a Table, or the items of a list. */
function entriesOf(response: JsonValue): JsonObject[] {
  const entries = isJsonObject(response) ? (response.rows ?? response.items) : [];
  return Array.isArray(entries) ? entries.filter(isJsonObject) : [];
}

const objectOf = (entry: JsonObject): KubeObject => (entry.object ?? entry) as unknown as KubeObject;

/** The ended servers that the selector matches, besides those in the response. Undefined if it is not about a match. */
async function endedOf(source: Source, response: JsonValue, options: ShowOptions): Promise<EndedServer[] | undefined> {
  const { allNamespaces, namespace, selector } = options;
  if (!selector || !isAboutMatch(selector)) return undefined;
  const listed = entriesOf(response).map((entry) => objectOf(entry).metadata?.uid);
  // A program that lists running servers needs neither the requests nor the hint.
  if (!isForPeople(options) && listed.length > 0) return undefined;
  return findEnded(source, allNamespaces ? undefined : namespace, selector, listed);
}

function endedHint({ commandPrefix }: Session, ended: readonly EndedServer[], { selector = "" }: ShowOptions): string {
  const why = `${commandPrefix} why -l ${shellWord(selector)}${namespaceFlag(ended[0]?.namespace ?? "default")}`;
  return `To see why ${ended.length === 1 ? "1 server" : `${ended.length} servers`} ended: ${why}`;
}

export const acceptOf = (output: Output): string => (isTable(output) ? TABLE : "application/json");

/** Client-side columns need the full objects. */
export const tableQuery = (resource: AnyResource, output: Output): Readonly<Record<string, string>> =>
  isTable(output) && ownColumns(resource, output) ? { includeObject: "Object" } : {};

type Found = { readonly resource: AnyResource; readonly response: JsonValue };

/** Groups responses for printing: by kind for tables and names, and as a single value otherwise. */
function shown(
  found: readonly Found[],
  output: Output,
): readonly (Found | { response: JsonValue; resource: undefined })[] {
  if (isTable(output)) return tables(found);
  return output === "name" || found.length <= 1 ? found : [{ response: asList(found), resource: undefined }];
}

/** Merges tables of the same kind. */
function tables(found: readonly Found[]): readonly Found[] {
  const byResource = Map.groupBy(found, ({ resource }) => resource);
  return [...byResource].map(([resource, its]) => {
    const [first] = its;
    const rows = its.flatMap(({ response }) =>
      isJsonObject(response) && Array.isArray(response.rows) ? response.rows : [],
    );
    return {
      resource,
      response: its.length === 1 ? (first as Found).response : { ...(first?.response as JsonObject), rows },
    };
  });
}

function asList(found: readonly Found[]): JsonValue {
  const items = found.flatMap(({ response }) => {
    const object = isJsonObject(response) ? response : {};
    if (!Array.isArray(object.items)) return [object];
    // List items can omit `apiVersion` and `kind`.
    const type = { apiVersion: object.apiVersion, kind: String(object.kind).replace(/List$/, "") };
    return object.items.filter(isJsonObject).map((item) => ({ ...type, ...item }));
  });
  return { apiVersion: "v1", kind: "List", metadata: { resourceVersion: "" }, items };
}
