/** `spec.launch` of a GameServer: when its game starts, with which settings, and how a game without an SDK is run. */
import type { Static } from "typebox";
import * as Type from "typebox";
import { STOP_SIGNALS, STOP_TARGETS, type StopSignal } from "../../core/supervision.ts";
import { ArrayOf, described, Int32, OneOf } from "../schema/schema.ts";

export const MAX_PARAMETERS = 32;
export const MAX_PARAMETER_NAME_LENGTH = 63;
export const MAX_PARAMETER_BYTES = 1024;
export const PARAMETER_NAME = "^[A-Za-z_][A-Za-z0-9_]*$";
/** One word, which no program takes for an option or a path. */
export const DEFAULT_PATTERN = "[A-Za-z0-9][A-Za-z0-9_.-]{0,63}";

const LaunchParameter = Type.Object({
  name: Type.String({
    maxLength: MAX_PARAMETER_NAME_LENGTH,
    pattern: PARAMETER_NAME,
    description: "The name of the environment variable. The container's command, args and env can use it as $(NAME).",
  }),
  default: Type.Optional(
    Type.String({ description: "The value if the allocation gives none. Without it, that value is empty." }),
  ),
  pattern: Type.Optional(
    Type.String({
      minLength: 1,
      maxLength: 1024,
      description: "An RE2 expression that the whole value must match. Without it, a value must be one word.",
    }),
  ),
  private: Type.Optional(
    Type.Boolean({
      description:
        "Which running matches a search can join if it leaves the parameter out. With true or without this field, as for a password, only those that have the default. With false, as for a map, any.",
    }),
  ),
});
export type LaunchParameter = Readonly<Static<typeof LaunchParameter>>;

export const Launch = Type.Object(
  {
    when: Type.Optional(
      described(
        OneOf(["Created", "Allocated"]),
        "With Allocated, the server is Ready without a game, and an allocation starts it. With Created, or without this field, the game starts with its Pod.",
      ),
    ),
    parameters: Type.Optional(
      ArrayOf(LaunchParameter, {
        maxItems: MAX_PARAMETERS,
        description: "The settings that an allocation may give the game. Needs when: Allocated.",
      }),
    ),
    maxLoadSeconds: Type.Optional(
      Int32({
        minimum: 1,
        maximum: 86_400,
        description:
          "Shuts down a server whose game has not loaded this long after its allocation. Requests do not wait for it. Needs when: Allocated.",
      }),
    ),
    readyOnPort: Type.Optional(
      Type.String({
        minLength: 1,
        description:
          "For a game without an SDK: the name of an entry of spec.ports. The game is ready once it listens there, and healthy while it runs.",
      }),
    ),
    stopTarget: Type.Optional(
      described(
        OneOf(STOP_TARGETS),
        "Who gets the stop signal. Command is the container's command, which must stop the game. Game is the process that holds the game's port. Without this field, Stadion guesses.",
      ),
    ),
    stopSignal: Type.Optional(
      described(
        OneOf(Object.keys(STOP_SIGNALS) as StopSignal[]),
        "The signal that stops the game, in place of SIGTERM.",
      ),
    ),
    stopCommand: Type.Optional(
      ArrayOf(Type.String({ maxLength: 256, pattern: "^[^\\r\\n]+$" }), {
        maxItems: 8,
        description: "Lines for the game's standard input that stop it, in place of a signal.",
      }),
    ),
    normalExitCodes: Type.Optional(
      ArrayOf(Int32({ minimum: 1, maximum: 255 }), {
        maxItems: 255,
        description: "Exit codes that mean the same as 0.",
      }),
    ),
  },
  { description: "How the game's process is started and stopped. The game's container must have a command." },
);
export type Launch = Readonly<Static<typeof Launch>>;
