import { endedMatches } from "./groups/ended-matches.ts";
import { files } from "./groups/files.ts";
import { history } from "./groups/history.ts";
import { largeFleet } from "./groups/large-fleet.ts";
import { largeObjects } from "./groups/large-objects.ts";
import { manyFleets } from "./groups/many-fleets.ts";
import { processes } from "./groups/processes.ts";
import { revisions } from "./groups/revisions.ts";
import { settings } from "./groups/settings.ts";
import type { Group } from "./row.ts";

export const GROUPS: readonly Group[] = [
  largeFleet,
  manyFleets,
  endedMatches,
  history,
  largeObjects,
  revisions,
  processes,
  files,
  settings,
];
