"""The interface for asyncio."""

import builtins
import math
import os
from collections.abc import AsyncIterator, Callable, Iterable, Mapping
from datetime import datetime
from typing import Any, Literal, Self, TypeAlias, TypedDict, Unpack, cast
from uuid import UUID

from . import _bulk as bulk
from . import _commands, _keyspaces
from . import _ranges as ranges
from ._arguments import (
    NEVER,
    CallOptions,
    Command,
    Data,
    Delete,
    Durability,
    Expiry,
    Level,
    Options,
    Put,
    Touch,
    ValueType,
    Write,
    checked_size,
    condition_commands,
    expiry_fields,
    expiry_words,
    in_range,
    index_in,
    to_bytes,
    to_items,
    to_key,
    to_list,
)
from ._clocks import wall_time
from ._codec import TOKEN_BYTES
from ._core.rounds import batch_id
from ._errors import LockLost, invalid, or_raise
from ._keyspaces import KeyspaceSettings
from ._lock import AsyncLock
from ._replacing import Merge, Update, write_one
from ._requests import Request
from ._results import (
    Applied,
    DeletedRows,
    Keyspace,
    RangePage,
    RangeRow,
    Read,
    Receipt,
    Row,
    ScanPage,
)
from ._settings import ClientOptions, Settings
from ._source import DriverSource
from ._streams import AsyncSubscription, AsyncWatch

Wants: TypeAlias = Literal["keys", "values", "count"]
"""What a page has: keys, keys with their values, or only their number."""


class Scope(TypedDict, total=False):
    """The keyword arguments of locks, watches and messages, which have no level.

    Attributes:
        keyspace: The keyspace, in place of the client's.
        timeout: The seconds that each request may take, in place of the client's.
    """

    keyspace: str
    timeout: float


class ScanOptions(Options, total=False):
    """The keyword arguments of `scan`: those of `Options`, and these of `scan_page`.

    Attributes:
        pattern: Only keys that match it are listed, with `*`, `?` and `[...]` as in Redis.
        wants: With "keys", the rows have no values.
        page_size: The maximum of rows in one request, from 1 to 10,000.
    """

    pattern: Data
    wants: Wants
    page_size: int


class RangeOptions(Options, total=False):
    """The keyword arguments of `range`: those of `Options`, and these of `range_page`.

    Attributes:
        start: The lower bound, a whole key that is included.
        stop: The upper bound, a whole key that is excluded.
        reverse: The highest key comes first.
        wants: With "keys", the rows have no values and no context.
    """

    start: Data | None
    stop: Data | None
    reverse: bool
    wants: Literal["keys", "values"]


def new_batch_id() -> UUID:
    """Returns an op-id under which a batch is written at most once, however late it is repeated."""
    return UUID(bytes=batch_id(int(wall_time() * 1000), os.urandom(16)))


def _sendable(*parts: Data) -> list[bytes]:
    out = [to_bytes(part) for part in parts]
    checked_size(out)
    return out


