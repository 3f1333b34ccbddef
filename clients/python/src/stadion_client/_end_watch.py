"""The loop of `ended_matches()`."""

import asyncio
import inspect
import logging
import threading
import time
from collections import deque
from collections.abc import AsyncGenerator, Callable, Coroutine, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

from ._call import Body, Context
from ._known_ends import KnownEnds
from ._match_check import CheckResult, MatchCheck
from ._open_matches import Group, Place, Report, to_groups
from ._refusals import Refusals
from ._report_throttle import ReportThrottle
from ._retry_budget import RetryBudget
from .cancellation import Cancellation, run_blocking, start_thread
from .model import MatchName
from .results import Match

# In seconds.
ROUND = 0.5


class End(NamedTuple):
    place: Place
    match_uid: str
    end: Body


class Problem(NamedTuple):
    error: Exception
    about: MatchName


class Checked(NamedTuple):
    place: Place
    check: MatchCheck
    result: CheckResult


class LookedUp(NamedTuple):
    place: Place


class Fatal(NamedTuple):
    error: BaseException


type WatchEvent = End | Problem | Checked | LookedUp | Fatal


def _warn(error: Exception, about: MatchName) -> None:
    logging.getLogger("stadion_client").warning("ended_matches cannot check %s: %r", about, error)


class EndWatch:
    """Owns the rounds of one loop, and its checks and lookups. The caller's functions run on the caller's thread.

    Checks run in the background, so that one silent region delays no other's ends. They only add events.
    A group has at most one check and one set of lookups at a time.
    A failure keeps its results open, and goes to `on_error`. Only Refusals or an unexpected error makes the loop raise.
    """

    def __init__(self, read: Callable[[], Any], namespace: str, context: Context, on_error: Report | None) -> None:
        self._read, self._namespace, self._on_error, self._cancel = read, namespace, on_error or _warn, context.cancel
        # Its retries must not use up those of confirmations.
        self._context = replace(context, budget=RetryBudget(), cancel=context.cancel and Cancellation())
        self._loop = None if context.cancel else asyncio.get_running_loop()
        self._thread_wake, self._task_wake = threading.Event(), asyncio.Event()
        self._tasks: set[asyncio.Future[Any]] = set()
        self._is_stopped = False
        self._events: deque[WatchEvent] = deque()
        self._ends, self._refusals, self._throttle = KnownEnds(), Refusals(namespace), ReportThrottle(time.monotonic())
        # The groups that have a check in progress, and those that have lookups.
        self._checking: set[Place] = set()
        self._looking_up: set[Place] = set()

    async def run(self) -> AsyncGenerator[Match]:
        try:
            while self._goes_on():
                round_end = time.monotonic() + ROUND
                groups = await self._read_groups()
                if not self._goes_on():
                    return
                self._start_round(groups)
                for end in self._ends.all():
                    if self._goes_on():
                        yield end
                while self._goes_on():
                    for end in self._take_events():
                        if self._goes_on():
                            yield end
                    # A caller that blocks the event loop for a whole round must not starve the checks.
                    await self._wait_until(max(round_end, time.monotonic() + ROUND / 10), lambda: bool(self._events))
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

    def _tell(self, event: WatchEvent) -> None:
        self._events.append(event)
        self._wake()

    def _report(self, error: Exception, about: MatchName) -> None:
        self._tell(Problem(error, about))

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
        self._ends.prune(groups)
        self._refusals.prune({place.namespace for place in groups})
        for group in groups.values():
            if unknown := self._ends.unknown_in(group):
                self._start_check(group, unknown)
        if failure := self._refusals.failure():
            raise failure
        if self._refusals.needs_own_check():
            self._start_check(Group(Place("", self._namespace)), [])

    def _start_check(self, group: Group, match_uids: Sequence[str]) -> None:
        place = group.place
        check = MatchCheck(group, self._context, lambda uid, end: self._tell(End(place, uid, end)), self._report)
        self._start(self._checking, place, partial(check.run, match_uids), partial(Checked, place, check))

    def _start_lookups(self, place: Place, check: MatchCheck, missing: Sequence[str]) -> None:
        self._start(self._looking_up, place, partial(check.look_up, missing), lambda _: LookedUp(place))

    def _start(
        self,
        running: set[Place],
        place: Place,
        work: Callable[[], Coroutine[Any, Any, Any]],
        to_event: Callable[[Any], WatchEvent],
    ) -> None:
        """Runs the work in the background, unless that of an earlier round still runs."""

        def finish(future: Any) -> None:
            try:
                self._tell(to_event(future.result()))
            except (Exception, asyncio.CancelledError) as error:
                self._tell(Fatal(error))

        if place not in running:
            running.add(place)
            future = (
                self._keep(self._loop.create_task(work())) if self._loop else start_thread(lambda: run_blocking(work()))
            )
            future.add_done_callback(finish)

    def _keep(self, task: asyncio.Future[Any]) -> asyncio.Future[Any]:
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        task.add_done_callback(lambda _: self._wake())
        return task

    def _take_events(self) -> Iterator[Match]:
        """Calls `on_error`, and gives the ends that are new."""
        for event in [self._events.popleft() for _ in range(len(self._events))]:
            if not self._goes_on():
                return
            match event:
                case End(place, match_uid, end):
                    yield from self._ends.add(place, match_uid, end)
                case Problem(error, about):
                    if self._throttle.admits(error, about, time.monotonic()):
                        self._on_error(error, about)
                case Checked(place, check, result):
                    self._checking.remove(place)
                    if result.missing:
                        self._start_lookups(place, check, result.missing)
                    self._refusals.record(place.namespace, result.failures, time.monotonic())
                case LookedUp(place):
                    self._looking_up.remove(place)
                case Fatal():
                    raise event.error
