/** Resource quantities (apimachinery `api/resource`): `1500m`, `0.5`, `64Mi`, `1e3`. Exact; never a floating-point number. */

import { attempt } from "./attempt.ts";

/** How a quantity is written: with `Ki`, `Mi` …; with `m`, `k`, `M` …; or with an exponent. */
type QuantityFormat = "BinarySI" | "DecimalSI" | "DecimalExponent";

export interface Quantity {
  /** In units of 10^−9, the smallest step there is. */
  readonly nano: bigint;
  readonly format: QuantityFormat;
  /** The original text, if Kubernetes treats it as canonical: `1.500`, `1e0`, `+7`. */
  readonly text?: string;
}

/** An invalid quantity. The message matches Kubernetes'. */
export class QuantityError extends Error {
  override readonly name = "QuantityError";
  readonly code = "InvalidQuantity";
}

const NOT_A_QUANTITY = "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'";
const BAD_NUMBER = "unable to parse numeric part of quantity";
const BAD_SUFFIX = "unable to parse quantity's suffix";

const NANO = 1_000_000_000n;
const MAX_BINARY = (2n ** 63n - 1n) * NANO;
/** Longer numbers and larger exponents mean nothing, and would cost time to compute. */
const MAX_DIGITS = 400;

const decimalSuffixes = ["n", "u", "m", "", "k", "M", "G", "T", "P", "E"];
const binarySuffixes = ["", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"];

/**
 * Parses a quantity from a string or JSON number, rounding away from zero to 10^−9. As in Kubernetes, a bare sign or
 * suffix is zero, except for a very large suffix such as `Ei`. Throws `QuantityError`.
 */
export function parseQuantity(value: string | number | bigint): Quantity {
  const text = String(value);
  const parts = notation.exec(text);
  if (text === "" || !parts) throw new QuantityError(NOT_A_QUANTITY);
  const [, sign = "", integer = "", fraction = "", suffix = ""] = parts;
  const whole = integer.replace(/^0+/, "");
  if (whole === "" && text.length === sign.length + integer.length) return { nano: 0n, format: "DecimalSI" };
  const { base, exponent, format } = readSuffix(suffix);
  if (whole.length + fraction.length > MAX_DIGITS) throw new QuantityError(BAD_NUMBER);
  const scaled: Scaled = { digits: (whole || "0") + fraction, places: fraction.length, base, exponent };
  if (!isCountedAtOnce(scaled) && integer + fraction === "") throw new QuantityError(BAD_NUMBER);

  const magnitude = nanoOf(scaled);
  return {
    nano: (sign === "-" ? -1n : 1n) * (base === 2n && magnitude > MAX_BINARY ? MAX_BINARY : magnitude),
    // A binary fraction of one is written in decimal, as Kubernetes does.
    format: format === "BinarySI" && magnitude > 0n && magnitude < NANO ? "DecimalSI" : format,
    ...(isTakenForCanonical(scaled) && { text }),
  };
}

/** Sign, digits, fraction and suffix do not overlap, so long invalid input fails quickly. */
const notation = /^([+-]?)(\d*)(?:\.(\d*))?((?:[eEinumkKMGTP]+[-+]?|[-+])\d*)?$/;

/** A number as it is written: its digits, those after the point, and the power of the suffix. */
interface Scaled {
  readonly digits: string;
  readonly places: number;
  readonly base: bigint;
  readonly exponent: number;
}

function nanoOf({ digits, places, base, exponent }: Scaled): bigint {
  const factor = base ** BigInt(Math.abs(exponent));
  const numerator = BigInt(digits) * NANO * (exponent >= 0 ? factor : 1n);
  return divideUp(numerator, 10n ** BigInt(places) * (exponent >= 0 ? 1n : factor));
}

/**
 * Kubernetes parses short numbers as int64 and others as arbitrary-precision decimals, with slightly different
 * behavior.
 */
function isCountedAtOnce({ digits, places, base, exponent }: Scaled): boolean {
  if (base === 10n) return digits.length <= 18 && exponent - places >= -9;
  return places === 0 && digits.length + Math.trunc((exponent * 3) / 10) <= 14;
}

/**
 * Kubernetes keeps a short number's text if it has no leading zero, no three trailing zeros and an exponent divisible
 * by three; or, in binary, if it is not a multiple of eight.
 */
function isTakenForCanonical(scaled: Scaled): boolean {
  const { digits, places, base, exponent } = scaled;
  if (!isCountedAtOnce(scaled)) return false;
  if (base === 2n) return BigInt(digits) % 8n !== 0n;
  return (exponent - places) % 3 === 0 && !digits.endsWith("000") && !digits.startsWith("0");
}

function readSuffix(suffix: string): { base: bigint; exponent: number; format: QuantityFormat } {
  const decimal = decimalSuffixes.indexOf(suffix);
  if (decimal >= 0) return { base: 10n, exponent: 3 * decimal - 9, format: "DecimalSI" };
  const binary = binarySuffixes.indexOf(suffix);
  if (binary > 0) return { base: 2n, exponent: 10 * binary, format: "BinarySI" };
  const exponent = /^[eE]([-+]?\d+)$/.exec(suffix)?.[1];
  if (exponent === undefined || Math.abs(Number(exponent)) > MAX_DIGITS) throw new QuantityError(BAD_SUFFIX);
  return { base: 10n, exponent: Number(exponent), format: "DecimalExponent" };
}

/** Rounds away from zero, so that a tiny request does not become zero. The divisor is positive. */
function divideUp(value: bigint, divisor: bigint): bigint {
  const quotient = value / divisor;
  if (value % divisor === 0n) return quotient;
  return value > 0n ? quotient + 1n : quotient - 1n;
}

/** −1, 0 or 1; the way they are written does not count. */
export function compareQuantities(a: Quantity, b: Quantity): -1 | 0 | 1 {
  return a.nano < b.nano ? -1 : a.nano > b.nano ? 1 : 0;
}

/** The canonical text: no fraction, the largest suffix that keeps the value exact; or as it was written, see `Quantity.text`. */
export function quantityToString({ nano, format, text }: Quantity): string {
  if (text !== undefined) return text;
  if (nano === 0n) return "0";
  const whole = nano / NANO;
  const inBinary = format === "BinarySI" && nano % NANO === 0n && (whole <= -1024n || whole >= 1024n);
  if (inBinary) {
    const [mantissa, power] = factorOut(whole, 1024n, binarySuffixes.length - 1);
    return `${mantissa}${binarySuffixes[power]}`;
  }
  if (format === "DecimalExponent") {
    const [mantissa, power] = factorOut(nano, 1000n, MAX_DIGITS);
    const exponent = 3 * power - 9;
    return exponent === 0 ? `${mantissa}` : `${mantissa}e${exponent}`;
  }
  const [mantissa, power] = factorOut(nano, 1000n, decimalSuffixes.length - 1);
  return `${mantissa}${decimalSuffixes[power]}`;
}

/** Divides `value` by `base` up to `max` times. Returns the quotient and the number of divisions. */
function factorOut(value: bigint, base: bigint, max: number): readonly [bigint, number] {
  let rest = value;
  let power = 0;
  while (power < max && rest % base === 0n) {
    rest /= base;
    power++;
  }
  return [rest, power];
}

/** `undefined` for any value that is not a quantity. */
export function quantityOf(value: unknown): Quantity | undefined {
  const isScalar = typeof value === "string" || typeof value === "number" || typeof value === "bigint";
  return isScalar ? attempt(() => parseQuantity(value)) : undefined;
}
