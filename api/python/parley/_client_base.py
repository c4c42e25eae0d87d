"""What all groups of the calls of `AsyncClient` share."""

from collections.abc import Mapping
from typing import Any

from ._arguments import CallOptions, Data, Options, checked_size, to_bytes
from ._requests import Request
from ._source import DriverSource


def sendable(*parts: Data) -> list[bytes]:
    out = [to_bytes(part) for part in parts]
    checked_size(out)
    return out


class ClientBase:
    """Makes requests from the state that `AsyncClient.__init__` sets."""

    _defaults: CallOptions
    _reads: CallOptions
    _writes: CallOptions
    _source: DriverSource

    def _request(self, options: Mapping[str, Any]) -> Request:
        return Request(self._source(), self._defaults.but(options))

    def _reading(self, options: Options) -> Request:
        return Request(self._source(), self._reads.but(options))

    def _writing(self, options: Options) -> Request:
        return Request(self._source(), self._writes.but(options))
