"""Sessions: calls that carry the contexts of the earlier calls of their key."""

import threading
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, Unpack, cast
from uuid import UUID

from . import _bulk as bulk
from ._arguments import (
    Command,
    Data,
    Durability,
    Expiry,
    KeyOptions,
    Level,
    Options,
    ValueType,
    Write,
    in_range,
    to_bytes,
    to_key,
    to_list,
    to_words,
)
from ._client_base import split_options
from ._client_commands import CrdtCalls
from ._client_keys import KeyCalls
from ._clocks import monotonic
from ._commands import updates_crdt
from ._core.session_tokens import (
    DEFAULT_TOKEN_SIZE,
    MAX_SENT,
    MAX_TOKEN_SIZE,
    SessionTokens,
    id_of,
    latest_stamped,
)
from ._errors import Error, NotWritten, OutcomeUnknown, invalid
from ._receipts import Receipt
from ._replacing import Merge, Update
from ._results import Applied, Read, degraded, is_degraded

MIN_TIMEOUT = 0.001


def _sendable(contexts: list[bytes], or_level: Level | None) -> list[bytes]:
    """With an empty context, a node takes `or_level` as it will once the key has a context."""
    return contexts or ([] if or_level is None else [b""])


class AsyncSession(CrdtCalls):
    """Calls that never silently read an older state of a key than the session has written or read.

    They work like those of the client, and ask one replica if that one is fresh enough. If none
    is, the result `is_degraded`. If one is out of reach, they raise `Unavailable`, unless
    `or_level` allows a marked result. Tasks may share a session, and each call builds on those that
    had ended when it began.

    Attributes:
        has_bad_token (bool): The token was malformed, so the session began empty; or the cluster
            has refused one of its contexts, as after a truncation, so that one was dropped
            and the call's result is marked.
        is_degraded (bool): Some result of this object has been marked.
    """

    def __init__(self, db: KeyCalls, token: str | bytes | None) -> None:
        """Use `AsyncClient.session` instead."""
        if not isinstance(token, str):
            token = to_bytes(b"" if token is None else token).decode("latin-1")
        parsed = SessionTokens.parse(token)
        self._db, self._tokens, self._lock = db, parsed or SessionTokens(), threading.Lock()
        self.has_bad_token, self.is_degraded = parsed is None, False

    def token(self, max_size: int = DEFAULT_TOKEN_SIZE) -> str:
        """Returns the session as text for a cookie, which is empty while it holds no key.

        The least recently used keys are left out if it would exceed `max_size` characters. So is
        a key that does not fit by itself. `token_holds` tells whether that has happened to a key.
        """
        in_range("max_size", max_size, 256, MAX_TOKEN_SIZE)
        with self._lock:
            return self._tokens.token(max_size)

    def token_holds(
        self, key: Data, *, keyspace: str | None = None, max_size: int = DEFAULT_TOKEN_SIZE
    ) -> bool:
        """Returns whether `token(max_size)` has all that the session holds of the key."""
        steps = _Steps(self, key, {} if keyspace is None else {"keyspace": keyspace})
        exported = SessionTokens.parse(self.token(max_size)) or SessionTokens()
        return bool(exported.of(steps.id)) or not steps.held()

    async def get(self, key: Data, **options: Unpack[KeyOptions]) -> Read:
        """Reads a key; see AsyncClient.get."""
        return await _Steps(self, key, options).get()

    async def get_many(
        self, keys: Iterable[Data], *, or_level: Level | None = None, **options: Unpack[Options]
    ) -> list[Read]:
        """Reads any number of keys; see AsyncClient.get_many."""
        request, each = (
            self._db._reading(options),
            cast(KeyOptions, {**options, "or_level": or_level}),
        )
        names = await bulk.collect(map(to_key, to_list(keys)))
        steps = await bulk.collect(_Steps(self, name, each) for name in names)
        held = {one.key: one.held() for one in steps}
        request.at_least = {
            key: _sendable(contexts[:MAX_SENT], or_level) for key, contexts in held.items()
        }
        request.or_level = or_level
        results = await bulk.get_many(request, names)
        for index, (one, result) in enumerate(zip(steps, results, strict=True)):
            is_refused = isinstance(result, Error) and result.code == "bad_context"
            if is_refused or len(held[one.key]) > MAX_SENT:
                try:
                    results[index] = await one.get()
                except NotWritten as error:
                    results[index] = error
            elif isinstance(result, Read):
                one.note_read(request.at_least[one.key], result)
        return bulk.all_or_raise(results)

    async def put(
        self,
        key: Data,
        value: Data,
        *,
        context: bytes | None = None,
        replace: bool = False,
        expiry: Expiry | None = None,
        type: ValueType = "string",
        durability: Durability = "fsync",
        op_id: UUID | None = None,
        retry_age: float | None = None,
        **options: Unpack[KeyOptions],
    ) -> Receipt:
        """Writes a value; see AsyncClient.put.

        Without a context, it replaces the session's earlier writes, or wins over them.
        """
        put = partial(self._db.put, key, value, replace=replace, expiry=expiry, type=type)
        put = partial(put, durability=durability, op_id=op_id, retry_age=retry_age)
        return await _Steps(self, key, options).write(put, context, op_id)

    async def delete(
        self,
        key: Data,
        *,
        context: bytes | None = None,
        durability: Durability = "fsync",
        op_id: UUID | None = None,
        retry_age: float | None = None,
        **options: Unpack[KeyOptions],
    ) -> Receipt:
        """Deletes a key's values; see AsyncClient.delete.

        Without a context, it deletes at least what the session has written or read.
        """
        delete = partial(self._db.delete, key, durability=durability, op_id=op_id)
        return await _Steps(self, key, options).write(
            partial(delete, retry_age=retry_age), context, op_id
        )

    async def update(
        self,
        key: Data,
        function: Merge,
        *,
        expiry: Expiry | None = None,
        **options: Unpack[KeyOptions],
    ) -> Receipt:
        """Replaces the values by what `function` makes of their list; see AsyncClient.update."""
        with self._db._update(key, options) as update:
            write = update.merge(await self._read_for(update, key, options), function, expiry)
            return await self._write_for(update, write, options)

    async def apply(self, key: Data, *commands: Command, **options: Unpack[KeyOptions]) -> Applied:
        """Runs commands on a counter, set or map; see AsyncClient.apply."""
        steps = _Steps(self, key, options)
        steps.keeps_held = not updates_crdt(map(to_words, commands))

        # An empty context makes an update that changes nothing tell what it has found.
        async def apply(at_least: list[bytes], **timed: Any) -> Applied:
            return await self._db.apply(key, *commands, at_least=at_least or [b""], **timed)

        return await steps.read(apply)

    async def query(self, key: Data, *commands: Command, **options: Unpack[KeyOptions]) -> Applied:
        """Runs commands that only read; see AsyncClient.query."""
        return await _Steps(self, key, options).read(partial(self._db.query, key, *commands))

    async def _read_for(self, update: Update, key: Data, options: KeyOptions) -> Read:
        async def read(at_least: list[bytes], **_: object) -> Read:
            update.at_least = at_least
            return await update.read()

        return await _Steps(self, key, options).read(read)

    async def _write_for(self, update: Update, write: Write, options: KeyOptions) -> Receipt:
        steps = _Steps(self, write.key, options)
        return await steps.write_with(update.write(write), write.context or b"")


