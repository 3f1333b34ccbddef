"""Finds the error in a response that has no server."""

from dataclasses import dataclass
from typing import Any

from . import errors

NO_SERVER = "there is no available GameServer to allocate"
NO_POLICY = "no multi-cluster allocation policy is specified"
KEY_REUSED = (
    "the match has a server from a different request: repeat that one, set replaces, or use a world to add players"
)
BY_REASON: dict[str, type[errors.AllocatorError]] = {
    "NO_SERVER": errors.NoServerError,
    "WORLD_FULL": errors.NoServerError,
    "WORLD_UNAVAILABLE": errors.NoServerError,
    "WORLD_NOT_FOUND": errors.NoServerError,
    "MATCH_FULL": errors.NoServerError,
    "MATCH_UNAVAILABLE": errors.NoServerError,
    "LOAD_TIMEOUT": errors.NoServerError,
    "SERVER_SHARED": errors.InvalidRequestError,
    "MATCH_NOT_FOUND": errors.MatchNotFoundError,
    "OVERLOADED": errors.OverloadedError,
    "CONTENTION": errors.OverloadedError,
    "UNAVAILABLE": errors.UnavailableError,
    "INVALID_REQUEST": errors.InvalidRequestError,
    "UNKNOWN_NAMESPACE": errors.InvalidRequestError,
    "UNKNOWN_FLEET": errors.InvalidRequestError,
    "UNKNOWN_REGION": errors.InvalidRequestError,
    "WORLD_IN_OTHER_FLEET": errors.InvalidRequestError,
    "BAD_POLICY": errors.InvalidRequestError,
    "KEY_REUSED": errors.InvalidRequestError,
    "KEYS_UNAVAILABLE": errors.InvalidRequestError,
    "OUTCOME_UNKNOWN": errors.OutcomeUnknownError,
    "SERVER_ENDED": errors.ServerEndedError,
}
ALREADY_EXISTS, RESOURCE_EXHAUSTED, ABORTED, UNIMPLEMENTED, INVALID = 6, 8, 10, 12, 422


@dataclass(frozen=True)
class Response:
    status: int
    retry_after: str
    features: str | None
    body: dict[str, Any] | None
    """None unless the body is a JSON object."""

    def to_error(self, endpoint: str) -> errors.AllocatorError:
        body = self.body or {}
        details = body["details"] if isinstance(body.get("details"), list) else []
        info = next((each for each in details if isinstance(each, dict) and each.get("domain") == "stadion.dev"), {})
        reason, metadata = info.get("reason", ""), info.get("metadata") or {}
        # An allocator can be set to report "no server" with any status, or as an empty result.
        is_empty = self.status == 200 and self.body is not None
        message = body.get("message") or (NO_SERVER if is_empty else f"unexpected response: HTTP {self.status}")
        # The cluster that the key is pinned to has responded, and has no server for it.
        # With UNAVAILABLE, it is a silent one that may have the match. The call reports that once its wait is over.
        if metadata.get("cluster") and message == NO_SERVER:
            kind, reason = BY_REASON["NO_SERVER"], reason if reason == "UNAVAILABLE" else "NO_SERVER"
        else:
            kind = BY_REASON.get(reason) or _error_class(self.status, body.get("code"), message)
        error = kind(
            metadata.get("message", KEY_REUSED if reason == "KEY_REUSED" else message),
            endpoint,
            reason=reason,
            cluster=metadata.get("cluster", ""),
            retry_after=float(self.retry_after) if self.retry_after.isdecimal() else 0,
            parameters=tuple(filter(None, metadata.get("parameters", "").split(","))),
        )
        if isinstance(error, errors.NoServerError) and metadata.get("state") == "Loading":
            error._is_loading = reason == "MATCH_UNAVAILABLE"
        return error


def _error_class(status: int, code: object, message: str) -> type[errors.AllocatorError]:
    """Agones and proxies give no reason."""
    if message == NO_POLICY:
        return errors.InvalidRequestError
    if message == NO_SERVER or (code == RESOURCE_EXHAUSTED and status == 429):
        return errors.NoServerError
    if code == ABORTED or status == 429:
        return errors.OverloadedError
    if status == 503 and message.startswith("too many "):
        return errors.OverloadedError
    if status in (401, 403):
        return errors.NotAuthorizedError
    if code in (INVALID, ALREADY_EXISTS, UNIMPLEMENTED) or (300 <= status < 500 and status not in (408, 499)):
        return errors.InvalidRequestError
    return errors.OutcomeUnknownError
