"""Watches and subscriptions: streams that go on at another node when theirs fails.

A stream is opened by a call of the driver, which finds a node and brings the first page. Further
pages are pulled from that node. Both run in a task that outlasts a reader that is cancelled, so no
page is lost, and a frozen node is left however briefly each reader waits.
"""

import asyncio
import math
import os
from abc import ABC, abstractmethod
from collections import deque
from typing import Self

from . import _codec as codec
from ._arguments import CallOptions, Fields
from ._clocks import monotonic
from ._connection import Connection
from ._core.plan import Kind
from ._core.ring import Endpoint
from ._core.router import Route
from ._core.verdict import FINAL_CODES, SETUP_CODES, Verdict, refusal
from ._driver import Call, Driver
from ._errors import NotWritten, error_of
from ._results import Event, Message
from ._rpc import NO_ANSWER, Broken, Capability, Reader
from ._source import DriverSource
from ._timers import sleep, wait_for_any

MAX_PULL = 1.0  # A node answers at least this often, so that its silence is noticed.
MIN_PAUSE, MAX_PAUSE = 0.05, 1.0
MIN_STAY, MAX_STAY = 0.5, 30.0


class AsyncStream[T](ABC):
    _method: str
    _interface: str
    _survives: tuple[str, ...] = ()  # the failures after which the node keeps the stream

    def __init__(self, source: DriverSource, options: CallOptions, params: Fields) -> None:
        self._source, self._options, self._params = source, options, params
        self._items: deque[T] = deque()
        self._driver: Driver | None = None
        self._remote: Capability | None = None
        self._fetching: asyncio.Task[Verdict[Reader] | None] | None = None
        self._nodes: deque[Endpoint] = deque(maxlen=16)  # where it was opened, the latest last
        self._is_closed = self._is_reading = False
        self._stay, self._stay_until = 0.0, -math.inf

    async def open(self) -> None:
        """Begins the stream, as entering or reading it does. All that follows is reported.

        Raises:
            Unavailable: No node has served the stream within the timeout.
        """
        if not self._nodes:
            try:
                await self._fill(0)
            except asyncio.CancelledError:
                await self._undo_open()
                raise

    async def poll(self, max_wait: float = 10.0) -> list[T]:
        """Returns what has arrived, or an empty list after `max_wait` seconds.

        Raises:
            Unavailable: No node has served the stream within the timeout. You may call it again,
                and a watch skips nothing.
            NotWritten: With the code "closed", the stream or its client was closed.
            RuntimeError: Somebody else is reading the stream.
        """
        await self._fill(max_wait)
        return self._drain()

    async def close(self) -> None:
        """Ends the stream, and a loop over it. It cannot be opened again."""
        self._is_closed = True
        await self._stop_and_wait()

    async def __aenter__(self) -> Self:
        await self.open()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> T:
        if not await self._has_next():
            raise StopAsyncIteration
        return self._items.popleft()

    def __getstate__(self) -> object:
        if self._driver:
            raise TypeError("a used stream cannot be pickled: pass the client, and open one there")
        return vars(self)

    def __del__(self) -> None:
        self._leave_node()

    @abstractmethod
    def _take(self, page: Reader, is_reopened: bool) -> None: ...

    def _drain(self) -> list[T]:
        items = list(self._items)
        self._items = deque()
        return items

    async def _has_next(self) -> bool:
        while not self._is_closed and not self._items:
            await self._fill(math.inf)
        return not self._is_closed

    async def _fill(self, max_wait: float) -> None:
        if self._is_closed:
            raise NotWritten("closed", "the stream was closed")
        driver = self._source()
        if driver is not self._driver:
            self._stop()
            self._driver, self._is_reading = driver, False
        if self._is_reading:
            raise RuntimeError("a stream has one reader at a time")
        self._is_reading = True
        try:
            await self._read(driver, monotonic() + max_wait)
        finally:
            self._is_reading = False

    async def _read(self, driver: Driver, until: float) -> None:
        give_up_at, pause = math.inf, 0.0
        while not self._items and not self._is_closed:
            was_open = bool(self._remote)
            if not was_open:
                give_up_at = min(give_up_at, monotonic() + self._options.timeout)
            failure = await self._fetch(driver, until - monotonic())
            if was_open and not failure:
                give_up_at, pause = math.inf, 0.0
            now = monotonic()
            if self._is_closed or (not failure and now >= until):
                return
            if not failure:
                continue
            give_up_at = min(give_up_at, now + self._options.timeout)
            is_setup = failure.code in SETUP_CODES and not self._nodes
            if failure.code in FINAL_CODES or is_setup or now >= give_up_at:
                raise error_of(failure)
            await sleep(min(pause, give_up_at - now))
            pause = min(max(2 * pause, failure.retry_after, MIN_PAUSE), MAX_PAUSE)

    async def _fetch(self, driver: Driver, wait: float) -> Verdict[Reader] | None:
        task = self._fetching = self._fetching or asyncio.create_task(
            self._pull(self._remote, wait) if self._remote else self._open(driver)
        )
        await asyncio.wait([task])
        self._fetching = None
        if task.cancelled():
            self._leave_node()  # Its page may be lost.
            return refusal("unavailable", "the stream's task was cancelled")
        return task.result()

    async def _open(self, driver: Driver) -> Verdict[Reader] | None:
        opened: list[Capability] = []

        async def send(to: Connection, attempt: Fields) -> Verdict[Reader]:
            options = self._options.fields() | attempt
            remote, opening = to.key_value.open(
                self._method, self._interface, **self._params, options=options
            )
            opened.append(remote)
            if failure := codec.refused(await opening):
                return failure
            first = await remote.call("next")
            return codec.refused(first) or Verdict("ok", data=(to.node, remote, first.page))

        # A random key spreads streams over the nodes.
        call = Call(Kind.READ, Route(self._options.keyspace, os.urandom(8)), send, self._nodes)
        try:
            verdict = await driver.run(call, monotonic() + self._options.timeout)
            if not verdict.data or self._fetching is not asyncio.current_task():
                return verdict
            node, remote, page = verdict.data
            self._take(page, is_reopened=bool(self._nodes))
            self._remote = remote
            self._nodes.append(node)
            return None
        finally:
            for one in opened:
                if one is not self._remote:
                    one.release()

    async def _pull(self, remote: Capability, wait: float) -> Verdict[Reader] | None:
        if remote is not self._remote:
            return None  # It was released before this task began.
        wait = min(max(wait, 0), MAX_PULL)
        answer = remote.call("next", maxWaitMs=math.ceil(wait * 1000))
        try:
            await wait_for_any([answer], wait + self._options.timeout)
            if remote is not self._remote:
                return None  # The stream has been closed, or has moved to another loop.
            if not answer.done():
                raise Broken("it has stopped answering")
            failure = codec.refused(answer.result())
            if not failure:
                self._take(answer.result().page, is_reopened=False)
            elif failure.code not in self._survives or self._is_time_to_move():
                self._leave_node()
            return failure
        except NO_ANSWER as error:
            self._leave_node()
            return refusal("unavailable", f"{self._nodes[-1]}: {error}")
        finally:
            answer.cancel()

    def _is_time_to_move(self) -> bool:
        """A key without a quorum fails at every node, and each new node repeats the events behind
        it. So while failures last, the stream moves ever less often.
        """
        now = monotonic()
        if now < self._stay_until:
            return False
        self._stay = (
            min(2 * self._stay, MAX_STAY) if now < self._stay_until + MAX_STAY else MIN_STAY
        )
        self._stay_until = now + self._stay
        return True

    async def _undo_open(self) -> None:
        """Nobody closes a stream whose block was never entered."""
        self._nodes.clear()
        await self._stop_and_wait()

    async def _stop_and_wait(self) -> None:
        task = self._fetching
        self._stop()
        if task and task.get_loop() is asyncio.get_running_loop():
            await asyncio.wait([task])

    def _stop(self) -> None:
        if self._driver and self._fetching:
            self._driver.post(self._fetching.cancel)
        self._fetching = None
        self._leave_node()

    def _leave_node(self) -> None:
        if self._driver and self._remote:
            self._driver.post(self._remote.release)
        self._remote = None


class AsyncWatch(AsyncStream[Event]):
    """The latest state of every changed key at least once, and never an older after a newer."""

    _method, _interface, _survives = "watch", "Feed", ("unavailable", "overloaded")

    @property
    def position(self) -> str:
        """Where to resume once you have handled the events that you have got so far."""
        after_page: str = self._params["position"]  # first, as another thread may be in _take()
        return self._before_page if self._items else after_page

    def _take(self, page: Reader, is_reopened: bool) -> None:
        events, before = codec.events(page), self._params["position"]
        self._before_page: str = page.position if before in ("now", "") else before
        self._items += events
        self._params["position"] = page.position


class AsyncSubscription(AsyncStream[Message]):
    """What is published at any node, at most once."""

    _method, _interface = "subscribe", "Subscription"
    gaps = 0
    """How often it had to subscribe anew, so that messages may have been lost."""

    def _take(self, page: Reader, is_reopened: bool) -> None:
        self.gaps += is_reopened
        self._items += codec.messages(page)
