/** Warnings for specs that are valid but probably mistaken. */

import type { GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import { child, index, key } from "#api/meta/field.ts";

/** Warnings for the schema-valid spec at `path`. */
export function gameServerWarnings({ ports, counters, lists }: GameServerSpec, path: string): readonly string[] {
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
  ];
}
