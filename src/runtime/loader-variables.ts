/** Passes a game's `LD_*` variables through the wrapper, whose Node.js may not start with the game's libraries. */

type Variables = Readonly<Record<string, string>>;

const PREFIX = "STADION_GAME_";

const isLoaderVariable = (name: string): boolean => name.startsWith("LD_");

export const hideLoaderVariables = (environment: Variables): Variables =>
  Object.fromEntries(
    Object.entries(environment).map(([name, value]) => [isLoaderVariable(name) ? PREFIX + name : name, value]),
  );

/** They then reach only the processes that this one starts. */
export function restoreLoaderVariables(environment: NodeJS.ProcessEnv): void {
  for (const [name, value] of Object.entries(environment)) {
    if (!name.startsWith(PREFIX) || !isLoaderVariable(name.slice(PREFIX.length))) continue;
    environment[name.slice(PREFIX.length)] = value;
    delete environment[name];
  }
}
