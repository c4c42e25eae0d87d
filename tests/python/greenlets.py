"""A program under gevent. PATCH says when it is patched."""

import asyncio
import os
import signal
import socket
import subprocess
import sys
import warnings

import gevent
import gevent.event
from gevent import monkey


def patch(when: str) -> None:
    if os.environ["PATCH"] == when:
        warnings.simplefilter("ignore", monkey.MonkeyPatchWarning)
        monkey.patch_all(thread=when != "without threads")


def go_on_in_child() -> None:
    if child := os.fork():
        sys.exit(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
    signal.alarm(120)


def work() -> None:
    with db.lock(key):
        db.update(key, lambda old: gevent.sleep(0) or b"".join(old) + b"x")
    subprocess.run(["true"], check=True, preexec_fn=os.getpid)
    assert asyncio._get_running_loop() is None  # Django would refuse all queries.


patch("first")
patch("without threads")
import parley  # noqa: E402

patch("after import")
db, key = parley.Client(timeout=30), os.urandom(8).hex()
db.get(key)
patch("after a call")
db.get(key)
go_on_in_child()
patch("after fork")

with db.watch(key) as watch:
    reader = gevent.spawn(lambda: any(event.value == b"xxx" for event in watch))
    gevent.joinall([reader, *(gevent.spawn(work) for _ in range(3))], raise_error=True)

lost = gevent.event.AsyncResult()
with db.lock(key, ttl=3600), gevent.Timeout(0.05, False):
    db.lock(key, ttl=3600).acquire()
    sys.exit("the lock was taken twice")
db.lock(key, ttl=0.3, auto_renew=False, on_lost=lambda _: lost.set(db.get(key).value)).acquire()
assert lost.get(timeout=30) == b"xxx"

with socket.create_server(("127.0.0.1", 0)) as silent:
    call = gevent.spawn(
        parley.Client(f"localhost:{silent.getsockname()[1]}", timeout=3600).get, key
    )
    with silent.accept()[0]:
        call.kill()
