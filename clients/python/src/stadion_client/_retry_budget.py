"""Limits the retries of all calls together, so that they cannot keep a failing allocator overloaded."""

import random
import threading
import time
from collections.abc import Iterable

from .cancellation import Cancellation, sleep
from .errors import AllocatorError

# In seconds. With less time, a retry would probably end with an unknown outcome.
MIN_RETRY = 0.25
CAPACITY = 100.0
REFILL_PER_SECOND = 10


class RetryBudget:
    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._retries = CAPACITY
        self._refilled_at = time.monotonic()

    def _take(self) -> bool:
        with self._lock:
            now = time.monotonic()
            self._retries = min(CAPACITY, self._retries + (now - self._refilled_at) * REFILL_PER_SECOND)
            self._refilled_at = now
            if self._retries < 1:
                return False
            self._retries -= 1
            return True

    def earn(self) -> None:
        """Each success earns a retry, so a backlog clears as fast as the allocator serves it."""
        with self._lock:
            self._retries += 1

    async def pause(
        self, number: int, errors: Iterable[AllocatorError | None], deadline: float, cancel: Cancellation | None
    ) -> bool:
        """Waits before the round with this number. Returns False if there is no time for it."""
        asked = min((error.retry_after for error in errors if error and error.retry_after), default=0)
        while asked < (spare := deadline - time.monotonic() - MIN_RETRY):
            seconds = min(spare, asked + random.uniform(0, min(1, 0.1 * (1 << min(number, 4)))))
            await sleep(seconds, cancel)
            if self._take():
                return True
            asked, number = 0, number + 1
        return False
