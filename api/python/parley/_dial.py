"""Opening a session with TCP and TLS, by those calls that every event loop has."""

import asyncio
import ipaddress
import socket
import ssl
from itertools import chain, zip_longest
from typing import Any

from ._core.ring import Endpoint
from ._gevent import original
from ._rpc import Broken, Session
from ._settings import Settings
from ._timers import cancel_all, wait_for_any

NEXT_ADDRESS_DELAY = 0.25
NAME_MISMATCHES = (62, 64)  # OpenSSL's X509_V_ERR_HOSTNAME_MISMATCH and _IP_ADDRESS_MISMATCH


async def dial(node: Endpoint, settings: Settings) -> Session:
    """Python checks a certificate for one name only, so each name gets its own handshake."""
    tls, names = settings.tls, settings.names_of(node)
    for name in names:
        connected = await _connect_first(await _addresses(node))
        try:
            _, session = await asyncio.get_running_loop().create_connection(
                Session, sock=connected, ssl=tls, server_hostname=name if tls else None
            )
            return session
        except ssl.SSLCertVerificationError as error:
            if error.verify_code not in NAME_MISMATCHES:
                raise
    raise Broken(f"its certificate is not for {' or '.join(names)}: give a server_name")


def explain(error: Exception) -> str:
    if isinstance(error, ssl.SSLCertVerificationError):
        advice = "give a ca_file with the root that `parley ca` prints"
        return f"its certificate is not trusted ({error.verify_message}): {advice}"
    if isinstance(error, ssl.SSLError | ConnectionResetError):
        return f"TLS failed ({error!r}): a node without a secret takes no password"
    if isinstance(error, ConnectionRefusedError):
        return "the connection was refused"
    return str(error) or "no connection in time"


async def _addresses(node: Endpoint) -> list[Any]:
    """Returns what getaddrinfo() does, with the families in turn."""
    try:
        ipaddress.ip_address(node.host)
    except ValueError:
        found = await asyncio.get_running_loop().getaddrinfo(*node, type=socket.SOCK_STREAM)
    else:
        found = original("socket", "getaddrinfo")(*node, type=socket.SOCK_STREAM)
    preferred = [one for one in found if one[0] == found[0][0]]
    others = [one for one in found if one not in preferred]
    return list(filter(None, chain(*zip_longest(preferred, others))))


async def _connect_first(addresses: list[Any]) -> socket.socket:
    """Does Happy Eyeballs, which uvloop lacks: an address that hangs does not hold up the next."""
    tasks: list[asyncio.Task[None]] = []
    connected: list[socket.socket] = []
    try:
        try:
            while not connected:
                if addresses:
                    tasks.append(asyncio.create_task(_connect(addresses.pop(0), connected)))
                if pending := [task for task in tasks if not task.done()]:
                    await wait_for_any(pending, NEXT_ADDRESS_DELAY)
                elif not addresses and not connected:
                    raise tasks[-1].exception() or OSError()
        finally:
            await cancel_all(tasks)
        return connected.pop(0)
    finally:
        for spare in connected:
            spare.close()


async def _connect(address: Any, connected: list[socket.socket]) -> None:
    one = original("socket", "socket")(address[0], socket.SOCK_STREAM, socket.IPPROTO_TCP)
    try:
        one.setblocking(False)
        one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        await asyncio.get_running_loop().sock_connect(one, address[4])
    except BaseException:
        one.close()
        raise
    connected.append(one)
