"""The five libraries behind one interface, each through an adapter in a process of its own.

docs/develop/libraries.md has the protocol. Text and bytes are sent as hex, durations are seconds,
and an adapter's error is raised as the exception of that name in the Python library.
"""

import json
import sys
import tempfile
import threading
from collections.abc import Callable, Iterable
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial
from itertools import count
from pathlib import Path
from subprocess import PIPE, Popen
from types import SimpleNamespace
from typing import Any, Self

import parley
from harness import ROOT, TIMEOUT, HttpProxy, Proxy
from parley._errors import _CLASSES

HTTP_LIBRARIES = ["go", "typescript", "java"]
LIBRARIES = ["python", "cpp", *HTTP_LIBRARIES]
BUILT = ROOT / "build/libraries"
COMMANDS = {
    "python": [sys.executable, str(ROOT / "tests/libraries/python/adapter.py")],
    "cpp": ["cpp_client"],
    **{name: [str(BUILT / name / "adapter")] for name in HTTP_LIBRARIES},
}
BYTES = {"key", "value", "prefix", "start", "stop", "keys", "members", "commands", "remove"}
DURATIONS = {"timeout", "retry_age", "expiry", "ttl", "wait"}


def script_of(language: str) -> Path:
    return ROOT / f"tools/dev/libraries/{language}.sh"


def to_hex(data: Any) -> Any:
    if isinstance(data, list):
        return [to_hex(one) for one in data]
    return (data if isinstance(data, bytes) else str(data).encode()).hex()


def encode(fields: dict[str, Any]) -> dict[str, Any]:
    out: dict[str, Any] = {}
    for name, value in fields.items():
        if value is None:
            continue
        if name in BYTES or isinstance(value, bytes):
            out[name] = to_hex(value)
        elif name in DURATIONS:
            out[f"{name}_ms"] = int(value * 1000)
        elif name in ("set", "add"):
            convert = to_hex if name == "set" else str
            out[name] = {to_hex(field): convert(one) for field, one in value.items()}
        elif name == "items":
            out[name] = [encode(item) for item in value]
        else:
            out[name] = str(value) if name in ("by", "fence", "op_id", "ca_file") else value
    return out


def decode_reply(reply: Any) -> Any:
    match reply:
        case {"number": number}:
            return int(number)
        case {"bytes": data}:
            return bytes.fromhex(data)
        case {"error": message}:
            return parley.ErrorReply(message)
    return reply and [decode_reply(one) for one in reply]


def sorted_bytes(texts: Iterable[str]) -> list[bytes]:
    return sorted(map(bytes.fromhex, texts))


def decode_all(objects: Iterable[dict[str, Any]]) -> list[Answer]:
    return [Answer.of(one) for one in objects]


DECODERS: dict[str, Callable[[Any], Any]] = {
    "key": bytes.fromhex,
    "number": int,
    "values": sorted_bytes,
    "members": sorted_bytes,
    "fields": lambda pairs: {bytes.fromhex(f): bytes.fromhex(v) for f, v in pairs.items()},
    "replies": decode_reply,
    "reads": decode_all,
    "rows": decode_all,
    "calls": decode_all,
}


class Answer(SimpleNamespace):
    """An adapter may leave out what is empty or false."""

    values = members = rows = calls = nodes = []  # noqa: RUF012
    fields = {}  # noqa: RUF012
    is_degraded = has_bad_token = is_held = False
    context = dc = token = ""
    key = b""

    @classmethod
    def of(cls, fields: dict[str, Any]) -> Self:
        present = {name: value for name, value in fields.items() if value is not None}
        return cls(**{n: DECODERS[n](v) if n in DECODERS else v for n, v in present.items()})


class OtherError(Exception):
    """The adapter has caught something that is no error of its library."""


def error_of(fields: dict[str, Any]) -> Exception:
    if fields.get("kind") == "Other":
        return OtherError(fields["message"])
    if "kind" in fields:
        kind = getattr(parley, fields["kind"])
    elif fields["outcome"] == "unknown":  # The C++ library has codes, but no kinds.
        kind = parley.OutcomeUnknown
    else:
        kind = _CLASSES.get(fields["code"], parley.NotWritten)
    error = kind(fields["code"], fields["message"])
    if kind not in (parley.BulkError, parley.LockLost):
        assert fields["outcome"] == kind.outcome, fields
    vars(error).update(vars(Answer.of(fields)))
    return error


