"""The drivers of one client: one for each event loop on which it is used."""

import asyncio
import os
import sys
from collections.abc import AsyncGenerator, Iterator
from contextlib import contextmanager, suppress

from ._core.router import Router
from ._core.verdict import CLOSED
from ._driver import Driver
from ._errors import NotWritten
from ._settings import Settings
from ._thread import inherited


class DriverSource:
    def __init__(self, settings: Settings, is_closed: bool = False) -> None:
        self._settings = settings
        # The router outlasts drivers, since the given endpoints may be gone by then.
        self._router = Router(settings.endpoints, settings.learn_ring, settings.dc)
        self._drivers: dict[asyncio.AbstractEventLoop, Driver] = {}
        self._blocks = 0  # `with` blocks that have been entered, and not left
        self._is_closed = is_closed
        self._closed_in: asyncio.AbstractEventLoop | None = None

    def __reduce__(self) -> tuple[type[DriverSource], tuple[Settings, bool]]:
        """A copy learns the ring anew, since the router's times are those of this machine."""
        return DriverSource, (self._settings, self._refuses_calls)

    @property
    def _refuses_calls(self) -> bool:
        # Each lifespan of an application under test closes the client, and has its own loop.
        return self._is_closed and not (self._closed_in and self._closed_in.is_closed())

    def __call__(self) -> Driver:
        """Returns the driver for the running loop."""
        if self._refuses_calls:
            raise NotWritten(CLOSED.code, f"{CLOSED.message}: a `with` block opens it again")
        loop = asyncio.get_running_loop()
        driver = self._drivers.get(loop)
        if not driver or not driver.is_usable:
            self._drop([one for one in self._drivers.copy().values() if not one.is_usable])
            driver = self._drivers[loop] = self._new_driver()
        return driver

    @contextmanager
    def for_cleanup(self, key: bytes, last: Driver | None) -> Iterator[Driver]:
        """Yields a driver that stays open for the block, even if the client is closed.

        The last one is preferred, since a close() that is under way waits for that.
        """
        try:
            driver = last if last and last.is_open_here else self()
        except NotWritten:
            driver = self._new_driver()
            driver.post(driver.close)
        with driver.cleanups.block(key):
            yield driver

    def enter(self) -> None:
        self._blocks += 1
        self._is_closed = False

    def leave(self) -> bool:
        """Returns whether that was the last block."""
        self._blocks = max(self._blocks - 1, 0)
        return not self._blocks

    def close(self) -> Driver | None:
        """Returns the driver of the running loop, for whose end the caller can wait."""
        loop = asyncio._get_running_loop()
        self._is_closed, self._closed_in = True, loop
        drivers = self._drivers.copy()
        self._drop(list(drivers.values()))
        return None if loop is None else drivers.get(loop)

    def __del__(self) -> None:
        self._drop(list(self._drivers.values()))

    def _new_driver(self) -> Driver:
        driver = Driver(self._settings, self._router)
        driver.loop_hook = _close_with_loop(driver)
        return driver

    def _drop(self, drivers: list[Driver]) -> None:
        for driver in drivers:
            self._drivers.pop(driver.loop, None)
            if driver.pid != os.getpid():
                inherited.append(driver)
            driver.post(driver.close)


def _close_with_loop(driver: Driver) -> object:
    """Returns what has to be kept so that the driver is closed before its loop.

    A loop has no hook for its end, but closes its asynchronous generators then. A task would do
    too, but would hang a program that waits for all tasks.
    """

    async def generate() -> AsyncGenerator[None]:
        try:
            yield
        finally:
            if driver.pid == os.getpid():
                await driver.close_when_idle()

    generator, hooks = generate(), sys.get_asyncgen_hooks()
    sys.set_asyncgen_hooks(finalizer=lambda _: None)  # The loop's own would start a task.
    try:
        with suppress(StopIteration):
            generator.asend(None).__await__().send(None)
    finally:
        sys.set_asyncgen_hooks(*hooks)
    return generator
