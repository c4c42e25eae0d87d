"""What calls return."""

from dataclasses import dataclass, replace
from typing import Any, cast

from ._errors import conflict
from ._receipts import Receipt, TraceRow
from ._values import CrdtMap, Decoded, Value


@dataclass(frozen=True, slots=True)
class _Siblings:
    values: tuple[Value, ...]

    @property
    def found(self) -> bool:
        """Whether the key has any value."""
        return bool(self.values)

    @property
    def value(self) -> bytes | None:
        """The only value, or None if there is none. Siblings raise Conflict.

        A hash or set is in its stored form, which put() takes. To read one, use `decoded`.
        """
        return self._only().data if self.values else None

    @property
    def decoded(self) -> Decoded | None:
        """Is like `value`, but decodes it as `Value.decoded` does."""
        return self._only().decoded if self.values else None

    @property
    def version(self) -> str | None:
        """The version of `value`."""
        return self._only().version if self.values else None

    def _only(self) -> Value:
        if len(self.values) > 1:
            raise conflict(len(self.values))
        return self.values[0]


@dataclass(frozen=True, slots=True)
class Read(_Siblings):
    """What a key holds. It is false if the key is absent.

    Attributes:
        values: All values. More than one are siblings.
        context: A write with this context replaces exactly these values.
        level: The level at which the key was read.
        required: How many replicas that level needs.
        asked: How many were asked.
        answered: How many answered.
        agreed: How many of those had all that is returned, before any repair.
        repaired: How many were brought up to date before the answer.
        from_hint: No replica answered, and the values come from hints, at the level "any".
        is_degraded: The level is the call's `or_level`, or the values may be older than its
            `at_least` or session demands.
        trace: The steps of the request, with `trace=True`.
        dc: The data centre of the node that answered, if there are any.
        is_partial: They may be older because the rest may be in a hint or on a replica that was
            out of reach. Keep passing the same contexts then.
    """

    context: bytes
    level: str | int
    required: int
    asked: int
    answered: int
    agreed: int
    repaired: int
    from_hint: bool
    is_degraded: bool
    trace: tuple[TraceRow, ...]
    dc: str = ""
    is_partial: bool = False

    def __bool__(self) -> bool:
        return self.found


@dataclass(frozen=True, slots=True)
class ErrorReply:
    """The reply of a command that has failed. The others of its list were still carried out."""

    message: str


type Reply = int | bytes | str | ErrorReply | list[Reply] | dict[bytes, Reply] | set[bytes] | None
"""What a command replies."""


@dataclass(frozen=True, slots=True)
class Applied:
    """The result of a list of commands.

    Attributes:
        replies: One reply for each command.
        has_changed: Whether the commands have changed the key.
        receipt: What was known of the replicas.
    """

    replies: list[Reply]
    has_changed: bool
    receipt: Receipt


class _DegradedInt(int):
    is_degraded = True


class _DegradedSet(set[Any]):
    is_degraded = True


class _DegradedDict(dict[Any, Any]):
    is_degraded = True


def is_degraded(result: object) -> bool:
    """Returns whether the result of any call is marked, also a total, a set or a map.

    It may then be older than the call's level, `at_least` or session demands.
    """
    marked = result.receipt if isinstance(result, Applied) else result
    return bool(getattr(marked, "is_degraded", False))


def degraded[T](result: T, is_partial: bool = False) -> T:
    """Returns the result with a mark. Only marked numbers and sets are of a subclass."""
    if isinstance(result, Applied):
        return cast(T, replace(result, receipt=degraded(result.receipt, is_partial)))
    if isinstance(result, Read | Receipt):
        return cast(
            T, replace(result, is_degraded=True, is_partial=result.is_partial or is_partial)
        )
    if isinstance(result, CrdtMap):
        vars(result)["is_degraded"] = True
        return cast(T, result)
    kinds: dict[type, type] = {int: _DegradedInt, set: _DegradedSet, dict: _DegradedDict}
    return cast(T, kinds[type(result)](result))


@dataclass(frozen=True, slots=True)
class Row(_Siblings):
    """A key that a scan has found.

    Attributes:
        key: The whole key.
        values: Its values, or none if only keys were wanted.
    """

    key: bytes


@dataclass(frozen=True, slots=True)
class ScanPage:
    """One page of a scan.

    Attributes:
        rows: Its keys, or none if only their number was wanted.
        count: The number of its keys.
        cursor: The cursor of the next page, or None after the last.
    """

    rows: list[Row]
    count: int
    cursor: bytes | None


@dataclass(frozen=True, slots=True)
class RangeRow(Row):
    """A row of a sorted partition.

    Attributes:
        key: The whole key.
        values: Its values, or none if only keys were wanted.
        context: As in `Read`, or None if only keys were wanted.
    """

    context: bytes | None


@dataclass(frozen=True, slots=True)
class RangePage:
    """One page of a range.

    Attributes:
        rows: Its rows in order, or none if only their number was wanted.
        count: The number of its rows.
        cursor: The cursor of the next page, or None after the last.
        level: The level at which it was read.
        skipped: How many deleted and expired rows were examined.
    """

    rows: list[RangeRow]
    count: int
    cursor: bytes | None
    level: str | int
    skipped: int


class DeletedRows(int):
    """The number of rows that `delete_range` has deleted.

    Attributes:
        is_degraded: No majority answered, so one replica listed some of the rows, and rows that it
            lacks remain.
    """

    is_degraded: bool = False


@dataclass(frozen=True, slots=True)
class Event(_Siblings):
    """What a watch reports.

    Attributes:
        kind: "put" or "delete" for a key. "reset" says that changes may have been missed, so all
            keys follow. "synced" ends those, and a key that has not come since the reset is gone.
        key: The key that has changed.
        values: Its values now.
        context: As in `Read`.
    """

    kind: str
    key: bytes
    context: bytes


@dataclass(frozen=True, slots=True)
class Keyspace:
    """A keyspace. Its settings have the names and forms of `KeyspaceSettings`.

    Attributes:
        name: The name by which calls choose it.
        id: Its id, which a truncation changes.
    """

    name: str
    id: str
    rf: int | dict[str, int]  # by data centre, if there are any
    homes: tuple[str, ...]
    conflicts: str
    separator: str | None
    ttl: float | None
    feed: int
    read_level: str | int
    write_level: str | int


@dataclass(frozen=True, slots=True)
class Message:
    """What a subscription receives.

    Attributes:
        channel: The channel on which it was published.
        payload: What was published.
        pattern: The pattern that it has matched, or None if its channel was named.
    """

    channel: bytes
    payload: bytes
    pattern: bytes | None
