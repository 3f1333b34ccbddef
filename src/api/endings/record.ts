/** `GameServerRecord` of stadion.dev/v1: the stored record of a failed game server. */
import { hash } from "node:crypto";
import type { Static } from "typebox";
import * as Type from "typebox";
import { customResource, customResourceDefinition } from "../agones/schema/definition.ts";
import { Int32, MapOf } from "../agones/schema/schema.ts";
import type { StopFailure } from "../core/container-exit.ts";
import type { CustomResourceDefinition } from "../core/custom-resource-definition.ts";
import type { WrapperVerdict } from "../core/wrapper-verdict.ts";
import type { JsonObject } from "../meta/json.ts";
import type { KubeObject } from "../meta/object.ts";
import type { EndReason } from "./end-reason.ts";

const text = (description: string) => Type.Optional(Type.String({ description }));
const time = (description: string) => Type.Unsafe<string>({ type: "string", format: "date-time", description });
const seconds = (description: string) => Type.Optional(Type.Number({ description }));

const MATCH_COUNTS = {
  total: Int32({ description: "Those that were running or had ended." }),
  failed: Int32({ description: "Those that failed, were disrupted or were never confirmed, including this one." }),
};

const Ending = Type.Object({
  gameServerName: Type.String({ description: "The name of the game server." }),
  gameServerUID: Type.String({ description: "Its UID, which tells servers with the same name apart." }),
  run: Type.Optional(Int32({ description: "With reuse, which of the server's game processes ended, counted from 1." })),
  fleetName: text("Its Fleet."),
  gameServerSetName: text("Its GameServerSet."),
  revision: Type.Optional(Int32({ description: "The Fleet's revision that it ran, if the Fleet's status named it." })),
  templateHash: text("The hash of its set's template."),
  nodeName: text("The node that it ran on."),
  // The reason is not an enum, so that a newer controller can add a reason before the CRD is upgraded.
  reason: Type.Unsafe<EndReason>({ type: "string", description: "Why it ended, such as Crashed or HealthTimeout." }),
  message: text("Details from Kubernetes or Stadion. It never contains the game's output."),
  inMatch: Type.Boolean({ description: "Whether it was Allocated when it ended." }),
  onlyMatch: Type.Optional(
    Type.Boolean({ description: "True if its match had an ID, and its game process hosted no other match." }),
  ),
  matchUid: text("The UID of its match, if it ended in one."),
  matchEndReason: text("That match's endReason, as GetMatch reports it."),
  matchEndCause: text("That match's endCause, from which its outcome follows."),
  matchEndedAt: Type.Optional(time("When that match ended, if the write that ended it stored the time.")),
  lastState: text("Its state before it ended. Absent if it ended while no controller was watching."),
  createdAt: Type.Optional(time("When it was created.")),
  matchStartedAt: Type.Optional(time("When it changed to Allocated, if it ended in a match.")),
  endedAt: time("When it ended."),
  noticedAt: Type.Optional(
    time("When the controller saw the end, if that was later. The record's age counts from then."),
  ),
  stateSeconds: Type.Optional(
    Type.Object(
      {
        starting: seconds("From creation until the game called Ready."),
        ready: seconds("In Ready."),
        reserved: seconds("In Reserved."),
        allocated: seconds("In Allocated, over all its matches."),
      },
      { description: "Seconds in each state. A state is absent if it was not entered or its duration is unknown." },
    ),
  ),
  labels: Type.Optional(
    MapOf(Type.String(), { description: "The labels that were not in its template, such as its allocation's." }),
  ),
  parameters: Type.Optional(
    Type.Array(Type.String(), {
      description: "If its game had not loaded, the names of the launch parameters that differed from their defaults.",
    }),
  ),
  exitCode: Type.Optional(Int32({ description: "The game's exit code, if it was reported." })),
  signal: text("The signal that the exit code stands for, such as SIGSEGV."),
  stopFailure: Type.Optional(
    Type.Unsafe<StopFailure>({
      type: "string",
      description:
        "Set if the game then failed to stop: Crashed if it exited with an error, or Killed if it got SIGKILL.",
    }),
  ),
  gracePeriodEnded: Type.Optional(
    Type.Boolean({
      description: "With Killed, whether its grace period was over by then. Absent if that is not known.",
    }),
  ),
  wrapperVerdict: Type.Optional(
    Type.Object(
      {
        limit: Type.Unsafe<WrapperVerdict["limit"]>({
          type: "string",
          description: "Empty for --max-empty-seconds, or Silent for --max-silent-seconds.",
        }),
        seconds: Int32({ description: "The value of that flag." }),
      },
      { description: "The limit that its wrapper had reached." },
    ),
  ),
  recentMatches: Type.Optional(
    Type.Object(
      {
        ...MATCH_COUNTS,
        set: Type.Optional(Type.Object(MATCH_COUNTS, { description: "Those of its GameServerSet alone." })),
      },
      { description: "Its fleet's matches in the five minutes until then, if its own match failed." },
    ),
  ),
  output: text("The last lines of the game's output, or its termination message. Treat it as untrusted text."),
});
/** The facts about an ended server. The log line has the same fields, except `output`. */
export type Ending = Readonly<Static<typeof Ending>>;

/**
 * The record of an ended server. It has the labels `agones.dev/gameserver` and `agones.dev/fleet`. If its server had a
 * set, it also has `spec.labels`.
 */
export interface GameServerRecord extends KubeObject {
  readonly spec: Ending;
}

/** The name depends only on the server, so a second leader cannot create a duplicate, and an allocator needs no list. */
export const recordNameOf = (gameServerName: string, gameServerUid: string): string =>
  `${gameServerName}-${hash("sha256", gameServerUid).slice(0, 8)}`;

const NAMES = { group: "stadion.dev", kind: "GameServerRecord", plural: "gameserverrecords" };

export const GAMESERVERRECORDS = customResource<GameServerRecord>({ ...NAMES, version: "v1" }, Ending);

export function gameServerRecordDefinition(): CustomResourceDefinition {
  const schema = {
    type: "object",
    description: "The cause and last output of a game server that failed. Created and deleted by the controller.",
    properties: { spec: { ...Ending, description: "How the server ended." } },
    required: ["spec"],
  };
  return customResourceDefinition(
    { ...NAMES, shortNames: ["gsr"] },
    {
      schema: { openAPIV3Schema: schema as unknown as JsonObject },
      additionalPrinterColumns: [
        { name: "Server", type: "string", jsonPath: ".spec.gameServerName" },
        { name: "Reason", type: "string", jsonPath: ".spec.reason" },
        { name: "Match", type: "boolean", jsonPath: ".spec.inMatch" },
        { name: "Exit", type: "integer", jsonPath: ".spec.exitCode" },
        { name: "Node", type: "string", jsonPath: ".spec.nodeName" },
        { name: "Ended", type: "date", jsonPath: ".spec.endedAt" },
        { name: "Fleet", type: "string", jsonPath: ".spec.fleetName" },
        { name: "Match-ID", type: "string", jsonPath: ".spec.labels.match" },
      ],
    },
  );
}
