"""The ordinary interface. Each call runs its namesake for asyncio, and waits for it.

Functions and iterables of the user run on the calling thread, so they may block or call the client.
"""

import functools
import inspect
import math
from collections.abc import Callable, Coroutine, Iterable, Iterator, Mapping
from typing import Any, Concatenate, Self, Unpack
from uuid import UUID

from . import _ranges as ranges
from ._arguments import (
    AtLeast,
    Data,
    Delete,
    Durability,
    Expiry,
    KeyOptions,
    Level,
    Options,
    Put,
    Touch,
    to_items,
    to_list,
)
from ._client import AsyncClient
from ._client_listings import RangeOptions, ScanOptions
from ._client_streams import Scope
from ._core.session_tokens import DEFAULT_TOKEN_SIZE
from ._errors import Error, LockLost
from ._gevent import new_spawner
from ._lock import AsyncLock, LockInUse
from ._receipts import Receipt
from ._replacing import Merge
from ._results import Event, Message, RangeRow, Read, Row
from ._session import AsyncSession
from ._settings import ClientOptions
from ._streams import AsyncStream, AsyncSubscription, AsyncWatch
from ._thread import run


def _blocking[**P, T](
    method: Callable[Concatenate[Any, P], Coroutine[Any, Any, T]],
) -> Callable[Concatenate[Any, P], T]:
    @functools.wraps(method)
    def call(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return run(method(self._async, *args, **kwargs))

    return call


class Lock:
    """A lock with a lease, which `Client.lock` makes. Each thread needs its own object.

    A holder can be paused beyond its lease, so whatever the lock protects must check `token`. A
    `with` block acquires and releases it, and its end raises `LockLost` if the lease ended first. A
    child process does not hold its parent's lock.
    """

    def __init__(self, lock: AsyncLock, on_lost: Callable[[LockLost], object] | None) -> None:
        self._async, self._on_lost = lock, on_lost

    def acquire(self, wait: float | None = None) -> int:
        """Tries for `wait` seconds, and returns the token; see AsyncLock.acquire."""
        if on_lost := self._on_lost:
            spawn = new_spawner("parley on_lost")
            self._async._on_lost = lambda error: spawn(functools.partial(on_lost, error))
        return self._run_or_free(self._async.acquire(wait))

    renew = _blocking(AsyncLock.renew)

    def release(self) -> None:
        """The lock is not held afterwards; see AsyncLock.release."""
        self._run_or_free(self._async.release())

    def _run_or_free[T](self, coroutine: Coroutine[Any, Any, T]) -> T:
        """An interrupt may come before the coroutine begins, or too late to cancel it."""
        try:
            return run(coroutine)
        except Error, LockInUse:
            raise
        except BaseException:
            run(self._async._after_interrupt())
            raise

    @property
    def token(self) -> int:
        """The fencing token of the last `acquire` that succeeded, or 0 before that."""
        return self._async.token

    @property
    def remaining(self) -> float:
        """The seconds that are left of the lease; see AsyncLock.remaining."""
        return self._async.remaining

    @property
    def is_held(self) -> bool:
        """Whether any of the lease is left; see AsyncLock.is_held."""
        return self._async.is_held

    def __enter__(self) -> Self:
        self.acquire()
        return self

    def __exit__(self, *raised: object) -> None:
        self._run_or_free(self._async.__aexit__(*raised))


class _Stream[T]:
    """The calling thread takes the items itself, so that an interrupted wait loses none."""

    def __init__(self, stream: AsyncStream[T]) -> None:
        self._async = stream

    open = _blocking(AsyncWatch.open)

    def close(self) -> None:
        """Ends the stream, and a loop over it; see AsyncWatch.close."""
        try:
            run(self._async.close())
        except BaseException:  # An interrupt may have come before it began.
            run(self._async.close())
            raise

    def poll(self, max_wait: float = 10.0) -> list[T]:
        """Returns what has arrived, or nothing after `max_wait` seconds; see AsyncWatch.poll."""
        run(self._async._fill(max_wait))
        return self._async._drain()

    def __enter__(self) -> Self:
        try:
            self.open()
        except BaseException:  # An interrupt may have come too late to cancel it.
            run(self._async._undo_open())
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        if not run(self._async._has_next()):
            raise StopIteration
        return self._async._items.popleft()


class Watch(_Stream[Event]):
    """The stream of `Client.watch`, for `with` and `for`. Any thread may close it.

    It yields the latest state of every changed key at least once, and never an older after a newer.
    """

    _async: AsyncWatch

    @property
    def position(self) -> str:
        """Where to resume after the events so far; see AsyncWatch.position."""
        return self._async.position


class Subscription(_Stream[Message]):
    """The stream of `Client.subscribe`, for `with` and `for`. Any thread may close it.

    It yields what is published at any node, at most once.
    """

    _async: AsyncSubscription

    @property
    def gaps(self) -> int:
        """How often it had to subscribe anew, so that messages may have been lost."""
        return self._async.gaps


class Session:
    """The session of `Client.session`, which threads may share. It works like AsyncSession."""

    def __init__(self, session: AsyncSession) -> None:
        self._async = session

    @property
    def has_bad_token(self) -> bool:
        """Whether the token was malformed, or the cluster has refused one of its contexts."""
        return self._async.has_bad_token

    @property
    def is_degraded(self) -> bool:
        """Whether any result of this object has been marked."""
        return self._async.is_degraded

    def token(self, max_size: int = DEFAULT_TOKEN_SIZE) -> str:
        """Returns the session as text for a cookie; see AsyncSession.token."""
        return self._async.token(max_size)

    def token_holds(
        self, key: Data, *, keyspace: str | None = None, max_size: int = DEFAULT_TOKEN_SIZE
    ) -> bool:
        """Returns whether the token has room for the key; see AsyncSession.token_holds."""
        return self._async.token_holds(key, keyspace=keyspace, max_size=max_size)

    get = _blocking(AsyncSession.get)
    put = _blocking(AsyncSession.put)
    delete = _blocking(AsyncSession.delete)
    apply = _blocking(AsyncSession.apply)
    query = _blocking(AsyncSession.query)
    add = _blocking(AsyncSession.add)
    total = _blocking(AsyncSession.total)
    add_members = _blocking(AsyncSession.add_members)
    remove_members = _blocking(AsyncSession.remove_members)
    members = _blocking(AsyncSession.members)
    set_fields = _blocking(AsyncSession.set_fields)
    add_to_field = _blocking(AsyncSession.add_to_field)
    remove_fields = _blocking(AsyncSession.remove_fields)
    change_fields = _blocking(AsyncSession.change_fields)
    fields = _blocking(AsyncSession.fields)

    def update(
        self,
        key: Data,
        function: Merge,
        *,
        expiry: Expiry | None = None,
        **options: Unpack[KeyOptions],
    ) -> Receipt:
        """Replaces the values by what `function` makes of their list; see AsyncClient.update."""
        session = self._async
        with session._db._update(key, options) as update:
            write = update.merge(run(session._read_for(update, key, options)), function, expiry)
            return run(session._write_for(update, write, options))

    def get_many(
        self, keys: Iterable[Data], *, or_level: Level | None = None, **options: Unpack[Options]
    ) -> list[Read]:
        """Reads any number of keys; see AsyncClient.get_many."""
        return run(self._async.get_many(to_list(keys), or_level=or_level, **options))


class Client:
    """A client that all threads may share, and that goes on working in a child after fork().

    A write that returns has met its level. Otherwise it raises `NotWritten` if nothing was written,
    and `OutcomeUnknown` if it may have been. A read raises only the former.

    Every request may raise `Unavailable`, `Overloaded`, `InvalidArgument` and `AccessDenied`, which
    are kinds of `NotWritten`, and `TypeError` for a wrong type. Each call tells what else it
    raises, and what to do then. Most take the keyword arguments of `Options`.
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
        """Does not connect yet. `ClientOptions` has the other keyword arguments.

        Args:
            endpoints: HOST or HOST:PORT of some nodes, as a list or with commas. Without them, the
                client reads PARLEY_ENDPOINTS, PARLEY_DC, PARLEY_PASSWORD_FILE, PARLEY_PASSWORD and
                PARLEY_CA_FILE. The default is 127.0.0.1.
            keyspace: The keyspace of calls that name none.
            timeout: The seconds that a call may take, unless it names its own.
            read_level: The level of reads that name none, in place of the keyspace's.
            write_level: The same for writes. Neither applies to locks and watches.

        Raises:
            InvalidArgument: An argument is malformed, or a file cannot be read.
        """
        self._async = AsyncClient(
            endpoints,
            keyspace=keyspace,
            timeout=timeout,
            read_level=read_level,
            write_level=write_level,
            **options,
        )

    def close(self) -> None:
        """Closes the connections; see AsyncClient.close."""
        self._async._source.close()

    def __enter__(self) -> Self:
        self._async._source.enter()
        return self

    def __exit__(self, *_: object) -> None:
        if self._async._source.leave():
            self.close()

    def session(self, token: str | bytes | None = None) -> Session:
        """Returns a session, which continues that of `token`; see AsyncClient.session."""
        return Session(self._async.session(token))

    get = _blocking(AsyncClient.get)
    put = _blocking(AsyncClient.put)
    delete = _blocking(AsyncClient.delete)
    expire = _blocking(AsyncClient.expire)
    scan_page = _blocking(AsyncClient.scan_page)
    range_page = _blocking(AsyncClient.range_page)
    delete_range = _blocking(AsyncClient.delete_range)
    apply = _blocking(AsyncClient.apply)
    query = _blocking(AsyncClient.query)
    put_if = _blocking(AsyncClient.put_if)
    delete_if = _blocking(AsyncClient.delete_if)
    increment = _blocking(AsyncClient.increment)
    ids = _blocking(AsyncClient.ids)
    add = _blocking(AsyncClient.add)
    total = _blocking(AsyncClient.total)
    add_members = _blocking(AsyncClient.add_members)
    remove_members = _blocking(AsyncClient.remove_members)
    members = _blocking(AsyncClient.members)
    set_fields = _blocking(AsyncClient.set_fields)
    add_to_field = _blocking(AsyncClient.add_to_field)
    remove_fields = _blocking(AsyncClient.remove_fields)
    change_fields = _blocking(AsyncClient.change_fields)
    fields = _blocking(AsyncClient.fields)
    publish = _blocking(AsyncClient.publish)
    create_keyspace = _blocking(AsyncClient.create_keyspace)
    keyspaces = _blocking(AsyncClient.keyspaces)
    drop_keyspace = _blocking(AsyncClient.drop_keyspace)

    def update(
        self,
        key: Data,
        function: Merge,
        *,
        expiry: Expiry | None = None,
        **options: Unpack[KeyOptions],
    ) -> Receipt:
        """Replaces the values by what `function` makes of their list; see AsyncClient.update."""
        with self._async._update(key, options) as update:
            return run(update.write(update.merge(run(update.read()), function, expiry)))

    def get_many(
        self,
        keys: Iterable[Data],
        *,
        at_least: Mapping[Any, AtLeast] | None = None,
        or_level: Level | None = None,
        **options: Unpack[Options],
    ) -> list[Read]:
        """Reads any number of keys; see AsyncClient.get_many."""
        listed = to_list(keys)
        return run(self._async.get_many(listed, at_least=at_least, or_level=or_level, **options))

    def put_many(
        self,
        items: Iterable[Put | Delete] | Mapping[Any, Data],
        *,
        replace: bool = False,
        durability: Durability = "fsync",
        **options: Unpack[Options],
    ) -> list[Receipt]:
        """Makes puts and deletes, each key's in order; see AsyncClient.put_many."""
        listed = to_items(items)
        return run(self._async.put_many(listed, replace=replace, durability=durability, **options))

    def batch(
        self,
        items: Iterable[Put | Delete | Touch] | Mapping[Any, Data],
        *,
        op_id: UUID | None = None,
        **options: Unpack[Options],
    ) -> Receipt:
        """Makes up to 5,000 writes, all or none; see AsyncClient.batch."""
        return run(self._async.batch(to_items(items), op_id=op_id, **options))

    def scan(self, prefix: Data = b"", **options: Unpack[ScanOptions]) -> Iterator[Row]:
        """Lists keys with their values; see AsyncClient.scan."""
        cursor: bytes | None = b""
        while cursor is not None:
            page = self.scan_page(prefix, cursor=cursor, **options)
            cursor = page.cursor
            yield from page.rows

    def range(
        self,
        prefix: Data,
        *,
        limit: int | None = None,
        page_size: int = 1000,
        **options: Unpack[RangeOptions],
    ) -> Iterator[RangeRow]:
        """Lists up to `limit` rows of one partition in order; see AsyncClient.range."""
        paging = ranges.Paging(limit, page_size)
        while paging.has_next:
            page = self.range_page(prefix, cursor=paging.cursor, page_size=paging.size, **options)
            paging.advance(page)
            yield from page.rows

    def subscribe(
        self, *channels: Data, patterns: Iterable[Data] = (), **options: Unpack[Scope]
    ) -> Subscription:
        """Returns a stream of messages; see AsyncClient.subscribe."""
        return Subscription(self._async.subscribe(*channels, patterns=patterns, **options))

    def watch(
        self, prefix: Data = b"", *, position: str = "now", **options: Unpack[Scope]
    ) -> Watch:
        """Returns a stream of changes; see AsyncClient.watch."""
        return Watch(self._async.watch(prefix, position=position, **options))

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
    ) -> Lock:
        """Returns a lock, which is acquired when it is entered; see AsyncClient.lock.

        `on_lost` gets its own thread, and must not be a coroutine function.
        """
        if inspect.iscoroutinefunction(on_lost):
            raise TypeError("only an AsyncClient can await on_lost: give an ordinary function")
        lock = self._async.lock(
            name, ttl=ttl, wait=wait, holder=holder, auto_renew=auto_renew, **options
        )
        return Lock(lock, on_lost)
