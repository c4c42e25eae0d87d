"""Runs `parley` on a temporary cluster directory, which does not outlive this process."""

import importlib.metadata
import os
import shutil
import socket
import subprocess
import tempfile
from contextlib import suppress
from pathlib import Path

# The watchdog reads a socket until its other end is closed: by close(), or by the kernel when this
# process dies. Its command line names neither Python nor pytest, so `pkill` of those spares it.
_WATCHDOG = """
trap '' HUP INT TERM
read -r _
"$PROGRAM" cluster down --wipe --yes --timeout 1ms
rm -rf "$FOLDER"
"""
_lifelines: set[socket.socket] = set()


class ClusterError(Exception):
    """A step that the cluster has refused, or that has failed."""


def _close_lifelines() -> None:
    while _lifelines:
        _lifelines.pop().close()


os.register_at_fork(after_in_child=_close_lifelines)  # A child must not keep the nodes alive.


def _find_program() -> str:
    """Prefers the wheel's `parley`, since its environment need not be activated."""
    with suppress(importlib.metadata.PackageNotFoundError):
        for file in importlib.metadata.files("parley-server") or ():
            if file.name == "parley" and os.path.isfile(file.locate()):
                return os.path.abspath(file.locate())
    if found := shutil.which("parley"):
        return os.path.abspath(found)
    raise ClusterError("the program parley is not in PATH: install the wheel parley-server")


def _encode(word: str) -> bytes:
    """A locale that lacks the word's letters gives way to UTF-8, in which the client sends text."""
    try:
        return os.fsencode(word)
    except UnicodeEncodeError:
        return word.encode(errors="surrogateescape")


class Commands:
    def __init__(self) -> None:
        self._program = _find_program()
        folder = tempfile.mkdtemp(prefix="parley-")
        self.directory = Path(folder, "cluster")
        self.environment = {
            name: value for name, value in os.environ.items() if not name.startswith("PARLEY")
        } | {"PARLEY_CLUSTER_DIR": str(self.directory), "XDG_CONFIG_HOME": folder}
        self._lifeline, watched = socket.socketpair()
        _lifelines.add(self._lifeline)
        with watched:
            self._watchdog = subprocess.Popen(
                ["/bin/sh", "-c", _WATCHDOG],
                env=self.environment
                | {"PROGRAM": self._program, "FOLDER": folder, "PATH": os.defpath},
                stdin=watched.fileno(),
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                start_new_session=True,
            )

    def run(self, *words: str) -> str:
        # A command that locks the directory holds the socket too, so the watchdog waits for it.
        is_locking = words[:1] == ("cluster",) and "logs" not in words
        ran = subprocess.run(
            [self._program, *map(_encode, words)],
            env=self.environment,
            stdin=self._lifeline.fileno() if is_locking else subprocess.DEVNULL,
            capture_output=True,
            encoding="utf-8",
            errors="backslashreplace",
        )
        if ran.returncode != 0:
            said = (ran.stderr or ran.stdout).strip()
            raise ClusterError(f"`parley {' '.join(words)}` exited with {ran.returncode}: {said}")
        return ran.stdout

    def close(self) -> None:
        _lifelines.discard(self._lifeline)
        self._lifeline.close()
        self._watchdog.wait()
