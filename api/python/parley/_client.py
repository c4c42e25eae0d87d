"""The interface for asyncio, whose base classes have the calls."""

import os
from collections.abc import Iterable
from typing import Self, Unpack
from uuid import UUID

from ._arguments import (
    CallOptions,
    Level,
)
from ._client_commands import CrdtCalls
from ._client_keys import KeyCalls
from ._client_keyspaces import KeyspaceCalls
from ._client_listings import ListingCalls
from ._client_streams import StreamCalls
from ._clocks import wall_time
from ._core.rounds import batch_id
from ._session import AsyncSession
from ._settings import ClientOptions, Settings
from ._source import DriverSource


def new_batch_id() -> UUID:
    """Returns an op-id under which a batch is written at most once, however late it is repeated."""
    return UUID(bytes=batch_id(int(wall_time() * 1000), os.urandom(16)))


class AsyncClient(KeyCalls, ListingCalls, CrdtCalls, StreamCalls, KeyspaceCalls):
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

    def session(self, token: str | bytes | None = None) -> AsyncSession:
        """Returns a session, which continues the one that has made `token`. It sends nothing.

        The token may come from a browser. A bad one gives an empty session with `has_bad_token`.
        """
        return AsyncSession(self, token)
