"""One URL of the client: what it supports, and whether it works."""

import asyncio
import threading
import time

from ._activity import Activity
from ._credentials import Credentials
from ._response import Response
from ._transport import PATH, AddHeaders, Transport, TransportError
from .cancellation import Cancellation, run_blocking, start_thread
from .errors import AllocatorError, NotAuthorizedError, OutcomeUnknownError, UnavailableError

# In seconds.
FIRST_AVOID = 2
MAX_AVOID = 30
RECENT = 3
# Longer than the time between two failed checks, so that a busy client does not wait for a dead endpoint.
SKIP = 5.0
RECHECK_INTERVAL = 1
RECHECK_LIMIT = 2
# A longer outage may have taken the cluster's matches with it.
LONG_OUTAGE = 5


class Endpoint:
    def __init__(self, url: str, credentials: Credentials, add_headers: AddHeaders | None) -> None:
        self.url = url
        self.transport = Transport(url, credentials, add_headers)
        self._credentials = credentials
        self.features: list[str] = []
        """From the header Stadion-Features. Empty for Agones, and before the first response."""
        self.is_down = False
        """Calls try an endpoint last while it is down."""
        self.is_silent = False
        """It has failed repeatedly since its last response."""
        # Refusals do not count, because an allocator that cannot write still gives them.
        self._allocations = Activity()
        self._lock = threading.Lock()
        self._avoid = FIRST_AVOID
        self._failed_at = self._down_since = self._recheck_at = 0.0
        # One failed lookup only pauses the lookups, because a distant or busy cluster can still give servers.
        self.lookups_silent_since = self.lookups_resume_at = 0.0
        self._is_rechecking = False

    @property
    def has_keys(self) -> bool:
        return "idempotency-key" in self.features

    @property
    def can_wait(self) -> bool:
        return "wait" in self.features

    @property
    def can_exclude(self) -> bool:
        return "exclude" in self.features

    @property
    def failed_recently(self) -> bool:
        return self.is_down and time.monotonic() - self._failed_at < RECENT

    @property
    def is_skipped(self) -> bool:
        """A call that has found its match elsewhere leaves it out."""
        # This expires, because an idle client runs no checks.
        return self.is_silent and time.monotonic() - self._failed_at < SKIP

    @property
    def is_in_long_outage(self) -> bool:
        return self.is_down and time.monotonic() - self._down_since >= LONG_OUTAGE

    async def send(
        self, body: bytes | None, path: str, limit: float, cancel: Cancellation | None, call: str = ""
    ) -> Response:
        response = await self.transport.send(body, path, limit, cancel, call)
        if path.startswith(PATH) and response.status == 200 and response.body and response.body.get("gameServerName"):
            self._allocations.record()
        if response.status < 500 or response.status == 501:
            self.is_silent = False
        # A proxy's own error says nothing about the allocator behind it.
        if response.features is not None or response.status in (200, 501):
            self.features = (response.features or "").replace(",", " ").split()
        return response

    async def probe(self, limit: float, cancel: Cancellation | None) -> AllocatorError | None:
        """Learns the features, and leaves a connection that is known to work."""
        end = time.monotonic() + limit
        try:
            try:
                response = await self.send(None, PATH, limit, cancel)
            except TransportError as failure:
                may_be_stale = failure.was_connected and not failure.is_timeout
                if not may_be_stale:
                    raise
                response = await self.send(None, PATH, max(0, end - time.monotonic()), cancel)
        except TransportError as failure:
            if failure.is_tls:
                return NotAuthorizedError(f"TLS failed: {failure}", self.url)
            # In TLS 1.3, this is all that a client sees of a refused certificate. A refused token gets a response.
            token, _ = self._credentials.current()
            if failure.was_connected and not failure.is_timeout and self.transport.is_tls and not token:
                return NotAuthorizedError(
                    "disconnected after the TLS handshake; check the client certificate", self.url
                )
            return UnavailableError(str(failure), self.url)
        # An allocator answers a GET with 501. A gateway that routes only POST answers 403, 404 or 405.
        if response.status not in (401, 429) and (response.status < 500 or response.status == 501):
            return None
        error = response.to_error(self.url)
        if isinstance(error, OutcomeUnknownError):
            return UnavailableError(f"unexpected response: HTTP {response.status}", self.url)
        return error

    def mark_up(self) -> None:
        with self._lock:
            self.is_down, self._avoid = False, FIRST_AVOID

    def mark_down(self, attempt_started: float) -> None:
        """Follows a failed attempt. An endpoint that still gives servers to other calls stays up."""
        if not self._allocations.has_stopped(attempt_started):
            return
        with self._lock:
            self._failed_at = time.monotonic()
            if not self.is_down:
                self._down_since = self._failed_at
                self.is_down, self._recheck_at = True, self._failed_at + self._avoid
                self._avoid = min(2 * self._avoid, MAX_AVOID)

    def recheck(self, cancel: Cancellation | None) -> None:
        """Probes an endpoint that is down in the background, so that no player waits for the result."""
        with self._lock:
            if self.is_down and not self._is_rechecking and time.monotonic() >= self._recheck_at:
                self._is_rechecking = True
                if cancel:
                    start_thread(lambda: run_blocking(self._recheck(Cancellation())))
                else:
                    self._task = asyncio.create_task(self._recheck(None))
                    # It is cancelled if its loop ends first.
                    self._task.add_done_callback(lambda _: setattr(self, "_is_rechecking", False))

    async def _recheck(self, cancel: Cancellation | None) -> None:
        error = await self.probe(RECHECK_LIMIT, cancel)
        with self._lock:
            self._is_rechecking = False
            if error is None:
                self.is_down = False
            else:
                self.is_silent = self.is_down
                self._failed_at = time.monotonic()
                self._recheck_at = self._failed_at + RECHECK_INTERVAL
