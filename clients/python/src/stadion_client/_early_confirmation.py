"""Confirms the best servers so far while a lookup waits for a slow cluster, so that their claims do not expire."""

import asyncio
import threading
import time
from collections.abc import Awaitable, Callable
from functools import partial

from ._call import Body, Context
from ._endpoint import Endpoint
from .cancellation import run_blocking, start_thread

MAX_DELAY = 1

# An event loop keeps only weak references to its tasks.
_tasks: set[asyncio.Task[None]] = set()


class EarlyConfirmation:
    def __init__(self, context: Context, confirm: Callable[[Body, Endpoint], Awaitable[object]]) -> None:
        """Failures of `confirm` are ignored, because the confirmation by ID follows."""
        self._due_at = time.monotonic() + min(context.timeout / 6, MAX_DELAY)
        self._is_blocking, self._confirm = context.cancel is not None, confirm
        self._generations: list[int] = []
        self._timers: list[asyncio.TimerHandle] = []
        self._stopped = threading.Event()

    def add(self, body: Body, endpoint: Endpoint) -> None:
        """Takes one cluster's response to the lookup."""
        running = [server for server in body.get("servers") or [] if server.get("state") == "Running"]
        self._generations.extend([server.get("generation", 0) for server in running])
        delay = max(0, self._due_at - time.monotonic())
        for server in running:
            if self._is_blocking:
                start_thread(partial(self._run_after, delay, server, endpoint))
            else:
                self._timers.append(asyncio.get_running_loop().call_later(delay, self._start_task, server, endpoint))

    def close(self) -> None:
        """Requests that have begun go on."""
        self._stopped.set()
        for timer in self._timers:
            timer.cancel()

    def _run_after(self, delay: float, server: Body, endpoint: Endpoint) -> None:
        if not self._stopped.wait(delay):
            run_blocking(self._confirm_if_best(server, endpoint))

    def _start_task(self, server: Body, endpoint: Endpoint) -> None:
        task = asyncio.create_task(self._confirm_if_best(server, endpoint))
        _tasks.add(task)
        task.add_done_callback(_tasks.discard)

    async def _confirm_if_best(self, server: Body, endpoint: Endpoint) -> None:
        if server.get("generation", 0) == max(self._generations):
            await self._confirm(server, endpoint)
