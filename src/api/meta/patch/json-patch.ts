/** JSON Patch (RFC 6902) over immutable values: what a patch does not touch is shared with the document before. */
import { deepEqual } from "../equality.ts";
import { checkValueLimits, MAX_DEPTH, MAX_OBJECT_VALUES, tooDeep } from "../input-limits.ts";
import { isJsonObject, type JsonArray, type JsonObject, type JsonValue } from "../json.ts";

/** One operation of a JSON Patch (RFC 6902). */
export type JsonPatchOperation =
  | { readonly op: "add" | "replace" | "test"; readonly path: string; readonly value: JsonValue }
  | { readonly op: "remove"; readonly path: string }
  | { readonly op: "move" | "copy"; readonly from: string; readonly path: string };

export type JsonPatchErrorCode =
  /** Not a list of well-formed operations. */
  | "InvalidPatch"
  /** More than `JSON_PATCH_MAX_OPERATIONS`. */
  | "TooManyOperations"
  /** The path or its parent does not exist. */
  | "PathNotFound"
  /** A `test` operation found a different value. */
  | "TestFailed"
  /** `copy` operations exceed the size limit. */
  | "CopyTooLarge";

/** A patch that is malformed or does not apply. Nothing of it took effect. */
export class JsonPatchError extends Error {
  override readonly name = "JsonPatchError";
  readonly code: JsonPatchErrorCode;
  /** Position of the failing operation in the patch; −1 when the patch as a whole is at fault. */
  readonly index: number;
  /** Pointer that the failing operation named; empty when it named none. */
  readonly path: string;

  constructor(code: JsonPatchErrorCode, message: string, index: number, path: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    this.index = index;
    this.path = path;
  }
}

/** Kubernetes' limit on operations per patch. */
export const JSON_PATCH_MAX_OPERATIONS = 10_000;
/** How much the `copy` operations of one patch may add, in characters of JSON, roughly. */
export const COPY_LIMIT = 3 * 1024 * 1024;

const withValue = new Set(["add", "replace", "test"]);
const withSource = new Set(["move", "copy"]);

/** Checks the shape of a patch that came over the wire. Throws `JsonPatchError` (`InvalidPatch`, `TooManyOperations`). */
export function parseJsonPatch(value: JsonValue): JsonPatchOperation[] {
  if (!Array.isArray(value)) throw new JsonPatchError("InvalidPatch", "a JSON patch must be an array", -1, "");
  if (value.length > JSON_PATCH_MAX_OPERATIONS)
    throw new JsonPatchError(
      "TooManyOperations",
      `The allowed maximum operations in a JSON patch is ${JSON_PATCH_MAX_OPERATIONS}, got ${value.length}`,
      -1,
      "",
    );
  return value.map(parseOperation);
}

function parseOperation(value: JsonValue, index: number): JsonPatchOperation {
  const refuse = (why: string, path = ""): never => {
    throw new JsonPatchError("InvalidPatch", `operation ${index}: ${why}`, index, path);
  };
  if (!isJsonObject(value)) return refuse("must be an object");
  const { op, path, from } = value;
  if (typeof path !== "string" || !parsePointer(path)) return refuse("path must be a JSON pointer");
  if (op === "remove") return { op, path };
  if (typeof op === "string" && withValue.has(op)) {
    if (value.value === undefined) return refuse(`${op} needs a value`, path);
    return { op: op as "add", path, value: value.value };
  }
  if (typeof op === "string" && withSource.has(op)) {
    if (typeof from !== "string" || !parsePointer(from)) return refuse("from must be a JSON pointer", path);
    return { op: op as "move", from, path };
  }
  return refuse(`unknown op ${JSON.stringify(op)}`, path);
}

/**
 * The document after all operations, in order. Throws `JsonPatchError` when one does not apply, and
 * `InputLimitError` when one reaches or copies a value beyond the input limits.
 * Unlike the document, the patch is trusted to be well-formed (`parseJsonPatch`), except for its pointers.
 */
export function applyJsonPatch(document: JsonValue, operations: readonly JsonPatchOperation[]): JsonValue {
  let copyBudget = COPY_LIMIT;
  const drafts: Drafts = new Set();
  return operations.reduce((result, operation, index) => {
    const fail: Fail = (code, why) => {
      throw new JsonPatchError(code, `${operation.op} ${operation.path}: ${why}`, index, operation.path);
    };
    if (operation.op === "copy") {
      const source = read(result, tokensOf(operation.from, fail), fail);
      checkValueLimits(source, MAX_OBJECT_VALUES);
      copyBudget -= sizeUpTo(copyBudget, source);
      if (copyBudget < 0) fail("CopyTooLarge", `copy operations exceed the size limit of ${COPY_LIMIT} bytes`);
      finish(source, drafts);
    }
    return applyOperation(result, operation, { fail, drafts });
  }, document);
}

type Fail = (code: JsonPatchErrorCode, why: string) => never;

/**
 * The containers that this patch has created and that have one parent. Later operations change them in place, because
 * copying a container for every operation would take quadratic time.
 */
type Drafts = Set<Container>;

interface Step {
  readonly fail: Fail;
  readonly drafts: Drafts;
}

/** Protects a value that gets a second parent from changes in place. */
function finish(value: JsonValue | undefined, drafts: Drafts): void {
  if (isContainer(value) && drafts.delete(value)) for (const member of Object.values(value)) finish(member, drafts);
}

