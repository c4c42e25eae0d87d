"""The calls of `AsyncClient` for messages, watches and locks."""

import math
from collections.abc import Callable, Iterable
from typing import TypedDict, Unpack

from ._arguments import Data, to_list
from ._client_base import ClientBase, sendable
from ._errors import LockLost
from ._lock import AsyncLock
from ._streams import AsyncSubscription, AsyncWatch


class Scope(TypedDict, total=False):
    """The keyword arguments of locks, watches and messages, which have no level.

    Attributes:
        keyspace: The keyspace, in place of the client's.
        timeout: The seconds that each request may take, in place of the client's.
    """

    keyspace: str
    timeout: float


class StreamCalls(ClientBase):
    async def publish(self, channel: Data, payload: Data, **options: Unpack[Scope]) -> int:
        """Sends a message at most once, and returns how many subscriptions it has matched.

        Nothing is stored, and only the nodes that answer in time are counted.

        Raises:
            OutcomeUnknown: Subscribers may have got it, so a repetition may reach them twice.
        """
        return await self._request(options).publish(*sendable(channel, payload))

    def subscribe(
        self, *channels: Data, patterns: Iterable[Data] = (), **options: Unpack[Scope]
    ) -> AsyncSubscription:
        """Returns a stream of the messages on these channels, and on those that match `patterns`.

        Nothing is sent until the stream is entered or first read.
        """
        names = sendable(*channels, *to_list(patterns))
        params = {"channels": names[: len(channels)], "patterns": names[len(channels) :]}
        return AsyncSubscription(self._source, self._defaults.but(options), params)

    def watch(
        self, prefix: Data = b"", *, position: str = "now", **options: Unpack[Scope]
    ) -> AsyncWatch:
        """Returns a stream of the changes of the keys that begin with `prefix`.

        Nothing is sent until the stream is entered or first read. `position` is that of an earlier
        watch, "now", or "start" for all keys first.
        """
        prefix, start = sendable(prefix, position)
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
