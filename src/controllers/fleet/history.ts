import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { CONTROLLER_REVISIONS, type ControllerRevision } from "#api/core/resources.ts";
import { deepEqual } from "#api/meta/equality.ts";
import type { JsonValue } from "#api/meta/json.ts";
import { controllerReference, objectKey } from "#api/meta/object.ts";
import { isForbidden, isInvalid, unlessNotFound } from "#api/meta/status.ts";
import { timeText } from "#api/meta/time.ts";
import { type Controller, createController, type Outcome } from "#kube/runtime/controller.ts";
import { defaultLimiter } from "#kube/runtime/rate-limiter.ts";
import { buildDigestOf, surplusRevisions } from "#rules/fleet/restarts.ts";
import {
  CHANGE_CAUSE_ANNOTATION,
  changeCauseOf,
  FORMER_NUMBERS_ANNOTATION,
  RELEASED_AT_ANNOTATION,
  type Revision,
  revisionSelector,
  revisionsOf,
  revisionWith,
  templateHash,
} from "#rules/fleet/rollout.ts";
import type { FleetOptions } from "./controller.ts";
import { stringifyAsGo } from "./go-json.ts";

const FORBIDDEN_RETRY_MS = 600_000;

/** Kubernetes compares `data` as bytes, and encodes it again for every patch, such as the garbage collector's. */
const REVISIONS_AS_GO = { ...CONTROLLER_REVISIONS, encode: stringifyAsGo };

type Template = Fleet["spec"]["template"];

/**
 * Records each fleet's templates as ControllerRevisions. No rollout depends on them, so they have their own queue and no
 * cache, and a role that does not allow them costs only the history.
 */
export function createHistoryController(options: Omit<FleetOptions, "endings">): Controller {
  const { informers, recorder, clock, log, metrics } = options;
  const reconcile = async (key: string): Promise<Outcome> => {
    const fleet = informers.fleets.lister.get(key);
    if (!fleet?.status?.rollout?.revision || fleet.metadata.deletionTimestamp) return;
    try {
      await recordHistory(options, fleet);
    } catch (error) {
      if (!isForbidden(error)) throw error;
      recorder.event(fleet, "Warning", "HistoryUnavailable", `Cannot record revisions: ${error.message}`);
      return { requeueAfterMs: FORBIDDEN_RETRY_MS };
    }
  };
  const controller = createController({
    name: "stadion.dev.FleetHistoryController",
    logKey: "fleetKey",
    reconcile,
    workers: 1,
    limiter: defaultLimiter(clock),
    clock,
    log,
    ...(metrics && { metrics }),
  });
  const inputs = ({ metadata, status }: Fleet) => [
    metadata.uid,
    status?.rollout?.revision,
    metadata.annotations?.[CHANGE_CAUSE_ANNOTATION],
  ];
  informers.fleets.addHandler({
    add: (fleet) => controller.enqueue(objectKey(fleet)),
    update: (fleet, old) => {
      if (!deepEqual(inputs(fleet), inputs(old))) controller.enqueue(objectKey(fleet));
    },
  });
  return controller;
}

async function recordHistory({ client, informers, clock }: Omit<FleetOptions, "endings">, fleet: Fleet): Promise<void> {
  const { namespace = "" } = fleet.metadata;
  const { revision = 0, stableRevision = 0, gameServerSet, stableGameServerSet } = fleet.status?.rollout ?? {};
  const templateOf = (set: string | undefined): Template | undefined =>
    informers.gameServerSets.lister.get(`${namespace}/${set}`)?.spec.template;
  const { items } = await client.list(CONTROLLER_REVISIONS, { namespace, labelSelector: revisionSelector(fleet) });
  const objects = new Map(items.map((object) => [object.metadata.name, object]));
  const history = (): readonly Revision[] => revisionsOf(fleet, [...objects.values()]);

  const record = async (number: number, template: Template, cause: (known?: Revision) => string | undefined) => {
    const known = revisionWith(history(), template);
    const changeCause = cause(known);
    if (known && (known.number > number || (known.number === number && known.changeCause === changeCause))) return;
    const base = objects.get(known?.name) ?? revisionObject(fleet, template);
    const { [CHANGE_CAUSE_ANNOTATION]: _, ...kept }: Record<string, string> = base.metadata.annotations ?? {};
    if (changeCause !== undefined) kept[CHANGE_CAUSE_ANNOTATION] = changeCause;
    if (known?.number !== number) kept[RELEASED_AT_ANNOTATION] = timeText(clock.now());
    if (known && known.number !== number) kept[FORMER_NUMBERS_ANNOTATION] = formerNumbers(known, history()).join(",");
    const wanted = { ...base, revision: number, metadata: { ...base.metadata, annotations: kept } };
    objects.set(wanted.metadata.name, await (known ? update(client, wanted) : client.create(REVISIONS_AS_GO, wanted)));
  };
  const unchanged = (known?: Revision): string | undefined => known?.changeCause;

  // The stable revision may predate the history.
  const stable = stableRevision < revision ? templateOf(stableGameServerSet) : undefined;
  if (stable) await record(stableRevision, stable, unchanged);
  // The fleet's template and change cause may already belong to the next revision.
  if (templateHash(fleet.spec.template) === fleet.status?.rollout?.templateHash)
    await record(revision, fleet.spec.template, () => changeCauseOf(fleet));
  else {
    const current = templateOf(gameServerSet);
    if (current) await record(revision, current, unchanged);
  }

  const surplus = surplusRevisions(history(), ({ number, template, outcome }) => ({
    build: buildDigestOf(template),
    isStable: outcome === "Stable",
    isNeeded: number === revision || number === stableRevision,
  }));
  for (const { name } of surplus) await unlessNotFound(client.delete(CONTROLLER_REVISIONS, namespace, name));
}

/** A former number tells what the next revision replaced, so it is kept only as long as that revision. */
const formerNumbers = (known: Revision, history: readonly Revision[]): number[] => [
  ...known.formerNumbers.filter((former) => history.some(({ number }) => number === former + 1)),
  known.number,
];

/** An update of a revision is accepted only in the encoding in which it was created. */
const update = (client: FleetOptions["client"], revision: ControllerRevision): Promise<ControllerRevision> =>
  client.update(REVISIONS_AS_GO, revision).catch((error: unknown) => {
    if (!isInvalid(error)) throw error;
    return client.update(CONTROLLER_REVISIONS, revision);
  });

/** The name includes the fleet's UID, because an earlier fleet of the same name may have left its revisions. */
function revisionObject(fleet: Fleet, template: Template): ControllerRevision {
  const { name = "", namespace, uid } = fleet.metadata;
  return {
    apiVersion: "apps/v1",
    kind: "ControllerRevision",
    metadata: {
      name: `${name}-${templateHash(template, uid)}`,
      namespace,
      labels: { [FLEET_LABEL]: name },
      ownerReferences: [controllerReference(fleet)],
    },
    revision: 0,
    data: { spec: { template: template as unknown as JsonValue } },
  };
}
