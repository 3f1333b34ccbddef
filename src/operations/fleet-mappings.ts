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
  mappedCommand,
  mappingOf,
  type Snapshot,
  sourceFolder,
} from "#api/stadion/image-map.ts";
import type { Client } from "#kube/client.ts";
import { systemClock } from "#runtime/clock.ts";
import { statOf } from "./builds.ts";
import { changeImages, fleetMapping, gameOf, loadImages } from "./images.ts";
import { isSameFolder } from "./snapshots/paths.ts";
import { fleetUses, type ImageUse, serverUses } from "./used-images.ts";

/** A command has this long to apply the fleet whose entry it has stored. */
const GRACE_MS = 60_000;

/** Fleets are named as `NAMESPACE/NAME`. */
export interface ImageUsers {
  /** The fleets that declare their folder, with the mapping that each runs. */
  readonly declaring: ReadonlyMap<string, ImageCommand>;
  /** The fleets that run the image's mapping, whatever it is. Undefined stands for a set without a fleet. */
  readonly following: readonly (string | undefined)[];
}

type Cluster = Awaited<ReturnType<typeof fleetUses>>;

function usersOf({ fleets, uses }: Cluster, image: string, shared: ImageCommand | undefined): ImageUsers {
  const living = new Map(fleets.map((fleet) => [objectKey(fleet), fleet]));
  const declares = (key: string, fleet: Fleet | undefined): boolean => {
    if (!fleet) return !!shared?.fleets?.[key];
    const isAnnotated = fleet.metadata.annotations?.[LOCAL_FOLDER_ANNOTATION] !== undefined;
    const { template } = fleet.spec;
    if (gameOf(template).image === image) return isAnnotated;
    // The folder is that of the game's image, and not of a sidecar's.
    const isSidecar = template.spec.template.spec?.containers?.some((each) => each.image === image);
    return !!shared?.fleets?.[key] || (isAnnotated && !isSidecar);
  };
  const [declaring, following] = [new Map<string, ImageCommand>(), [] as (string | undefined)[]];
  for (const key of new Set(uses.filter((use) => use.image === image).map(({ fleet }) => fleet)))
    if (shared && key !== undefined && declares(key, living.get(key))) declaring.set(key, mappingOf(shared, key));
    else following.push(key);
  return { declaring, following };
}

const isSameBuild = (a: ImageCommand, b: ImageCommand): boolean =>
  a.snapshot || b.snapshot ? a.snapshot?.id === b.snapshot?.id : isSameFolder(a.cwd, b.cwd);

/** A fleet's image, and the folder that its manifest declares. */
export interface Declaration {
  readonly image: string;
  readonly fleet: string;
  readonly folder: string;
}

/** The mapping that a fleet runs the image with already, or else the one that is in use for its folder. */
export async function mappingInUse(
  client: Client,
  shared: ImageCommand | undefined,
  { image, fleet, folder }: Declaration,
): Promise<ImageCommand | undefined> {
  if (!shared) return undefined;
  const { declaring, following } = usersOf(await fleetUses(client), image, shared);
  const own = following.includes(fleet) ? mappingOf(shared) : declaring.get(fleet);
  const others = [...declaring.values(), ...(following.length > 0 ? [mappingOf(shared)] : [])];
  return (
    own ??
    others.find((each) => isSameFolder(sourceFolder(each), folder)) ??
    others.find((each) => isSameFolder(declaredFolder(each), folder))
  );
}

/** The snapshot that a fleet, or one of its revisions, has for the image. */
export async function snapshotInUse(
  client: Client,
  map: ImageMap,
  image: string,
  fleet: string,
): Promise<Snapshot | undefined> {
  const snapshot = mappedCommand(map, image, fleet)?.snapshot;
  const isUsed = snapshot && (await fleetUses(client)).uses.some((use) => use.image === image && use.fleet === fleet);
  return isUsed ? snapshot : undefined;
}

const mappingsIn = (shared: ImageCommand): ImageCommand[] => [
  shared,
  ...Object.values(shared.fleets ?? {}).map(({ mapping }) => mapping),
];

const mappingsWith = (shared: ImageCommand, id: string): ImageCommand[] =>
  mappingsIn(shared).filter(({ snapshot }) => snapshot?.id === id);

/** All snapshots of the images that stand for the snapshot `id`. Two checkouts can give one image several. */
export const snapshotsBeside = (map: ImageMap, id: string): Snapshot[] =>
  Object.values(map)
    .filter((shared) => mappingsWith(shared, id).length > 0)
    .flatMap(mappingsIn)
    .flatMap(({ snapshot }) => snapshot ?? []);

/** True if the snapshot `next` is from another fleet that has also run the snapshot of this one. */
export async function followsRelease(
  client: Client,
  map: ImageMap,
  { fleet, running }: { readonly fleet: string; readonly running: ImageCommand | undefined },
  next: Snapshot,
): Promise<boolean> {
  if (!running?.snapshot) return false;
  const { uses } = await fleetUses(client);
  const fleetsWith = ({ id }: Snapshot): Set<string | undefined> =>
    new Set(
      uses.filter((use) => mappedCommand(map, use.image, use.fleet)?.snapshot?.id === id).map((use) => use.fleet),
    );
  const both = fleetsWith(running.snapshot).intersection(fleetsWith(next));
  return both.values().some((other) => other !== undefined && other !== fleet);
}