class _Steps:
    """The requests of one call of a session, which share its timeout."""

    def __init__(self, session: AsyncSession, key: Data, options: KeyOptions) -> None:
        common, at_least, self._or_level = split_options(session._db._defaults, options)
        if at_least:
            raise invalid("a session sets at_least itself: leave it out, or call the client")
        self._session, self._options, self.key = session, options, to_key(key)
        self._keyspace, self.id = common.keyspace, id_of(to_bytes(common.keyspace), self.key)
        self._deadline = monotonic() + common.timeout
        self.keeps_held = False  # The answer's context may not cover what the call was sent with.

    def held(self) -> list[bytes]:
        with self._session._lock:
            return self._session._tokens.of(self.id)

    def note_read(self, sent: Sequence[bytes], answer: Read | Receipt) -> None:
        with self._session._lock:
            marks = answer.is_degraded, answer.is_partial
            sent = () if self.keeps_held and isinstance(answer, Receipt) else sent
            self._session._tokens.note_read(self.id, sent, answer.context, *marks)
            self._session.is_degraded |= answer.is_degraded

    async def get(self) -> Read:
        async def get(at_least: list[bytes], **options: Any) -> Read:
            sent = _sendable(at_least, self._or_level)
            return await self._session._db.get(self.key, at_least=sent, **options)

        return await self.read(get)

    async def read[Result: (Read, Receipt, Applied)](
        self, call: Callable[..., Awaitable[Result]]
    ) -> Result:
        """Makes a call that reads the key, and may write it."""

        async def attempt() -> Result:
            sent, marked = await self._combine(self._or_level)
            result = await call(**self._timed() | {"at_least": sent})
            self.note_read(sent, result.receipt if isinstance(result, Applied) else result)
            return degraded(result, any(one.is_partial for one in marked)) if marked else result

        return await self._run(attempt)

    async def write(
        self, call: Callable[..., Awaitable[Receipt]], given: bytes | None, op_id: UUID | None
    ) -> Receipt:
        if given is None:
            return await self.read(call)

        async def attempt() -> Receipt:
            latest = latest_stamped(self.held())
            receipt = await call(**self._timed() | {"at_least": latest}, context=given)
            # The answer to a repeated write may name that write alone.
            self._replace([] if op_id else [to_bytes(given)], receipt.context)
            return receipt

        return await self._run(attempt)

    async def write_with(self, write: Awaitable[Receipt], context: bytes) -> Receipt:
        try:
            receipt = await write
        except OutcomeUnknown as error:
            self._note_unknown(error)
            raise
        self._replace([context], receipt.context)
        return receipt

    async def _run[Result: (Read, Receipt, Applied)](
        self, attempt: Callable[[], Awaitable[Result]]
    ) -> Result:
        has_dropped = False
        while True:
            held = self.held()
            try:
                result = await attempt()
                break
            except OutcomeUnknown as error:
                self._note_unknown(error)
                raise
            except NotWritten as error:
                if error.code != "bad_context" or not await self._drop_refused(held):
                    raise
                has_dropped = True
        if has_dropped:  # A node that has missed a truncation refuses the newer context.
            result = degraded(result)
        self._session.is_degraded |= is_degraded(result)
        if not is_degraded(result):
            with suppress(NotWritten):  # This only keeps the token small, or the next call does.
                await self._combine(None, is_tidying=True)
        return result

    async def _combine(
        self, or_level: Level | None, is_tidying: bool = False
    ) -> tuple[list[bytes], list[Read]]:
        """Returns as many contexts as a request takes, and the marked reads that it took."""
        contexts, marked = self.held(), []
        while len(contexts) > MAX_SENT:
            contexts, sent = contexts[:-MAX_SENT], contexts[-MAX_SENT:]
            seen = await self._get(sent, or_level)
            if seen.is_degraded and is_tidying:  # The mark is for the next call to report.
                break
            if not seen.is_partial:
                self.note_read(sent, seen)
            marked += [seen] if seen.is_degraded else []
            contexts += [seen.context] if seen.context else []
        return contexts, marked

    async def _drop_refused(self, contexts: Sequence[bytes]) -> bool:
        """Returns whether any was refused. The others may be newer than a truncation, and stay."""
        refused = []
        for context in contexts:
            if monotonic() >= self._deadline:
                break
            try:
                await self._get([context], "one")
            except NotWritten as error:
                if error.code == "bad_context":
                    refused.append(context)
        self._replace(refused)
        self._session.has_bad_token |= bool(refused)
        return bool(refused)

    def _get(self, at_least: list[bytes], or_level: Level | None) -> Awaitable[Read]:
        get = partial(self._session._db.get, keyspace=self._keyspace, level="one")
        return get(self.key, at_least=at_least, or_level=or_level, timeout=self._time_left())

    def _note_unknown(self, error: OutcomeUnknown) -> None:
        """If the write has a context, later calls see it wherever it has arrived."""
        self._replace([], error.receipt.context if error.receipt else b"")

    def _replace(self, used: Iterable[bytes], context: bytes = b"") -> None:
        with self._session._lock:
            self._session._tokens.replace(self.id, used, context)

    def _time_left(self) -> float:
        return max(self._deadline - monotonic(), MIN_TIMEOUT)

    def _timed(self) -> dict[str, Any]:
        return {**self._options, "timeout": self._time_left()}
