/** `get()`, `logs()` and `delete()` of `LocalCluster`, as the host process runs them. */
import { text } from "node:stream/consumers";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { apiVersionOf, type KubeObject } from "#api/meta/object.ts";
import { isNotFound, unlessNotFound } from "#api/meta/status.ts";
import type { Connection } from "#local/connection.ts";
import { affectedBy, deleteObject } from "#operations/delete.ts";
import { StadionError } from "#operations/errors.ts";
import { gameContainer, openLog } from "#operations/logs.ts";
import { Resources } from "#operations/resources.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { BOOLEAN, COUNT, check, checkOptions, MILLISECONDS, NAME } from "./parameters.ts";
import type { HostRequest } from "./protocol.ts";
import type { DeleteOptions, GetOptions, ListOptions, LogsOptions } from "./types.ts";

type Params = HostRequest["params"];

const POLL_MS = 50;

/** Gets one object if the caller passed a name, and lists objects otherwise. */
export async function get({ client, transport }: Connection, params: Params): Promise<KubeObject | KubeObject[]> {
  const { kind, name, options } = params;
  check("kind", kind, NAME);
  const resource = await new Resources(transport).named(String(kind));
  if (!params.isList) {
    check("name", name, NAME);
    const { namespace = "default" } = checkOptions<GetOptions>(options, { namespace: NAME });
    return client.get(resource, namespace, String(name));
  }
  const { namespace = "default", selector } = checkOptions<ListOptions>(options, { namespace: NAME, selector: NAME });
  const { items } = await client.list(resource, { namespace, labelSelector: selector });
  return items.map((item) => ({ ...item, apiVersion: apiVersionOf(resource), kind: resource.kind }));
}

export async function logs(
  { client, transport }: Connection,
  { name, options }: Params,
  signal: AbortSignal,
): Promise<string> {
  check("name", name, NAME);
  if (String(name).includes("/"))
    throw new StadionError(
      "Usage",
      `name must be the name of one game server or Pod, without a kind, but is ${JSON.stringify(name)}. To find a fleet's servers, call get("gameservers", { selector: "agones.dev/fleet=NAME" })`,
    );
  const rules = { namespace: NAME, container: NAME, previous: BOOLEAN, tail: COUNT };
  const { namespace = "default", ...others } = checkOptions<LogsOptions>(options, rules);
  const container = others.container ?? (await gameContainer(client, namespace, String(name)));
  try {
    return await text(
      await openLog(transport, { ...others, container, namespace, name: String(name), includeEnded: true, signal }),
    );
  } catch (cause) {
    if (!isNotFound(cause)) throw cause;
    const message = `no log of ${name} in namespace ${namespace}: no game server of that name has been started`;
    throw new StadionError("Refused", message, { cause });
  }
}

export async function remove(
  connection: Connection,
  { kind, name, options }: Params,
  signal: AbortSignal,
): Promise<void> {
  check("kind", kind, NAME);
  check("name", name, NAME);
  const rules = { namespace: NAME, ignoreNotFound: BOOLEAN, timeoutMs: MILLISECONDS };
  const { namespace = "default", ignoreNotFound, timeoutMs = 60_000 } = checkOptions<DeleteOptions>(options, rules);
  const { client, transport } = connection;
  const resource = await new Resources(transport).named(String(kind));
  const address = { resource, namespace, name: String(name) };
  const read = () => client.get(resource, namespace, address.name);
  const stored = await (ignoreNotFound ? unlessNotFound(read()) : read());
  if (!stored) return;
  const { sets, servers } = await affectedBy(client, [address]);
  // A set can create another server before its deletion reaches it. Deleting a Pod or a node does not delete servers.
  const isOwner = sets.length > 0;
  const uids = new Set([...sets, ...servers].map(({ metadata }) => metadata.uid));
  const isTheirs = ({ metadata }: KubeObject): boolean =>
    uids.has(metadata.uid) || !!metadata.ownerReferences?.some(({ uid }) => uids.has(uid));
  await unlessNotFound(deleteObject(transport, address));
  for (const endsAt = clock.monotonic() + timeoutMs; ; await clock.sleep(POLL_MS, signal)) {
    const remains = (await unlessNotFound(read()))?.metadata.uid === stored.metadata.uid;
    const left = isOwner ? (await client.list(GAMESERVERS)).items.filter(isTheirs) : [];
    if (!remains && left.length === 0) return;
    if (clock.monotonic() < endsAt) continue;
    const what = remains ? "it still exists" : `${left.length} of its game servers are still stopping`;
    throw new StadionError("TimedOut", `deleted ${resource.plural}/${name}, but after ${timeoutMs} ms ${what}`);
  }
}
