"""The loop of `ended_matches()`. Checks run in the background, so that one silent region delays no other's ends."""

import asyncio
import inspect
import logging
import threading
import time
from collections import deque
from collections.abc import AsyncGenerator, Callable, Coroutine, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any

from ._call import Body, Context
from ._match_check import Checked, MatchCheck
from ._open_matches import Group, Place, Report, to_groups
from ._retry_budget import RetryBudget
from .cancellation import Cancellation, run_blocking, start_thread
from .errors import AllocatorError, InvalidRequestError, NotAuthorizedError
from .model import MatchName
from .results import Match, to_match

# In seconds.
ROUND = 0.5
# A problem that lasts is reported again after this time.
REPORT = 60
# One refusal may come from an allocator that is stopping, or from credentials that are being rotated.
REFUSED = 1
# Long enough for an upgrade that began with the backend.
UNSUPPORTED = 300

News = Callable[[], Sequence[Match] | None]
"""What a check has found, as a function for the loop to call. It returns the ends to pass on."""


def _lacks_call(error: AllocatorError) -> bool:
    """Without a reason, it is from a gateway that does not route the call."""
    return isinstance(error, InvalidRequestError) and error.reason in ("", "UNSUPPORTED")


def _warn(error: Exception, about: MatchName) -> None:
    logging.getLogger("stadion_client").warning("ended_matches cannot check %s: %r", about, error)


