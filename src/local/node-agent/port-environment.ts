import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { expandStaticPorts } from "#api/agones/gameserver/port-policy.ts";
import { isGameServerPod } from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Container, Pod } from "#api/core/pod.ts";
import { portVariable } from "#api/core/variables.ts";
import { isControlledBy, objectKey } from "#api/meta/object.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import type { Lister } from "#kube/runtime/informer.ts";

type Servers = Pick<Lister<GameServer>, "get">;

/** The GameServer that has the Pod's name. Reads from the API if the cache lags behind the Pod, and rejects if that fails. */
export async function serverOf(
  pod: Pod,
  servers: Servers,
  reader: Pick<Reader, "get">,
): Promise<GameServer | undefined> {
  const cached = servers.get(objectKey(pod));
  if (cached && isControlledBy(pod, cached) && cached.status?.state !== "PortAllocation") return cached;
  if (!isGameServerPod(pod)) return undefined;
  const { namespace = "", name = "" } = pod.metadata;
  return unlessNotFound(reader.get(GAMESERVERS, namespace, name));
}

/**
 * Provides `STADION_PORT_<NAME>` from the GameServer, since the Pod's ports have no names. Rejects if that cannot be read, because
 * variables cannot be set later.
 */
export function gameServerPortEnvironment(servers: Servers, reader: Pick<Reader, "get">) {
  return async (pod: Pod, { name, ports: declared = [] }: Container): Promise<Readonly<Record<string, string>>> => {
    const server = await serverOf(pod, servers, reader);
    if (!server || !isControlledBy(pod, server)) return {};
    // The GameServer's TCPUDP ports are split only after its Pod is created.
    const ports = expandStaticPorts(server.spec.ports ?? []);
    const own = ports.filter((port) => (port.container ?? server.spec.container) === name);
    const variables: Record<string, string> = {};
    for (const port of own) {
      const number = port.portPolicy === "None" ? port.containerPort : port.hostPort;
      if (port.name && number) variables[portVariable(port.name)] = String(number);
    }
    // The node sets PORT to the first host port, if there is one.
    const unmapped = own.find(({ portPolicy }) => portPolicy === "None")?.containerPort;
    if (unmapped && !declared.some(({ hostPort }) => hostPort)) variables.PORT = String(unmapped);
    return variables;
  };
}
