"""What all groups of the calls of `AsyncClient` share."""

from collections.abc import Mapping
from typing import Any

from ._arguments import (
    CallOptions,
    Data,
    KeyOptions,
    Level,
    Options,
    checked_size,
    level_fields,
    to_bytes,
    to_contexts,
)
from ._requests import Request
from ._source import DriverSource


def sendable(*parts: Data) -> list[bytes]:
    out = [to_bytes(part) for part in parts]
    checked_size(out)
    return out


def split_options(
    defaults: CallOptions, options: KeyOptions
) -> tuple[CallOptions, list[bytes], Level | None]:
    """Returns `at_least` and `or_level` apart from the options that all requests take."""
    rest: dict[str, Any] = dict(options)
    at_least, or_level = to_contexts(rest.pop("at_least", None)), rest.pop("or_level", None)
    if or_level is not None:
        level_fields(or_level)
    return defaults.but(rest), at_least, or_level


class ClientBase:
    """Makes requests from the state that `AsyncClient.__init__` sets."""

    _defaults: CallOptions
    _reads: CallOptions
    _writes: CallOptions
    _source: DriverSource

    def _request(self, options: Mapping[str, Any]) -> Request:
        return Request(self._source(), self._defaults.but(options))

    def _on_key(self, defaults: CallOptions, key: Data, options: KeyOptions) -> Request:
        common, at_least, or_level = split_options(defaults, options)
        request = Request(self._source(), common)
        request.at_least, request.or_level = {to_bytes(key): at_least} if at_least else {}, or_level
        return request

    def _reading(self, options: Options) -> Request:
        return Request(self._source(), self._reads.but(options))

    def _writing(self, options: Options) -> Request:
        return Request(self._source(), self._writes.but(options))
