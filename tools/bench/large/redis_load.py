"""Pipelined requests to a Redis port. Their number is exact, and each answer is checked."""

import itertools
import os
import socket
import time
from collections import deque
from collections.abc import Iterable
from contextlib import ExitStack
from typing import IO

from command import VALUE_BYTES, BenchError
from server import TIMEOUT

KEY_BYTES = 16
CONNECTIONS, DEPTH = 8, 32
Request = tuple[bytes, ...]


def key_of(number: int) -> bytes:
    return b"%0*d" % (KEY_BYTES, number)


def get(number: int) -> Request:
    return b"GET", key_of(number)


def put(number: int) -> Request:
    """The value begins with its key, and the rest does not compress."""
    return b"SET", key_of(number), key_of(number) + os.urandom(VALUE_BYTES - KEY_BYTES)


def encode(request: Request) -> bytes:
    words = b"".join([b"$%d\r\n%b\r\n" % (len(word), word) for word in request])
    return b"*%d\r\n%b" % (len(request), words)


def read_error(stream: IO[bytes], request: Request) -> str | None:
    """One answer is read. The result is its error, if it is one."""
    line = stream.readline()
    if not line.endswith(b"\r\n"):
        raise BenchError("the node has closed a connection")
    if line.startswith(b"-"):
        return line[1:-2].decode(errors="replace")
    if request[0] == b"GET":
        is_whole = line == b"$%d\r\n" % VALUE_BYTES
        if not is_whole or not stream.read(VALUE_BYTES + 2).startswith(request[1]):
            raise BenchError(f"WRONG ANSWER for the key {request[1].decode()}")
    return None


def send(endpoint: tuple[str, int], requests: Iterable[Request]) -> int:
    """Failed requests are sent again. The result is how often that happened."""
    rest = iter(requests)
    retries, last_success = 0, time.monotonic()
    with ExitStack() as stack:
        turns: deque[tuple[socket.socket, IO[bytes], list[Request]]] = deque()
        for _ in range(CONNECTIONS):
            link = stack.enter_context(socket.create_connection(endpoint, TIMEOUT))
            turns.append((link, stack.enter_context(link.makefile("rb")), []))
        while turns:
            link, stream, sent = turns.popleft()
            errors = [read_error(stream, request) for request in sent]
            batch = list(itertools.compress(sent, errors))
            if None in errors:
                last_success = time.monotonic()
            elif batch and time.monotonic() - last_success > 120:
                raise BenchError(f"the node keeps answering: {errors[0]}")
            if batch:
                retries += len(batch)
                time.sleep(0.05)
            batch += itertools.islice(rest, DEPTH - len(batch))
            if batch:
                link.sendall(b"".join(map(encode, batch)))
                turns.append((link, stream, batch))
    return retries
