"""The one thread on whose event loop all blocking clients of a process run.

No code of the user runs there. The thread pauses for a fork, so that the child inherits no lock
that it holds, such as one of OpenSSL. The child starts its own thread when it needs one.
"""

import asyncio
import concurrent.futures.thread  # noqa: F401 (Its lock has to be taken for a fork after ours.)
import os
import socket
import sys
import threading
from collections.abc import Coroutine
from typing import Any

from ._core.verdict import T
from ._driver import inherited

MAX_FORK_DELAY = 2.0


class _Loop(asyncio.SelectorEventLoop):
    async def getaddrinfo(self, *args: Any, **kwargs: Any) -> Any:
        try:
            return await super().getaddrinfo(*args, **kwargs)
        except RuntimeError:  # Executors take no work once the main thread has ended.
            return socket.getaddrinfo(*args, **kwargs)


class _LoopThread:
    def __init__(self) -> None:
        self._lock = threading.RLock()  # It is held during the start, and during a fork.
        self._loop: _Loop | None = None
        self._thread: threading.Thread | None = None
        self._pid = 0  # of the loop. A server that forks in C may run none of these hooks.
        os.register_at_fork(
            before=self._pause, after_in_parent=self._resume, after_in_child=self._forget
        )

    def run(self, coroutine: Coroutine[Any, Any, T]) -> T:
        loop = None if sys.is_finalizing() else self._own_loop() or self._start()
        if not loop or threading.current_thread() is self._thread:
            coroutine.close()
            raise RuntimeError("a Client cannot be called from a finaliser")
        future = asyncio.run_coroutine_threadsafe(coroutine, loop)
        try:
            return future.result()
        finally:
            future.cancel()  # for a KeyboardInterrupt
            del future  # Its exception would refer to itself through this frame.

    def _own_loop(self) -> _Loop | None:
        return self._loop if self._pid == os.getpid() else None

    def _start(self) -> _Loop:
        with self._lock:
            if not (loop := self._own_loop()):
                inherited.append(self._loop)
                loop = _Loop()
                self._thread = threading.Thread(target=loop.run_forever, name="parley", daemon=True)
                self._thread.start()
                self._loop, self._pid = loop, os.getpid()
            return loop

    def _pause(self) -> None:
        self._lock.acquire()
        paused, self._forked = threading.Event(), threading.Event()
        if loop := self._own_loop():
            loop.call_soon_threadsafe(self._stand_still, paused, self._forked)
            paused.wait(MAX_FORK_DELAY)

    @staticmethod
    def _stand_still(paused: threading.Event, forked: threading.Event) -> None:
        paused.set()
        forked.wait()

    def _resume(self) -> None:
        self._forked.set()
        self._lock.release()

    def _forget(self) -> None:
        self._lock, self._pid = threading.RLock(), 0


run = _LoopThread().run
