import type { Command } from "commander";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { controllerOf, type KubeList } from "#api/meta/object.ts";
import type { Client, Reader } from "#kube/client.ts";
import { pathOf } from "#kube/resource.ts";
import { scales } from "#operations/autoscalers.ts";
import { StadionError } from "#operations/errors.ts";
import { isResource, type ObjectAddress, Resources } from "#operations/resources.ts";
import { actingAutoscaler } from "#rules/fleet/acting-autoscaler.ts";
import { systemClock } from "#runtime/clock.ts";
import { references, wholeNumber } from "../arguments.ts";
import { oneByOne } from "../one-by-one.ts";
import type { Session } from "../session.ts";

interface ScaleOptions {
  readonly namespace: string;
  readonly replicas?: number;
  readonly maxReplicas?: number;
  readonly bufferSize?: number;
}

/** `scale`: sets replica counts, or the sizes in a Buffer policy. */
export function addScale(program: Command, session: Session): void {
  program
    .command("scale")
    .description("set the replica count of Fleets or GameServerSets, or the sizes of a FleetAutoscaler")
    .argument("<object...>", "KIND NAME… or KIND/NAME…, such as fleet arena")
    .option("--replicas <number>", "desired number of game servers", wholeNumber)
    .option("--max-replicas <number>", "for an autoscaler with a Buffer policy: the fleet's largest size", wholeNumber)
    .option(
      "--buffer-size <number>",
      "for an autoscaler with a Buffer policy: the servers to keep Ready; raises a lower minReplicas",
      wholeNumber,
    )
    .addOption(session.namespaceOption())
    .addHelpText(
      "after",
      "\nExamples:\n  npx stadion scale fleet arena --replicas 5\n  npx stadion scale fleet/a fleet/b --replicas 0\n  npx stadion scale fleetautoscaler arena --max-replicas 200",
    )
    .action((words: readonly string[], options: ScaleOptions) => scale(session, words, options));
}

async function scale(session: Session, words: readonly string[], options: ScaleOptions): Promise<void> {
  const { replicas, maxReplicas, bufferSize } = options;
  if ((replicas === undefined) === ((maxReplicas ?? bufferSize) === undefined))
    throw new StadionError(
      "Usage",
      "specify --replicas for a fleet, or --max-replicas or --buffer-size for an autoscaler",
    );
  const named = references(words);
  if (named.length === 0)
    throw new StadionError(
      "Usage",
      `expected a kind and a name, such as "fleet ${words[0]}"; found only ${JSON.stringify(words[0])}`,
    );
  await using connection = session.connect();
  const { client, transport } = connection;
  const { namespace } = options;
  const resources = new Resources(transport);
  let listed: Promise<KubeList<FleetAutoscaler>> | undefined;
  const autoscalers = () => (listed ??= client.list(FLEETAUTOSCALERS, { namespace }));
  await oneByOne(session.terminal, named, {
    name: ({ kind, name }) => `${kind}/${name}`,
    act: async ({ kind, name }) => {
      const resource = await resources.named(kind);
      if (replicas === undefined) {
        if (!isResource(resource, FLEETAUTOSCALERS))
          throw new StadionError(
            "Usage",
            `--max-replicas and --buffer-size are for a FleetAutoscaler, not a ${resource.kind}`,
          );
        await resizeBuffer(client, name, options);
        return session.terminal.out(`${resource.plural}/${name} configured`);
      }
      // The GameServer CRD has a scale subresource, but it has no effect.
      if (isResource(resource, GAMESERVERS) || !resource.subresources.includes("scale"))
        throw new StadionError("Usage", `a ${resource.kind} cannot be scaled; scale a fleet or a gameserverset`);
      await transport.exchange({
        method: "PATCH",
        path: pathOf(resource, namespace, name, "scale"),
        body: { spec: { replicas } },
        contentType: "application/merge-patch+json",
      });
      session.terminal.out(`${resource.plural}/${name} scaled to ${replicas}`);
      // The scaling has succeeded, even if the user may not read what controls the object.
      const warning = await overrideWarning(client, { resource, namespace, name }, autoscalers).catch(() => undefined);
      if (warning) session.terminal.err(`Warning: ${warning}`);
    },
  });
}

async function resizeBuffer(client: Client, name: string, options: ScaleOptions): Promise<void> {
  const { namespace, maxReplicas, bufferSize } = options;
  const { type, buffer: before } = (await client.get(FLEETAUTOSCALERS, namespace, name)).spec.policy;
  if (type !== "Buffer")
    throw new StadionError(
      "Refused",
      `autoscaler ${name} has a ${type} policy, not a Buffer policy: change its manifest`,
    );
  // A minimum below the buffer is invalid. Raising it has no effect, because the fleet is never smaller than its buffer.
  const raisesMin = !!before?.minReplicas && before.minReplicas < (bufferSize ?? 0);
  const buffer = {
    ...(maxReplicas !== undefined && { maxReplicas }),
    ...(bufferSize !== undefined && { bufferSize }),
    ...(raisesMin && { minReplicas: bufferSize }),
  };
  await client.patch(FLEETAUTOSCALERS, namespace, name, { type: "merge", patch: { spec: { policy: { buffer } } } });
}

async function overrideWarning(
  client: Reader,
  { resource, namespace, name }: ObjectAddress,
  listAutoscalers: () => Promise<KubeList<FleetAutoscaler>>,
): Promise<string | undefined> {
  if (isResource(resource, GAMESERVERSETS)) {
    const owner = controllerOf(await client.get(GAMESERVERSETS, namespace, name));
    if (owner?.kind !== FLEETS.kind) return undefined;
    return `fleet ${owner.name} manages ${name} and will override this number. Scale the fleet instead.`;
  }
  if (!isResource(resource, FLEETS)) return undefined;
  const autoscalers = (await listAutoscalers()).items.filter((each) => scales(each, { metadata: { namespace, name } }));
  const autoscaler = actingAutoscaler(autoscalers, systemClock.now());
  return (
    autoscaler &&
    `autoscaler ${autoscaler.metadata.name} manages fleet ${name} and will override this number. Change its policy instead.`
  );
}
