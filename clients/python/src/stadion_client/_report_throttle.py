from .errors import AllocatorError
from .model import MatchName

# In seconds.
REPORT = 60


class ReportThrottle:
    """Owns the problems that were reported in this minute, and admits each once. A message does not set one apart."""

    def __init__(self, now: float) -> None:
        self._reported: set[str] = set()
        self._since = now

    def admits(self, error: Exception, about: MatchName, now: float) -> bool:
        if now - self._since >= REPORT:
            self._reported, self._since = set(), now
        details = (error.reason, error.endpoint, error.cluster) if isinstance(error, AllocatorError) else ()
        key = repr((type(error), details, about))
        is_new = key not in self._reported
        self._reported.add(key)
        return is_new
