/** How the local API server reports that its store cannot write, as with a full disk. */
import { type StatusCause, StatusError } from "./status.ts";

/** Responds with such an error for as long as the store cannot write. */
export const STORE_HEALTH_PATH = "/healthz/store";

/** Begins every message about it. */
export const CANNOT_SAVE = "The cluster cannot save changes: ";

const REASON = "StoreWriteFailed";

export const storeCause = (problem: string): StatusCause => ({ reason: REASON, message: CANNOT_SAVE + problem });

export const storeFailureIn = (error: unknown): string | undefined =>
  error instanceof StatusError
    ? error.status.details?.causes?.find(({ reason }) => reason === REASON)?.message
    : undefined;
