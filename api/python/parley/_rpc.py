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
from functools import cache, partial
from pathlib import Path
from typing import Any, NamedTuple, TypeAlias, cast

import capnp  # type: ignore[import-untyped]

from ._arguments import Fields
from ._clocks import monotonic
from ._timers import Timer

Reader: TypeAlias = Any
"""A struct as pycapnp reads it."""

MAX_SEGMENTS, MAX_ANSWER_BYTES, MAX_UNSENT_BYTES = 256, 33 << 20, 64 << 20
FINISH_DELAY = 0.025  # A Finish that leaves with the next call saves the node a wake-up.

_SCHEMAS = Path(__file__).with_name("_schemas")
_PARSER = capnp.SchemaParser()
_RPC = _PARSER.load(str(_SCHEMAS / "rpc.capnp"))
SCHEMA = _PARSER.load(str(_SCHEMAS.with_name("parley.capnp")), imports=[str(_SCHEMAS)])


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
            setattr(builder, name, value)
    return builder


def _message(fields: Fields) -> Any:
    return _fill(_RPC.Message.new_message(), fields)


class Capability(NamedTuple):
    session: "Session"
    interface: str
    question: int

    def call(self, method: str, **params: Any) -> asyncio.Future[Reader]:
        """Sends the call at once. Cancelling the future cancels it."""
        question, answer = self.session.ask(self, method, params)
        answer.add_done_callback(partial(self.session.finish, question))
        return answer

    def open(
        self, method: str, interface: str, **params: Any
    ) -> tuple["Capability", asyncio.Future[Reader]]:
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
        self._waiting: dict[int, tuple[asyncio.Future[Reader], Any]] = {}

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
            while segments := self._take_segments():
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

    def ask(
        self, target: Capability, method: str, params: Fields
    ) -> tuple[int, asyncio.Future[Reader]]:
        question, answer = self._new_question(), self._loop.create_future()
        if self.why_closed:
            _fail(answer, Broken(self.why_closed))
            return question, answer
        interface_id, method_id, param_type, result_type = _method(target.interface, method)
        path = [] if target.interface == "Parley" else [{"getPointerField": 0}]
        call = {
            "questionId": question,
            "interfaceId": interface_id,
            "methodId": method_id,
            "target": {"promisedAnswer": {"questionId": target.question, "transform": path}},
        }
        message = _message({"call": call})
        _fill(message.call.params.content.as_struct(param_type), params)
        self._waiting[question] = answer, result_type
        self._output.append(message.to_bytes())
        self._flush()
        return question, answer

    def finish(self, question: int, _answer: object = None) -> None:
        if self.why_closed or question not in self._unfinished:
            return
        self._unfinished.remove(question)
        self._output.append(_message({"finish": {"questionId": question}}).to_bytes())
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
            _fail(self._waiting.popitem()[1][0], Broken(why))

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
        kind = message.which()
        if kind == "abort":
            raise Broken(f"it ended the connection: {message.abort.reason}")
        if kind == "resolve":
            return  # The node goes on forwarding what is sent to its answer.
        if kind != "return":
            raise Broken(f"it sent an unexpected message: {kind}")
        returned = getattr(message, "return")
        question = returned.answerId
        if returned.noFinishNeeded:
            self._unfinished.discard(question)
        if question not in self._waiting:
            return
        answer, result_type = self._waiting[question]
        if returned.which() != "results":
            error = Unimplemented if returned.exception.type == "unimplemented" else Broken
            _fail(answer, error(returned.exception.reason))
        elif not answer.done():
            answer.set_result(returned.results.content.as_struct(result_type))
        del self._waiting[question]


def _fail(answer: asyncio.Future[Reader], error: Broken) -> None:
    if not answer.done():
        answer.set_exception(error)
        answer.exception()  # Nobody may be waiting, which asyncio would log.


_sessions: weakref.WeakSet[Session] = weakref.WeakSet()


def _disown_sessions() -> None:
    for session in _sessions:
        if not session.why_closed:
            session.disown()


os.register_at_fork(after_in_child=_disown_sessions)
