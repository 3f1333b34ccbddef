import type { Command } from "commander";
import { GAMESERVERRECORDS, type GameServerRecord } from "#api/endings/record.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { recordMatcher } from "#diagnosis/ends/ended-servers.ts";
import { StadionError } from "#operations/errors.ts";
import { type AnyResource, isResource, Resources } from "#operations/resources.ts";
import { systemClock } from "#runtime/clock.ts";
import { references } from "../arguments.ts";
import { formatDescription } from "../describe/format.ts";
import { RelatedObjects } from "../describe/related.ts";
import { oneByOne } from "../one-by-one.ts";
import type { ShowOptions } from "../printers.ts";
import type { Session } from "../session.ts";
import { checkNameOptions, isClusterKind, nothing } from "./get.ts";

type DescribeOptions = Omit<ShowOptions, "output">;

/** `describe`: prints objects for people, with their related objects and events. */
export function addDescribe(program: Command, session: Session): void {
  program
    .command("describe")
    .description("show objects in detail, with their conditions, related objects and events")
    .argument("<kind>", "a resource type, such as fleet or gs; or KIND/NAME")
    .argument("[name...]", "object names; all objects by default")
    .addOption(session.namespaceOption())
    .option("-A, --all-namespaces", "describe objects in all namespaces")
    .option("-l, --selector <labels>", "label selector, such as agones.dev/fleet=arena")
    .addHelpText(
      "after",
      `
Examples:
  npx stadion describe fleet arena
  npx stadion describe gs/arena-x7k2p-9qzwm
  npx stadion describe fleetautoscalers

The layout may change. In scripts, use "get -o json". For a server that has ended, use "why".`,
    )
    .action((kind: string, names: readonly string[], options: DescribeOptions) =>
      describe(session, [kind, ...names], options),
    );
}

interface Target {
  readonly resource: AnyResource;
  readonly name: string;
  /** Present if it was listed. */
  readonly object?: KubeObject;
}

async function describe(session: Session, words: readonly string[], options: DescribeOptions): Promise<void> {
  const { namespace, allNamespaces, selector } = options;
  const { terminal, signal } = session;
  const named = references(words);
  if (named.length > 0) checkNameOptions(options);
  if (isClusterKind(named[0]?.kind ?? words[0] ?? ""))
    throw new StadionError(
      "Usage",
      `a cluster is not an object. For the health of multi-cluster policies, run "${session.commandPrefix} get clusters". For this cluster, run "${session.commandPrefix} status"`,
    );
  await using connection = session.connect();
  const { client, transport } = connection;
  const resources = new Resources(transport);
  const targets: Target[] = [];
  for (const { kind, name } of named) targets.push({ resource: await resources.named(kind), name });
  if (named.length === 0) {
    const resource = await resources.named(words[0] ?? "").catch((error: unknown) => {
      if (!(error instanceof StadionError)) throw error;
      throw new StadionError(
        "Usage",
        `${error.message}\nTo describe an object, give its kind first, such as "fleet ${words[0]}".`,
      );
    });
    const matches = selector && isResource(resource, GAMESERVERRECORDS) ? recordMatcher(selector) : undefined;
    const labelSelector = matches ? undefined : selector;
    const listed = await client.list(resource, { ...(!allNamespaces && { namespace }), labelSelector });
    const items = listed.items.filter((object) => matches?.(object as GameServerRecord) ?? true);
    if (items.length === 0) terminal.err(nothing(resource, options));
    for (const object of items) targets.push({ resource, name: object.metadata.name ?? "", object });
  }
  const related = new RelatedObjects(client, targets.length, (message) => terminal.err(`Warning: ${message}`));
  let gap = "";
  await oneByOne(terminal, targets, {
    name: ({ resource, name }) => `${resource.plural}/${name}`,
    act: async ({ resource, name, object: listed }) => {
      signal.throwIfAborted();
      const object = { ...(listed ?? (await client.get(resource, namespace, name))), kind: resource.kind };
      terminal.out(gap + formatDescription(object, await related.of(resource, object), systemClock.now()));
      gap = "\n";
    },
  });
}
