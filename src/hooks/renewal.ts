/**
 * Replaces a certificate in steps, so that its peers trust the new one before it is used. The Secret holds the state: the
 * replacement under `next.KEY`, and what verifies the replaced certificate under `previous.crt`. The chart's template
 * `stadion.renew` does the same for the `helm` provider.
 */

export const RENEWAL_STEPS = ["none", "prepare", "switch"] as const;
export type RenewalStep = (typeof RENEWAL_STEPS)[number];

/** The data of a Secret, in base64. */
export type SecretData = Readonly<Record<string, string>>;

export interface Renewable {
  issue(): Promise<SecretData>;
  /** The keys that may hold what verifies the certificate. The first that is present counts. */
  readonly anchors: readonly string[];
}

const NEXT = "next.";
const PREVIOUS = "previous.crt";

export const isRenewing = (data: SecretData): boolean =>
  Object.keys(data).some((key) => key === PREVIOUS || key.startsWith(NEXT));

/** The data after `step`. Repeating a step changes nothing. `none` finishes a renewal, or abandons a prepared one. */
export async function renew(data: SecretData, step: RenewalStep, { issue, anchors }: Renewable): Promise<SecretData> {
  const { current, next } = split(data);
  const isPrepared = Object.keys(next).length > 0;
  if (step === "none") return current;
  if (step === "prepare" && !isPrepared)
    return { ...data, ...Object.fromEntries(Object.entries(await issue()).map(([key, value]) => [NEXT + key, value])) };
  if (step === "switch" && isPrepared)
    return { ...current, ...next, [PREVIOUS]: concatenate([anchorOf(current, anchors), data[PREVIOUS]]) };
  return data;
}

/** The keys that hold what verifies the current, next and previous certificates. */
export function trustedKeys(data: SecretData, { anchors }: Pick<Renewable, "anchors">): string[] {
  const candidates = [anchors, anchors.map((key) => NEXT + key), [PREVIOUS]];
  return candidates.flatMap((keys) => keys.find((key) => data[key]) ?? []);
}

/** The values of `trustedKeys`, as one PEM bundle in base64. */
export function trustBundle(data: SecretData, certificate: Pick<Renewable, "anchors">): string {
  return concatenate(trustedKeys(data, certificate).map((key) => data[key]));
}

function split(data: SecretData): Record<"current" | "next", SecretData> {
  const entries = Object.entries(data).filter(([key]) => key !== PREVIOUS);
  const next = entries.filter(([key]) => key.startsWith(NEXT));
  return {
    current: Object.fromEntries(entries.filter((entry) => !next.includes(entry))),
    next: Object.fromEntries(next.map(([key, value]) => [key.slice(NEXT.length), value])),
  };
}

const anchorOf = (data: SecretData, anchors: readonly string[]): string | undefined =>
  anchors.map((key) => data[key]).find(Boolean);

const concatenate = (parts: readonly (string | undefined)[]): string =>
  btoa(parts.flatMap((part) => (part ? [atob(part)] : [])).join("\n"));
