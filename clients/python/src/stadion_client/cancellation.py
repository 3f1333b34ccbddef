"""Ends calls from another thread."""

import asyncio
import contextvars
import threading
from collections.abc import Callable, Coroutine, Sequence
from concurrent.futures import Future
from functools import partial
from typing import Any, cast

from .errors import CancelledError


class Cancellation:
    """Pass it to calls as `cancel`. They raise CancelledError as soon as any thread calls `cancel()`."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._is_cancelled = False
        self._waiting: set[threading.Event] = set()

    def cancel(self) -> None:
        with self._lock:
            self._is_cancelled = True
            for event in self._waiting:
                event.set()

    def _check(self) -> None:
        if self._is_cancelled:
            raise CancelledError("the call was cancelled")

    def _wait(self, event: threading.Event, seconds: float) -> bool:
        """Like `event.wait()`, but raises CancelledError."""
        with self._lock:
            self._check()
            self._waiting.add(event)
        try:
            is_set = event.wait(seconds)
        finally:
            with self._lock:
                self._waiting.remove(event)
        self._check()
        return is_set


async def sleep(seconds: float, cancel: Cancellation | None) -> None:
    if cancel:
        cancel._wait(threading.Event(), seconds)
    else:
        await asyncio.sleep(seconds)


def start_thread[T](work: Callable[[], T]) -> Future[T]:
    """Unlike an executor, it never queues the work and does not delay the program's exit.

    The work gets the caller's context variables, which hold its trace.
    """
    future: Future[T] = Future()
    future.set_running_or_notify_cancel()

    def run() -> None:
        try:
            future.set_result(work())
        except Exception as error:
            future.set_exception(error)

    threading.Thread(target=contextvars.copy_context().run, args=(run,), name="stadion-client", daemon=True).start()
    return future


def run_blocking[T](call: Coroutine[Any, Any, T]) -> T:
    """The client's rules are coroutines. Given a Cancellation they block and never suspend, so they need no loop."""
    try:
        call.send(None)
    except StopIteration as stop:
        return cast(T, stop.value)
    raise AssertionError("a blocking call was suspended")


async def at_once[T](calls: Sequence[Coroutine[Any, Any, T]], cancel: Cancellation | None) -> list[T]:
    """Runs the calls concurrently: on threads if they block, and otherwise on asyncio."""
    if not cancel:
        return await asyncio.gather(*calls)
    others = [start_thread(partial(run_blocking, call)) for call in calls[1:]]
    return [await calls[0], *(future.result() for future in others)]
