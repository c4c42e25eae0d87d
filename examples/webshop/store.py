"""All that the web shop keeps in Parley. No call needs a majority of the nodes."""

import logging
import secrets
from collections.abc import Sequence
from hashlib import sha256

import parley
from parley import AsyncSession

log = logging.getLogger(__name__)


def login_key(token: str) -> str:
    """Only a hash is stored, so that nobody can log in with a backup."""
    return sha256(token.encode()).hexdigest()


class Store:
    def __init__(self, db: parley.AsyncClient, name: str, login_ttl: float) -> None:
        self.db, self.login_ttl = db, login_ttl
        self.logins, self.data = f"{name}-logins", f"{name}-data"
        # A shopper who has crossed a partition gets a marked answer, and not an error.
        self.options = parley.KeyOptions(keyspace=self.data, or_level="one")

    async def create_keyspaces(self) -> None:
        """Once they exist, this also succeeds without a majority."""
        for name in self.logins, self.data:
            try:
                await self.db.create_keyspace(name, read_level="one", write_level="one")
            except parley.NotWritten as error:
                # An operator may have altered the levels, but the shop needs siblings.
                if error.code != "exists":
                    raise
                await self.db.create_keyspace(name)

    async def log_in(self, user: str) -> str:
        """Returns the token for the cookie."""
        token = secrets.token_urlsafe(32)
        await self.db.put(
            login_key(token),
            user,
            context=b"",  # The key is new, so there is nothing to read first.
            expiry=self.login_ttl,
            keyspace=self.logins,
        )
        return token

    async def user_of(self, token: str) -> str | None:
        """Looks a login up, and extends it once a tenth of its time has passed."""
        key = login_key(token)
        login = await self.db.get(key, keyspace=self.logins)
        if not login:  # It may be too new for the one replica that has answered.
            login = await self.db.get(
                key, level="all", or_level="one", keyspace=self.logins
            )
        if not login:
            return None
        value = login.values[0]
        if (value.ttl or 0) < 0.9 * self.login_ttl:
            await self.extend(key)
        return value.data.decode()

    async def extend(self, key: str) -> None:
        """Putting the value again would undo a logout that this node has missed."""
        try:
            await self.db.expire(key, self.login_ttl, keyspace=self.logins)
        except parley.Error as error:  # The login still holds, so the request goes on.
            log.warning("a login may not have been extended: %s", error)

    async def log_out(self, token: str) -> None:
        await self.db.delete(login_key(token), keyspace=self.logins)

    async def cart(self, session: AsyncSession, user: str) -> dict[str, int]:
        """The cart is a map, in which each product has a counter."""
        fields = await session.fields(f"cart:{user}", **self.options)
        return {name.decode(): int(count) for name, count in sorted(fields.items())}

    async def add_to_cart(self, session: AsyncSession, user: str, product: str) -> None:
        await session.add_to_field(f"cart:{user}", product, **self.options)

    async def remove_from_cart(
        self, session: AsyncSession, user: str, product: str
    ) -> None:
        await session.remove_fields(f"cart:{user}", product, **self.options)

    async def likes(
        self, session: AsyncSession, products: Sequence[str]
    ) -> dict[str, int]:
        keys = [f"likes:{product}" for product in products]
        reads = await session.get_many(keys, keyspace=self.data, or_level="one")
        return {product: int(read.value or 0) for product, read in zip(products, reads)}

    async def like(self, session: AsyncSession, product: str) -> None:
        await session.add(f"likes:{product}", **self.options)

    async def addresses(self, session: AsyncSession, user: str) -> list[str]:
        """There are several if the user has saved one on each side of a partition."""
        read = await session.get(f"address:{user}", **self.options)
        return sorted({value.data.decode() for value in read.values})

    async def set_address(self, session: AsyncSession, user: str, address: str) -> None:
        await session.put(f"address:{user}", address, replace=True, **self.options)
