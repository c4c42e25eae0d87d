"""uvicorn and gunicorn as real processes."""

import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import httpx2

from harness import TIMEOUT, eventually

HOSTS = Path(__file__).with_name("hosts")


def uvicorn(path: Path) -> list[str]:
    return [
        "uvicorn",
        "--port=0",
        "--no-access-log",
        f"--app-dir={path.parent}",
        f"{path.stem}:app",
    ]


def gunicorn(path: Path, flags: str) -> list[str]:
    common = [
        "--bind=127.0.0.1:0",
        "--timeout=240",
        "--keep-alive=60",
        f"--pythonpath={path.parent}",
    ]
    own = [str(path.with_name(word)) if word.endswith(".py") else word for word in flags.split()]
    return ["gunicorn", *common, *own, f"{path.stem}:app"]


@contextmanager
def serving(words: list[str], folder: Path, env: dict[str, str]) -> Iterator[httpx2.Client]:
    """The server has to stop when it is asked to, and to log no exception."""
    log = folder / "server.log"
    with log.open("w") as out:
        server = subprocess.Popen(
            [sys.executable, "-m", *words],
            cwd=folder,
            env=os.environ | env | {"XDG_RUNTIME_DIR": str(folder)},  # for gunicorn's own socket
            stdin=subprocess.DEVNULL,
            stdout=out,
            stderr=out,
            process_group=0,
        )

    def url() -> re.Match[str] | None:
        assert server.poll() is None
        return re.search(r"(http://127\.0\.0\.1:\d+) ", log.read_text())

    try:
        with httpx2.Client(
            base_url=eventually(url)[1],
            headers={"Connection": "close"},  # so that requests reach every worker
            timeout=2 * TIMEOUT,
            trust_env=False,
        ) as http:
            yield http
        server.terminate()
        assert server.wait(2 * TIMEOUT) in (0, -signal.SIGTERM)
        assert not re.search("Traceback|SIGKILL|never awaited|was destroyed", log.read_text())
    finally:
        with suppress(ProcessLookupError):
            os.killpg(server.pid, signal.SIGKILL)
        server.wait()
        print(log.read_text())
