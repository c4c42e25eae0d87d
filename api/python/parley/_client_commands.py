"""The calls of `AsyncClient` that run commands on a key: serial keys and CRDTs."""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any, Unpack, cast
from uuid import UUID

from . import _commands
from ._arguments import (
    NEVER,
    Command,
    Data,
    Expiry,
    KeyOptions,
    Options,
    ValueType,
    condition_commands,
    expiry_words,
    in_range,
    to_bytes,
    to_list,
)
from ._client_base import ClientBase
from ._errors import invalid
from ._receipts import Receipt
from ._results import Applied
from ._values import CrdtMap


def _set_command(fields: Mapping[Any, Data | int]) -> Command:
    if not isinstance(fields, Mapping):
        raise TypeError(f"expected a dict of fields and values, not {type(fields).__name__}")
    return ["SETFIELD", *(word for pair in fields.items() for word in pair)]


class CommandCalls(ClientBase):
    async def apply(
        self,
        key: Data,
        *commands: Command,
        op_id: UUID | None = None,
        first_sent_ms: int | None = None,
        **options: Unpack[KeyOptions],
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
        request = self._on_key(self._writes, key, options)
        return await _commands.apply(request, key, commands, op_id, first_sent_ms)

    async def query(self, key: Data, *commands: Command, **options: Unpack[KeyOptions]) -> Applied:
        """Runs commands that only read, and returns their replies as `apply` does.

        It writes nothing, and never raises `OutcomeUnknown`.

        Raises:
            InvalidArgument: One of the commands would write.
        """
        return await _commands.query(self._on_key(self._reads, key, options), key, commands)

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
        typed = [] if type == "string" else ["TYPE", type.replace("_", "-")]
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
    ) -> range:
        """Returns up to 65,536 consecutive ids of a sequence, which nobody else gets.

        It needs a majority of the replicas of the key "id:" + `sequence`.

        Raises:
            OutcomeUnknown: The ids may be used up. Another call is safe, but may leave a gap.
        """
        request, key = self._writing(options), b"id:" + to_bytes(sequence)
        applied = await _commands.apply(request, key, [["IDS", count]], op_id, first_sent_ms)
        first = _commands.number(applied)
        return range(first, first + count)