/** The other image as which the files `id` were released from this folder, or to this fleet. Undefined if they are new, or this image has them. */
export async function earlierImage(
  client: Client,
  map: ImageMap,
  { image, fleet, folder }: Declaration,
  id: string,
): Promise<string | undefined> {
  const known = Object.entries(map).filter(([, shared]) => mappingsWith(shared, id).length > 0);
  if (known.length === 0 || known.some(([name]) => name === image)) return undefined;
  const { uses } = await fleetUses(client);
  const hasRun = (name: string, shared: ImageCommand): boolean =>
    mappingOf(shared, fleet).snapshot?.id === id && uses.some((use) => use.image === name && use.fleet === fleet);
  return known.findLast(
    ([name, shared]) =>
      hasRun(name, shared) || mappingsWith(shared, id).some((each) => isSameFolder(sourceFolder(each), folder)),
  )?.[0];
}

/** What a promotion gets: the image's own mapping, unless every fleet has another build. */
export async function promotedMapping(client: Client, image: string, shared: ImageCommand): Promise<ImageCommand> {
  const { declaring, following } = usersOf(await fleetUses(client), image, shared);
  const others = [...declaring.values()];
  const isUsed = following.length > 0 || others.some((each) => isSameBuild(each, shared));
  return (!isUsed && others[0]) || mappingOf(shared);
}

export interface Assignment {
  readonly image: string;
  readonly fleet: string;
  readonly mapping: ImageCommand;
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

function decide(users: ImageUsers, before: ImageCommand | undefined, { fleet, mapping }: Assignment): Assigned {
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

/** What `assignMapping` would do. */
export async function previewMapping(client: Client, assignment: Assignment): Promise<Assigned> {
  const before = (await loadImages(client))[assignment.image];
  return decide(usersOf(await fleetUses(client), assignment.image, before), before, assignment);
}

/** Gives a fleet a mapping for its image. Call it right before the fleet is applied. */
export async function assignMapping(client: Client, assignment: Assignment): Promise<void> {
  const { image, fleet, mapping } = assignment;
  await changeImages(client, async (stored) => {
    // Read after the map, so that the fleet of a concurrent command is in one of the two.
    const cluster = await fleetUses(client);
    const map = await withoutSpareEntries(client, stored, cluster);
    const before = map[image];
    const { shared, declaring } = decide(usersOf(cluster, image, before), before, assignment);
    const fleets: Record<string, FleetMapping> = { ...before?.fleets };
    for (const [key, theirs] of declaring) {
      if (deepEqual(theirs, shared)) delete fleets[key];
      else fleets[key] = { mapping: theirs, appliedAt: fleets[key]?.appliedAt ?? 0 };
    }
    // The fleet may not exist yet, so only its entry tells the next command about it.
    fleets[fleet] = { mapping, appliedAt: systemClock.now() };
    return { ...map, [image]: { ...shared, fleets } };
  });
}

/** Lets a fleet that no longer declares a folder follow the image's mapping. */
export const unassignMapping = (client: Client, image: string, fleet: string): Promise<void> =>
  changeImages(client, (map) =>
    map[image] ? { ...map, [image]: withEntries(map[image], (key) => key !== fleet) } : map,
  );

function withEntries(shared: ImageCommand, keeps: (fleet: string, entry: FleetMapping) => boolean): ImageCommand {
  const kept = Object.entries(shared.fleets ?? {}).filter(([fleet, entry]) => keeps(fleet, entry));
  return { ...mappingOf(shared), ...(kept.length > 0 && { fleets: Object.fromEntries(kept) }) };
}

/** Drops the entries that nothing uses, and those that a fleet does not need, because the map has limited room. */
async function withoutSpareEntries(client: Client, map: ImageMap, cluster: Cluster): Promise<ImageMap> {
  const next = { ...map };
  let servers: readonly ImageUse[] | undefined;
  // However often a fleet is promoted, `earlierImage` must still know the files in its own folder.
  const promoted = new Set(cluster.fleets.filter((fleet) => fleetMapping(map, fleet)?.folder).map(objectKey));
  const isRemembered = (fleet: string, { snapshot, folder }: ImageCommand): boolean =>
    !!snapshot && !folder && promoted.has(fleet);
  for (const [image, shared] of Object.entries(map)) {
    if (!shared.fleets) continue;
    const { declaring, following } = usersOf(cluster, image, shared);
    const spare = new Set<string>(following.filter((key) => key !== undefined));
    for (const [fleet, { mapping, appliedAt }] of Object.entries(shared.fleets)) {
      if (declaring.has(fleet)) {
        if (deepEqual(mapping, mappingOf(shared))) spare.add(fleet);
      } else if (systemClock.now() - appliedAt > GRACE_MS && !isRemembered(fleet, mapping)) {
        servers ??= await serverUses(client);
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
