from ._call import Context
from ._endpoint import Endpoint
from ._match_call import OUTAGES, Question, asks_all, doubts_among
from .errors import AllocatorError, MatchNotFoundError, NoServerError, OutcomeUnknownError, ServerEndedError

GONE = (ServerEndedError, MatchNotFoundError)


class JoinState:
    """Owns what one join knows of its endpoints, and decides which it may ask. It sends nothing.

    An endpoint that has lost a request is in doubt: it may hold the seats, until it says that the match is gone.
    Meanwhile the join tries no other cluster's server, and fails with that loss instead of any refusal but full or
    gone.
    """

    def __init__(self, question: Question, context: Context) -> None:
        self._question, self._context = question, context
        # The endpoints that are worth another attempt.
        self._open = list(context.endpoints)
        self._errors: dict[Endpoint, AllocatorError] = {}
        self._in_doubt: dict[Endpoint, OutcomeUnknownError] = {}
        # An error that no other endpoint can change.
        self._final: AllocatorError | None = None

    def candidates(self) -> list[Endpoint]:
        """The endpoints of the next round. Those that are down come last."""
        return sorted(filter(self.may_ask, self._open), key=lambda each: each.is_down)

    def may_ask(self, endpoint: Endpoint) -> bool:
        # Another cluster could have a second server for the ID.
        stays = self._in_doubt and asks_all(self._question, self._context)
        return not self._final and endpoint in self._open and (not stays or endpoint in self._in_doubt)

    def last_errors(self) -> list[AllocatorError | None]:
        return [self._errors.get(each) for each in self.candidates()]

    def record(self, endpoint: Endpoint, error: AllocatorError) -> None:
        self._errors[endpoint] = error
        if not isinstance(error, OUTAGES):
            self._open.remove(endpoint)
        if isinstance(error, OutcomeUnknownError):
            self._in_doubt[endpoint] = error
        if is_gone := isinstance(error, GONE):
            self._in_doubt.pop(endpoint, None)
        has_ended = self._question.is_exact and isinstance(error, ServerEndedError)
        is_gone_everywhere = is_gone if self._context.same_cluster else has_ended
        # Players who hold seats are never refused as too many.
        if error.reason == "MATCH_FULL" or is_gone_everywhere:
            self._final = error
        elif isinstance(error, NoServerError) or error.reason == "INVALID_REQUEST":
            self._final = self._loss or error

    def failure(self) -> AllocatorError:
        """The join's error, once it has no candidates or no time left."""
        errors = list(self._errors.values())
        gone = [each for each in errors if isinstance(each, GONE)]
        return self._final or self._loss or [*doubts_among(errors), *gone, *errors][0]

    @property
    def _loss(self) -> OutcomeUnknownError | None:
        """It takes the place of a refusal, which would tell the caller that nothing is held."""
        return next(iter(self._in_doubt.values()), None)