class CrdtCalls(ABC):
    """The calls for counters, sets and maps, which clients and sessions share."""

    @abstractmethod
    async def apply(self, key: Data, *commands: Command, **options: Unpack[KeyOptions]) -> Applied:
        """Runs commands on a key."""

    @abstractmethod
    async def query(self, key: Data, *commands: Command, **options: Unpack[KeyOptions]) -> Applied:
        """Runs commands that only read."""

    async def add(self, key: Data, by: int = 1, **options: Unpack[KeyOptions]) -> int:
        """Adds to a counter that merges by itself, and returns the total that one replica sees.

        It needs only its level, and no majority. An absent key counts as 0.

        Raises:
            InvalidArgument: The key holds another type. Nothing is written.
            OutcomeUnknown: It counts once or not at all, so a repetition may count twice.
        """
        return _commands.number(await self.apply(key, ["ADD", by], **options))

    async def total(self, key: Data, **options: Unpack[KeyOptions]) -> int:
        """Returns the total of a counter that merges by itself, which is 0 for an absent key.

        `get` returns the total as `decoded`, with the context that deletes exactly this much.

        Raises:
            InvalidArgument: The key holds another type.
        """
        return _commands.number(await self.query(key, ["TOTAL"], **options))

    async def add_members(self, key: Data, *members: Data, **options: Unpack[KeyOptions]) -> int:
        """Adds to a set that merges by itself, and returns how many were new to one replica.

        Raises:
            InvalidArgument: The key holds another type. Nothing is written.
            OutcomeUnknown: The members may be added.
        """
        return _commands.number(await self.apply(key, ["ADDMEMBER", *members], **options))

    async def remove_members(self, key: Data, *members: Data, **options: Unpack[KeyOptions]) -> int:
        """Removes from a set that merges by itself, and returns how many one replica had.

        A concurrent addition of the same member wins.

        Raises:
            InvalidArgument: The key holds another type. Nothing is written.
            OutcomeUnknown: The members may be removed.
        """
        return _commands.number(await self.apply(key, ["REMOVEMEMBER", *members], **options))

    async def members(self, key: Data, **options: Unpack[KeyOptions]) -> set[bytes]:
        """Returns the members of a set that merges by itself, which are none for an absent key.

        Raises:
            InvalidArgument: The key holds another type.
        """
        applied = _commands.checked(await self.query(key, ["MEMBERS"], **options))
        return _commands.marked_like(applied, set(cast(Iterable[bytes], applied.replies[0])))

    async def set_fields(
        self, key: Data, fields: Mapping[Any, Data | int], **options: Unpack[KeyOptions]
    ) -> int:
        """Sets fields of a map that merges by itself, and returns how many were new to one replica.

        It needs only its level, and no majority. What others set concurrently stays as a sibling.

        Raises:
            InvalidArgument: The key holds another type. Nothing is written.
            OutcomeUnknown: All fields may be set, or none.
        """
        return _commands.number(await self.apply(key, _set_command(fields), **options))

    async def add_to_field(
        self, key: Data, field: Data, by: int = 1, **options: Unpack[KeyOptions]
    ) -> int:
        """Adds to a field of a map that merges by itself, and returns its total at one replica.

        An absent field counts as 0, and concurrent additions add up.

        Raises:
            InvalidArgument: The field is no integer, or the key no map. Nothing is written.
            OutcomeUnknown: It counts once or not at all, so a repetition may count twice.
        """
        return _commands.number(await self.apply(key, ["ADDTOFIELD", field, by], **options))

    async def remove_fields(self, key: Data, *fields: Data, **options: Unpack[KeyOptions]) -> int:
        """Removes fields of a map that merges by itself, and returns how many one replica had.

        What others set or add concurrently stays.

        Raises:
            InvalidArgument: The key holds another type. Nothing is written.
            OutcomeUnknown: All fields may be removed, or none.
        """
        return _commands.number(await self.apply(key, ["REMOVEFIELD", *fields], **options))

    async def change_fields(
        self,
        key: Data,
        *,
        remove: Iterable[Data] = (),
        set: Mapping[Any, Data | int] | None = None,
        add: Mapping[Any, int] | None = None,
        **options: Unpack[KeyOptions],
    ) -> dict[bytes, int]:
        """Removes, sets and adds to fields of a map, in this order, as one update.

        It returns the totals of the fields in `add`, as one replica sees them.

        Raises:
            InvalidArgument: As in `add_to_field`, or no change is given. Nothing is written.
            OutcomeUnknown: All changes may be made, or none. A repetition may add twice.
        """
        removed, amounts = to_list(remove), dict(add or {})
        commands: list[Command] = [["REMOVEFIELD", *removed]] if removed else []
        commands += [_set_command(set)] if set else []
        commands += [["ADDTOFIELD", field, by] for field, by in amounts.items()]
        if not commands:
            raise invalid("there is no change: give remove, set or add")
        applied = _commands.checked(await self.apply(key, *commands, **options))
        totals = cast(list[int], applied.replies[len(applied.replies) - len(amounts) :])
        by_field = dict(zip(map(to_bytes, amounts), totals, strict=True))
        return _commands.marked_like(applied, by_field)

    async def fields(self, key: Data, **options: Unpack[KeyOptions]) -> CrdtMap:
        """Returns the fields of a map that merges by itself, which are none for an absent key.

        The result is a dict, whose attribute `siblings` has the concurrent values of fields.

        Raises:
            InvalidArgument: The key holds another type.
        """
        applied = _commands.checked(await self.query(key, ["FIELDS", "SIBLINGS"], **options))
        found = cast(dict[bytes, list[bytes]], applied.replies[0])
        pairs = ((field, value) for field, values in found.items() for value in values)
        return _commands.marked_like(applied, CrdtMap(pairs))
