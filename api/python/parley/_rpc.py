"""The calling side of Cap'n Proto RPC on an asyncio transport.

pycapnp builds and reads all messages. Its own RPC layer is not used, since that aborts the process
when one of its objects is freed on another thread, or when its loop is started again after fork().
A client that exports nothing needs only Bootstrap, Call, Return and Finish. It names a capability
by the question that has brought it, and releases it by finishing that question.
"""

import asyncio
import os
import struct
import weakref
from collections.abc import Callable
from functools import cache, lru_cache, partial
from pathlib import Path
from typing import Any, NamedTuple, cast

import capnp  # type: ignore[import-untyped]

from ._arguments import Fields
from ._clocks import monotonic
from ._thread import resolve
from ._timers import Timer

type Reader = Any
"""A struct as pycapnp reads it."""

MAX_SEGMENTS, MAX_ANSWER_BYTES, MAX_UNSENT_BYTES = 256, 33 << 20, 64 << 20
FINISH_DELAY = 0.025  # A Finish that leaves with the next call saves the node a wake-up.

_SCHEMAS = Path(__file__).with_name("_schemas")
_PARSER = capnp.SchemaParser()


class _SchemaPath(bytes):
    """A path in bytes, which passes pycapnp's check of its suffix against a str."""

    def endswith(self, suffix: Any, *bounds: Any) -> bool:
        return super().endswith(os.fsencode(suffix), *bounds)


def _load(path: Path) -> Any:
    """Paths go as bytes: pycapnp takes each str for UTF-8, and its length for that of its bytes."""
    return _PARSER.load(_SchemaPath(path), path.name, [bytes(_SCHEMAS)])


_RPC = _load(_SCHEMAS / "rpc.capnp")
SCHEMA = _load(_SCHEMAS.with_name("parley.capnp"))


class Broken(Exception):
    """No usable answer came, and the call may have been carried out."""


class Unimplemented(Broken):
    """The node is older than the method, and has done nothing."""


NO_ANSWER: tuple[type[Exception], ...] = (Broken, capnp.KjException, UnicodeDecodeError)
"""What awaiting and reading an answer can raise."""


@cache
def _method(interface: str, name: str) -> tuple[int, int, Any, Any]:
    schema = getattr(SCHEMA, interface).schema
    method = schema.methods[name]
    return schema.node.id, schema.method_names.index(name), method.param_type, method.result_type


def _fill(builder: Any, fields: Fields) -> Any:
    """Does what from_dict() does, which looks up a schema for each text and throws for unions."""
    for name, value in fields.items():
        if type(value) is dict:
            _fill(builder.init(name), value)
        else:
            builder._set(name, value)
    return builder


def _message(fields: Fields) -> Any:
    return _fill(_RPC.Message.new_message(), fields)


@lru_cache(maxsize=256)
def _empty_call(question: int, interface: str, method: str) -> Reader:
    """Copying this is quicker than building it."""
    interface_id, method_id, _, _ = _method(interface, method)
    path = [] if interface == "Parley" else [{"getPointerField": 0}]
    target = {"promisedAnswer": {"questionId": question, "transform": path}}
    call = {"interfaceId": interface_id, "methodId": method_id, "target": target}
    return _message({"call": call}).as_reader()


_FINISH = _message({"finish": {}}).to_bytes()[:-8]  # The last word is the question.


class Answer(asyncio.Future[Reader]):
    """Cancelling it cancels its call."""

    result_type: Any
    finish: Callable[[], None] | None = None  # unless it brings a capability
    listener: asyncio.Future[None] | None = None  # It is told an iteration before callbacks are.

    def cancel(self, msg: Any = None) -> bool:
        if self.finish and not self.done():
            self.finish()
        return super().cancel(msg)

    def end(self, result: Reader | Broken) -> None:
        if self.done():
            return
        if isinstance(result, Broken):
            self.set_exception(result)
            self.exception()  # Nobody may be waiting, which asyncio would log.
        else:
            self.set_result(result)
        if self.finish:
            self.finish()
        if self.listener:
            resolve(self.listener)


class Capability(NamedTuple):
    session: Session
    interface: str
    question: int

    def call(self, method: str, **params: Any) -> asyncio.Future[Reader]:
        """Sends the call at once. Cancelling the future cancels it."""
        question, answer = self.session.ask(self, method, params)
        answer.finish = partial(self.session.finish, question)
        return answer

    def open(
        self, method: str, interface: str, **params: Any
    ) -> tuple[Capability, asyncio.Future[Reader]]:
        """Calls a method whose first result is a capability, which lasts until release()."""
        question, answer = self.session.ask(self, method, params)
        return Capability(self.session, interface, question), answer

    def release(self) -> None:
        self.session.finish(self.question)


