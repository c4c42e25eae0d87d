"""What differs in a program that gevent has patched, which it may do at any time."""

import importlib
import os
import sys
import threading
from collections.abc import Callable
from functools import partial
from typing import Any

from ._errors import OutcomeUnknown

FORK_CHECK_INTERVAL = 1.0


def original(module: str, name: str) -> Any:
    """Returns a name of the standard library as it is without patches."""
    if get_original := getattr(sys.modules.get("gevent.monkey"), "get_original", None):
        return get_original(module, name)
    return getattr(importlib.import_module(module), name)


def new_signal() -> tuple[Callable[[], object], Callable[[], object]]:
    """Returns a wait that blocks only its caller, and a function by which any thread ends it."""
    if (hub := _hub()) is None:
        lock = threading.Lock()
        lock.acquire()
        return lock.acquire, lock.release
    event, pid = importlib.import_module("gevent.event").Event(), os.getpid()

    def wait() -> None:
        while not event.wait(FORK_CHECK_INTERVAL):
            if pid != os.getpid():  # Unlike threads, greenlets live on in a child.
                raise OutcomeUnknown(
                    "unknown", "the process has forked, and its parent has the call"
                )

    return wait, partial(hub.loop.run_callback_threadsafe, event.set)


def new_spawner(name: str) -> Callable[[Callable[[], object]], object]:
    """Returns a function by which any thread starts a thread, or a greenlet beside the caller."""
    if (hub := _hub()) is not None:
        return partial(hub.loop.run_callback_threadsafe, sys.modules["gevent"].spawn)
    return lambda target: threading.Thread(target=target, name=name, daemon=True).start()


def _hub() -> Any:
    """Returns that of this thread, or None. A hub is false until it has begun to run."""
    is_patched = getattr(sys.modules.get("gevent.monkey"), "is_module_patched", None)
    if is_patched and (is_patched("socket") or is_patched("threading")):
        return sys.modules["gevent"].get_hub()
    return None
