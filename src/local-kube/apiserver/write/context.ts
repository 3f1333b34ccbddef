import type { UserInfo } from "#api/meta/exchange.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Objects } from "../../store/objects.ts";
import type { FieldWriter, ManagerId } from "../apply/managed-fields.ts";
import type { ServedResource } from "../resources/served-resource.ts";
import type { AdmissionChain } from "./admission.ts";

/** Dependencies shared by all writes. */
export interface Writing {
  readonly objects: Objects;
  readonly admission: AdmissionChain;
  readonly clock: Clock;
  /** In [0, 1). */
  readonly random: () => number;
  readonly uid: () => string;
}

/** The object a request points at. */
export interface Addressed {
  readonly resource: ServedResource;
  readonly namespace?: string;
  readonly name: string;
}

/** The result of a write, in the requested API version. `fresh` is set if this request created the object. */
export interface Written {
  readonly object: JsonObject;
  /** The store's cached encoding of `object`, if the stored form is identical. */
  readonly encoded?: () => Uint8Array;
  readonly created: boolean;
}

export interface Requester {
  readonly user: UserInfo;
  /** The field manager. Absent for Stadion's own writes. */
  readonly manager?: string;
  readonly warnings: Set<string>;
}

export const MAX_MANAGER_CHARS = 128;

export function fieldWriter(
  { clock }: Writing,
  { resource, manager, half }: Addressed & Requester & { readonly half: string },
  operation: ManagerId["operation"],
): FieldWriter {
  const id = {
    manager: manager?.slice(0, MAX_MANAGER_CHARS) || "stadion",
    operation,
    ...(half !== "main" && { subresource: half }),
  };
  return { id, root: resource.definition.schema.root, now: clock.now() };
}
