"""The calls of `AsyncClient` that manage keyspaces."""

from typing import Unpack

from . import _keyspaces
from ._client_base import ClientBase
from ._keyspaces import KeyspaceSettings
from ._requests import Request
from ._results import Keyspace


class KeyspaceCalls(ClientBase):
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