class EndWatch:
    """Other threads only add news and stop it. The caller's functions run on the caller's thread."""

    def __init__(self, read: Callable[[], Any], namespace: str, context: Context, on_error: Report | None) -> None:
        self._read, self._namespace, self._on_error, self._cancel = read, namespace, on_error or _warn, context.cancel
        # Its retries must not use up those of confirmations.
        self._context = replace(context, budget=RetryBudget(), cancel=context.cancel and Cancellation())
        self._loop = None if context.cancel else asyncio.get_running_loop()
        self._thread_wake, self._task_wake = threading.Event(), asyncio.Event()
        self._tasks: set[asyncio.Future[Any]] = set()
        self._is_stopped = False
        self._news: deque[News] = deque()
        # The results of this round, and their ends. An end that repeats is not asked for again, so it never changes.
        self._groups: dict[Place, Group] = {}
        self._ends: dict[tuple[Place, str], Body] = {}
        # The groups that have a check in progress, and those that have lookups.
        self._checking: set[Place] = set()
        self._looking_up: set[Place] = set()
        # Since when every endpoint refuses the call for a namespace, with an error once that has lasted too long.
        self._refused: dict[str, tuple[float, AllocatorError | None]] = {}
        self._reported: set[str] = set()
        self._reported_since = time.monotonic()

    async def run(self) -> AsyncGenerator[Match, None]:
        try:
            while self._goes_on():
                round_end = time.monotonic() + ROUND
                self._start_round(await self._read_groups())
                while self._goes_on():
                    for news in [self._news.popleft() for _ in range(len(self._news))]:
                        for end in news() or ():
                            if self._goes_on():
                                yield end
                    # A caller that blocks the event loop for a whole round must not starve the checks.
                    await self._wait_until(max(round_end, time.monotonic() + ROUND / 10), lambda: bool(self._news))
                    if time.monotonic() >= round_end:
                        break
        finally:
            self._is_stopped = True
            if self._context.cancel:
                self._context.cancel.cancel()
            for task in self._tasks:
                task.cancel()

    def stop(self) -> None:
        self._is_stopped = True
        self._wake()

    def _goes_on(self) -> bool:
        if self._cancel:
            self._cancel._check()
        return not self._is_stopped

    def _wake(self) -> None:
        self._thread_wake.set()
        if self._loop:
            # The loop may have closed.
            with suppress(RuntimeError):
                self._loop.call_soon_threadsafe(self._task_wake.set)

    async def _wait_until(self, deadline: float, is_done: Callable[[], bool]) -> None:
        while True:
            self._thread_wake.clear()
            self._task_wake.clear()
            if is_done() or self._is_stopped or (seconds := deadline - time.monotonic()) <= 0:
                return
            if self._cancel:
                self._cancel._wait(self._thread_wake, seconds)
                continue
            timer = asyncio.get_running_loop().call_later(seconds, self._task_wake.set)
            try:
                await self._task_wake.wait()
            finally:
                timer.cancel()

    def _tell(self, news: News) -> None:
        self._news.append(news)
        self._wake()

    def _report(self, error: Exception, about: MatchName) -> None:
        self._tell(partial(self._pass_on, error, about))

    def _pass_on(self, error: Exception, about: MatchName) -> None:
        if time.monotonic() - self._reported_since >= REPORT:
            self._reported, self._reported_since = set(), time.monotonic()
        details = (error.reason, error.endpoint, error.cluster) if isinstance(error, AllocatorError) else ()
        if (key := repr((type(error), details, about))) not in self._reported and self._goes_on():
            self._reported.add(key)
            self._on_error(error, about)

    async def _read_groups(self) -> dict[Place, Group]:
        """A call that fails or hangs names no match."""
        try:
            results = self._read()
            if self._loop and inspect.isawaitable(results):
                task = self._keep(asyncio.ensure_future(results))
                await self._wait_until(time.monotonic() + self._context.timeout, task.done)
                if task.cancel() or task.cancelled():
                    raise TimeoutError(f"the open matches were not returned within {self._context.timeout} s")
                results = task.result()
            return to_groups(results, self._namespace, self._context.endpoints, self._report)
        except Exception as error:
            self._report(error, {})
            return {}

    def _start_round(self, groups: dict[Place, Group]) -> None:
        if not self._goes_on():
            return
        known, self._groups, self._ends = self._ends, groups, {}
        # A match's first end in a round wins, and a late response may have brought another.
        self._news.extendleft([partial(self._ends_of, *key, end) for key, end in reversed(known.items())])
        for place, group in groups.items():
            if unknown := [each for each in group.results if (place, each) not in known]:
                self._check(group, unknown)
        self._raise_if_refused()

    def _raise_if_refused(self) -> None:
        """A refusal for one namespace may only mean that a result is wrong, so the client's own must be refused too."""
        named = {place.namespace for place in self._groups}
        needed = named | {self._namespace}
        self._refused = {namespace: it for namespace, it in self._refused.items() if namespace in needed}
        if not named or not named <= self._refused.keys():
            return
        errors = [error for _, error in self._refused.values() if error]
        if len(errors) == len(needed):
            raise errors[0]
        if self._namespace not in named:
            self._check(Group(Place("", self._namespace)), [])

    def _keep(self, task: "asyncio.Future[Any]") -> "asyncio.Future[Any]":
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        task.add_done_callback(lambda _: self._wake())
        return task

    def _start(
        self,
        running: set[Place],
        place: Place,
        work: Callable[[], Coroutine[Any, Any, Any]],
        then: Callable[[Any], None] = lambda _: None,
    ) -> None:
        """Runs the work in the background, unless that of an earlier round still runs. The loop then calls `then`."""

        def finish(future: Any) -> None:
            running.remove(place)
            if self._goes_on():
                then(future.result())

        if place not in running:
            running.add(place)
            future = (
                self._keep(self._loop.create_task(work())) if self._loop else start_thread(lambda: run_blocking(work()))
            )
            future.add_done_callback(lambda _: self._tell(partial(finish, future)))

    def _check(self, group: Group, match_uids: Sequence[str]) -> None:
        place = group.place

        def on_end(match_uid: str, end: Body) -> None:
            self._tell(partial(self._ends_of, place, match_uid, end))

        def note(checked: Checked) -> None:
            if checked.missing:
                self._start(self._looking_up, place, partial(check.look_up, checked.missing))
            self._note_refusals(place.namespace, checked.failures)

        check = MatchCheck(group, self._context, on_end, self._report)
        self._start(self._checking, place, partial(check.run, match_uids), note)

    def _note_refusals(self, namespace: str, failures: Sequence[AllocatorError]) -> None:
        since, _ = self._refused.pop(namespace, (time.monotonic(), None))
        if failures and all(isinstance(each, NotAuthorizedError) or _lacks_call(each) for each in failures):
            patience = UNSUPPORTED if any(map(_lacks_call, failures)) else REFUSED
            self._refused[namespace] = since, failures[0] if time.monotonic() - since >= patience else None

    def _ends_of(self, place: Place, match_uid: str, end: Body) -> list[Match]:
        """Gives each end of this round's results once."""
        results = self._groups[place].results.get(match_uid) if place in self._groups else None
        if not results or (place, match_uid) in self._ends:
            return []
        self._ends[place, match_uid] = end
        ended = to_match(end, place.namespace, place.endpoint)
        return [
            replace(
                ended,
                outcome=ended.outcome or "Unknown",
                name=result["name"],
                match_uid=match_uid,
                match_id=result.get("match_id", ""),
                fleet=result.get("fleet", ended.fleet),
                world=result.get("world", ended.world),
                region=place.region or ended.region,
            )
            for result in results
        ]