class AsyncClient:
    """A client for asyncio, which several event loops may share.

    It has the arguments, calls and errors of `Client`. Cancelling a write does not take it back.
    """

    def __init__(
        self,
        endpoints: str | Iterable[str] | None = None,
        *,
        keyspace: str = "default",
        timeout: float = 2.0,
        read_level: Level | None = None,
        write_level: Level | None = None,
        **options: Unpack[ClientOptions],
    ) -> None:
        """Does not connect yet. Without endpoints, it reads the variables that `parley` reads."""
        self._defaults = CallOptions(keyspace, timeout)
        self._reads = CallOptions(keyspace, timeout, read_level)
        self._writes = CallOptions(keyspace, timeout, write_level)
        self._source = DriverSource(Settings(endpoints, **options))

    async def close(self) -> None:
        """Closes the connections. Later calls raise `NotWritten`, until a `with` block is entered.

        A call that is under way raises `OutcomeUnknown` if its write may have been sent, and
        otherwise `NotWritten`. Locks are no longer renewed, but they are not released.
        """
        if driver := self._source.close():
            await driver.wait_closed()

    async def __aenter__(self) -> Self:
        self._source.enter()
        return self

    async def __aexit__(self, *_: object) -> None:
        if self._source.leave():
            await self.close()

    async def get(
        self, key: Data, *, or_level: Level | None = None, **options: Unpack[Options]
    ) -> Read:
        """Reads a key, and returns its values with their context.

        An absent key is no error: the result is false, and its `value` is None. `or_level` is a
        lower level that will do if the level cannot be met.

        Raises:
            Unavailable: Too few replicas have answered in time.
        """
        return or_raise((await self._reading(options).read([to_key(key)], or_level))[0])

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
        **options: Unpack[Options],
    ) -> Receipt:
        """Writes a value, and returns the receipt once the level is met.

        It replaces what the `context` of a read has seen, which is nothing for b"". Without a
        context it reads the key first, and replaces its value, or with `replace` all siblings.

        The key does not keep its old expiry. With `durability="memory"`, the write does not wait
        for the disks. `type` marks a value that is the stored form of a hash, set or counter.

        Raises:
            Conflict: The key has siblings, and neither `context` nor `replace` was given; or it
                cannot take one more. Nothing is written.
            OutcomeUnknown: The value may be written. To repeat the call, pass the error's `op_id`,
                `context` and `retry_age`. If the first call was carried out, its type stays, and
                its expiry can only get later.
        """
        item = Put(
            key, value, context=context, expiry=expiry, type=type, op_id=op_id, retry_age=retry_age
        )
        return await write_one(self._writing(options), Write(item, durability, replace))

    async def delete(
        self,
        key: Data,
        *,
        context: bytes | None = None,
        durability: Durability = "fsync",
        op_id: UUID | None = None,
        retry_age: float | None = None,
        **options: Unpack[Options],
    ) -> Receipt:
        """Deletes a key's values, and returns the receipt once the level is met.

        It deletes what the `context` of a read has seen, or without one, all values that a read
        finds. What others write meanwhile stays. An absent key is no error.

        Raises:
            OutcomeUnknown: The values may be deleted. To repeat the call, pass the error's `op_id`,
                `context` and `retry_age`.
        """
        item = Delete(key, context=context, op_id=op_id, retry_age=retry_age)
        return await write_one(self._writing(options), Write(item, durability, replace=False))

    async def update(
        self,
        key: Data,
        function: Merge,
        *,
        expiry: Expiry | None = None,
        **options: Unpack[Options],
    ) -> Receipt:
        """Reads the key, and replaces its values by what `function` makes of their list.

        It returns the receipt of the write. The function is called once, with an empty list for an
        absent key, and returns the new value, or the class `Delete` to delete. If it raises,
        nothing is written.

        This is no transaction: what others write meanwhile stays as a sibling, or is lost where the
        last writer wins. The read and the write each have the timeout, and begin when fewer than
        eight other updates of this client work on the key.

        Raises:
            Conflict: Too many others have written since the read. Nothing is written, so call it
                again.
            InvalidArgument: The key holds a hash, set or CRDT, or the function has returned None.
                Nothing is written.
            OutcomeUnknown: The new value may be written, so another update may be given it.
        """
        with self._update(key, options) as update:
            return await update.write(update.merge(await update.read(), function, expiry))

    async def expire(self, key: Data, expiry: Expiry, **options: Unpack[Options]) -> Receipt:
        """Gives the key's values another expiry, and returns the receipt.

        `NEVER` removes the expiry, and a time in the past deletes the values. If there is no value,
        the receipt's `found` is false, and nothing is written.

        Raises:
            OutcomeUnknown: The expiry may have changed. A repetition is a second write.
        """
        return await self._writing(options).expire(to_key(key), expiry_fields(expiry))

    async def get_many(
        self, keys: Iterable[Data], *, or_level: Level | None = None, **options: Unpack[Options]
    ) -> list[Read]:
        """Reads any number of keys, and returns what `get` would for each, in their order.

        The keys are read independently, and the timeout is for the whole call.

        Raises:
            BulkError: Some reads have failed. Its `results` has the result or error of each key.
        """
        names = await bulk.collect(map(to_key, to_list(keys)))
        return await bulk.get_many(self._reading(options), names, or_level)

    async def put_many(
        self,
        items: Iterable[Put | Delete] | Mapping[Any, Data],
        *,
        replace: bool = False,
        durability: Durability = "fsync",
        **options: Unpack[Options],
    ) -> list[Receipt]:
        """Makes any number of puts and deletes, and returns their receipts in the same order.

        Each item works like `put` or `delete`, and may fail alone; `batch` is atomic. The timeout
        is for the whole call. The items of one key are written in order. One without a context
        supersedes the earlier ones, which are not sent and get its result.

        Raises:
            BulkError: Some items have failed, and the others are written. Its `results` has the
                receipt or error of each, and each error tells whether its item may be written.
        """
        writes = await bulk.collect(Write(item, durability, replace) for item in to_items(items))
        return await bulk.put_many(self._writing(options), writes)

    async def batch(
        self,
        items: Iterable[Put | Delete | Touch] | Mapping[Any, Data],
        *,
        op_id: UUID | None = None,
        **options: Unpack[Options],
    ) -> Receipt:
        """Makes up to 5,000 writes, all or none, and returns a receipt when all are made.

        Each put or delete replaces all that its key holds, and needs a majority of its replicas.
        There is no isolation: readers may see a part of the batch for a while.

        Raises:
            OutcomeUnknown: All of the batch will be written or none, and all if `will_finish` is
                set. To repeat the call, pass the error's `op_id`, or the same one of `new_batch_id`
                each time.
        """
        return await _commands.batch(self._writing(options), to_items(items), op_id)

    async def scan(self, prefix: Data = b"", **options: Unpack[ScanOptions]) -> AsyncIterator[Row]:
        """Yields the keys that begin with `prefix` with their values, in no useful order.

        A key that is there all the time comes exactly once, though the level "one" may miss it.
        Each page has the timeout.

        Raises:
            Unavailable: A page could not be read, which ends the loop. `scan_page` can resume.
        """
        cursor: bytes | None = b""
        while cursor is not None:
            page = await self.scan_page(prefix, cursor=cursor, **options)
            cursor = page.cursor
            for row in page.rows:
                yield row

    async def scan_page(
        self,
        prefix: Data = b"",
        *,
        cursor: bytes = b"",
        pattern: Data = b"",
        wants: Wants = "values",
        page_size: int = 1000,
        **options: Unpack[Options],
    ) -> ScanPage:
        """Returns one page of a scan, for the `cursor` of the page before.

        Go on until the cursor is None, also after an empty page. With `wants="count"`, a page has
        only the number of its keys. `ScanOptions` explains the other arguments.

        Raises:
            Unavailable: Too few replicas have answered in time. The same cursor stays valid.
        """
        prefix, pattern, cursor = _sendable(prefix, pattern, cursor)
        if 0 < len(cursor) < TOKEN_BYTES:
            raise invalid("the cursor is not that of a page")
        scan = {
            "from": int.from_bytes(cursor[:TOKEN_BYTES]),
            "after": cursor[TOKEN_BYTES:],
            "knowsAfter": True,
            "limit": in_range("page_size", page_size, 1, 10_000),
            "wants": index_in(Wants, "kind of scan", wants),
            "prefix": prefix,
            "pattern": pattern,
        }
        return await self._reading(options).scan(scan)

    async def range(
        self,
        prefix: Data,
        *,
        limit: int | None = None,
        page_size: int = 1000,
        **options: Unpack[RangeOptions],
    ) -> AsyncIterator[RangeRow]:
        """Yields up to `limit` rows of one partition, in the order of their keys.

        The prefix includes the keyspace's separator, as in "ann/". Each page has the timeout.

        Raises:
            Unavailable: A page could not be read, which ends the loop. `range_page` can resume.
        """
        paging = ranges.Paging(limit, page_size)
        while paging.has_next:
            page = await self.range_page(
                prefix, cursor=paging.cursor, page_size=paging.size, **options
            )
            paging.advance(page)
            for row in page.rows:
                yield row

    async def range_page(
        self,
        prefix: Data,
        *,
        start: Data | None = None,
        stop: Data | None = None,
        reverse: bool = False,
        cursor: bytes = b"",
        wants: Wants = "values",
        page_size: int = 1000,
        **options: Unpack[Options],
    ) -> RangePage:
        """Returns one page of a range, for the `cursor` of the page before.

        Go on until the cursor is None, also after a short or empty page. The prefix includes the
        keyspace's separator. The bounds are whole keys, and mean `start <= key < stop` in either
        direction. With `wants="count"`, a page has only the number of its rows.

        Raises:
            Unavailable: Too few replicas have answered in time. The same cursor stays valid.
        """
        fields = ranges.range_fields(prefix, start, stop, cursor, page_size)
        fields |= {"reverse": bool(reverse), "wants": index_in(Wants, "kind of range", wants)}
        return await ranges.read_page(self._reading(options), fields)

    async def delete_range(
        self,
        prefix: Data,
        *,
        start: Data | None = None,
        stop: Data | None = None,
        page_size: int = 1000,
        durability: Durability = "fsync",
        **options: Unpack[Options],
    ) -> DeletedRows:
        """Deletes the rows that `range` would list, and returns their number.

        It is not atomic, and each page has the timeout. It ignores a client's `write_level` of one
        replica, since that replica may lack rows.

        Raises:
            OutcomeUnknown: Some rows may be deleted, and at least `deleted` are. Call it again.
        """
        fields = ranges.range_fields(prefix, start, stop, b"", page_size)
        kind = index_in(Durability, "durability", durability)
        # The node lists the rows at a majority, unless the call itself names one of these levels.
        request = self._request if self._writes.level in ("any", "one", 1) else self._writing
        return await ranges.delete(lambda: request(options), fields, kind)

    async def apply(
        self,
        key: Data,
        *commands: Command,
        op_id: UUID | None = None,
        first_sent_ms: int | None = None,
        **options: Unpack[Options],
    ) -> Applied:
        """Runs commands on a key as one atomic step, and returns their replies.

        A command that fails replies with an `ErrorReply`, and the others are still carried out.
        Commands that write need a majority of the replicas, unless they update a CRDT.

        Raises:
            ConditionFailed: A condition among the commands does not hold. Nothing is written.
            OutcomeUnknown: All commands have taken effect or will, or none. Repeating is safe only
                if each call has the same `op_id` of your own, from the first on. On a busy key,
                also pass the same `first_sent_ms`, the time of the first call in milliseconds since
                1970. An update of a CRDT cannot be repeated safely.
        """
        return await _commands.apply(self._writing(options), key, commands, op_id, first_sent_ms)

    async def query(self, key: Data, *commands: Command, **options: Unpack[Options]) -> Applied:
        """Runs commands that only read, and returns their replies as `apply` does.

        It writes nothing, and never raises `OutcomeUnknown`.

        Raises:
            InvalidArgument: One of the commands would write.
        """
        return await _commands.query(self._reading(options), key, commands)

    async def put_if(
        self,
        key: Data,
        value: Data,
        *,
        absent: bool = False,
        version: str | None = None,
        fence: int | None = None,
        expiry: Expiry | None = None,
        type: ValueType = "string",
        op_id: UUID | None = None,
        first_sent_ms: int | None = None,
        **options: Unpack[Options],
    ) -> Receipt:
        """Replaces all that the key holds if the conditions hold, and returns the receipt.

        This is compare-and-set, and needs a majority of the replicas. Give at least one condition:
        the key is `absent`, it has the `version` of a read, or no higher token than `fence` has
        written it.

        Raises:
            ConditionFailed: Nothing is written. The error's `values` are what the key holds.
            OutcomeUnknown: The value may be written. `apply` tells how to repeat the call.
        """
        typed = [] if type == "string" else ["TYPE", type]
        put: Command = ["PUT", to_bytes(value), *expiry_words(expiry), *typed]
        commands = [*condition_commands(absent, version, fence), put]
        applied = await _commands.apply(
            self._writing(options), key, commands, op_id, first_sent_ms, expiry == NEVER
        )
        return _commands.checked(applied).receipt

    async def delete_if(
        self,
        key: Data,
        *,
        version: str | None = None,
        fence: int | None = None,
        op_id: UUID | None = None,
        first_sent_ms: int | None = None,
        **options: Unpack[Options],
    ) -> Receipt:
        """Deletes all that the key holds if the conditions hold, and returns the receipt.

        It needs a majority of the replicas, and `version` or `fence` as in `put_if`.

        Raises:
            ConditionFailed: Nothing is deleted. The error's `values` are what the key holds.
            OutcomeUnknown: The key may be deleted. `apply` tells how to repeat the call.
        """
        commands: list[Command] = [*condition_commands(False, version, fence), ["DELETE"]]
        applied = await _commands.apply(self._writing(options), key, commands, op_id, first_sent_ms)
        return _commands.checked(applied).receipt

    async def increment(
        self,
        key: Data,
        by: int = 1,
        *,
        expiry: Expiry | None = None,
        op_id: UUID | None = None,
        first_sent_ms: int | None = None,
        **options: Unpack[Options],
    ) -> int:
        """Adds `by` to an exact counter, and returns its new value.

        An absent key counts as 0, and only then gets the expiry. The call needs a majority of the
        replicas; `add` counts without one.

        Raises:
            InvalidArgument: The value is no integer, or would overflow 64 bits. Nothing is written.
            Conflict: The key has siblings. Nothing is written.
            OutcomeUnknown: It counts once or not at all. `apply` tells how to repeat the call.
        """
        commands: list[Command] = []
        if words := expiry_words(expiry):
            commands.append(["SET", 0, "NX", *words])
        if isinstance(expiry, datetime):
            # After a time in the past the key is still absent, and INCRBY would create it for ever.
            commands.append(["SET", 0, "NX", "PX", 1])
        commands.append(["INCRBY", in_range("an increment", by, -(2**63), 2**63 - 1)])
        applied = await _commands.apply(
            self._writing(options), key, commands, op_id, first_sent_ms, expiry == NEVER
        )
        return _commands.number(applied)

    async def ids(
        self,
        count: int = 1,
        sequence: Data = "default",
        *,
        op_id: UUID | None = None,
        first_sent_ms: int | None = None,
        **options: Unpack[Options],
    ) -> builtins.range:
        """Returns up to 65,536 consecutive ids of a sequence, which nobody else gets.

        It needs a majority of the replicas of the key "id:" + `sequence`.

        Raises:
            OutcomeUnknown: The ids may be used up. Another call is safe, but may leave a gap.
        """
        request, key = self._writing(options), b"id:" + to_bytes(sequence)
        applied = await _commands.apply(request, key, [["IDS", count]], op_id, first_sent_ms)
        first = _commands.number(applied)
        return range(first, first + count)

    async def add(self, key: Data, by: int = 1, **options: Unpack[Options]) -> int:
        """Adds to a counter that merges by itself, and returns the total that one replica sees.

        It needs only its level, and no majority. An absent key counts as 0.

        Raises:
            InvalidArgument: The key holds another type. Nothing is written.
            OutcomeUnknown: It counts once or not at all, so a repetition may count twice.
        """
        return _commands.number(await self.apply(key, ["ADD", by], **options))

    async def total(self, key: Data, **options: Unpack[Options]) -> int:
        """Returns the total of a counter that merges by itself, which is 0 for an absent key.

        Raises:
            InvalidArgument: The key holds another type.
        """
        return _commands.number(await self.query(key, ["TOTAL"], **options))

    async def add_members(self, key: Data, *members: Data, **options: Unpack[Options]) -> int:
        """Adds to a set that merges by itself, and returns how many were new to one replica.

        Raises:
            InvalidArgument: The key holds another type. Nothing is written.
            OutcomeUnknown: The members may be added.
        """
        return _commands.number(await self.apply(key, ["ADDMEMBER", *members], **options))

    async def remove_members(self, key: Data, *members: Data, **options: Unpack[Options]) -> int:
        """Removes from a set that merges by itself, and returns how many one replica had.

        A concurrent addition of the same member wins.

        Raises:
            InvalidArgument: The key holds another type. Nothing is written.
            OutcomeUnknown: The members may be removed.
        """
        return _commands.number(await self.apply(key, ["REMOVEMEMBER", *members], **options))

    async def members(self, key: Data, **options: Unpack[Options]) -> set[bytes]:
        """Returns the members of a set that merges by itself, which are none for an absent key.

        Raises:
            InvalidArgument: The key holds another type.
        """
        applied = _commands.checked(await self.query(key, ["MEMBERS"], **options))
        return set(cast(Iterable[bytes], applied.replies[0]))

    async def publish(self, channel: Data, payload: Data, **options: Unpack[Scope]) -> int:
        """Sends a message at most once, and returns how many subscriptions it has matched.

        Nothing is stored, and only the nodes that answer in time are counted.

        Raises:
            OutcomeUnknown: Subscribers may have got it, so a repetition may reach them twice.
        """
        return await self._request(options).publish(*_sendable(channel, payload))

    def subscribe(
        self, *channels: Data, patterns: Iterable[Data] = (), **options: Unpack[Scope]
    ) -> AsyncSubscription:
        """Returns a stream of the messages on these channels, and on those that match `patterns`.

        Nothing is sent until the stream is entered or first read.
        """
        names = _sendable(*channels, *to_list(patterns))
        params = {"channels": names[: len(channels)], "patterns": names[len(channels) :]}
        return AsyncSubscription(self._source, self._defaults.but(options), params)

    def watch(
        self, prefix: Data = b"", *, position: str = "now", **options: Unpack[Scope]
    ) -> AsyncWatch:
        """Returns a stream of the changes of the keys that begin with `prefix`.

        Nothing is sent until the stream is entered or first read. `position` is that of an earlier
        watch, "now", or "start" for all keys first.
        """
        prefix, start = _sendable(prefix, position)
        params = {"prefix": prefix, "position": start.decode()}
        return AsyncWatch(self._source, self._defaults.but(options), params)

    def lock(
        self,
        name: Data,
        *,
        ttl: float = 30.0,
        wait: float = math.inf,
        holder: str = "",
        auto_renew: bool = True,
        on_lost: Callable[[LockLost], object] | None = None,
        **options: Unpack[Scope],
    ) -> AsyncLock:
        """Returns a lock, and sends nothing until that is entered or acquired.

        Args:
            name: The lock is kept in the key "lock:" + `name`.
            ttl: The seconds of the lease, after which others can take a lock that was not renewed.
            wait: The seconds for which acquiring tries.
            holder: A name that is shown to those who are refused.
            auto_renew: The lock renews itself while it is held.
            on_lost: It is called if the lease ends, or a renewal finds the lock gone.
        """
        return AsyncLock(
            self._source, self._defaults.but(options), name, ttl, wait, holder, auto_renew, on_lost
        )

    async def create_keyspace(
        self, name: str, *, timeout: float | None = None, **settings: Unpack[KeyspaceSettings]
    ) -> Keyspace:
        """Creates a keyspace unless it exists, and returns it. It can be used at once.

        The call needs a majority of the members only if the keyspace is new.

        Raises:
            NotWritten: With the code "exists", the keyspace has another conflict rule or separator,
                or differs in a setting that the call names. Nothing has changed.
            OutcomeUnknown: The keyspace may have been created. It is safe to call this again.
        """
        fields = _keyspaces.settings_fields(**settings)
        return await _keyspaces.create(self._managing(name, timeout), fields)

    async def keyspaces(self, *, timeout: float | None = None) -> list[Keyspace]:
        """Returns the keyspaces as one node knows them, sorted by name."""
        return await _keyspaces.list_all(self._managing("default", timeout))

    async def drop_keyspace(self, name: str, *, timeout: float | None = None) -> list[Keyspace]:
        """Moves a keyspace to the trash, and returns those that were erased there to make room.

        `parley keyspace undrop` brings it back within a day. The call needs a majority of the
        members.

        Raises:
            NotWritten: With the code "not_found", there is no such keyspace.
            OutcomeUnknown: It may be dropped. Look at `keyspaces` before you repeat the call.
        """
        return await _keyspaces.drop(self._managing(name, timeout))

    def _managing(self, name: str, timeout: float | None) -> Request:
        return self._request({"keyspace": name} | ({} if timeout is None else {"timeout": timeout}))

    def _request(self, options: Mapping[str, Any]) -> Request:
        return Request(self._source(), self._defaults.but(options))

    def _reading(self, options: Options) -> Request:
        return Request(self._source(), self._reads.but(options))

    def _writing(self, options: Options) -> Request:
        return Request(self._source(), self._writes.but(options))

    def _update(self, key: Data, options: Options) -> Update:
        return Update(self._source, self._writes.but(options), to_key(key))
