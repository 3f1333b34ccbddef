/**
 * Keeps fleets apart whose manifests map one image to different folders. The image's mapping serves whatever declares no folder.
 * A fleet that declares one has an entry in that mapping's `fleets` while its own differs.
 */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { deepEqual } from "#api/meta/equality.ts";
import { objectKey } from "#api/meta/object.ts";
import {
  declaredFolder,
  type FleetMapping,
  type ImageCommand,
  type ImageMap,
  LOCAL_FOLDER_ANNOTATION,
  mappingOf,
  sourceFolder,
} from "#api/stadion/image-map.ts";
import { systemClock } from "#runtime/clock.ts";
import { statOf } from "./builds.ts";
import type { ApplyContext } from "./declared-folder.ts";
import { StadionError } from "./errors.ts";
import { fleetMapping, gameOf } from "./images.ts";
import type { Cluster } from "./planned-cluster.ts";
import { isSameFolder } from "./snapshots/paths.ts";
import type { ScannedBuild } from "./snapshots/store.ts";

/** A command has this long to apply the fleet whose entry it has stored. */
const GRACE_MS = 60_000;

/** Fleets are named as `NAMESPACE/NAME`. */
interface ImageUsers {
  /** The fleets that declare their folder, or did for this image, with the mapping that each runs. */
  readonly declaring: ReadonlyMap<string, ImageCommand>;
  /** The fleets that run the image's mapping, whatever it is. Undefined stands for a set without a fleet. */
  readonly following: readonly (string | undefined)[];
}

export function usersOf({ images, fleets, uses }: Cluster, image: string): ImageUsers {
  const shared = images[image];
  const declares = (key: string, fleet: Fleet | undefined): boolean => {
    if (!fleet) return !!shared?.fleets?.[key];
    const isAnnotated = fleet.metadata.annotations?.[LOCAL_FOLDER_ANNOTATION] !== undefined;
    const { template } = fleet.spec;
    // An undo can bring back the snapshot of a folder that the fleet no longer declares.
    if (gameOf(template).image === image) return isAnnotated || !!shared?.fleets?.[key]?.mapping.snapshot;
    // The folder is that of the game's image, and not of a sidecar's.
    const isSidecar = template.spec.template.spec?.containers?.some((each) => each.image === image);
    return !!shared?.fleets?.[key] || (isAnnotated && !isSidecar);
  };
  const [declaring, following] = [new Map<string, ImageCommand>(), [] as (string | undefined)[]];
  for (const key of new Set(uses.filter((use) => use.image === image).map(({ fleet }) => fleet)))
    if (shared && key !== undefined && declares(key, fleets.get(key))) declaring.set(key, mappingOf(shared, key));
    else following.push(key);
  return { declaring, following };
}

export const isSameBuild = (a: ImageCommand, b: ImageCommand): boolean =>
  a.snapshot || b.snapshot ? a.snapshot?.id === b.snapshot?.id : isSameFolder(a.cwd, b.cwd);

interface Assignment {
  readonly image: string;
  readonly fleet: string;
  readonly mapping: ImageCommand;
  /** The files of the mapping's snapshot, if that must be stored. */
  readonly build?: ScannedBuild;
  /** The other fleets that are about to get the same mapping, so that they do not stay apart. */
  readonly joining?: () => readonly string[];
}

/** What must be stored right before a fleet is applied. */
export interface MapChange extends Pick<Assignment, "image" | "fleet" | "build"> {
  readonly images: ImageMap;
}

export interface Assigned {
  /** The image's mapping, without `fleets`. */
  readonly shared: ImageCommand;
  /** The other fleets that keep another build than the assigned one, with its mapping. */
  readonly apart: ReadonlyMap<string, ImageCommand>;
  /** The other fleets whose servers start in another folder from now on. */
  readonly moved: readonly string[];
  /** What each fleet that declares its folder runs from now on. */
  readonly declaring: ReadonlyMap<string, ImageCommand>;
}

function decide(cluster: Cluster, { image, fleet, mapping }: Assignment): Assigned {
  const [users, before] = [usersOf(cluster, image), cluster.images[image]];
  const own = users.declaring.get(fleet);
  const others = [...users.declaring].filter(([key]) => key !== fleet);
  const following = users.following.filter((key) => key !== fleet);
  // A folder that is merely away, as during a clean rebuild, is not taken over by a fleet from elsewhere.
  const movedFrom = own && !own.snapshot && !statOf(own.cwd ?? "") ? own.cwd : undefined;
  const comesAlong = (theirs: ImageCommand): boolean =>
    (declaredFolder(theirs) === declaredFolder(mapping) && isSameBuild(theirs, mapping)) ||
    (movedFrom !== undefined && theirs.cwd === movedFrom);
  const next = others.map(([key, theirs]) => [key, comesAlong(theirs) ? mapping : theirs] as const);
  // An image keeps its snapshot while that is in use, but follows the folder that was applied last.
  const isKept =
    before?.snapshot &&
    !isSameBuild(before, mapping) &&
    (following.length > 0 || others.some(([, theirs]) => isSameBuild(theirs, before)));
  const shared = isKept ? mappingOf(before) : mapping;
  const followers = before ? following.flatMap((key) => (key ? [[key, before] as const] : [])) : [];
  return {
    shared,
    apart: new Map([...next, ...(isKept ? followers : [])].filter(([, theirs]) => !isSameBuild(theirs, mapping))),
    moved: [...others.filter(([, theirs]) => comesAlong(theirs)), ...(isKept ? [] : followers)]
      .filter(([, theirs]) => !isSameBuild(theirs, mapping))
      .map(([key]) => key),
    declaring: new Map([...next, [fleet, mapping]]),
  };
}

