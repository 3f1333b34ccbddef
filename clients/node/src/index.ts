export { AllocatorClient, type ClientOptions } from "./client.ts";
export {
  AllocatorError,
  InvalidRequestError,
  MatchNotFoundError,
  NoServerError,
  NotAuthorizedError,
  OutcomeUnknownError,
  OverloadedError,
  ServerEndedError,
  UnavailableError,
} from "./errors.ts";
export type {
  AllocateRequest,
  Allocation,
  CallOptions,
  EndResult,
  Latency,
  ListMatchesRequest,
  Match,
  MatchName,
  Seats,
  Selector,
} from "./types.ts";
