/** Finds the likely cause when a server does not start or cannot be reached. */
import { BlockList, isIPv6 } from "node:net";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import type { Pod } from "#api/core/pod.ts";
import { isCrashLooping, obstacleOf, whyNotReady } from "#rules/gameserver/why-not-ready.ts";
import type { Problem, Reason } from "./reasons.ts";
import type { Endpoint } from "./visit.ts";

const PRIVATE_RANGES = [
  ...["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "169.254.0.0/16", "127.0.0.0/8"],
  ...["198.18.0.0/15", "240.0.0.0/4", "fc00::/7", "fe80::/10", "::1/128"],
];

const familyOf = (address: string): "ipv4" | "ipv6" => (isIPv6(address) ? "ipv6" : "ipv4");

/** Undefined for an IP address that the internet routes. */
export const privateRangeOf = (address: string): string | undefined =>
  PRIVATE_RANGES.find((range) => {
    const [network = "", bits] = range.split("/");
    const list = new BlockList();
    list.addSubnet(network, Number(bits), familyOf(network));
    return list.check(address, familyOf(address));
  });

/** `reached` has the IP addresses from which games have replied. */
export function whyUnreachable({ address, port }: Endpoint, reached: ReadonlySet<string>): Problem {
  const range = privateRangeOf(address);
  const silence = `no reply from UDP port ${port} of ${address}`;
  if (reached.has(address))
    return { reason: "PortClosed", cause: `${silence}, although other games on this node have replied` };
  if (reached.values().some((other) => privateRangeOf(other) === range))
    return {
      reason: "PortClosed",
      cause: `${silence}, although other nodes reply: this node's port is probably closed`,
    };
  if (range) return { reason: "AddressNotPublic", cause: `${silence}, which is a private address` };
  return {
    reason: "PortClosed",
    cause: `${silence}: a firewall there, or on this machine's network, probably blocks it`,
  };
}

export const whyNotStarted = (server: GameServer, pod: Pod | undefined): Problem => ({
  reason: startReason(server, pod),
  cause: obstacleOf(server, pod)?.detail ?? whyNotReady(server, pod),
  server: server.metadata.name,
  node: pod?.spec.nodeName,
});

function startReason(server: GameServer, pod: Pod | undefined): Reason {
  const obstacle = obstacleOf(server, pod);
  if (obstacle?.reason === "ServersUnschedulable") return "Unschedulable";
  if (/ErrImage|ImagePull|InvalidImageName/.test(obstacle?.detail ?? "")) return "ImageNotPulled";
  if (server.status?.state === "Error") return "CreationRefused";
  const hasEnded = server.status?.state === "Unhealthy" || isBeingDeleted(server);
  return obstacle || hasEnded || isCrashLooping(pod) ? "GameFailed" : "NotReady";
}
