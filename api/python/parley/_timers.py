"""Waits that go by the real time. Those of asyncio never end under freezegun, or end at once."""

import asyncio
from collections.abc import Callable, Collection
from functools import partial
from typing import Any

from ._clocks import monotonic
from ._thread import background, post, resolve

MAX_LOOP_CLOCK_ERROR = 5.0  # uvloop reads its clock only once in each iteration.
MAX_BACKGROUND_DELAY = 1.0  # A timer on that thread is not cancelled, so it is kept short.


class Timer:
    """A callback at a time of monotonic(). If the loop's clock is faked, a thread keeps time."""

    def __init__(
        self, loop: asyncio.AbstractEventLoop, at: float, callback: Callable[[], object]
    ) -> None:
        self._loop, self._at = loop, at
        self._callback: Callable[[], object] | None = callback
        self._handle: asyncio.TimerHandle | None = None
        self._arm()

    def cancel(self) -> None:
        self._callback = None
        if self._handle:
            self._handle.cancel()

    def _arm(self) -> None:
        now = monotonic()
        if abs(self._loop.time() - now) < MAX_LOOP_CLOCK_ERROR:
            self._handle = self._loop.call_later(self._at - now, self._fire)
        else:
            other, at = background.loop(), min(self._at, now + MAX_BACKGROUND_DELAY)
            post(other, other.call_at, at, post, self._loop, self._fire)

    def _fire(self) -> None:
        self._handle = None
        if self._callback and monotonic() < self._at:
            self._arm()
        elif self._callback:
            self._callback()


async def wait_for_any(futures: Collection[asyncio.Future[Any]], timeout: float) -> None:
    """Neither the timeout nor a cancellation affects the futures."""
    woken = asyncio.get_running_loop().create_future()
    wake = partial(resolve, woken)
    for future in futures:
        future.add_done_callback(wake)
    timer = Timer(woken.get_loop(), monotonic() + timeout, wake)
    try:
        await woken
    finally:
        timer.cancel()
        for future in futures:
            future.remove_done_callback(wake)


async def sleep(seconds: float) -> None:
    await wait_for_any((), seconds)


async def cancel_all(tasks: Collection[asyncio.Future[Any]]) -> None:
    """Waits until the tasks have ended, and drops their exceptions."""
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
