/** Loads and watches the GameServer file of local mode. */

import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { resolve } from "node:path";
import { create, toBinary } from "@bufbuild/protobuf";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { checkJsonLimits, InputLimitError, MAX_CONFIG_BYTES, MAX_OBJECT_VALUES } from "#api/meta/input-limits.ts";
import { isJsonObject, type JsonValue, parseJson } from "#api/meta/json.ts";
import { GameServerSchema } from "#proto/gen/agones/dev/sdk/sdk_pb.ts";
import type { Clock } from "#runtime/clock.ts";
import { decodeText, EncodingError, readBytes } from "#runtime/text-file.ts";
import { toSdkGameServer } from "../sdk-message.ts";
import { findTypeError, unknownFields } from "./manifest-errors.ts";

/** The file is unreadable or is not a valid GameServer. */
export class GameServerFileError extends Error {
  override readonly name = "GameServerFileError";
  readonly code = "GameServerFile";
}

/** For counters and lists that do not specify a capacity. */
const DEFAULT_CAPACITY = 1000n;

/** The polling interval. */
const POLL_MS = 200;

export interface FileContent {
  readonly gameServer: GameServer;
  /** One warning for each ignored field, such as a misspelled one. */
  readonly warnings: readonly string[];
}

/** Callbacks for a watched file. */
export interface FileListener {
  /** The file changed since it was last read. */
  readonly changed: () => Promise<void>;
  /** The file was removed. Called once per removal. */
  readonly gone: () => void;
}

export class GameServerFile {
  /** Absolute. */
  readonly path: string;
  readonly #gates: FeatureGates;
  readonly #clock: Clock;
  #seen: string | undefined;

  constructor(path: string, { gates, clock }: { readonly gates: FeatureGates; readonly clock: Clock }) {
    this.path = resolve(path);
    this.#gates = gates;
    this.#clock = clock;
  }

  /** The file's first document, YAML or JSON, without any defaults. Rejects with `GameServerFileError`. */
  async read(): Promise<FileContent> {
    this.#seen = await this.#look();
    try {
      const document = await documentOf(decodeText(await readBytes(createReadStream(this.path), MAX_CONFIG_BYTES)));
      return { gameServer: gameServerOf(document, this.#gates), warnings: unknownFields(document) };
    } catch (cause) {
      throw new GameServerFileError(describeFailure(this.path, cause as Error), { cause });
    }
  }

  /**
   * Reports changes and removals once the file is stable, until the signal aborts. Detects in-place writes,
   * replacements and symlink swaps.
   */
  async follow({ changed, gone }: FileListener, signal: AbortSignal): Promise<void> {
    let before = this.#seen;
    let isAway = false;
    while (!signal.aborted) {
      await this.#clock.sleep(POLL_MS, signal).catch(() => {});
      const now = await this.#look();
      // Editors may write in several steps or briefly remove the file.
      if (now === before && !signal.aborted) {
        if (now === undefined && !isAway) gone();
        isAway = now === undefined;
        if (now !== undefined && now !== this.#seen) {
          this.#seen = now;
          await changed();
        }
      }
      before = now;
    }
  }

  /** Returns a fingerprint for change detection. */
  async #look(): Promise<string | undefined> {
    try {
      const { dev, ino, size, mtimeMs } = await stat(this.path);
      return [dev, ino, size, mtimeMs].join(" ");
    } catch {
      return undefined;
    }
  }
}

function describeFailure(path: string, error: NodeJS.ErrnoException): string {
  if (error.code === "ENOENT") return `Could not find file: ${path}`;
  if (error.syscall) return `Could not read file: ${path}: ${error.message}`;
  return `${path}${error instanceof InputLimitError || error instanceof EncodingError ? "" : ":"} ${error.message}`;
}

async function documentOf(content: string): Promise<JsonValue> {
  try {
    checkJsonLimits(content, MAX_OBJECT_VALUES);
    return parseJson(content);
  } catch {
    const { yamlDocuments } = await import("#runtime/yaml/documents.ts");
    const [first = null] = yamlDocuments(content, { version: "1.1", maxValues: MAX_OBJECT_VALUES });
    return first;
  }
}

function gameServerOf(document: JsonValue, gates: FeatureGates): GameServer {
  if (!isJsonObject(document)) throw new TypeError("a GameServer must be an object");
  const { kind = "GameServer", metadata = {}, spec = {}, status = {} } = document;
  if (kind !== "GameServer") throw new TypeError(`the file contains a ${String(kind)}, not a GameServer`);
  if (!isJsonObject(metadata) || !isJsonObject(spec) || !isJsonObject(status ?? {}))
    throw new TypeError("metadata, spec and status must be objects");
  const fault = findTypeError(document);
  if (fault !== undefined) throw new TypeError(fault);
  const read = GAMESERVERS.decode({ ...document, kind, metadata, spec, status: status ?? {} });
  const gameServer = { ...read, status: { ...countsOfSpec(read, gates), ...read.status } };
  // Check that it can be encoded for the game.
  toBinary(GameServerSchema, create(GameServerSchema, toSdkGameServer(gameServer, gates)));
  return gameServer;
}

/** Initializes counters, lists and players from the spec as a cluster would, so that an ordinary manifest works. */
function countsOfSpec({ spec }: GameServer, gates: FeatureGates): NonNullable<GameServer["status"]> {
  const { counters, lists, players } = spec;
  const begun = <T>(given: Readonly<Record<string, T>>, first: T) =>
    Object.fromEntries(Object.entries(given).map(([name, each]) => [name, { ...first, ...each }]));
  return {
    ...(gates.CountsAndLists && counters && { counters: begun(counters, { count: 0n, capacity: DEFAULT_CAPACITY }) }),
    ...(gates.CountsAndLists && lists && { lists: begun(lists, { capacity: DEFAULT_CAPACITY, values: [] }) }),
    ...(gates.PlayerTracking &&
      players && { players: { count: 0n, capacity: players.initialCapacity ?? 0n, ids: [] } }),
  };
}
