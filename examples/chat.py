"""A chat service with unique names, rooms, likes and live messages.

pip install ./api/python "fastapi[standard]"
uvicorn --app-dir examples chat:app

curl -X POST localhost:8000/users/ann  # prints her token
curl -N localhost:8000/rooms/tea/live &
curl -u ann:TOKEN localhost:8000/rooms/tea --json '{"text": "At five?"}'
curl -u ann:TOKEN localhost:8000/rooms/tea/ID/like -X PUT
curl localhost:8000/rooms/tea  # the latest 50; go on with ?before=ID
"""

import json
import secrets
from collections.abc import AsyncIterator, Iterable
from contextlib import asynccontextmanager, suppress
from datetime import UTC, datetime
from hashlib import sha256
from typing import Annotated

import parley
from fastapi import Body, Depends, FastAPI, Header, HTTPException, Path, Request
from fastapi.responses import JSONResponse
from fastapi.security import HTTPBasic, HTTPBasicCredentials
from fastapi.sse import EventSourceResponse, ServerSentEvent

db = parley.AsyncClient(keyspace="chat", timeout=10)  # at PARLEY_ENDPOINTS


@asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[None]:
    async with db:
        await db.create_keyspace("chat", separator="/")  # Keys ROOM/... stay in order.
        yield


app = FastAPI(lifespan=lifespan)


@app.exception_handler(parley.Error)
@app.exception_handler(ValueError)  # FastAPI fails to quote a NaN or half an emoji.
async def failed(_: Request, error: Exception) -> JSONResponse:
    """504 means that the write may have happened. After the others it has not."""
    status = 504 if isinstance(error, parley.OutcomeUnknown) else 503
    is_bad_input = isinstance(error, ValueError)  # as parley.InvalidArgument is
    return JSONResponse({"detail": str(error)}, 422 if is_bad_input else status)


async def log_in(login: Annotated[HTTPBasicCredentials, Depends(HTTPBasic())]) -> str:
    known = await db.get(f"user:{login.username}")
    if known.value != sha256(login.password.encode()).digest():
        raise HTTPException(401, "wrong name or token", {"WWW-Authenticate": "Basic"})
    return login.username


User = Annotated[str, Depends(log_in)]
Name = Annotated[str, Path(pattern="^[a-z0-9_-]{1,32}$")]
Text = Annotated[str, Body(embed=True, min_length=1, max_length=4000)]


def merge(siblings: Iterable[bytes], *likes: str) -> dict:
    """Likes at the same time leave several versions of a message, and all count."""
    versions = [json.loads(sibling) for sibling in siblings]
    if not versions:
        raise HTTPException(404, "there is no such message")
    fans = set(likes).union(*(version["likes"] for version in versions))
    return versions[0] | {"likes": sorted(fans)}


@app.post("/users/{name}", status_code=201)
async def sign_up(name: Name) -> dict:
    token = secrets.token_hex(16)
    try:
        await db.put_if(f"user:{name}", sha256(token.encode()).digest(), absent=True)
    except parley.ConditionFailed:
        raise HTTPException(409, "this name is taken") from None
    return {"token": token}


@app.post("/rooms/{room}", status_code=201)
async def say(room: Name, user: User, text: Text) -> dict:
    id = f"{parley.sortable(datetime.now(UTC))}-{secrets.token_hex(8)}"
    message = {"id": id, "user": user, "text": text, "likes": []}
    await db.put(f"{room}/{id}", json.dumps(message), context=b"")  # The key is new.
    return message


@app.put("/rooms/{room}/{id}/like", status_code=204)
async def like(room: Name, id: str, user: User) -> None:
    await db.update(f"{room}/{id}", lambda siblings: json.dumps(merge(siblings, user)))


@app.get("/rooms/{room}")
async def history(room: Name, before: str = "") -> list[dict]:
    stop = f"{room}/{before}" if before else None
    rows = db.range(f"{room}/", stop=stop, reverse=True, limit=50)
    return [merge(value.data for value in row.values) async for row in rows]


async def watch_room(
    room: Name, last_event_id: Annotated[str, Header()] = "now"
) -> AsyncIterator[parley.AsyncWatch]:
    async with db.watch(f"{room}/", position=last_event_id) as watch:
        yield watch


@app.get("/rooms/{room}/live", response_class=EventSourceResponse)
async def live(
    watch: Annotated[parley.AsyncWatch, Depends(watch_room)],
) -> AsyncIterator[ServerSentEvent]:
    """Each new or liked message comes at least once, also after a reconnection."""
    yield ServerSentEvent(id=watch.position)
    with suppress(parley.Unavailable):  # A browser then reconnects with the last id.
        async for event in watch:
            if event.kind == "put":
                message = merge(value.data for value in event.values)
                yield ServerSentEvent(data=message, id=watch.position)
