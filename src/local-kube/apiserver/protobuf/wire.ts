/** Reads protobuf fields and scalars with the library's reader. Contains nothing specific to Kubernetes. */
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import type { ValueBudget } from "#api/meta/input-limits.ts";
import { exactInteger, type JsonValue } from "#api/meta/json.ts";
import type { Scalar } from "./tables.ts";

/** A field whose value has not been read yet. */
export interface WireField {
  readonly number: number;
  readonly wireType: WireType;
  readonly reader: BinaryReader;
}

/** Calls `read` for each field of a message, and skips the field if it returns false. */
export function forEachField(message: Uint8Array, read: (field: WireField) => boolean): void {
  const reader = new BinaryReader(message);
  while (reader.pos < reader.len) {
    const [number, wireType] = reader.tag();
    if (!read({ number, wireType, reader })) reader.skip(wireType, number);
  }
}

/** The bytes of an embedded message, a string or raw bytes. */
export function readBytes({ number, wireType, reader }: WireField): Uint8Array {
  if (wireType !== WireType.LengthDelimited) throw wrongWireType(number, wireType);
  return reader.bytes();
}

const wireTypeOf: Readonly<Record<Scalar, WireType>> = {
  string: WireType.LengthDelimited,
  bytes: WireType.LengthDelimited,
  bool: WireType.Varint,
  int32: WireType.Varint,
  int64: WireType.Varint,
  double: WireType.Bit64,
};

export function readScalar({ number, wireType, reader }: WireField, type: Scalar): JsonValue {
  if (wireType !== wireTypeOf[type]) throw wrongWireType(number, wireType);
  return readValue(reader, type);
}

/** One item of a repeated scalar, or several in packed form. */
export function readScalars(field: WireField, type: Scalar, budget: ValueBudget): readonly JsonValue[] {
  const isPacked = field.wireType === WireType.LengthDelimited && wireTypeOf[type] !== WireType.LengthDelimited;
  if (!isPacked) return [readScalar(field, type)];
  const reader = new BinaryReader(field.reader.bytes());
  const values: JsonValue[] = [];
  for (; reader.pos < reader.len; budget.spend()) values.push(readValue(reader, type));
  return values;
}

function readValue(reader: BinaryReader, type: Scalar): JsonValue {
  switch (type) {
    case "string":
      return reader.string();
    case "bytes":
      return Buffer.from(reader.bytes()).toString("base64");
    case "bool":
      return reader.bool();
    case "int32":
      return reader.int32();
    case "int64":
      return exactInteger(BigInt(reader.int64()));
    case "double": {
      const value = reader.double();
      if (!Number.isFinite(value)) throw malformed("a number is not finite");
      return value;
    }
  }
}

function wrongWireType(number: number, wireType: WireType): Error {
  return malformed(`field ${number} has wire type ${wireType}`);
}

/** A protobuf body cannot be decoded. The message is sent to the client and states only the problem. */
export class ProtobufError extends Error {
  override readonly name = "ProtobufError";
  readonly code: "Malformed" | "UnknownKind";

  constructor(code: ProtobufError["code"], message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

export const malformed = (why: string, cause?: unknown): ProtobufError =>
  new ProtobufError("Malformed", `malformed protobuf: ${why}`, { cause });
