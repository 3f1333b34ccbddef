import type { Command } from "commander";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { isNotFound } from "#api/meta/status.ts";
import type { Connection } from "#local/connection.ts";
import { deleteObject } from "#operations/delete.ts";
import { StadionError } from "#operations/errors.ts";
import { readAllManifests } from "#operations/manifests.ts";
import { type AnyResource, isResource, type ObjectAddress, Resources } from "#operations/resources.ts";
import { durationMs, references } from "../arguments.ts";
import { reportLeftAutoscalers } from "../delete/left-behind.ts";
import { confirmDeletion, finishMatches } from "../delete/protect-matches.ts";
import { oneByOne } from "../one-by-one.ts";
import { forgetRunImages } from "../run/images.ts";
import type { Session } from "../session.ts";

interface DeleteOptions {
  readonly namespace: string;
  readonly filename?: readonly string[];
  readonly selector?: string;
  readonly all?: boolean;
  readonly ignoreNotFound?: boolean;
  readonly drain?: boolean;
  /** Milliseconds. */
  readonly timeout?: number;
  readonly yes?: boolean;
}

/** `delete`: deletes objects by name, label selector, kind or manifest. */
export function addDelete(program: Command, session: Session): void {
  program
    .command("delete")
    .description("delete objects by name, label selector or manifest")
    .argument("[object...]", "KIND NAME… or KIND/NAME…; KIND alone with --selector or --all")
    .addOption(session.filesOption("a YAML or JSON file"))
    .option("-l, --selector <labels>", "label selector, such as agones.dev/fleet=arena")
    .option("--all", "delete all objects of this kind in the namespace")
    .option("--ignore-not-found", 'treat "not found" as success')
    .option(
      "--drain",
      "stop new matches, and delete when the running ones have finished; deletes a fleet's autoscalers",
    )
    .option(
      "--timeout <duration>",
      "how long --drain waits for matches, such as 90 (seconds) or 10m; no limit by default",
      durationMs,
    )
    .option("-y, --yes", "do not ask before ending matches")
    .addOption(session.namespaceOption())
    .addHelpText(
      "after",
      `
Examples:
  npx stadion delete fleet arena
  npx stadion delete fleet arena --drain --timeout 1h
  npx stadion delete gameserver/arena-x7k2p-9qzwm
  npx stadion delete gameservers -l mode=test
  npx stadion delete -f fleet.yaml --ignore-not-found

A deletion that ends matches prints a warning, and on a terminal asks first.
If one deletion fails, the error is reported and the remaining objects are still deleted.`,
    )
    .action((words: readonly string[], options: DeleteOptions) => remove(session, words, options));
}

interface Target {
  /** An error if a manifest names a kind that the cluster does not serve. */
  readonly resource: AnyResource | StadionError;
  /** The kind as it is displayed. */
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

async function remove(session: Session, words: readonly string[], options: DeleteOptions): Promise<void> {
  const { filename, selector, all = false } = options;
  const { terminal } = session;
  if (words.length > 0 === (filename !== undefined))
    throw new StadionError("Usage", "specify either objects (KIND NAME… or KIND/NAME…) or --filename");
  const named = references(words);
  const several = all || selector !== undefined;
  if (several && (named.length > 0 || filename !== undefined))
    throw new StadionError("Usage", "--selector and --all cannot be combined with names: specify only a kind");
  if (words.length > 0 && named.length === 0 && !several)
    throw new StadionError("Usage", `specify which ${words[0]} to delete with a name, --selector or --all`);
  if (options.timeout !== undefined && !options.drain) throw new StadionError("Usage", "--timeout requires --drain");
  const { manifests, fileErrors } = await readAllManifests(filename ?? []);

  await using connection = session.connect();
  const { transport } = connection;
  const resources = new Resources(transport);
  const targets: Target[] = [];
  for (const { kind, name } of named) targets.push(targetOf(await resources.named(kind), options.namespace, name));
  for (const manifest of manifests) {
    const { namespace = options.namespace, name } = manifest.metadata;
    // Without a name, the request would delete the whole collection.
    if (!name) throw new StadionError("Usage", `cannot delete a ${manifest.kind} without metadata.name`);
    const resource = await resources.of(manifest).catch((error: unknown) => {
      if (error instanceof StadionError) return error;
      throw error;
    });
    targets.push(
      resource instanceof StadionError
        ? { resource, kind: manifest.kind, namespace, name }
        : targetOf(resource, namespace, name),
    );
  }
  if (several) {
    const resource = await resources.named(words[0] ?? "");
    targets.push(...(await chosen(connection, resource, options)));
    if (targets.length === 0) terminal.err(`No ${resource.plural} found to delete.`);
  }
  const objects = targets.filter(
    (target): target is Target & ObjectAddress => !(target.resource instanceof StadionError),
  );
  const drained = options.drain ? await finishMatches(session, connection, objects, options.timeout) : undefined;
  if (!drained) await confirmDeletion(session, connection, objects, options.yes);
  const deletedFleets: Target[] = [];
  await oneByOne(terminal, targets, {
    before: fileErrors,
    name: ({ kind, name }) => `${kind}/${name}`,
    act: async (target) => {
      const { resource, namespace, name } = target;
      const ignoreNotFound = options.ignoreNotFound === true || several;
      if (resource instanceof StadionError) {
        if (ignoreNotFound) return;
        throw resource;
      }
      const uid = drained?.uids.get(target);
      try {
        if (drained?.missing.has(target)) throw drained.missing.get(target);
        // A drain has deleted the servers already. The UID spares an object that was created again meanwhile.
        const isGone =
          (uid !== undefined && isResource(resource, GAMESERVERS)) ||
          (await deleteObject(transport, { resource, namespace, name }, uid ? { preconditions: { uid } } : undefined));
        terminal.out(`${resource.plural}/${name} ${isGone ? "deleted" : "is being deleted"}`);
        if (!drained && isResource(resource, FLEETS)) deletedFleets.push(target);
      } catch (error) {
        // This drain, or an interrupted one, has deleted the autoscalers.
        const isExpected = ignoreNotFound || uid !== undefined || (drained && isResource(resource, FLEETAUTOSCALERS));
        if (!isExpected || !isNotFound(error)) throw error;
      }
      if (!session.kubernetes && isResource(resource, FLEETS)) await forgetRunImages(connection.client, name);
    },
  });
  await reportLeftAutoscalers(session, connection.client, deletedFleets);
}

const targetOf = (resource: AnyResource, namespace: string, name: string): Target => ({
  resource,
  kind: resource.plural,
  namespace,
  name,
});

/** Lists the objects that match the selector, or all without one. Namespaced kinds are limited to one namespace. */
async function chosen(
  { client }: Connection,
  resource: AnyResource,
  { namespace, selector }: DeleteOptions,
): Promise<readonly Target[]> {
  const { items } = await client.list(resource, { namespace, labelSelector: selector });
  return items.map(({ metadata }) => targetOf(resource, namespace, metadata.name ?? ""));
}
