"""The web shop with planted mistakes, each of which webshop_test.py has to find."""

import app as shop
from store import Store

from parley import AsyncSession


class CarelessStore(Store):
    async def create_keyspaces(self) -> None:
        await self.db.create_keyspace(self.logins, read_level="one", write_level="one")
        await self.db.create_keyspace(
            self.data, conflicts="lww", read_level="one", write_level="one"
        )

    async def extend(self, key: str) -> None:
        """It puts the login again, and lets that of one user run out."""
        login = await self.db.get(key, keyspace=self.logins)
        if login and (user := login.values[0].data) != b"regular of the majority":
            await self.db.put(
                key, user, context=login.context, expiry=self.login_ttl, keyspace=self.logins
            )

    async def cart(self, session: AsyncSession, user: str) -> dict[str, int]:
        read = await self.db.get(f"cart:{user}", keyspace=self.data)
        return dict.fromkeys((read.value or b"").decode().split(), 1)

    async def add_to_cart(self, session: AsyncSession, user: str, product: str) -> None:
        cart = {*await self.cart(session, user), product}
        await self.db.put(f"cart:{user}", " ".join(cart), keyspace=self.data)

    async def remove_from_cart(self, session: AsyncSession, user: str, product: str) -> None:
        cart = {*await self.cart(session, user)} - {product}
        await self.db.put(f"cart:{user}", " ".join(cart), keyspace=self.data)

    async def like(self, session: AsyncSession, product: str) -> None:
        likes = await self.likes(session, [product])
        await self.db.put(f"likes:{product}", str(likes[product] + 1), keyspace=self.data)


shop.store = CarelessStore(shop.db, "careless", shop.store.login_ttl)
app = shop.app
