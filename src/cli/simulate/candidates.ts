/** Reads the autoscalers to compare, each with its Fleet. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { offlineAdmission } from "#local/offline-admission.ts";
import { StadionError } from "#operations/errors.ts";
import { filesAt, inputName, readManifests } from "#operations/manifests.ts";
import { messageOf } from "#runtime/describe-error.ts";

export interface Candidate {
  readonly file: string;
  /** A label that distinguishes the candidate from the others. */
  readonly label: string;
  readonly autoscaler: FleetAutoscaler;
  readonly fleet: Fleet | undefined;
}

export const MAX_CANDIDATES = 20;

/** A Fleet comes from its autoscaler's file, or else from any other. Other kinds are ignored. Throws `StadionError`. */
export async function readCandidates(given: readonly string[], version: string): Promise<readonly Candidate[]> {
  // Schedules follow the trace's dates, so one that has ended by now is still valid.
  const admit = offlineAdmission(version, 0);
  const autoscalers: { file: string; autoscaler: FleetAutoscaler }[] = [];
  const fleets: { file: string; fleet: Fleet }[] = [];
  for (const path of given) {
    const found = autoscalers.length + fleets.length;
    for (const file of await filesAt(path))
      for (const manifest of await readManifests(file)) {
        try {
          if (manifest.kind === FLEETS.kind) fleets.push({ file, fleet: admit(FLEETS, manifest) });
          if (manifest.kind === FLEETAUTOSCALERS.kind)
            autoscalers.push({ file, autoscaler: admit(FLEETAUTOSCALERS, manifest) });
        } catch (cause) {
          throw new StadionError("Refused", `${file}: ${messageOf(cause)}`, { cause });
        }
        if (autoscalers.length > MAX_CANDIDATES)
          throw new StadionError("Usage", `at most ${MAX_CANDIDATES} autoscalers can be compared at once`);
      }
    if (autoscalers.length + fleets.length === found)
      throw new StadionError("Refused", `${path} contains no FleetAutoscaler`);
  }
  if (autoscalers.length === 0) throw new StadionError("Refused", `no FleetAutoscaler in ${given.join(", ")}`);

  const shortName = shortNames(autoscalers.map(({ file }) => file));
  return autoscalers.map(({ file, autoscaler }) => {
    const { fleetName } = autoscaler.spec;
    const named = fleets.filter(({ fleet }) => fleet.metadata.name === fleetName);
    const own = named.filter((each) => each.file === file);
    const matching = own.length > 0 ? own : named;
    if (matching.length > 1)
      throw new StadionError(
        "Refused",
        `${file}: Fleet ${fleetName} is defined ${matching.length} times (${matching.map((each) => each.file).join(", ")}): put one in the autoscaler's own file`,
      );
    const isAlone = autoscalers.filter((each) => each.file === file).length === 1;
    const label = isAlone ? shortName(file) : `${shortName(file)}: ${autoscaler.metadata.name ?? ""}`;
    return { file, label, autoscaler, fleet: matching[0]?.fleet };
  });
}

/** Returns a function that removes the folders that all of the files share. */
function shortNames(files: readonly string[]): (file: string) => string {
  const parts = (file: string): string[] => file.split(/(?<=[/\\])/);
  const folders = parts(files[0]!).slice(0, -1);
  const differing = folders.findIndex((folder, at) => files.some((file) => parts(file)[at] !== folder));
  return (file) =>
    file === "-"
      ? inputName(file)
      : parts(file)
          .slice(differing < 0 ? folders.length : differing)
          .join("");
}
