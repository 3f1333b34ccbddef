/** Schemas of a Fleet's `spec.strategy.canary` and `status.rollout`. Both are Stadion extensions. */
import type { Static } from "typebox";
import * as Type from "typebox";
import { ArrayOf, Int32, OneOf } from "../schema/schema.ts";

const count = (description: string) => Type.Optional(Int32({ minimum: 0, description }));
const text = (description: string) => Type.Optional(Type.String({ description }));
const flag = (description: string) => Type.Optional(Type.Boolean({ description }));
const time = (description: string) => Type.Optional(Type.String({ format: "date-time", description }));

const CanaryStep = Type.Object({
  weight: Int32({
    minimum: 1,
    maximum: 100,
    description: "The percentage of allocations that the new revision receives. At least the previous step's.",
  }),
  minMatches: Type.Optional(
    Int32({ minimum: 1, description: "How many matches must end on the new revision during this step." }),
  ),
  minSeconds: Type.Optional(Int32({ minimum: 1, description: "How long this step must last." })),
});
export type CanaryStep = Readonly<Static<typeof CanaryStep>>;

export const CanaryStrategy = Type.Object(
  {
    steps: ArrayOf(CanaryStep, {
      minItems: 1,
      maxItems: 20,
      description: "The steps, in order. A step without minMatches and minSeconds waits to be promoted.",
    }),
    maxFailurePercent: Type.Optional(
      Int32({
        minimum: 0,
        maximum: 100,
        default: 10,
        description:
          "By how many percentage points the new revision's share of failed matches may exceed the stable revision's. Default: 10.",
      }),
    ),
  },
  {
    description:
      "Tries a new template on a share of the matches before the rolling update, and aborts if too many fail. A Stadion extension.",
  },
);
export type CanaryStrategy = Readonly<Static<typeof CanaryStrategy>>;

const CanaryStatus = Type.Object(
  {
    step: count("The index of the current step, from 0."),
    weight: count("The percentage of allocations that the new revision receives."),
    promoted: flag("The canary has passed its last step, and the rolling update has taken over."),
    stepStartTime: time("When the step began. Absent until the new revision has an available server."),
    stepMatches: count("Matches that ended on the new revision during this step."),
    matches: count("Matches that ended on the new revision, including failed ones."),
    failures: count("Matches that failed on the new revision."),
    stableMatches: count("Matches that ended on the stable revision during the canary, including failed ones."),
    stableFailures: count("Matches that failed on the stable revision during the canary."),
    expectedFailures: Type.Optional(
      Type.Number({
        minimum: 0,
        description:
          "How many of the new revision's matches would have failed at the stable revision's rate at the time.",
      }),
    ),
  },
  { description: "The progress of the current revision's canary. Absent if it was released without one." },
);
export type CanaryStatus = Readonly<Static<typeof CanaryStatus>>;

const RevisionMatches = Type.Object(
  {
    completed: Int32({ minimum: 0, description: "Matches that completed." }),
    failed: Int32({ minimum: 0, description: "Matches in which the game crashed or hung." }),
    failedStops: count("Completed matches after which the game exited with an error. They never fail a revision."),
    failing: flag("Most of them failed, so the history shows the revision as Failed."),
  },
  { description: "How the revision's matches ended. Counting stops once it has proved itself." },
);
export type RevisionMatches = Readonly<Static<typeof RevisionMatches>>;

const EarlierRevision = Type.Object({
  revision: Int32({ minimum: 0, description: "Its number." }),
  outcome: Type.Optional(
    OneOf(["Stable", "Blocked", "Aborted", "Undone"], {
      description:
        "How its rollout ended. Blocked also stands for failed matches. Absent if it was replaced before it had worked or failed.",
    }),
  ),
  wasStable: flag("It was stable before it was undone."),
  matches: Type.Optional(RevisionMatches),
  gameServerSet: text("Its GameServerSet, which may have been deleted."),
  templateDigest: text("Identifies its template, whatever the order of its fields."),
  buildDigest: text("Identifies its template without the time of a restart. Absent if that equals templateDigest."),
});
export type EarlierRevision = Readonly<Static<typeof EarlierRevision>>;
export type RevisionOutcome = NonNullable<EarlierRevision["outcome"]>;

export const RolloutStatus = Type.Object(
  {
    observedGeneration: Type.Optional(
      Type.Integer({ minimum: 0, description: "The metadata.generation that this status is based on." }),
    ),
    phase: Type.Optional(
      OneOf(["Progressing", "Paused", "Blocked", "Aborted", "Complete"], { description: "The state of the rollout." }),
    ),
    reason: text("A machine-readable reason for the phase."),
    message: text("A human-readable explanation of the phase."),
    slowSince: Type.Optional(
      time("When the rollout became Blocked, if its servers are slow to start and none has failed."),
    ),
    revision: count("The number of the revision that is being, or has been, rolled out."),
    templateHash: text("Identifies that revision's template."),
    gameServerSet: text("The GameServerSet of that revision."),
    started: flag("A server of that revision has been available."),
    probationPassed: flag("That revision has passed its probation. Absent while there is no other to fall back on."),
    matches: Type.Optional(RevisionMatches),
    fromZero: flag("The fleet is at zero replicas, or is reopening without the stable revision's servers."),
    alone: flag("The fleet keeps one save, so no revision starts while the game of another is running."),
    makingRoom: Type.Optional(
      Type.Object(
        {
          stableReplicas: Int32({ minimum: 0, description: "The size to which the stable revision was reduced." }),
          fleetReplicas: Int32({ minimum: 0, description: "The fleet's replicas at that time." }),
          freedTime: Type.Optional(time("When the surplus servers had stopped.")),
          done: flag("The stable revision may grow again."),
        },
        { description: "Present if matches were marked before the probation, because no new server fitted on a node." },
      ),
    ),
    restoredRevision: count("The stable revision whose template was restored, if this rollout is an undo."),
    stableRevision: count("The number of the last working revision. Equals revision once that has taken over."),
    stableGameServerSet: text("The GameServerSet of the last working revision."),
    updatedReplicas: count("The number of servers of the current revision."),
    availableReplicas: count("How many of those are in use, or have been Ready for minReadySeconds."),
    outdatedReplicas: count("The number of servers of other revisions."),
    abort: Type.Optional(
      Type.Object(
        {
          reason: OneOf(["MatchesFailed", "AbortRequested"], { description: "Why the rollout was aborted." }),
          message: Type.String({ description: "A human-readable explanation." }),
          time: time("When the rollout was aborted."),
        },
        { description: "Present while the rollout is aborted." },
      ),
    ),
    canary: Type.Optional(CanaryStatus),
    earlierRevisions: Type.Optional(
      ArrayOf(EarlierRevision, { description: "The outcomes of the earlier revisions in the history, oldest first." }),
    ),
  },
  { description: "The state of the latest rollout. A Stadion extension." },
);
export type RolloutStatus = Readonly<Static<typeof RolloutStatus>>;
