/** The programs of a Wine prefix share one wineserver and its services, which the first of them starts. */
import { basename } from "node:path";
import { commandLineOf, variableOfAll } from "#runtime/proc-files.ts";
import { isWindowsProgram, isWineserver } from "./decide-roles.ts";

const isService = (name: string): boolean =>
  isWineserver(name) || /^c:\\windows\\(?!.*\\(?:cmd|start)\.exe)/i.test(name);

const programOf = (pid: number): string => basename(commandLineOf(pid)[0] ?? "");

/**
 * Leaves out the Wine services that a program outside `pids` uses. They exit by themselves after the last one.
 * The runner needs no such rule, because containers share no wineserver.
 */
export async function withoutSharedWine(pids: readonly number[]): Promise<readonly number[]> {
  const services = pids.filter((pid) => isService(programOf(pid)));
  if (services.length === 0) return pids;
  const all = await variableOfAll("WINEPREFIX").catch(() => []);
  const users = all.filter(({ pid }) => !pids.includes(pid) && isWindowsProgram(programOf(pid)));
  const shared = all.filter(({ pid, value }) => services.includes(pid) && users.some((each) => each.value === value));
  return pids.filter((pid) => !shared.some((each) => each.pid === pid));
}
