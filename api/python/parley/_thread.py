"""The one thread on whose event loop all blocking clients of a process run.

No code of the user runs there. It is a thread of the system also under gevent, since the loop of a
greenlet would count as running in all others. It pauses for a fork, so that the child inherits no
lock that it holds, such as one of OpenSSL. The child starts its own thread when it needs one.
"""

import asyncio
import os
import sys
from collections.abc import Callable, Coroutine
from contextlib import suppress
from typing import Any

from ._clocks import monotonic
from ._gevent import new_signal, original

MAX_FORK_DELAY = 2.0

inherited: list[Any] = []
"""What a child has of its parent's event loops. Finalising that could disturb the parent."""


def post(loop: asyncio.AbstractEventLoop, callback: Callable[..., object], *args: object) -> None:
    """Has a loop run a callback, if it is still there. Any thread may call this."""
    with suppress(RuntimeError):
        loop.call_soon_threadsafe(callback, *args)


def resolve(future: asyncio.Future[Any], result: object = None) -> None:
    if not future.done():
        future.set_result(result)


class _Loop(asyncio.SelectorEventLoop):
    time = staticmethod(monotonic)

    async def getaddrinfo(self, *args: Any, **kwargs: Any) -> Any:
        """An executor would start a greenlet under gevent, which this thread never runs."""
        answer = self.create_future()

        def look_up() -> None:
            try:
                post(self, resolve, answer, original("socket", "getaddrinfo")(*args, **kwargs))
            except Exception as error:
                post(self, resolve, answer, error)

        try:
            original("_thread", "start_new_thread")(look_up, ())
        except RuntimeError:  # No thread starts while the interpreter ends.
            look_up()
        if isinstance(found := await answer, Exception):
            raise found
        return found


class _Job[T]:
    """One coroutine for which another thread waits."""

    def __init__(self, coroutine: Coroutine[Any, Any, T]) -> None:
        self._coroutine = coroutine
        self._task: asyncio.Task[None] | None = None
        self._errors: list[BaseException] = []
        self._wait, self._wake = new_signal()

    def run_on(self, loop: _Loop) -> T:
        try:
            loop.call_soon_threadsafe(self._start, loop)
            self._wait()
        except BaseException:  # such as KeyboardInterrupt and gevent.Timeout
            post(loop, self._cancel)
            raise
        if self._errors:
            raise self._errors.pop()  # It would refer to itself through a variable.
        return self._result

    def _start(self, loop: _Loop) -> None:
        self._task = loop.create_task(self._run())

    async def _run(self) -> None:
        try:
            self._result: T = await self._coroutine
        except Exception as error:
            self._errors.append(error)
        self._wake()

    def _cancel(self) -> None:
        if self._task:
            self._task.cancel()
            self._task.add_done_callback(
                lambda _: self._coroutine.close()
            )  # It may not have begun.
            self._task = None
        else:
            self._coroutine.close()


class _LoopThread:
    _pid: int  # of the loop. A server that forks in C may run none of the hooks.
    _forks: int

    def __init__(self) -> None:
        self._loop: _Loop | None = None
        self._forget()
        os.register_at_fork(
            before=self._pause, after_in_parent=self._resume, after_in_child=self._forget
        )

    def run[T](self, coroutine: Coroutine[Any, Any, T]) -> T:
        loop = None if sys.is_finalizing() else self.loop()
        if not loop or self._get_ident() == self._ident:
            coroutine.close()
            raise RuntimeError("a Client cannot be called from a finaliser")
        return _Job(coroutine).run_on(loop)

    def loop(self) -> _Loop:
        return self.started_loop() or self._start()

    def started_loop(self) -> _Loop | None:
        return self._loop if self._pid == os.getpid() else None

    def _start(self) -> _Loop:
        with self._lock:
            if not (loop := self.started_loop()):
                inherited.append(self._loop)
                loop = _Loop(original("selectors", "DefaultSelector")())
                loop.set_debug(False)  # Its checks of the thread fail after a patch by gevent.
                self._get_ident: Callable[[], int] = original("_thread", "get_ident")
                self._ident: int = original("_thread", "start_new_thread")(loop.run_forever, ())
                self._loop, self._pid = loop, os.getpid()
            return loop

    def _pause(self) -> None:
        self._lock.acquire()
        self._forks += 1  # Another hook may switch to a greenlet that forks too.
        if self._forks == 1 and (loop := self.started_loop()):
            paused, self._forked = _taken_lock(), _taken_lock()
            loop.call_soon_threadsafe(self._stand_still, paused, self._forked)
            paused.acquire(timeout=MAX_FORK_DELAY)

    @staticmethod
    def _stand_still(paused: Any, forked: Any) -> None:
        paused.release()
        forked.acquire()

    def _resume(self) -> None:
        self._forks -= 1
        if not self._forks and self._forked:
            self._forked.release()
            self._forked = None
        self._lock.release()

    def _forget(self) -> None:
        self._lock = original("_thread", "RLock")()  # It is held during the start and a fork.
        self._pid, self._forks, self._forked = 0, 0, None


def _taken_lock() -> Any:
    lock = original("_thread", "allocate_lock")()
    lock.acquire()
    return lock


background = _LoopThread()
run = background.run
