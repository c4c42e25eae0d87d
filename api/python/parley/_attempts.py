"""The coroutines of one call's attempts, which run in the caller's own task.

A task for each would take three more iterations of the loop, and would outlast a cancelled call.
"""

import asyncio
from collections.abc import Coroutine
from functools import partial
from typing import Any

from ._rpc import Answer
from ._thread import resolve
from ._timers import Timer


class Attempts:
    """An attempt may await only futures that nobody else awaits."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._waiting: dict[asyncio.Future[Any], Coroutine[Any, Any, None]] = {}

    def run(self, attempt: Coroutine[Any, Any, None]) -> None:
        """Runs an attempt until it has to wait."""
        try:
            self._waiting[attempt.send(None)] = attempt
        except StopIteration:
            return

    async def wait(self, until: float) -> None:
        """Returns when an attempt has gone on, or the time has come."""
        woken = self._loop.create_future()
        wake = partial(resolve, woken)
        for future in self._waiting:
            if isinstance(future, Answer) and not future.done():
                future.listener = woken
            else:
                future.add_done_callback(wake)
        timer = Timer(self._loop, until, wake)
        try:
            await woken
        finally:
            timer.cancel()
        for future in list(self._waiting):
            if future.done():
                self.run(self._waiting.pop(future))

    def cancel(self) -> None:
        for future, attempt in self._waiting.items():
            future.cancel()
            attempt.close()
