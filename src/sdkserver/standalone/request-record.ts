/** Records the requests of a client under test, using the names of Agones' SDK conformance tests. */
import type { DescMethod, Message, MessageShape } from "@bufbuild/protobuf";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { RpcError } from "#net/grpc/rpc-error.ts";
import type { Bool, PlayerID } from "#proto/gen/agones/dev/sdk/alpha/alpha_pb.ts";
import type { CounterUpdateRequest, UpdateCounterRequest } from "#proto/gen/agones/dev/sdk/beta/beta_pb.ts";
import type { KeyValueSchema } from "#proto/gen/agones/dev/sdk/sdk_pb.ts";
import { ConfigError } from "#runtime/config.ts";
import type { Logger } from "#runtime/logger.ts";
import type { CallListener } from "./observed-methods.ts";

/** Recorded when called, regardless of the outcome. */
const BY_CALL: Readonly<Record<string, string>> = {
  ready: "ready",
  allocate: "allocate",
  shutdown: "shutdown",
  reserve: "reserve",
  getGameServer: "gameserver",
  watchGameServer: "watch",
  getPlayerCapacity: "getplayercapacity",
  getPlayerCount: "getplayercount",
  getConnectedPlayers: "getconnectedplayers",
  getCounter: "getcounter",
  getList: "getlist",
  updateList: "updatelist",
  addListValue: "addlistvalue",
  removeListValue: "removelistvalue",
};

/** Recorded based on the request's content or outcome. */
const BY_OUTCOME: readonly string[] = [
  ...["health", "setlabel", "setannotation", "setcapacitycounter", "setcountcounter", "updatecounter"],
  ...["setplayercapacity", "playerconnect", "isplayerconnected", "playerdisconnect"],
];

/** Throws `ConfigError` for unknown request names, which could never be satisfied. */
export function checkNames(expected: readonly string[]): void {
  const names = [...Object.values(BY_CALL), ...BY_OUTCOME];
  const unknown = expected.filter((name) => !names.includes(name));
  if (unknown.length === 0) return;
  const which = unknown.map((name) => JSON.stringify(name)).join(", ");
  throw new ConfigError([`unknown request ${which} in --test; valid names are ${names.toSorted().join(", ")}`]);
}

/** The player that clients under test connect. */
const PLAYER = "1234";

export class RequestRecord implements CallListener {
  readonly #received = new Set<string>();
  readonly #gameServer: () => GameServer;
  readonly #log: Logger;
  #players: readonly string[] = [];

  constructor({ gameServer, log }: { readonly gameServer: () => GameServer; readonly log: Logger }) {
    this.#gameServer = gameServer;
    this.#log = log;
  }

  /** Compares the received and expected names as sets, and logs the differences. */
  matches(expected: readonly string[]): boolean {
    const wanted = new Set(expected);
    const received = [...this.#received].sort();
    const unexpected = received.filter((name) => !wanted.has(name));
    const missing = [...wanted].filter((name) => !this.has(name));
    for (const request of unexpected) this.#log.error({ request }, "Found a request which was not expected");
    for (const request of missing) this.#log.error({ request }, "Could not find a request which was expected");
    if (unexpected.length === 0 && missing.length === 0) {
      this.#log.info({}, "Received requests match expected list. Test run was successful");
      return true;
    }
    this.#log.error({ expected, received }, "Testing Failed");
    return false;
  }

  has(name: string): boolean {
    return this.#received.has(name);
  }

  /** The server became Ready, through a call or an expired reservation. */
  ready(): void {
    this.#received.add("ready");
  }

  called({ localName }: DescMethod): void {
    const name = BY_CALL[localName];
    if (name !== undefined) this.#received.add(name);
  }

  streamed({ localName }: DescMethod): void {
    if (localName === "health") this.#received.add("health");
  }

  succeeded({ localName }: DescMethod, request: Message | undefined, response: Message | undefined): void {
    const { metadata } = this.#gameServer();
    switch (localName) {
      case "setLabel":
        this.#compare("setlabel", entryValue(request), secondsOf(metadata.creationTimestamp));
        break;
      case "setAnnotation":
        this.#compare("setannotation", entryValue(request), metadata.uid ?? "");
        break;
      case "updateCounter":
        this.#addAll(counterNames(request));
        break;
      case "setPlayerCapacity":
        this.#received.add("setplayercapacity");
        break;
      case "isPlayerConnected":
        this.#compare("isplayerconnected", this.#players.join(","), (request as PlayerID).playerID);
        break;
      case "playerConnect":
        this.#playersAre(request, response, (others, id) => [...others, id]);
        this.#compare("playerconnect", this.#players.join(","), PLAYER);
        break;
      case "playerDisconnect":
        this.#playersAre(request, response, (others) => others);
        this.#compare("playerdisconnect", this.#players.join(","), "");
        break;
    }
  }

  refused({ localName }: DescMethod, request: Message | undefined, error: RpcError): void {
    if (localName === "updateCounter") this.#addAll(namesBefore(error, request));
  }

  #playersAre(
    request: Message | undefined,
    response: Message | undefined,
    change: (others: readonly string[], id: string) => readonly string[],
  ): void {
    const { playerID } = request as PlayerID;
    if ((response as Bool).bool)
      this.#players = change(
        this.#players.filter((id) => id !== playerID),
        playerID,
      );
  }

  #compare(name: string, received: string, expected: string): void {
    if (received === expected) this.#received.add(name);
    else
      this.#log.error(
        {},
        `expected to receive '${expected}' as value for '${name}' request but received '${received}'`,
      );
  }

  #addAll(names: readonly string[]): void {
    for (const name of names) this.#received.add(name);
  }
}

const entryValue = (request: Message | undefined): string => (request as MessageShape<typeof KeyValueSchema>).value;

const secondsOf = (timestamp: string | null | undefined): string =>
  String(Math.floor(Date.parse(timestamp ?? "") / 1000));

const updateOf = (request: Message | undefined): CounterUpdateRequest | undefined =>
  (request as UpdateCounterRequest | undefined)?.counterUpdateRequest;

/** One name per field in the update, in the order that the fields are applied. */
function counterNames(request: Message | undefined): readonly string[] {
  const { capacity, count, countDiff = 0n } = updateOf(request) ?? {};
  return [
    ...(capacity === undefined ? [] : ["setcapacitycounter"]),
    ...(count === undefined ? [] : ["setcountcounter"]),
    ...(countDiff === 0n ? [] : ["updatecounter"]),
  ];
}

/** For a rejected update, the names of the fields before the invalid one. */
function namesBefore({ message }: RpcError, request: Message | undefined): readonly string[] {
  const [, found] = /Found Count: (-?\d+)/.exec(message) ?? [];
  if (found === undefined) return [];
  const { count } = updateOf(request) ?? {};
  const fault = count !== undefined && String(count) === found ? "setcountcounter" : "updatecounter";
  const names = counterNames(request);
  return names.slice(0, names.indexOf(fault));
}
