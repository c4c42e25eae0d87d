"""Work that outlasts a cancelled call. The end of the client, loop or program waits for it."""

import asyncio
import atexit
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from typing import Any

from ._thread import background

_tasks: set[asyncio.Task[None]] = set()


class Cleanups:
    def __init__(self, on_end: Callable[[], None]) -> None:
        self.tasks: dict[asyncio.Future[None], bytes] = {}  # each with the key that it concerns
        self._on_end = on_end

    @contextmanager
    def block(self, key: bytes) -> Iterator[None]:
        """Counts a block of the caller's own task as a cleanup."""
        ended: asyncio.Future[None] = asyncio.Future()
        self.tasks[ended] = key
        try:
            yield
        finally:
            del self.tasks[ended]
            ended.set_result(None)
            self._on_end()

    def start(
        self, key: bytes, work: Callable[[], Coroutine[Any, Any, None]], may_restart: bool = True
    ) -> asyncio.Task[None]:
        """The work has to end by itself, and may be begun twice."""

        def ended(task: asyncio.Task[None]) -> None:
            del self.tasks[task]
            _tasks.remove(task)
            if task.cancelled() and may_restart:  # asyncio.run() cancels all tasks at its end.
                self.start(key, work, may_restart=False)
            self._on_end()

        task = asyncio.create_task(work())
        task.add_done_callback(ended)
        self.tasks[task] = key
        _tasks.add(task)
        return task


@atexit.register
def _wait_for_blocking_clients() -> None:
    if tasks := [task for task in _tasks.copy() if task.get_loop() is background.started_loop()]:
        background.run(asyncio.wait(tasks))
