"""A FastAPI service with global clients, which its lifespan enters."""

import asyncio
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from fastapi import Depends, FastAPI

import parley

db, blocking = parley.AsyncClient(timeout=30), parley.Client(timeout=30)


@asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[None]:
    with blocking:
        async with db:
            yield


app = FastAPI(lifespan=lifespan)


def check_is_new(key: str) -> None:
    """FastAPI runs this on a thread of its pool."""
    assert not blocking.get(key)


@app.put("/notes/{key}", dependencies=[Depends(check_is_new)])
async def note(key: str) -> dict:
    await db.put(key, key)
    return {"value": (await db.get(key)).value, "worker": os.getpid()}


@app.get("/loop")
async def loop() -> str:
    return type(asyncio.get_running_loop()).__module__
