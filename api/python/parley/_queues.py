"""Where calls wait before they send anything."""

import asyncio
import math
from collections import OrderedDict
from collections.abc import Hashable

from ._clocks import monotonic
from ._thread import resolve
from ._timers import Timer

MAX_UNPACED, MAX_RUNNING = 64, 1000  # A node takes 1024 calls from one connection.
CALLS_PER_TICK, TICK = 16, 0.003


class Limiter:
    """A semaphore that is first in, first out, and that may be exceeded."""

    def __init__(self, limit: int) -> None:
        self.running = 0
        self.progressed_at = -math.inf
        self._limit = limit
        self._waiters: OrderedDict[asyncio.Future[bool], int] = OrderedDict()  # with their sizes

    def __len__(self) -> int:
        return self.running + len(self._waiters)

    @property
    def waiting(self) -> int:
        return len(self._waiters)

    async def acquire(self, until: float, extension: float = 0.0, size: int = 1) -> bool:
        """Returns False if that time comes first, and `extension` has passed without progress."""
        if self.running < self._limit:
            self.running += size
            return True
        waiter = asyncio.get_running_loop().create_future()
        self._waiters[waiter] = size
        self._queued()
        timer: Timer

        def expire() -> None:
            nonlocal timer
            if (later := self.progressed_at + extension) > monotonic():
                timer = Timer(waiter.get_loop(), later, expire)
            else:
                resolve(waiter, False)

        timer = Timer(waiter.get_loop(), until, expire)
        try:
            return bool(await waiter)
        except asyncio.CancelledError:
            if not waiter.cancelled() and waiter.result():
                self.release(size)
            raise
        finally:
            timer.cancel()
            self._waiters.pop(waiter, None)

    def exceed(self) -> None:
        self.running += 1

    def release(self, size: int = 1) -> None:
        self.running -= size
        self.admit(self._limit)

    def admit(self, limit: float) -> None:
        while self._waiters and self.running < limit:
            waiter, size = self._waiters.popitem(last=False)
            if not waiter.done():
                self.running += size
                waiter.set_result(True)

    def _queued(self) -> None:
        pass


class PacedLimiter(Limiter):
    """If thousands of calls began together, all would be half done at their timeout.

    A low limit would starve a client whose nodes are far or silent, though. So further calls begin
    a few at each tick, and ticks are rare while the loop is busy with earlier calls.
    """

    def __init__(self) -> None:
        super().__init__(MAX_UNPACED)
        self._timer: Timer | None = None

    def _queued(self) -> None:
        if self._waiters and not self._timer:
            self._timer = Timer(asyncio.get_running_loop(), monotonic() + TICK, self._tick)

    def _tick(self) -> None:
        self._timer = None
        self.admit(min(self.running + CALLS_PER_TICK, MAX_RUNNING))
        self._queued()


class KeyLimiter:
    """A limit for each key, which those exceed who have waited long enough."""

    def __init__(self, limit: int) -> None:
        self.waiting = 0
        self._limit = limit
        self._keys: dict[Hashable, Limiter] = {}

    async def acquire(self, key: Hashable, until: float, extension: float) -> None:
        limiter = self._keys.setdefault(key, Limiter(self._limit))
        self.waiting += 1
        try:
            if not await limiter.acquire(until, extension):
                self._keys.setdefault(key, limiter).exceed()
        finally:
            self.waiting -= 1
            self._forget_unused(key)

    def release(self, key: Hashable, is_progress: bool) -> None:
        if is_progress:
            self._keys[key].progressed_at = monotonic()
        self._keys[key].release()
        self._forget_unused(key)

    def admit_all(self) -> None:
        for limiter in self._keys.values():
            limiter.admit(len(limiter))

    def _forget_unused(self, key: Hashable) -> None:
        if not self._keys.get(key):
            self._keys.pop(key, None)