function applyOperation(document: JsonValue, operation: JsonPatchOperation, step: Step): JsonValue {
  const { fail } = step;
  const tokens = tokensOf(operation.path, fail);
  switch (operation.op) {
    case "add":
      return insert(document, tokens, operation.value, step);
    case "replace":
      return replace(document, tokens, operation.value, step);
    case "remove":
      return remove(document, tokens, step);
    case "test":
      if (!deepEqual(read(document, tokens, fail), operation.value)) fail("TestFailed", "value does not match");
      return document;
    case "copy":
      return insert(document, tokens, read(document, tokensOf(operation.from, fail), fail), step);
    case "move": {
      const source = tokensOf(operation.from, fail);
      const value = read(document, source, fail);
      if (operation.from === operation.path) return document;
      if (source.length < tokens.length && source.every((token, depth) => token === tokens[depth]))
        fail("InvalidPatch", `${operation.from} cannot move into itself`);
      return insert(remove(document, source, step), tokens, value, step);
    }
  }
}

function tokensOf(pointer: string, fail: Fail): readonly string[] {
  return parsePointer(pointer) ?? fail("InvalidPatch", `${JSON.stringify(pointer)} is not a JSON pointer`);
}

type Container = JsonArray | JsonObject;
type Change = (container: Container, token: string) => Container;

const isContainer = (value: JsonValue | undefined): value is Container => typeof value === "object" && value !== null;

function read(document: JsonValue, tokens: readonly string[], fail: Fail): JsonValue {
  return tokens.reduce((node, token) => memberOf(node, token, fail), document);
}

function memberOf(node: JsonValue, token: string, fail: Fail): JsonValue {
  const member = Array.isArray(node)
    ? node[positionOf(token, node.length - 1, fail)]
    : isJsonObject(node) && Object.hasOwn(node, token)
      ? node[token]
      : undefined;
  return member ?? (member === null ? null : fail("PathNotFound", `no value at ${JSON.stringify(token)}`));
}

/** An array index (RFC 6901: digits without leading zeros), no greater than `last`. */
function positionOf(token: string, last: number, fail: Fail): number {
  if (!/^(0|[1-9]\d*)$/.test(token)) return fail("PathNotFound", `${JSON.stringify(token)} is not an array index`);
  const position = Number(token);
  return position <= last ? position : fail("PathNotFound", `index ${token} is out of bounds`);
}

/** Lets `change` make the new innermost container, and updates the containers on the way to it. */
function edit(node: JsonValue, tokens: readonly string[], step: Step, change: Change, depth = 0): JsonValue {
  if (depth === MAX_DEPTH) throw tooDeep();
  const token = tokens[depth] as string;
  if (!isContainer(node))
    return step.fail("PathNotFound", `parent of ${JSON.stringify(token)} is not an object or array`);
  if (depth === tokens.length - 1) return change(node, token);
  const before = memberOf(node, token, step.fail);
  const after = edit(before, tokens, step, change, depth + 1);
  return after === before ? node : withMember(node, token, after, step);
}

type Draft = JsonValue[] | Record<string, JsonValue | undefined>;

function draftOf(container: Container, { drafts }: Step): Draft {
  if (drafts.has(container)) return container as Draft;
  const draft = isArray(container) ? [...container] : { ...container };
  drafts.add(draft);
  return draft;
}

function withMember(container: Container, token: string, value: JsonValue, step: Step): Container {
  const draft = draftOf(container, step);
  if (Array.isArray(draft)) draft[Number(token)] = value;
  // Unlike assignment, this makes a plain member even of `__proto__`.
  else Object.defineProperty(draft, token, { value, writable: true, enumerable: true, configurable: true });
  return draft;
}

const isArray = (container: Container): container is JsonArray => Array.isArray(container);

function insert(document: JsonValue, tokens: readonly string[], value: JsonValue, step: Step): JsonValue {
  if (tokens.length === 0) return value;
  return edit(document, tokens, step, (container, token) => {
    if (!isArray(container)) return withMember(container, token, value, step);
    const position = token === "-" ? container.length : positionOf(token, container.length, step.fail);
    const draft = draftOf(container, step) as JsonValue[];
    draft.splice(position, 0, value);
    return draft;
  });
}

/** RFC 6902 requires the target to exist. Kubernetes also accepts a missing object member, and clients rely on that. */
function replace(document: JsonValue, tokens: readonly string[], value: JsonValue, step: Step): JsonValue {
  if (tokens.length === 0) return value;
  return edit(document, tokens, step, (container, token) => {
    const absent = !isArray(container) && !Object.hasOwn(container, token);
    const isSame = !absent && memberOf(container, token, step.fail) === value;
    return isSame ? container : withMember(container, token, value, step);
  });
}

function remove(document: JsonValue, tokens: readonly string[], step: Step): JsonValue {
  if (tokens.length === 0) return step.fail("InvalidPatch", "the whole document cannot be removed");
  return edit(document, tokens, step, (container, token) => {
    memberOf(container, token, step.fail);
    const draft = draftOf(container, step);
    if (Array.isArray(draft)) draft.splice(Number(token), 1);
    else delete draft[token];
    return draft;
  });
}

/**
 * The approximate JSON length of a value. Counting stops at `limit`, which bounds the cost for heavily shared values.
 */
function sizeUpTo(limit: number, value: JsonValue | undefined): number {
  if (!isContainer(value)) return typeof value === "string" ? value.length + 2 : 8;
  let size = 2;
  for (const [name, member] of Object.entries(value)) {
    size += name.length + 4 + sizeUpTo(limit - size, member);
    if (size > limit) break;
  }
  return size;
}

/** A pointer's unescaped reference tokens, or `undefined` if it is invalid. */
export function parsePointer(pointer: string): readonly string[] | undefined {
  if (pointer === "") return [];
  if (!pointer.startsWith("/") || /~(?![01])/.test(pointer)) return undefined;
  const tokens = pointer.slice(1).split("/");
  return pointer.includes("~") ? tokens.map((token) => token.replaceAll("~1", "/").replaceAll("~0", "~")) : tokens;
}
