/** Kubernetes' naming rules (apimachinery `util/validation`) and messages. An empty result means valid. */

const LABEL = "[a-z0-9]([-a-z0-9]*[a-z0-9])?";
const SUBDOMAIN = `${LABEL}(\\.${LABEL})*`;
const QUALIFIED = "([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]";
const LABEL_VALUE = `(${QUALIFIED})?`;

const whole = (pattern: string): RegExp => new RegExp(`^${pattern}$`);
const label = whole(LABEL);
const subdomain = whole(SUBDOMAIN);
const qualified = whole(QUALIFIED);
const prefixed = whole(`(${SUBDOMAIN}/)?${QUALIFIED}`);
const labelValue = whole(LABEL_VALUE);
const ascii = /^[ -~]*$/;

const EMPTY = "must be non-empty";
const tooLong = (max: number): string => `must be no more than ${max} characters`;
const mustMatch = (rule: string, pattern: string, ...examples: readonly string[]): string =>
  `${rule} (e.g. ${examples.map((example) => `'${example}', `).join(" or ")}regex used for validation is '${pattern}')`;

const NOT_LABEL = mustMatch(
  "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and must start and end with an alphanumeric character",
  LABEL,
  "my-name",
  "123-abc",
);
const NOT_SUBDOMAIN = mustMatch(
  "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and must start and end with an alphanumeric character",
  SUBDOMAIN,
  "example.com",
);
const NOT_QUALIFIED = mustMatch(
  "must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character",
  QUALIFIED,
  "MyName",
  "my.name",
  "123-abc",
);
const NOT_LABEL_VALUE = mustMatch(
  "a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character",
  LABEL_VALUE,
  "MyValue",
  "my_value",
  "12345",
);

/** Kubernetes measures length in UTF-8 bytes, of which a UTF-16 code unit needs at most three. */
function isLonger(value: string, max: number): boolean {
  if (value.length > max) return true;
  return value.length * 3 > max && !ascii.test(value) && new TextEncoder().encode(value).length > max;
}

/** A namespace name, a container name: at most 63 of `a-z 0-9 -`. */
export function isDns1123Label(value: string): readonly string[] {
  const errors: string[] = [];
  if (isLonger(value, 63)) errors.push(tooLong(63));
  if (!label.test(value)) errors.push(subdomain.test(value) ? "must not contain dots" : NOT_LABEL);
  return errors;
}

/** The name of most objects: labels joined by dots, at most 253 characters. */
export function isDns1123Subdomain(value: string): readonly string[] {
  const errors: string[] = [];
  if (isLonger(value, 253)) errors.push(tooLong(253));
  if (!subdomain.test(value)) errors.push(NOT_SUBDOMAIN);
  return errors;
}

/** A label or annotation key: a name of at most 63 characters, with an optional DNS subdomain and `/` before it. */
export function isQualifiedName(value: string): readonly string[] {
  if (value.length <= 63 && prefixed.test(value)) return [];
  const parts = value.split("/");
  if (parts.length > 2)
    return [
      `a qualified name ${NOT_QUALIFIED} with an optional DNS subdomain prefix and '/' (e.g. 'example.com/MyName')`,
    ];
  const name = parts.at(-1) as string;
  const prefix = parts.length === 2 ? parts[0] : undefined;
  const errors: string[] = [];
  if (prefix === "") errors.push(`prefix part ${EMPTY}`);
  else if (prefix !== undefined) errors.push(...isDns1123Subdomain(prefix).map((error) => `prefix part ${error}`));
  if (name === "") errors.push(`name part ${EMPTY}`);
  else if (isLonger(name, 63)) errors.push(`name part ${tooLong(63)}`);
  if (!qualified.test(name)) errors.push(`name part ${NOT_QUALIFIED}`);
  return errors;
}

/** A label value: empty, or at most 63 characters. */
export function isLabelValue(value: string): readonly string[] {
  const errors: string[] = [];
  if (isLonger(value, 63)) errors.push(tooLong(63));
  if (!labelValue.test(value)) errors.push(NOT_LABEL_VALUE);
  return errors;
}

/** No vowels and no digits that look like them, so that no name spells a word. */
const SUFFIX_ALPHABET = "bcdfghjklmnpqrstvwxz2456789";
const SUFFIX_LENGTH = 5;
const GENERATED_BASE_LENGTH = 63 - SUFFIX_LENGTH;

/** Five random characters, as Kubernetes appends to `generateName`. `random` gives numbers in [0, 1). */
export function randomSuffix(random: () => number = Math.random): string {
  return Array.from(
    { length: SUFFIX_LENGTH },
    () => SUFFIX_ALPHABET[Math.floor(random() * SUFFIX_ALPHABET.length)],
  ).join("");
}

/** The name for a `generateName` of `base`: cut so that it stays within 63 characters. */
export function generatedName(base: string, suffix: string): string {
  return base.slice(0, GENERATED_BASE_LENGTH) + suffix;
}
