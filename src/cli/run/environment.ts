/** `run --env`. */
import { InvalidArgumentError } from "commander";
import { memberOf } from "#api/meta/json.ts";

export interface Variable {
  readonly name: string;
  /** The value in Kubernetes' syntax, where `$$` is a plain `$`. */
  readonly value: string;
}

/** The variables for which each server has its own value. */
export const PER_SERVER = /^(PORT|STADION_PORT_DEFAULT(_TCP|_UDP)?|AGONES_SDK_(GRPC|HTTP)_PORT)$/;

/** Parses `NAME=VALUE` or `NAME`. The result is sorted, so that reordering the flags replaces no servers. */
export function addVariable(text: string, before: readonly Variable[] = []): readonly Variable[] {
  const [, name, typed] = /^([A-Za-z_][\w.-]*)(?:=(.*))?$/s.exec(text) ?? [];
  if (name === undefined)
    throw new InvalidArgumentError(
      "It must be NAME=VALUE. A name has letters, digits, '_', '.' and '-', and starts with a letter or '_'.",
    );
  if (PER_SERVER.test(name)) throw new InvalidArgumentError(`${name} is set for each server, and cannot be changed.`);
  const value = typed ?? memberOf(process.env, name);
  if (value === undefined) throw new InvalidArgumentError(`${name} is not set in this shell: use ${name}=VALUE.`);
  const others = before.filter((each) => each.name !== name);
  return [...others, { name, value: value.replaceAll("$", () => "$$") }].sort((a, b) => (a.name < b.name ? -1 : 1));
}
