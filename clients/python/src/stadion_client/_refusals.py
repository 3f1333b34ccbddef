from collections.abc import Sequence

from .errors import AllocatorError, InvalidRequestError, NotAuthorizedError

# In seconds. One refusal may come from an allocator that is stopping, or from credentials that are being rotated.
REFUSED = 1
# Long enough for an upgrade that began with the backend.
UNSUPPORTED = 300


def _lacks_call(error: AllocatorError) -> bool:
    """Without a reason, it is from a gateway that does not route the call."""
    return isinstance(error, InvalidRequestError) and error.reason in ("", "UNSUPPORTED")


class Refusals:
    """Owns the namespaces for which every endpoint refuses checks, and decides when that ends the loop.

    A refusal for one namespace may only mean that a result is wrong. So it must last for all named ones, and the
    client's own.
    """

    def __init__(self, own_namespace: str) -> None:
        self._own = own_namespace
        self._named: set[str] = set()
        # Since when each is refused, with an error once that has lasted too long.
        self._refused: dict[str, tuple[float, AllocatorError | None]] = {}

    def prune(self, named: set[str]) -> None:
        """Starts a round whose results are in these namespaces."""
        self._named = named
        self._refused = {each: it for each, it in self._refused.items() if each in named or each == self._own}

    def record(self, namespace: str, failures: Sequence[AllocatorError], now: float) -> None:
        since, _ = self._refused.pop(namespace, (now, None))
        if failures and all(isinstance(each, NotAuthorizedError) or _lacks_call(each) for each in failures):
            patience = UNSUPPORTED if any(map(_lacks_call, failures)) else REFUSED
            self._refused[namespace] = since, failures[0] if now - since >= patience else None

    def failure(self) -> AllocatorError | None:
        """The error that ends the loop, if any."""
        errors = {each: error for each, (_, error) in self._refused.items() if error}
        return next(iter(errors.values())) if self._named and errors.keys() >= {*self._named, self._own} else None

    def needs_own_check(self) -> bool:
        """Every named namespace is refused, and no result leads to a check of the client's own."""
        return bool(self._named) and self._named <= self._refused.keys() and self._own not in self._named
