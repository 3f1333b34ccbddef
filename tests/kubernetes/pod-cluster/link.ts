/**
 * A link between a cluster and its peer, with an end in each one's network namespace. Both use the same ranges for Pods
 * and Services, so only their nodes are routed. Pods reach the other node through NAT, as through a cloud's gateway.
 */
import { run } from "./commands.ts";
import type { Sandbox } from "./sandbox.ts";

const DEVICE = "wan0";
/** The addresses of the link's ends, from which the other cluster's Pods seem to call. */
const GATEWAYS = "10.97.0.0/30";

const DROPPED = {
  /** The clusters lose each other, but players and matchmakers reach both. */
  "between clusters": [`-i ${DEVICE} -s ${GATEWAYS}`, `-o ${DEVICE} -d ${GATEWAYS}`],
  /** Nobody reaches the peer's Pods. Its API server stays reachable, for the test's checks. */
  "for everyone": [`-i ${DEVICE}`, `-o ${DEVICE}`],
};

const inNetwork = (sandbox: Sandbox, command: string): Promise<string> => run(sandbox.inNetwork(command.split(" ")));

export class Link {
  readonly #ends: readonly [Sandbox, Sandbox];
  readonly #rules: { readonly end: Sandbox; readonly rule: string }[] = [];

  constructor(sandbox: Sandbox) {
    this.#ends = [sandbox, sandbox.peer];
  }

  /** The link disappears with the peer. */
  async create(): Promise<void> {
    const [first, peer] = this.#ends;
    await inNetwork(first, `ip link add name ${DEVICE} type veth peer name ${DEVICE} netns ${peer.pid}`);
    await configure(first, "10.97.0.1", peer, "10.97.0.2");
    await configure(peer, "10.97.0.2", first, "10.97.0.1");
  }

  /** Drops packets silently, also those of open connections. */
  async cut(scope: keyof typeof DROPPED): Promise<void> {
    for (const end of this.#ends)
      for (const packets of DROPPED[scope]) {
        const rule = `FORWARD ${packets} -j DROP`;
        await inNetwork(end, `iptables --wait --insert ${rule}`);
        this.#rules.push({ end, rule });
      }
  }

  async restore(): Promise<void> {
    for (const { end, rule } of this.#rules.splice(0)) await inNetwork(end, `iptables --wait --delete ${rule}`);
  }
}

async function configure(end: Sandbox, gateway: string, other: Sandbox, otherGateway: string): Promise<void> {
  for (const command of [
    `ip address add ${gateway}/30 dev ${DEVICE}`,
    `ip link set dev ${DEVICE} up`,
    `ip route add ${other.address} via ${otherGateway} src ${end.address}`,
    `iptables --wait --table nat --append POSTROUTING -s ${end.podCidr} -o ${DEVICE} -j MASQUERADE`,
  ])
    await inNetwork(end, command);
}
