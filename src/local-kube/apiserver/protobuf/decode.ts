/**
 * Decodes protobuf request bodies, the only format sent by client-go's typed clients and some kubectl commands. The
 * envelope is `k8s\0` followed by a message that names the kind. The payload is decoded to Kubernetes JSON using
 * generated tables.
 */
import { InputLimitError, MAX_OBJECT_VALUES, tooDeep, ValueBudget } from "#api/meta/input-limits.ts";
import type { JsonObject, JsonValue } from "#api/meta/json.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { type Field, messageNamed, messageOfKind } from "./tables.ts";
import { forEachField, malformed, ProtobufError, readBytes, readScalar, readScalars, type WireField } from "./wire.ts";
import { readWrapper } from "./wrappers.ts";

const MAGIC = [0x6b, 0x38, 0x73, 0x00];
const MEDIA_TYPE = "application/vnd.kubernetes.protobuf";
/** Deeper messages are refused; the deepest real ones are schemas in CRDs. */
export const MAX_DEPTH = 100;

/** A position in the body: its depth, and the budget that the whole body shares. */
interface Level {
  readonly depth: number;
  readonly budget: ValueBudget;
}

const below = ({ depth, budget }: Level): Level => ({ depth: depth + 1, budget });

/**
 * The object in a protobuf body, with `apiVersion` and `kind`. Fields that the tables do not know are skipped. Zero values
 * are left out where Kubernetes' JSON leaves them out; 64-bit integers are exact.
 * Throws `ProtobufError` for a kind that is not known and for bytes that are malformed, and `InputLimitError`
 * beyond a limit.
 */
export function decodeProtobuf(bytes: Uint8Array, maxValues = MAX_OBJECT_VALUES): JsonObject {
  try {
    const level = { depth: 0, budget: new ValueBudget(maxValues) };
    const { apiVersion, kind, raw } = readEnvelope(bytes, level);
    const name = messageOfKind(apiVersion, kind);
    if (name === undefined)
      throw new ProtobufError("UnknownKind", `no kind "${kind}" is registered for version "${apiVersion}" in protobuf`);
    return { apiVersion, kind, ...readMessage(raw, name, level) };
  } catch (error) {
    if (error instanceof ProtobufError || error instanceof InputLimitError) throw error;
    throw malformed(messageOf(error), error);
  }
}

function readEnvelope(bytes: Uint8Array, level: Level): { apiVersion: string; kind: string; raw: Uint8Array } {
  if (MAGIC.some((byte, position) => bytes[position] !== byte)) throw malformed("missing k8s\\0 prefix");
  let typeMeta: JsonObject = {};
  let raw = new Uint8Array();
  const form = { encoding: "", mediaType: "" };
  forEachField(bytes.subarray(MAGIC.length), (field) => {
    if (field.number === 1) typeMeta = readMessage(readBytes(field), "runtime.TypeMeta", level);
    else if (field.number === 2) raw = new Uint8Array(readBytes(field));
    else if (field.number === 3) form.encoding = String(readScalar(field, "string"));
    else if (field.number === 4) form.mediaType = String(readScalar(field, "string"));
    else return false;
    return true;
  });
  if (form.encoding !== "" || (form.mediaType !== "" && form.mediaType !== MEDIA_TYPE))
    throw malformed(`content is ${form.encoding} ${form.mediaType}, not plain protobuf`);
  return { apiVersion: String(typeMeta.apiVersion ?? ""), kind: String(typeMeta.kind ?? ""), raw };
}

/** The fields decoded so far: values, and lists and maps under construction. */
type Members = Map<string, JsonValue | JsonValue[] | Map<string, JsonValue>>;

function readMessage(bytes: Uint8Array, name: string, level: Level): JsonObject {
  const members: Members = new Map();
  gather(bytes, name, level, members);
  // `fromEntries` creates own properties for all names, including `__proto__`.
  return Object.fromEntries(
    Array.from(members, ([key, value]) => [key, value instanceof Map ? Object.fromEntries(value) : value]),
  );
}

/** Reads a message's known fields in order. For a non-repeated field, the last value wins. */
function gather(bytes: Uint8Array, name: string, level: Level, members: Members): void {
  if (level.depth > MAX_DEPTH) throw tooDeep(MAX_DEPTH);
  const fields = messageNamed(name);
  forEachField(bytes, (wire) => {
    level.budget.spend();
    const field = fields.get(wire.number);
    if (field) readField(wire, field, level, members);
    return field !== undefined;
  });
}

function readField(wire: WireField, field: Field, level: Level, members: Members): void {
  const { name, container } = field;
  if (field.inline) {
    gather(readBytes(wire), field.message, below(level), members);
  } else if (container === "list") {
    const items = members.get(name);
    const more = readItems(wire, field, level);
    if (Array.isArray(items)) for (const item of more) items.push(item);
    else members.set(name, [...more]);
  } else if (container === "map") {
    const entries = members.get(name);
    const [key, value] = readEntry(readBytes(wire), field, level);
    if (entries instanceof Map) entries.set(key, value);
    else members.set(name, new Map([[key, value]]));
  } else {
    const value = readValue(wire, field, level);
    if (field.omitZero && isZero(value)) members.delete(name);
    else members.set(name, value);
  }
}

const isZero = (value: JsonValue): boolean => value === "" || value === 0 || value === false || value === null;

function readItems(wire: WireField, field: Field, level: Level): readonly JsonValue[] {
  return field.scalar ? readScalars(wire, field.scalar, level.budget) : [readValue(wire, field, level)];
}

function readValue(wire: WireField, field: Field, level: Level): JsonValue {
  if (field.scalar) return readScalar(wire, field.scalar);
  return messageValue(readBytes(wire), field, level);
}

/** The value of an embedded message. */
function messageValue(bytes: Uint8Array, { wrapper, message, union }: Field, level: Level): JsonValue {
  if (wrapper) return readWrapper(bytes, wrapper, level.budget);
  const value = readMessage(bytes, message, below(level));
  if (!union) return value;
  // In a union with a boolean, the boolean is always sent, and is the value only if nothing else is set.
  const [member = false] = Object.values(value).sort(
    (a, b) => Number(typeof a === "boolean") - Number(typeof b === "boolean"),
  );
  return member;
}

/** An entry of a map: key and value as fields 1 and 2; a value left out is the zero of its type. */
function readEntry(bytes: Uint8Array, field: Field, level: Level): [string, JsonValue] {
  let key = "";
  let value: JsonValue | undefined;
  forEachField(bytes, (wire) => {
    if (wire.number === 2 && value !== undefined) level.budget.spend();
    if (wire.number === 1) key = String(readScalar(wire, "string"));
    else if (wire.number === 2) value = readValue(wire, field, level);
    else return false;
    return true;
  });
  return [key, value ?? (field.scalar ? "" : messageValue(new Uint8Array(), field, level))];
}
