/** Validates Buffer, Counter and List policies. */
import type { FeatureGates } from "../agones/feature-gates.ts";
import { child, type FieldError, forbidden, invalid, required } from "../meta/field.ts";
import type { BufferPolicy, CapacityPolicy } from "./policy.ts";

/** A buffer with its limits, and the field names for its errors. */
interface Buffered {
  readonly bufferSize: number | string;
  readonly min: number | bigint;
  readonly max: number | bigint;
  readonly minName: string;
  readonly maxName: string;
  /** The error for a minimum below 1 with a percentage buffer. */
  readonly belowOne: (path: string) => FieldError;
}

export function validateBuffer(buffer: BufferPolicy | null | undefined, path: string): readonly FieldError[] {
  if (!buffer) return [required(path, "buffer policy config params are missing")];
  const { minReplicas = 0, maxReplicas, bufferSize = 0 } = buffer;
  return validateBuffered(
    {
      bufferSize,
      min: minReplicas,
      max: maxReplicas,
      minName: "minReplicas",
      maxName: "maxReplicas",
      belowOne: (field) => invalid(field, minReplicas, "must be at least 1 when bufferSize is a percentage"),
    },
    path,
  );
}

/** `kind`: counter or list. */
export function validateCapacity(
  policy: CapacityPolicy | null | undefined,
  kind: "counter" | "list",
  gates: FeatureGates,
  path: string,
): readonly FieldError[] {
  if (!gates.CountsAndLists) return [forbidden(path, "feature CountsAndLists must be enabled")];
  if (!policy) return [required(path, `${kind} policy config params are missing`)];
  const { minCapacity = 0n, maxCapacity, bufferSize } = policy;
  // The leading space matches Agones' message.
  const rule = " when bufferSize in percentage format is used, minCapacity should be more than 0";
  return validateBuffered(
    {
      bufferSize,
      min: minCapacity,
      max: maxCapacity,
      minName: "minCapacity",
      maxName: "maxCapacity",
      belowOne: (field) => invalid(field, bufferSize, rule),
    },
    path,
  );
}

function validateBuffered(policy: Buffered, path: string): readonly FieldError[] {
  const { bufferSize, min, max, minName, maxName, belowOne } = policy;
  const [size, minPath, maxPath] = ["bufferSize", minName, maxName].map((name) => child(path, name)) as [
    string,
    string,
    string,
  ];
  const errors: FieldError[] = [];
  if (min > max) errors.push(invalid(minPath, min, `${minName} should be smaller than ${maxName}`));
  if (typeof bufferSize === "string") {
    if (!isPercentage(bufferSize)) errors.push(invalid(size, bufferSize, "bufferSize should be between 1% and 99%"));
    if (min < 1) errors.push(belowOne(minPath));
    return errors;
  }
  if (bufferSize <= 0) errors.push(invalid(size, bufferSize, "must be at least 1"));
  if (max < bufferSize) {
    errors.push(invalid(maxPath, max, `${maxName} should be bigger than or equal to bufferSize`));
  }
  if (Number(min) !== 0 && min < bufferSize) {
    errors.push(invalid(minPath, min, `${minName} should be bigger than or equal to bufferSize`));
  }
  return errors;
}

/** An integer from 1 to 99 followed by `%`. */
function isPercentage(text: string): boolean {
  const digits = /^(\+?\d+)%$/.exec(text)?.[1];
  return digits !== undefined && Number(digits) >= 1 && Number(digits) <= 99;
}
