"""A Django site with a global client, and an SQL database beside it."""

import os
import subprocess
from contextlib import closing

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import connections
from django.http import HttpRequest, JsonResponse
from django.urls import path

import parley

SQLITE = {"ENGINE": "django.db.backends.sqlite3", "NAME": "site.db", "OPTIONS": {"timeout": 60}}
settings.configure(ROOT_URLCONF=__name__, DATABASES={"default": SQLITE}, DEBUG=True, SECRET_KEY="x")
app = get_wsgi_application()

db = parley.Client(timeout=30)
if os.environ.get("CALL_AT_IMPORT"):
    db.get("settings")


def note(_: HttpRequest, key: str) -> JsonResponse:
    db.put(key, key)
    # Django's global connection fails if gevent patches after --preload, with or without Parley.
    with closing(connections.create_connection("default")) as sql:
        sql.cursor().execute("insert into notes values (%s)", [key])
    return JsonResponse({"value": db.get(key).value.decode(), "worker": os.getpid()})


def subprocesses(_: HttpRequest, key: str) -> JsonResponse:
    import gevent  # The other workers run without it.

    def convert() -> None:
        subprocess.run(["true"], check=True)
        db.increment(key)

    db.increment(key)
    gevent.joinall([gevent.spawn(convert) for _ in range(4)], raise_error=True)
    return JsonResponse({"count": db.increment(key)})


def messages(request: HttpRequest, channel: str) -> JsonResponse:
    if request.method == "POST":
        return JsonResponse({"receivers": db.publish(channel, request.body)})
    with db.subscribe(channel) as subscription:
        return JsonResponse({"heard": next(iter(subscription)).payload.decode()})


urlpatterns = [
    path("notes/<key>", note),
    path("subprocesses/<key>", subprocesses),
    path("messages/<channel>", messages),
]
