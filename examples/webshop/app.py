"""A web shop that serves on both sides of a network partition.

pip install ./api/python starlette uvicorn jinja2
uvicorn --app-dir examples/webshop app:app

docs/use/webshop.md runs two instances behind nginx, and cuts them apart.
"""

import logging
import os
import unicodedata
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl

import jinja2
import parley
from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import HTMLResponse, RedirectResponse, Response
from starlette.routing import Route
from store import Store

PRODUCTS = ["book", "chair", "clock", "kettle", "lamp", "rug", "table", "vase"]
MAX_FORM_BYTES = 4096
HEADERS = {
    "Cache-Control": "no-store",
    "Content-Security-Policy": "default-src 'none'; style-src 'unsafe-inline'; "
    "form-action 'self'; frame-ancestors 'none'",
}
PAGE = jinja2.Template(
    Path(__file__).with_name("page.html").read_text("utf-8"), autoescape=True
)

log = logging.getLogger(__name__)

# The instance keeps to the nodes in PARLEY_ENDPOINTS, which are those of its site.
db = parley.AsyncClient(learn_ring=False, timeout=10)
store = Store(db, "shop", login_ttl=float(os.environ.get("SHOP_LOGIN_SECONDS", "1800")))


def page(status: int = 200, **values: Any) -> Response:
    return HTMLResponse(PAGE.render(values), status, HEADERS)


def back_to_shop() -> Response:
    """After a redirect, reloading the page does not send the form again."""
    return RedirectResponse("/", 303)


def set_cookie(request: Request, response: Response, name: str, value: str) -> None:
    is_https = request.url.scheme == "https"
    response.set_cookie(name, value, httponly=True, samesite="lax", secure=is_https)


async def read_form(request: Request) -> dict[str, str]:
    """Every POST begins here, so that no other site can send one for a user."""
    origin = request.headers.get("Origin")
    if origin and origin.partition("://")[2] != request.headers.get("Host"):
        raise HTTPException(403, "This form comes from another site.")
    body = b""
    async for chunk in request.stream():
        body += chunk
        if len(body) > MAX_FORM_BYTES:
            raise HTTPException(413, "This form is too large.")
    try:
        return dict(parse_qsl(body.decode(), errors="strict"))
    except UnicodeError:
        raise HTTPException(400, "This form is not in UTF-8.") from None


def text_in(form: dict[str, str], field: str, max_length: int) -> str:
    text = unicodedata.normalize("NFC", " ".join(form.get(field, "").split()))
    if not 1 <= len(text) <= max_length:
        raise HTTPException(400, f"The {field} needs 1 to {max_length} characters.")
    if any(unicodedata.category(letter) == "Cc" for letter in text):
        raise HTTPException(400, f"The {field} contains a control character.")
    return text


def product_in(form: dict[str, str]) -> str:
    if form.get("product") not in PRODUCTS:
        raise HTTPException(400, "We do not sell this product.")
    return form["product"]


async def user_of(request: Request) -> str | None:
    token = request.cookies.get("login")
    return await store.user_of(token) if token else None


async def require_user(request: Request) -> str:
    if user := await user_of(request):
        return user
    raise HTTPException(403, "Nothing was changed, because you are not logged in.")


def in_session(
    handle: Callable[[Request, parley.AsyncSession], Awaitable[Response]],
) -> Callable[[Request], Awaitable[Response]]:
    """A cookie carries the session, so any instance shows users their own changes."""

    async def endpoint(request: Request) -> Response:
        token = request.cookies.get("session", "")
        session = store.db.session(token)  # A bad token gives an empty session.
        response = await handle(request, session)
        if session.token() != token:
            set_cookie(request, response, "session", session.token())
        return response

    return endpoint


@in_session
async def show(request: Request, session: parley.AsyncSession) -> Response:
    """A full cookie keeps the keys that were read last, so the user's own come last."""
    user = await user_of(request)
    return page(
        user=user,
        likes=await store.likes(session, PRODUCTS),
        cart=await store.cart(session, user) if user else {},
        addresses=await store.addresses(session, user) if user else [],
        may_be_old=session.is_degraded,
    )


async def log_in(request: Request) -> Response:
    """The shop has no accounts, and believes the name. Check a password here."""
    token = await store.log_in(text_in(await read_form(request), "name", 40))
    response = back_to_shop()
    set_cookie(request, response, "login", token)
    return response


async def log_out(request: Request) -> Response:
    """If the delete fails, the browser keeps its cookie and can try again."""
    await read_form(request)
    if token := request.cookies.get("login"):
        await store.log_out(token)
    response = back_to_shop()
    response.delete_cookie("login")
    response.delete_cookie("session")
    return response


@in_session
async def add_to_cart(request: Request, session: parley.AsyncSession) -> Response:
    product = product_in(await read_form(request))
    await store.add_to_cart(session, await require_user(request), product)
    return back_to_shop()


@in_session
async def remove_from_cart(request: Request, session: parley.AsyncSession) -> Response:
    product = product_in(await read_form(request))
    await store.remove_from_cart(session, await require_user(request), product)
    return back_to_shop()


@in_session
async def like(request: Request, session: parley.AsyncSession) -> Response:
    product = product_in(await read_form(request))
    await require_user(request)
    await store.like(session, product)
    return back_to_shop()


@in_session
async def set_address(request: Request, session: parley.AsyncSession) -> Response:
    address = text_in(await read_form(request), "address", 200)
    await store.set_address(session, await require_user(request), address)
    return back_to_shop()


async def refused(_: Request, error: Exception) -> Response:
    assert isinstance(error, HTTPException)
    response = page(error.status_code, problem=error.detail)
    response.headers.update(error.headers or {})
    return response


async def failed(request: Request, error: Exception) -> Response:
    """The shop repeats no write, since a like that is sent again counts again."""
    log.warning("%s %s failed: %s", request.method, request.url.path, error)
    if isinstance(error, parley.OutcomeUnknown):
        problem = "Your change may have been saved. Look before you try again."
        return page(504, problem=problem)
    return page(503, problem="The shop is unavailable. Nothing was changed.")


@asynccontextmanager
async def lifespan(_: Starlette) -> AsyncIterator[None]:
    async with store.db:
        await store.create_keyspaces()
        yield


# Each change is a POST, which nginx never sends twice.
app = Starlette(
    routes=[
        Route("/", show),
        Route("/login", log_in, methods=["POST"]),
        Route("/logout", log_out, methods=["POST"]),
        Route("/cart/add", add_to_cart, methods=["POST"]),
        Route("/cart/remove", remove_from_cart, methods=["POST"]),
        Route("/like", like, methods=["POST"]),
        Route("/address", set_address, methods=["POST"]),
    ],
    exception_handlers={HTTPException: refused, parley.Error: failed},
    lifespan=lifespan,
)
