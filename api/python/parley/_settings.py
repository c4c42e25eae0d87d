"""Where a client connects, whom it trusts there, and how it logs in."""

import os
import re
import ssl
from collections.abc import Iterable
from pathlib import Path
from typing import Any, TypedDict

from ._core.ring import Endpoint
from ._errors import invalid

CLIENT_PORT = 7400
NODE_NAME = "node.parley.invalid"  # in every certificate that is derived from a cluster's secret


class ClientOptions(TypedDict, total=False):
    """The further keyword arguments of a client.

    Attributes:
        password: What `parley user add` has printed. With it, the client speaks TLS and logs in.
        ca_file: A file with the root certificate to trust, in place of the system's roots.
        server_name: A name that the nodes' own certificates list, if they list neither their
            addresses nor an endpoint.
        learn_ring: With False, the client talks only to its endpoints.
        max_in_flight: The calls that may run or wait in each event loop, 4096 by default. Further
            ones raise `Overloaded`.
        dc: The data centre to which the client keeps, by default that of the first endpoint.
    """

    password: str | None
    ca_file: str | os.PathLike[str] | None
    server_name: str | None
    learn_ring: bool
    max_in_flight: int
    dc: str | None


def parse_endpoint(text: str) -> Endpoint:
    bracketed = f"[{text}]" if text.count(":") > 1 and "[" not in text else text
    found = re.fullmatch(
        r"(?:\[([0-9a-fA-F:.]+(?:%\w+)?)\]|([\w.-]+))(?::([0-9]{1,5}))?", bracketed
    )
    if not found or not 0 < (port := int(found[3] or CLIENT_PORT)) < 65536:
        raise invalid(f"the endpoint {text!r} is not HOST or HOST:PORT")
    return Endpoint(found[1] or found[2], port)


def _read(path: str | os.PathLike[str]) -> str:
    try:
        return Path(path).read_text("ascii", "ignore")
    except OSError as error:
        raise invalid(f"cannot read {path}: {error.strerror}") from None


def _tls_context(roots: str | bytes | None) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    if roots is None:
        context.load_default_certs()
        return context
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    try:
        context.load_verify_locations(cadata=roots)
    except ssl.SSLError, ValueError:
        raise invalid("ca_file has no certificate in PEM form, as `parley ca` prints it") from None
    return context


def _derived_roots(context: ssl.SSLContext) -> bytes:
    roots = b""
    for fields, der in zip(context.get_ca_certs(), context.get_ca_certs(True), strict=True):
        subject: object = fields["subject"]
        match subject:
            case [[["commonName", str(name)]]] if re.fullmatch("Parley root [0-9a-f]{8}", name):
                roots += der
    return roots


class Settings:
    def __init__(
        self,
        endpoints: str | Iterable[str] | None,
        password: str | None = None,
        ca_file: str | os.PathLike[str] | None = None,
        server_name: str | None = None,
        learn_ring: bool = True,
        max_in_flight: int = 4096,
        dc: str | None = None,
    ) -> None:
        if endpoints is None:
            endpoints = os.getenv("PARLEY_ENDPOINTS") or "127.0.0.1"
            if dc is None:
                dc = os.getenv("PARLEY_DC")
            if password is None:
                path = os.getenv("PARLEY_PASSWORD_FILE")
                password = _read(path) if path else os.getenv("PARLEY_PASSWORD") or None
            if password is not None and ca_file is None:
                ca_file = os.getenv("PARLEY_CA_FILE") or None
        listed = endpoints if isinstance(endpoints, str) else ",".join(endpoints)
        self.endpoints = [parse_endpoint(one) for one in listed.replace(",", " ").split()]
        if not self.endpoints:
            raise invalid("no endpoint is given")
        self.dc = (dc or "").strip()
        if not re.fullmatch("[A-Za-z0-9_.-]{0,64}", self.dc):
            raise invalid(f"{self.dc!r} is not the name of one data centre")
        self.learn_ring, self.max_in_flight = learn_ring, max_in_flight
        self.password = password and password.strip()
        self.tls: ssl.SSLContext | None = None
        self._roots: str | bytes | None = None
        self._server_name = server_name
        self._has_derived_root = False
        if (password, ca_file, server_name) == (None, None, None):
            return
        if not re.fullmatch("plk_[0-9a-f]{48}", self.password or ""):
            raise invalid("give a password that `parley user add` has printed: plk_ and 48 digits")
        self._roots = None if ca_file is None else _read(ca_file)
        self.tls = _tls_context(self._roots)
        if ca_file is not None and (derived := _derived_roots(self.tls)):
            # No other authority may vouch for the name that all nodes share.
            self._roots, self._has_derived_root = derived, True
            self.tls = _tls_context(derived)

    def __getstate__(self) -> dict[str, Any]:
        """A TLS context cannot be pickled, so a copy makes its own from the same roots."""
        return vars(self) | {"tls": None}

    def __setstate__(self, state: dict[str, Any]) -> None:
        vars(self).update(state)
        if self.password:
            self.tls = _tls_context(self._roots)

    def names_of(self, node: Endpoint) -> list[str]:
        """Returns the names of which the node's certificate has to list one."""
        if self._has_derived_root:
            return [NODE_NAME]
        names = [self._server_name, node.host, *(one.host for one in self.endpoints)]
        return list(dict.fromkeys(filter(None, names)))