/** Gives a fleet a mapping for its image. Rejects with `StadionError` if it would run another's files. */
export async function assignMapping(
  cluster: Cluster,
  assignment: Assignment,
  context: ApplyContext,
): Promise<Assigned & { readonly change: MapChange }> {
  const { image, fleet, mapping, build } = assignment;
  const assigned = decide(cluster, assignment);
  const apart = new Map(assigned.apart);
  for (const other of (apart.size > 0 && assignment.joining?.()) || []) apart.delete(other);
  const [other] = apart;
  // A fleet whose name the API server generates can have no mapping of its own.
  if (other && context.own.metadata.name === undefined && assigned.shared !== mapping)
    throw new StadionError(
      "Refused",
      `fleet ${other[0]} has image ${image} from ${sourceFolder(other[1])}. Give this fleet a name, or its image a new tag`,
    );
  const map = await withoutSpareEntries(cluster, context);
  const { shared, declaring } = decide({ ...cluster, images: map }, assignment);
  const fleets: Record<string, FleetMapping> = { ...map[image]?.fleets };
  for (const [key, theirs] of declaring) {
    if (deepEqual(theirs, shared)) delete fleets[key];
    else fleets[key] = { mapping: theirs, appliedAt: fleets[key]?.appliedAt ?? 0 };
  }
  // The fleet may not exist yet, so only its entry tells the next command about it.
  fleets[fleet] = { mapping, appliedAt: systemClock.now() };
  return { ...assigned, apart, change: { image, fleet, build, images: { ...map, [image]: { ...shared, fleets } } } };
}

/** Starts the grace period of the fleet's entry, because storing its snapshot may have taken long. */
export function withAppliedNow({ images, image, fleet }: MapChange): ImageMap {
  const shared = images[image];
  const entry = shared?.fleets?.[fleet];
  if (!shared || !entry) return images;
  const fleets = { ...shared.fleets, [fleet]: { ...entry, appliedAt: systemClock.now() } };
  return { ...images, [image]: { ...shared, fleets } };
}

/** Whether a fleet that has a mapping could get another. */
export function changesOthers(stored: ImageMap, next: ImageMap): boolean {
  const [before, after] = [withDifferingEntries(stored), withDifferingEntries(next)];
  return Object.keys(before).some((image) => !deepEqual(before[image], after[image]));
}

/** Lets a fleet that no longer declares a folder follow the image's mapping. Undefined if it does already. */
export function unassignMapping(images: ImageMap, image: string, fleet: string): MapChange | undefined {
  const shared = images[image];
  if (!shared?.fleets?.[fleet]) return undefined;
  return { image, fleet, images: { ...images, [image]: withEntries(shared, (key) => key !== fleet) } };
}

function withEntries(shared: ImageCommand, keeps: (fleet: string, entry: FleetMapping) => boolean): ImageCommand {
  const kept = Object.entries(shared.fleets ?? {}).filter(([fleet, entry]) => keeps(fleet, entry));
  return { ...mappingOf(shared), ...(kept.length > 0 && { fleets: Object.fromEntries(kept) }) };
}

/** Drops the entries that nothing uses, and those that a fleet does not need, because the map has limited room. */
async function withoutSpareEntries(cluster: Cluster, { serverUses }: ApplyContext): Promise<ImageMap> {
  const [map, next] = [cluster.images, { ...cluster.images }];
  // However often a fleet is promoted, `earlierImage` must still know the files in its own folder.
  const promoted = new Set(
    cluster.fleets
      .values()
      .filter((fleet) => fleetMapping(map, fleet)?.folder)
      .map(objectKey),
  );
  const isRemembered = (fleet: string, { snapshot, folder }: ImageCommand): boolean =>
    !!snapshot && !folder && promoted.has(fleet);
  for (const [image, shared] of Object.entries(map)) {
    if (!shared.fleets) continue;
    const { declaring, following } = usersOf(cluster, image);
    const spare = new Set<string>(following.filter((key) => key !== undefined));
    for (const [fleet, { mapping, appliedAt }] of Object.entries(shared.fleets)) {
      if (declaring.has(fleet)) {
        if (deepEqual(mapping, mappingOf(shared))) spare.add(fleet);
      } else if (systemClock.now() - appliedAt > GRACE_MS && !isRemembered(fleet, mapping)) {
        const servers = await serverUses();
        if (!servers.some((use) => use.image === image && use.fleet === fleet)) spare.add(fleet);
      }
    }
    next[image] = withEntries(shared, (fleet) => !spare.has(fleet));
  }
  return next;
}

/** The map with only those entries that give a fleet another mapping than its image has. */
export const withDifferingEntries = (map: ImageMap): ImageMap =>
  Object.fromEntries(
    Object.entries(map).map(([image, shared]) => [
      image,
      withEntries(shared, (_, { mapping }) => !deepEqual(mapping, mappingOf(shared))),
    ]),
  );
