/** The user and groups that a Pod's security contexts ask for. */
import type { Container, Pod } from "#api/core/pod.ts";
import { containersOf } from "../pod/decide-pod.ts";
import type { ProcessUser } from "./process-host.ts";

interface Identity {
  readonly runAsUser?: number;
  readonly runAsGroup?: number;
  readonly fsGroup?: number;
  readonly supplementalGroups?: readonly number[];
}

export interface ContainerUser {
  /** Absent: the agent's own user. */
  readonly user?: ProcessUser;
  /** Owns the Pod's folders, so that containers of different users can share them. Absent if no container switches users. */
  readonly podGroup?: number;
}

/** For an agent that runs as root. Containers named in `handlers` run inside the agent and have no user of their own. */
export function containerUser(
  pod: Pod,
  container: Container,
  handlers: Pick<ReadonlySet<string>, "has">,
): ContainerUser {
  const requested = containersOf(pod).flatMap((each) =>
    handlers.has(each.name) ? [] : (requestedUser(pod, each) ?? []),
  );
  if (!requested[0]) return {};
  const { fsGroup: podGroup = requested[0].gid }: Identity = pod.spec.securityContext ?? {};
  const user = requestedUser(pod, container);
  return { podGroup, user: user && { ...user, groups: [...new Set([...user.groups, podGroup])] } };
}

function requestedUser({ spec }: Pod, { securityContext }: Container): ProcessUser | undefined {
  const identity: Identity = { ...spec.securityContext, ...securityContext };
  // Container runtimes default to group 0, which would grant access to files of the host.
  const { runAsUser: uid = 0, runAsGroup: gid = uid, supplementalGroups: groups = [] } = identity;
  return uid === 0 && gid === 0 && groups.length === 0 ? undefined : { uid, gid, groups };
}
