/** Warnings for specs that are valid but probably mistaken. */

import type { GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import { child, index, key } from "#api/meta/field.ts";

/** Warnings for the schema-valid spec at `path`. */
export function gameServerWarnings(spec: GameServerSpec, path: string): readonly string[] {
  const { ports, counters, lists } = spec;
  return [
    ...(ports ?? []).flatMap(({ portPolicy, hostPort }, position) =>
      portPolicy === "Static" && !hostPort
        ? [
            `${child(index(child(path, "ports"), position), "hostPort")}: a Static port is unreachable without a hostPort`,
          ]
        : [],
    ),
    ...Object.entries(counters ?? {}).flatMap(([name, { count = 0n, capacity }]) =>
      capacity !== undefined && count > capacity
        ? [`${key(child(path, "counters"), name)}.count: ${count} exceeds the capacity of ${capacity}`]
        : [],
    ),
    ...Object.entries(lists ?? {}).flatMap(([name, { values = [], capacity }]) =>
      capacity !== undefined && values.length > capacity
        ? [`${key(child(path, "lists"), name)}.values: ${values.length} values exceed the capacity of ${capacity}`]
        : [],
    ),
    ...fractionalBytes(spec, path),
  ];
}

/** The suffix `m` means thousandths, so `512m` is half a byte. */
function fractionalBytes({ template }: GameServerSpec, path: string): readonly string[] {
  return (["containers", "initContainers"] as const).flatMap((list) =>
    (template?.spec?.[list] ?? []).flatMap(({ resources }, position) =>
      (["requests", "limits"] as const).flatMap((bound) =>
        ["memory", "ephemeral-storage"].flatMap((name) => {
          const value = resources?.[bound]?.[name];
          // Kubernetes itself writes `1.1Gi` as `1181116006400m`.
          if (!value || !/^\d{1,6}m$/.test(value)) return [];
          const field = `${path}.template.spec.${list}[${position}].resources.${bound}[${name}]`;
          return [`${field}: ${value} is in thousandths of a byte: did you mean ${value.slice(0, -1)}Mi?`];
        }),
      ),
    ),
  );
}
