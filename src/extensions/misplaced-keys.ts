/** Warns of Stadion's annotations in a block where nothing reads them. A Fleet has three `metadata` blocks, which are easy to confuse. */
import { child, key } from "#api/meta/field.ts";
import { type JsonObject, valueAt } from "#api/meta/json.ts";

/** The objects whose metadata a manifest can have. A set without a fleet reads the safeguards as a Fleet does. */
type Block = "Fleet" | "GameServerSet" | "GameServer" | "Pod";

const OWNERS: readonly Block[] = ["Fleet", "GameServerSet"];

/** Every key that a user can set on these objects, and where it is read. All are annotations. */
export const USER_KEYS: Readonly<Record<string, readonly Block[]>> = {
  "stadion.dev/safeguards": OWNERS,
  "stadion.dev/move-idle-servers": OWNERS,
  "stadion.dev/cordon-grace-seconds": OWNERS,
  "stadion.dev/always-wait-for-exit": ["Fleet"],
  "stadion.dev/rollout-request": ["Fleet"],
  "stadion.dev/local-folder": ["Fleet"],
  "stadion.dev/local-copy": ["Fleet"],
  "stadion.dev/local-follows": ["Fleet"],
  "stadion.dev/sdk-server": ["GameServer"],
  "stadion.dev/merge-allocations": ["GameServer"],
  "stadion.dev/last-run": ["GameServer"],
  "stadion.dev/replace": ["GameServer"],
  "stadion.dev/enforce-memory-limit": ["Pod"],
  "stadion.dev/default-sdk-ports": ["Pod"],
};

const TEMPLATES = { GameServer: "spec.template", Pod: "spec.template.spec.template" };

/** The path of each block in a manifest of each kind. */
const PATHS: Readonly<Record<string, Partial<Record<Block, string>>>> = {
  Fleet: { Fleet: "", ...TEMPLATES },
  GameServerSet: { GameServerSet: "", ...TEMPLATES },
  GameServer: { GameServer: "", Pod: "spec.template" },
};

export function misplacedKeyWarnings(kind: string, object: JsonObject): string[] {
  const paths = PATHS[kind] ?? {};
  const places = Object.values(paths).flatMap((path) =>
    ["metadata.annotations", "metadata.labels"].map((field) => child(path, field)),
  );
  return Object.entries(USER_KEYS).flatMap(([name, blocks]) => {
    const [right] = blocks.flatMap((block) => paths[block] ?? []).map((path) => child(path, "metadata.annotations"));
    const has = (place: string): boolean => valueAt(object, ...place.split("."), name) !== undefined;
    const where = right ?? `a ${blocks[0]}'s metadata.annotations`;
    return places
      .filter((place) => place !== right && has(place))
      .map((place) => `${key(place, name)}: has no effect here; put it in ${where}`);
  });
}
