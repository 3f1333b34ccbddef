/** The matchmaker of the `game-day` benchmark. */
import { readFileSync } from "node:fs";
import { AllocatorClient, type Latency } from "../../clients/node/src/index.ts";
import { FLEET, type Region, type RegionName, type Regions } from "./region.ts";

export const CLAIM_TIMEOUT_SECONDS = 10;
const WAIT_SECONDS = 20;

export interface Party {
  readonly matchId: string;
  readonly players: readonly string[];
  readonly latencies: readonly Latency[];
}

export interface Server {
  readonly name: string;
  readonly address: string;
  readonly port: number;
}

export interface Caller extends Disposable {
  /** `replaces` names the server that the party has lost. */
  allocate(party: Party, replaces: string | undefined): Promise<Server>;
  /** Where a returning player of the party would be sent. */
  find(party: Party): Promise<Server>;
}

/** The region where the party's slowest player has the lowest latency. */
export function nearestRegion({ latencies }: Party): RegionName {
  const worst = (name: RegionName) =>
    Math.max(...latencies.filter(({ region }) => region === name).map(({ ms }) => ms));
  return worst("eu") <= worst("us") ? "eu" : "us";
}

const urlOf = ({ front }: Region): string => `https://127.0.0.1:${front.port}`;
const authorities = ({ eu, us }: Regions): string =>
  [eu, us].map((each) => readFileSync(each.file("ca.crt"))).join("\n");

/** The Node.js client, with its default timeouts. */
export function clientCaller(regions: Regions): Caller {
  const { eu, us } = regions;
  const stadion = new AllocatorClient({
    url: [urlOf(eu), urlOf(us)],
    ca: authorities(regions),
    certFile: eu.file("client.crt"),
    keyFile: eu.file("client.key"),
  });
  const options = { fleet: FLEET, waitSeconds: WAIT_SECONDS, claimTimeoutSeconds: CLAIM_TIMEOUT_SECONDS };
  return {
    allocate: ({ matchId, latencies }, replaces) => stadion.allocate({ ...options, matchId, latencies, replaces }),
    find: ({ matchId }) => stadion.getMatch({ fleet: FLEET, matchId }),
    [Symbol.dispose]: () => stadion.close(),
  };
}
