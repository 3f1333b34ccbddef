/** Tells the settings that `run` wrote on a fleet from those that the user has added, which `run` must not drop. */
import { createHash } from "node:crypto";
import { SDK_VERSION_ANNOTATION } from "#api/agones/constants.ts";
import { deepEqual, semanticEqual } from "#api/meta/equality.ts";
import { child, key } from "#api/meta/field.ts";
import { isJsonObject, type JsonObject, type JsonValue, stringifyJson } from "#api/meta/json.ts";
import { LAST_APPLIED, lastApplied } from "#operations/apply.ts";
import { REPLACED_FILES_ANNOTATION, RESTARTED_AT_ANNOTATION } from "#rules/fleet/restarts.ts";
import {
  CAUSE_TEMPLATE_ANNOTATION,
  CHANGE_CAUSE_ANNOTATION,
  REQUEST_ANNOTATION,
  type Revision,
} from "#rules/fleet/rollout.ts";
import { RUN_TIME_ANNOTATION } from "./in-place.ts";

/** On a Fleet: a digest of each setting that `run` wrote, for as long as the fleet or one of its revisions has it. */
export const RUN_SETTINGS_ANNOTATION = "stadion.dev/run-settings";

/** The annotations that Stadion's commands write. */
const BOOKKEEPING = new Set([
  RUN_SETTINGS_ANNOTATION,
  LAST_APPLIED,
  SDK_VERSION_ANNOTATION,
  CHANGE_CAUSE_ANNOTATION,
  CAUSE_TEMPLATE_ANNOTATION,
  REQUEST_ANNOTATION,
  RESTARTED_AT_ANNOTATION,
  REPLACED_FILES_ANNOTATION,
  RUN_TIME_ANNOTATION,
]);

const SERVER = "spec.template.spec";
/** What the flags can write. On a fleet without the annotation, `run` may have written any of it. */
const FLAG_FIELDS =
  /\.env\[.*\]\.(name|value)$|\.ports\[default\]\.protocol$|\.reuse\.maxMatches$|\.counters\.players\.|\.launch\.(when|stopTarget|parameters\[.*\]\.(name|default|pattern))$/;
/** `run` gives these a new value only if it is told to. */
const STATED_FIELDS =
  /^spec\.(replicas|minReadySeconds|strategy\.type)$|\.(image|stdin|resources\.limits\.memory)$|\.env\[.*\]\.value$|\.launch\.(when|stopTarget|parameters\[.*\]\.(default|private))$/;

/** A fleet's settings by path, such as `spec.template.spec.ports[default].protocol`. */
type Settings = ReadonlyMap<string, JsonValue>;

function settingsOf(fleet: object): Settings {
  const { metadata, spec } = fleet as { metadata?: JsonObject; spec?: JsonValue };
  const found = new Map<string, JsonValue>();
  const visit = (value: JsonValue | undefined, path: string): void => {
    if (value === undefined || value === null) return;
    if (Array.isArray(value) && value.every((item) => isJsonObject(item) && typeof item.name === "string"))
      for (const item of value) visit(item, key(path, item.name));
    else if (!isJsonObject(value)) found.set(path, value);
    else for (const name of Object.keys(value)) if (!BOOKKEEPING.has(name)) visit(value[name], child(path, name));
  };
  visit(metadata?.labels, "metadata.labels");
  visit(metadata?.annotations, "metadata.annotations");
  visit(spec, "spec");
  return found;
}

const digestOf = ([path, value]: readonly [string, JsonValue]): string =>
  createHash("sha256")
    .update(stringifyJson([path, value]))
    .digest("base64url")
    .slice(0, 8);

export interface RunChange {
  /** The stored fleet, and its revisions. */
  readonly before: JsonObject | undefined;
  readonly revisions: readonly Revision[];
  /** What `run` applies, and the fleet that this gives. */
  readonly manifest: object;
  readonly after: JsonObject;
  /** The command line has `--protocol`, whose default must not replace an edit. */
  readonly statesProtocol: boolean;
}

export interface RunSettings {
  /** The paths of the user's settings that the change would remove or reset. */
  readonly dropped: readonly string[];
  /** The next value of the annotation. */
  readonly record: string;
}

export function decideRunSettings({ before = {}, revisions, manifest, after, statesProtocol }: RunChange): RunSettings {
  const [old, next, stated] = [settingsOf(before), settingsOf(after), settingsOf(manifest)];
  const { annotations } = (before.metadata ?? {}) as { annotations?: Record<string, string> };
  const recorded = annotations?.[RUN_SETTINGS_ANNOTATION]?.split(" ");
  const digests = new Set(recorded);
  const mayBeOwn = (setting: [string, JsonValue]): boolean =>
    recorded ? digests.has(digestOf(setting)) : FLAG_FIELDS.test(setting[0]);
  // Without a record, the last manifest still tells a patch from what `run` wrote, unless an undo or `apply` came since.
  const last = !recorded && annotations?.[CHANGE_CAUSE_ANNOTATION]?.startsWith("stadion run ") && lastApplied(before);
  const applied = last ? settingsOf(last) : undefined;
  const isOwn = (setting: [string, JsonValue]): boolean =>
    mayBeOwn(setting) && (!applied || deepEqual(applied.get(setting[0]), setting[1]));
  const isStated = (path: string): boolean =>
    stated.has(path) && (STATED_FIELDS.test(path) || (statesProtocol && path === `${SERVER}.ports[default].protocol`));
  const isKept = ([path, value]: [string, JsonValue]): boolean => {
    const name = path.slice(path.lastIndexOf(".") + 1);
    const isUnused = path.startsWith("spec.strategy.rollingUpdate.") && next.get("spec.strategy.type") === "Recreate";
    return isUnused || semanticEqual({ [name]: value }, { [name]: next.get(path) });
  };
  const dropped = [...old].filter((each) => !isKept(each) && !isOwn(each) && !isStated(each[0])).map(([path]) => path);

  const earlier = revisions.flatMap(({ template }) => [...settingsOf({ spec: { template } })]);
  const written = [
    ...[...next].filter(([path, value]) => stated.has(path) || !deepEqual(value, old.get(path))),
    ...[...old].filter(isOwn),
    ...earlier.filter(([path, value]) => mayBeOwn([path, value]) && !deepEqual(value, old.get(path))),
  ];
  // An item's name adds nothing to the paths of its other fields.
  const isRedundant = (path: string): boolean =>
    path.endsWith("].name") && dropped.some((other) => other !== path && other.startsWith(path.slice(0, -4)));
  return {
    dropped: dropped.filter((path) => !isRedundant(path)),
    record: [...new Set(written.filter(([path]) => path.startsWith(SERVER)).map(digestOf))].toSorted().join(" "),
  };
}
