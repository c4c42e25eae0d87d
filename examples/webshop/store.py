"""All that the web shop keeps in Parley. No call needs a majority of the nodes."""

import logging
import secrets
from collections.abc import Sequence
from hashlib import sha256

import parley


def login_key(token: str) -> str:
    """Only a hash is stored, so that nobody can log in with a backup."""
    return sha256(token.encode()).hexdigest()


class Store:
    def __init__(self, db: parley.AsyncClient, name: str, login_ttl: float) -> None:
        self.db, self.login_ttl = db, login_ttl
        self.logins, self.data = f"{name}-logins", f"{name}-data"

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
            logging.warning("a login may not have been extended: %s", error)

    async def log_out(self, token: str) -> None:
        await self.db.delete(login_key(token), keyspace=self.logins)

    async def cart(self, user: str) -> list[str]:
        products = await self.db.members(f"cart:{user}", keyspace=self.data)
        return sorted(product.decode() for product in products)

    async def add_to_cart(self, user: str, product: str) -> None:
        await self.db.add_members(f"cart:{user}", product, keyspace=self.data)

    async def remove_from_cart(self, user: str, product: str) -> None:
        await self.db.remove_members(f"cart:{user}", product, keyspace=self.data)

    async def likes(self, products: Sequence[str]) -> dict[str, int]:
        keys = [f"likes:{product}" for product in products]
        reads = await self.db.get_many(keys, keyspace=self.data)
        return {product: int(read.value or 0) for product, read in zip(products, reads)}

    async def like(self, product: str) -> None:
        await self.db.add(f"likes:{product}", keyspace=self.data)

    async def addresses(self, user: str) -> list[str]:
        """There are several if the user has saved one on each side of a partition."""
        read = await self.db.get(f"address:{user}", keyspace=self.data)
        return sorted({value.data.decode() for value in read.values})

    async def set_address(self, user: str, address: str) -> None:
        await self.db.put(f"address:{user}", address, replace=True, keyspace=self.data)