class Session(asyncio.BufferedProtocol):
    def __init__(self) -> None:
        self.why_closed: str | None = None
        self.bytes_received = 0
        self._loop = asyncio.get_running_loop()
        self._buffer = memoryview(bytearray(64 << 10))
        self._input = bytearray()
        self._output: list[bytes] = []
        self._is_flush_due = False
        self._last_question = 0
        self._unfinished: set[int] = set()
        self._waiting: dict[int, Answer] = {}

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._socket = transport.get_extra_info("socket")
        _sessions.add(self)

    def connection_lost(self, exc: Exception | None) -> None:
        self.close(str(exc or "") or "it closed the connection")

    def eof_received(self) -> None:
        self.connection_lost(None)

    def get_buffer(self, sizehint: int) -> memoryview:
        return self._buffer

    def buffer_updated(self, nbytes: int) -> None:
        self.bytes_received += nbytes
        self._input += self._buffer[:nbytes]
        try:
            while self._input and (segments := self._take_segments()):
                self._handle(_RPC.Message.from_segments(segments, MAX_ANSWER_BYTES // 2))
        except NO_ANSWER as error:
            self.close(str(error))

    @property
    def is_congested(self) -> bool:
        return self._transport.get_write_buffer_size() > MAX_UNSENT_BYTES

    def bootstrap(self) -> Capability:
        question = self._new_question()
        self._output.append(_message({"bootstrap": {"questionId": question}}).to_bytes())
        return Capability(self, "Parley", question)

    def ask(self, target: Capability, method: str, params: Fields) -> tuple[int, Answer]:
        question, answer = self._new_question(), Answer(loop=self._loop)
        if self.why_closed:
            answer.end(Broken(self.why_closed))
            return question, answer
        _, _, param_type, answer.result_type = _method(target.interface, method)
        message = _empty_call(target.question, target.interface, method).as_builder()
        call = message._get("call")
        call._set("questionId", question)
        _fill(call._get("params")._get("content").as_struct(param_type), params)
        self._waiting[question] = answer
        self._output.append(message.to_bytes())
        self._flush()
        return question, answer

    def finish(self, question: int) -> None:
        if self.why_closed or question not in self._unfinished:
            return
        self._unfinished.remove(question)
        self._output.append(_FINISH + question.to_bytes(8, "little"))
        if self._waiting.pop(question, None):
            self._flush()
        elif not self._is_flush_due:
            self._is_flush_due = True
            Timer(self._loop, monotonic() + FINISH_DELAY, self._flush_finishes)

    def close(self, why: str) -> None:
        if self.why_closed:
            return
        self.why_closed = why
        self._transport.abort()
        self._input.clear()
        while self._waiting:
            self._waiting.popitem()[1].end(Broken(why))

    def disown(self) -> None:
        """Gives up a child's copy of the socket. Its number stays taken, for the transport."""
        self.why_closed = "the process has forked"
        if self._socket.fileno() >= 0:
            with open(os.devnull, "rb") as nothing:
                os.dup2(nothing.fileno(), self._socket.fileno(), inheritable=False)

    def _new_question(self) -> int:
        while True:
            self._last_question = (self._last_question + 1) % 2**31
            if self._last_question not in self._unfinished:
                self._unfinished.add(self._last_question)
                return self._last_question

    def _flush(self) -> None:
        if self._output and not self.why_closed and not self._transport.is_closing():
            self._transport.write(b"".join(self._output))
        self._output.clear()

    def _flush_finishes(self) -> None:
        self._is_flush_due = False
        self._flush()

    def _take_segments(self) -> list[bytes]:
        """Returns those of the next message, or none if that is not whole yet."""
        count = int.from_bytes(self._input[:4], "little") + 1
        if count > MAX_SEGMENTS:
            raise Broken(f"that is no client port of Parley: it says {bytes(self._input[:24])!r}")
        at = (count // 2 + 1) * 8
        if len(self._input) < at:
            return []
        sizes = [8 * words for words in struct.unpack_from(f"<{count}I", self._input, 4)]
        if sum(sizes) > MAX_ANSWER_BYTES:
            raise Broken("that is no client port of Parley: its answer is too large")
        if len(self._input) < at + sum(sizes):
            return []
        segments = []
        with memoryview(self._input) as view:
            for size in sizes:
                segments.append(bytes(view[at : at + size]))
                at += size
        del self._input[:at]
        return segments

    def _handle(self, message: Reader) -> None:
        kind = message._which_str()
        if kind == "abort":
            raise Broken(f"it ended the connection: {message.abort.reason}")
        if kind == "resolve":
            return  # The node goes on forwarding what is sent to its answer.
        if kind != "return":
            raise Broken(f"it sent an unexpected message: {kind}")
        returned = message._get("return")
        question = returned._get("answerId")
        if returned._get("noFinishNeeded"):
            self._unfinished.discard(question)
        if not (answer := self._waiting.get(question)):
            return
        if returned._which_str() == "results":
            result = returned._get("results")._get("content").as_struct(answer.result_type)
        else:
            error = Unimplemented if returned.exception.type == "unimplemented" else Broken
            result = error(returned.exception.reason)
        del self._waiting[question]
        answer.end(result)


_sessions: weakref.WeakSet[Session] = weakref.WeakSet()


def _disown_sessions() -> None:
    for session in _sessions:
        if not session.why_closed:
            session.disown()


os.register_at_fork(after_in_child=_disown_sessions)