class Library:
    """An adapter's process. It has to end by itself, and silently, when its input ends."""

    def __init__(self, name: str) -> None:
        self.name, self.is_http = name, name in HTTP_LIBRARIES
        self.proxy = HttpProxy if self.is_http else Proxy
        self.numbers, self.waiting, self.lock = count(1), {}, threading.Lock()
        self.log = tempfile.TemporaryFile("w+")  # noqa: SIM115 (__exit__ closes it)
        self.process = Popen(COMMANDS[name], stdin=PIPE, stdout=PIPE, stderr=self.log, text=True)
        threading.Thread(target=self.read_answers, daemon=True).start()

    def __repr__(self) -> str:
        return self.name

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with self.log, self.process:
            try:
                self.process.stdin.close()
                self.process.wait(TIMEOUT)
            finally:
                self.process.kill()
            self.log.seek(0)
            assert (self.process.returncode, self.log.read()) == (0, ""), self.name

    def read_answers(self) -> None:
        try:
            for line in self.process.stdout:
                answer = json.loads(line)
                self.waiting.pop(answer["id"]).set_result(answer)
        finally:
            for future in list(self.waiting.values()):
                future.set_result({"error": {"kind": "Other", "message": "the adapter has ended"}})

    def start(self, call: str, **fields: Any) -> Call:
        with self.lock:
            number = next(self.numbers)
            future = self.waiting[number] = Future()
            line = json.dumps({"id": number, "call": call} | encode(fields))
            print(line, file=self.process.stdin, flush=True)
        return Call(self, number, future)

    def make(self, call: str, **fields: Any) -> Handle:
        handle = Handle(self, f"{call}{next(self.numbers)}")
        handle.answer = self.start(call, **fields, **{"as": handle.name}).result()
        return handle

    def client(self, endpoints: Iterable[str], timeout: float = TIMEOUT, **options: Any) -> Handle:
        return self.make("open", endpoints=list(endpoints), timeout=timeout, **options)

    def through(self, *endpoints: str, **options: Any) -> Handle:
        """Returns a client that asks only these endpoints, in their order."""
        return self.client(endpoints, discover=False, **options)


class Call:
    def __init__(self, library: Library, number: int, future: Future[Any]) -> None:
        self.library, self.number, self.future = library, number, future

    def result(self) -> Answer:
        answer = self.future.result(4 * TIMEOUT)
        if answer.get("error"):
            raise error_of(answer["error"])
        return Answer.of(answer["ok"] or {})

    def outcome(self) -> str:
        try:
            self.result()
        except parley.Error as error:
            return error.outcome
        return "ok"

    def cancel(self) -> None:
        self.library.start("cancel", target=self.number).result()


class Handle:
    """A client, session, lock or watch in an adapter. Its methods are the calls of the protocol."""

    answer: Answer

    def __init__(self, library: Library, name: str) -> None:
        self.library, self.name = library, name

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __getattr__(self, call: str) -> Callable[..., Any]:
        if call in ("session", "lock", "watch"):
            return partial(self.library.make, call, on=self.name)
        return lambda *arguments, **fields: self.start(call, *arguments, **fields).result()

    def start(self, call: str, key: Any = None, value: Any = None, **fields: Any) -> Call:
        return self.library.start(call, on=self.name, key=key, value=value, **fields)


class CppClient(Handle):
    """A client of the C++ library in a process of its own, with the Python client's arguments."""

    def __init__(
        self, endpoints: list[str], timeout: float = 2, learn_ring: bool = True, **options: Any
    ) -> None:
        library = Library("cpp")
        client = library.client(endpoints, timeout, discover=learn_ring, **options)
        super().__init__(library, client.name)

    def __exit__(self, *_: object) -> None:
        self.library.__exit__()


def together(checks: Iterable[tuple[object, Callable[[], object]]]) -> None:
    """Runs named checks at the same time, and raises all their failures, each with its name."""
    checks = list(checks)
    with ThreadPoolExecutor(len(checks) or 1) as pool:
        ended = [(name, pool.submit(check)) for name, check in checks]
    failed = {str(name): one.exception() for name, one in ended if one.exception()}
    for name, error in failed.items():
        error.add_note(f"in: {name}")
    if failed:
        raise BaseExceptionGroup("; ".join(failed), list(failed.values()))
