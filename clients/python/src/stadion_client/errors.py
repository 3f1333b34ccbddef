"""The errors of the client."""


class AllocatorError(Exception):
    """The base class of every error of the client."""

    def __init__(
        self,
        message: str,
        endpoint: str = "",
        *,
        reason: str = "",
        cluster: str = "",
        retry_after: float = 0,
        parameters: tuple[str, ...] = (),
    ) -> None:
        super().__init__(f"{endpoint}: {message}" if endpoint else message)
        self.endpoint = endpoint
        """The URL that the error came from."""
        self.reason = reason
        """The exact cause, such as UNKNOWN_FLEET or WORLD_FULL, if it is known."""
        self.cluster = cluster
        """The cluster that may hold a server, after a multi-cluster request."""
        self.retry_after = retry_after
        """How many seconds the allocator asked callers to pause."""
        self.parameters = parameters
        """After a LOAD_TIMEOUT: the launch parameters whose values the game may not accept."""


class NoServerError(AllocatorError):
    """No server matches or loads in time, the world does not exist, or the world or match cannot take the players."""

    _is_loading = False
    """The match did not load before the request's deadline."""


class OverloadedError(AllocatorError):
    """The allocator was too busy until the deadline. Nothing was allocated."""


class UnavailableError(AllocatorError):
    """An endpoint could not be reached. Nothing was allocated."""


class InvalidRequestError(AllocatorError):
    """The request or the client's options are wrong, or the endpoint lacks a feature. A repeat fails too."""


class NotAuthorizedError(AllocatorError):
    """The token or a certificate was refused, by either side."""


class OutcomeUnknownError(AllocatorError):
    """The request may have taken effect."""


class ServerEndedError(AllocatorError):
    """A confirmation or a join came too late, or the match was ended while it loaded."""


class MatchNotFoundError(AllocatorError):
    """No cluster has the match, or remembers its end."""


class CancelledError(AllocatorError):
    """The call's Cancellation was used. A request that was already sent may still take effect."""


def check(holds: object, message: str) -> None:
    if not holds:
        raise InvalidRequestError(message)
