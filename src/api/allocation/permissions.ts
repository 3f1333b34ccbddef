/** What a caller of the allocator may do besides allocating and confirming. */

export const PERMISSIONS = ["read", "end"] as const;
export type Permission = (typeof PERMISSIONS)[number];

/** For callers without a token, by their certificate's common name. `*` is every such caller, even one without a certificate. */
export type ClientPermissions = ReadonlyMap<string, readonly Permission[]>;

export const CLIENT_PERMISSIONS_HELP =
  "lets callers without a token read or end matches, by certificate name or * for all, such as backend=read+end,browser=read";

/** Parses names that are separated by commas or plus signs. Throws for an unknown one. */
export function parsePermissions(text: string): Permission[] {
  const names = text.split(/[,+]/).map((name) => name.trim());
  const unknown = names.find((name) => !PERMISSIONS.some((each) => each === name));
  if (unknown !== undefined) throw new Error(`${JSON.stringify(unknown)} must be ${PERMISSIONS.join(" or ")}.`);
  return PERMISSIONS.filter((each) => names.includes(each));
}

/** Parses `NAME=PERMISSION+PERMISSION,…`. Throws if it is malformed. */
export function parseClientPermissions(text: string): ClientPermissions {
  const granted = new Map<string, Permission[]>();
  for (const entry of text.split(",")) {
    const [, name, names] = /^(.+)=(.*)$/.exec(entry.trim()) ?? [];
    if (!name) throw new Error(`${JSON.stringify(entry)} must be NAME=PERMISSIONS, such as backend=read+end.`);
    granted.set(name, [...(granted.get(name) ?? []), ...parsePermissions(names ?? "")]);
  }
  return granted;
}
