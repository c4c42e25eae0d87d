"""The values of a key, as results and errors carry them."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime


class CrdtMap(dict[bytes, bytes]):
    """The fields of a map that merges by itself. A counter field is its total in decimal.

    Attributes:
        siblings: All values of each field that has concurrent ones. The dict has the first of them.
            They stay until the field is set or removed.
    """

    siblings: dict[bytes, list[bytes]]

    def __init__(self, pairs: Mapping[bytes, bytes] | Iterable[tuple[bytes, bytes]] = ()) -> None:
        self.siblings = {}
        for field, value in pairs.items() if isinstance(pairs, Mapping) else pairs:
            if field in self:
                self.siblings.setdefault(field, [self[field]]).append(value)
            else:
                self[field] = value

    def __repr__(self) -> str:
        shown = super().__repr__()
        return f"CrdtMap({shown}, siblings={self.siblings})" if self.siblings else shown


type Decoded = bytes | int | set[bytes] | dict[bytes, bytes] | CrdtMap
"""A string as bytes, a counter as an int, a set as a set, a hash as a dict, or a `CrdtMap`."""


def _strings(data: bytes) -> list[bytes]:
    """Splits a hash or set, in which each string follows its length in four bytes."""
    strings, end = [], 0
    while end < len(data):
        start = end + 4
        end = start + int.from_bytes(data[end:start], "little")
        if end > len(data):
            raise ValueError("the data is not that of a hash or set")
        strings.append(data[start:end])
    return strings


@dataclass(frozen=True, slots=True)
class Value:
    """One value of a key. Several of them are siblings.

    Attributes:
        data: Its bytes. A hash or set is in its stored form.
        version: The name of the write that made it, which `put_if` takes.
        type: One of string, hash, set, counter, crdt_set and crdt_map.
        expires: When it expires, or None for never.
        ttl: The seconds until then, by the clocks of the nodes.
    """

    data: bytes
    version: str
    type: str
    expires: datetime | None
    ttl: float | None

    @property
    def decoded(self) -> Decoded:
        """A hash or map as a dict, a set as a set, a counter as an int, and else `data`."""
        match self.type:
            case "hash" | "crdt_map":
                strings = _strings(self.data)
                pairs = zip(strings[::2], strings[1::2], strict=True)
                return dict(pairs) if self.type == "hash" else CrdtMap(pairs)
            case "set" | "crdt_set":
                return set(_strings(self.data))
            case "counter":
                return int(self.data)
        return self.data
