/** How long a match took to start. The match service and the history both have this shape. */
import type { Static } from "typebox";
import * as Type from "typebox";
import { Int32 } from "../agones/schema/schema.ts";

export const MatchTimes = Type.Object(
  {
    waitMs: Type.Optional(Int32({ description: "From the start of the call to its result." })),
    waitInexact: Type.Optional(Type.Boolean({ description: "True if the call may have begun earlier." })),
    loadMs: Type.Optional(Int32({ description: "From the allocation until the game had loaded." })),
    confirmMs: Type.Optional(Int32({ description: "From the allocation to the confirmation." })),
    traceId: Type.Optional(Type.String({ description: "The W3C trace ID of the call." })),
  },
  { description: "How long it took to start. A missing field is not known." },
);
export type MatchTimes = Readonly<Static<typeof MatchTimes>>;
