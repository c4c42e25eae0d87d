"""The contexts that a session keeps of its keys, and their form as a token for a cookie.

docs/use/session-tokens.md states the rules and the format for all libraries.
"""

from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections import OrderedDict
from collections.abc import Iterable, Sequence
from hashlib import sha256

MAX_SENT = 4  # what one request takes
MAX_KEYS, MAX_CONTEXTS_OF_KEY, MAX_CONTEXTS_IN_TOKEN = 1024, 64, 16
DEFAULT_TOKEN_SIZE, MAX_TOKEN_SIZE = 2048, 16384  # in characters
_TOKEN_FORMAT, _ENVELOPE_FORMAT = b"\1", b"\5"
_ID_BYTES, _CHECKSUM_BYTES = 8, 4
_SEAL_BYTES = 17  # A context begins with its format and a code of 16 bytes.


def id_of(keyspace: bytes, key: bytes) -> bytes:
    """Returns the name under which a key is held."""
    return sha256(keyspace + b"\0" + key).digest()[:_ID_BYTES]


def inner_context(context: bytes) -> bytes:
    """The context of a CRDT is wrapped with what only a delete needs."""
    if not context.startswith(_ENVELOPE_FORMAT):
        return context
    return context[5 : 5 + int.from_bytes(context[1:5], "little")]


def _stamp_of(context: bytes) -> int:
    """The cluster's seal covers the stamp, so a context that only claims to have one is refused."""
    body = context[_SEAL_BYTES : _SEAL_BYTES + 9]
    has_stamp = len(body) == 9 and context[0] in (1, 2) and body[0] in (2, 3)
    return int.from_bytes(body[1:], "little") if has_stamp else 0


def latest_stamped(contexts: Sequence[bytes]) -> bytes:
    """Returns the context with the greatest stamp. It is empty if none has one."""
    return max(filter(_stamp_of, reversed(contexts)), key=_stamp_of, default=b"")


def _text_of(body: bytes) -> str:
    checksum = sha256(body).digest()[:_CHECKSUM_BYTES]
    return urlsafe_b64encode(body + checksum).rstrip(b"=").decode()


class SessionTokens:
    def __init__(self) -> None:
        self._held: OrderedDict[bytes, list[bytes]] = OrderedDict()  # the last used at the end

    @staticmethod
    def parse(token: str) -> SessionTokens | None:
        """Returns None for text that token() has not made. Empty text is an empty session."""
        session = SessionTokens()
        token = token if len(token) > 2 * MAX_TOKEN_SIZE else token.strip(' \t\r\n"')
        if not token:
            return session
        if len(token) > MAX_TOKEN_SIZE:
            return None
        try:
            body = urlsafe_b64decode(token + "==")[:-_CHECKSUM_BYTES]
        except ValueError:
            return None
        if _text_of(body) != token or not body.startswith(_TOKEN_FORMAT):
            return None
        end = 1
        while end < len(body):
            name, end = body[end : end + _ID_BYTES], end + _ID_BYTES + 1
            if end > len(body) or not 0 < body[end - 1] <= MAX_CONTEXTS_IN_TOKEN:
                return None
            for _ in range(body[end - 1]):
                start = end + 2
                end = start + int.from_bytes(body[end:start], "little")
                if not start + _SEAL_BYTES < end <= len(body) or body[start] in _ENVELOPE_FORMAT:
                    return None
                session.replace(name, (), body[start:end])
        return session

    def token(self, max_size: int = DEFAULT_TOKEN_SIZE) -> str:
        """Returns the most recently used keys that fit into `max_size` characters."""
        room, body = min(max_size, MAX_TOKEN_SIZE) * 3 // 4 - 1 - _CHECKSUM_BYTES, b""
        for name, contexts in reversed(self._held.items()):
            size = _ID_BYTES + 1 + sum(2 + len(one) for one in contexts)
            if len(contexts) <= MAX_CONTEXTS_IN_TOKEN and size + len(body) <= room:
                sized = b"".join(len(one).to_bytes(2, "little") + one for one in contexts)
                body = name + bytes([len(contexts)]) + sized + body
        return _text_of(_TOKEN_FORMAT + body) if body else ""

    def of(self, name: bytes) -> list[bytes]:
        """Returns the key's contexts, the oldest first. There may be more than MAX_SENT."""
        return list(self._held.get(name, ()))

    def note_read(
        self,
        name: bytes,
        sent: Sequence[bytes],
        context: bytes,
        is_degraded: bool = False,
        is_partial: bool = False,
    ) -> None:
        """Notes the answer of a call that has read the key with `sent` as its `at_least`."""
        keeps_sent = is_partial or not (context or is_degraded)
        self.replace(name, () if keeps_sent else sent, context)

    def replace(self, name: bytes, used: Iterable[bytes], context: bytes = b"") -> None:
        """Drops `used`, and adds `context` unless that is empty."""
        context = inner_context(context)
        dropped, stamp = {context, *map(inner_context, used)}, _stamp_of(context)
        held = self._held.pop(name, [])
        contexts = [one for one in held if one not in dropped and not 0 < _stamp_of(one) < stamp]
        if context:
            contexts.append(context)
        if contexts:
            self._held[name] = contexts[-MAX_CONTEXTS_OF_KEY:]
        if len(self._held) > MAX_KEYS:
            self._held.popitem(last=False)
