/** Returns the local cluster's warnings to whoever applies a manifest. It rejects only an unsafe `--players-command`. */
import { isDeepStrictEqual } from "node:util";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { gameContainer } from "#api/agones/gameserver/containers.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isDevelopment } from "#api/agones/gameserver/predicates.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { INERT_KINDS } from "#api/core/inert-kinds.ts";
import type { Node } from "#api/core/node.ts";
import type { Pod } from "#api/core/pod.ts";
import { PODS, SERVICES } from "#api/core/resources.ts";
import type { AdmissionOperation, AdmissionPlugin, AdmissionResponse, AdmissionRule } from "#api/meta/admission.ts";
import { controllerOf, type KubeObject, type ResourceType } from "#api/meta/object.ts";
import { badRequest } from "#api/meta/status.ts";
import { mappedCommand } from "#api/stadion/image-map.ts";
import type { Client } from "#kube/client.ts";
import type { Lister } from "#kube/runtime/informer.ts";
import { loadImages } from "#operations/images.ts";
import { playersCommandProblem } from "#rules/pod/validate-launch.ts";
import { readyFlagsOf, wrapperWarnings } from "#rules/pod/wrapper.ts";
import type { Machine } from "./field-table.ts";
import { kubernetesWarnings } from "./kubernetes-warnings.ts";
import { inertKindWarning, podWarnings, serverWarnings, thisMachine } from "./warnings.ts";

const SERVICE_WARNING =
  "A Service has no address or DNS name on the local cluster, and only FleetAutoscalers can call it. Connect to the Pod's port directly.";

export function localWarningsAdmission(nodes: Pick<Lister<Node>, "list">, client: Client): AdmissionPlugin {
  const rules = (types: readonly ResourceType<KubeObject>[], ...operations: AdmissionOperation[]): AdmissionRule[] =>
    types.map(({ group, plural }) => ({ group, resource: plural, operations }));
  return {
    name: "local-warnings",
    validate: {
      rules: [
        ...rules([PODS, GAMESERVERS], "CREATE"),
        ...rules([FLEETS, GAMESERVERSETS, SERVICES, ...INERT_KINDS], "CREATE", "UPDATE"),
      ],
      admit: async (request) => {
        const object = request.object as unknown as KubeObject;
        const { warnings = [], ...verdict } = await checkMappedWrapper(object, request.oldObject, client);
        return { ...verdict, warnings: [...warningsOf(object, thisMachine(nodes.list())), ...warnings] };
      },
    },
  };
}

/** `stadion run` and `images add` put the wrapper in the image's mapping, which the checks of a template cannot see. */
async function checkMappedWrapper(object: KubeObject, old: unknown, client: Client): Promise<AdmissionResponse> {
  const isServer = object.kind === "GameServer";
  const path = isServer ? "spec" : "spec.template.spec";
  const spec = isServer ? (object as GameServer).spec : (object as Partial<Fleet>).spec?.template?.spec;
  const game = spec?.template && !controllerOf(object) && gameContainer(spec);
  if (!game || game.command?.length || readyFlagsOf(game).length > 0) return { allowed: true };
  // Most templates have nothing that can conflict with the wrapper.
  if (!spec.launch && !spec.health?.disabled && !game.livenessProbe) return { allowed: true };
  const { command = [] } = mappedCommand(await loadImages(client).catch(() => ({})), game.image ?? "") ?? {};
  const mapped = { ...game, command };
  // A fleet must still scale, and be deleted, after its mapping has changed.
  const isNew = !isDeepStrictEqual(spec, (old as Partial<Fleet> | null)?.spec?.template?.spec);
  const problem = isNew && playersCommandProblem(spec, mapped);
  if (problem) return { allowed: false, status: badRequest(`the mapping of image ${game.image}: ${problem}`).status };
  return { allowed: true, warnings: wrapperWarnings(spec, mapped).map((warning) => `${path}.${warning}`) };
}

function warningsOf(object: KubeObject, machine: Machine): readonly string[] {
  // A controller ignores warnings on its writes.
  if (controllerOf(object)) return [];
  switch (object.kind) {
    case "Pod":
      return podWarnings((object as Pod).spec, machine);
    case "GameServer": {
      const server = object as GameServer;
      return isDevelopment(server)
        ? []
        : [...serverWarnings(server.spec, false, machine), ...kubernetesWarnings(server, "")];
    }
    case "Fleet":
    case "GameServerSet": {
      const template = (object as Partial<Fleet>).spec?.template;
      if (!template?.spec) return [];
      return [...serverWarnings(template.spec, true, machine), ...kubernetesWarnings(template, "spec.template")];
    }
    case "Service":
      return [SERVICE_WARNING];
    default:
      return INERT_KINDS.filter(({ kind }) => kind === object.kind).map(inertKindWarning);
  }
}
