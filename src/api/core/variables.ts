import { memberOf } from "#api/meta/json.ts";

/**
 * Replaces `$(NAME)` by the variable's value, as Kubernetes does in commands, arguments and environment values:
 * `$$` is a plain `$`, so `$$(NAME)` stays `$(NAME)`; a name that is not set is left as it stands.
 */
export function expandVariables(text: string, variables: Readonly<Record<string, string>>): string {
  return text.replace(/\$(?:\$|\(([^)]*)\))/g, (match: string, name: string | undefined) => {
    if (name === undefined) return "$";
    return memberOf(variables, name) ?? match;
  });
}

/**
 * Converts an argument that a user typed to the form that `expandVariables` reads. `$(NAME)` and its escape `$$(NAME)` keep
 * their meaning, and any other `$$` is preserved.
 */
export function escapeDollars(text: string): string {
  // Expansion leaves the inside of `$(…)` alone.
  return text.replace(/\$\$(\([A-Za-z_]\w*\))?|\$\([^)]*\)/g, (match) => (match === "$$" ? "$$$$" : match));
}

/** The environment variable that holds the host port of the port called `name`: `game-udp` is `STADION_PORT_GAME_UDP`. */
export function portVariable(name: string): string {
  return `STADION_PORT_${name.toUpperCase().replaceAll("-", "_")}`;
}
