"""examples/chat.py on uvicorn."""

import json
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import pytest
from fastapi.testclient import TestClient
from httpx2 import Client

import parley
from harness import ROOT, Cluster, Proxy, eventually, new_key
from web_server import serving, uvicorn

CHAT = ROOT / "examples/chat.py"
Login = tuple[str, str]


@pytest.fixture(scope="module")
def http(cluster: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Client]:
    with serving(uvicorn(CHAT), tmp_path_factory.mktemp("chat"), cluster.env) as client:
        yield client


@pytest.fixture
def room(key: str) -> str:
    return f"/rooms/{key}"


def sign_up(http: Client) -> Login:
    name = new_key()
    return name, http.post(f"/users/{name}").raise_for_status().json()["token"]


def say(http: Client, room: str, user: Login, text: str) -> dict:
    return http.post(room, auth=user, json={"text": text}).raise_for_status().json()


class Listener:
    """Reads server-sent events, and keeps their last id as a browser does."""

    def __init__(self, lines: Iterator[str]) -> None:
        self.lines = lines
        self.read_event()

    def read_event(self) -> dict | None:
        fields = dict(line.split(": ", 1) for line in iter(self.lines.__next__, ""))
        if "id" in fields:
            self.last_id = fields["id"]
        return json.loads(fields.get("data", "null"))

    def hears(self, message: dict) -> bool:
        """Repeats may come first, and so may a keep-alive every 15 seconds."""
        return any(self.read_event() == message for _ in range(10))


@contextmanager
def listening(http: Client, room: str, last_id: str = "") -> Iterator[Listener]:
    headers = {"Last-Event-ID": last_id} if last_id else {}
    with http.stream("GET", f"{room}/live", headers=headers) as response:
        yield Listener(response.raise_for_status().iter_lines())


def test_one_of_many_gets_a_name(http: Client, key: str, room: str) -> None:
    with ThreadPoolExecutor(6) as pool:
        answers = sorted(pool.map(http.post, [f"/users/{key}"] * 6), key=lambda a: a.status_code)
    assert [answer.status_code for answer in answers] == [201] + [409] * 5
    assert say(http, room, (key, answers[0].json()["token"]), "mine")["user"] == key


def test_history_has_the_latest_first_and_goes_on_in_pages(http: Client, room: str) -> None:
    ann = sign_up(http)
    say(http, room + "x", ann, "elsewhere")
    said = [say(http, room, ann, str(n)) for n in range(53)]
    latest = http.get(room).json()
    older = http.get(room, params={"before": latest[-1]["id"]}).json()
    assert (len(latest), latest + older) == (50, said[::-1])


def test_text_stays_text(http: Client, room: str) -> None:
    text = '<b>ü 🍵</b> "\\ \0\r\n\ndata: {}\n\n'
    with listening(http, room) as listener:
        message = say(http, room, sign_up(http), text)
        assert listener.read_event()["text"] == text
    history = http.get(room)
    assert (history.headers["content-type"], history.json()) == ("application/json", [message])


def test_likes_at_the_same_time_all_count(
    http: Client, db: parley.Client, key: str, room: str
) -> None:
    ann = sign_up(http)
    message = say(http, room, ann, "tea?")
    row = f"{key}/{message['id']}"
    for fan in "x", "y":
        db.put(row, json.dumps(message | {"likes": [fan]}), context=b"", keyspace="chat")
    assert http.get(room).json() == [message | {"likes": ["x", "y"]}]
    with listening(http, room) as listener:
        for _ in range(2):
            assert http.put(f"{room}/{message['id']}/like", auth=ann).status_code == 204
        assert listener.hears(message | {"likes": [ann[0], "x", "y"]})
    assert json.loads(db.get(row, keyspace="chat").value)["likes"] == [ann[0], "x", "y"]


def test_wrong_requests_are_refused_and_write_nothing(http: Client, room: str) -> None:
    ann = sign_up(http)
    for login in None, (ann[0], "guess"), ("nobody", ann[1]):
        assert http.post(room, auth=login, json={"text": "hi"}).status_code == 401
    for text in "", "x" * 4001, 7, "\ud83c", float("nan"):
        body, headers = json.dumps({"text": text}), {"Content-Type": "application/json"}
        assert http.post(room, auth=ann, content=body, headers=headers).status_code == 422
    for name in "Ann", "user:ann", "ann%0A", "a" * 33:
        assert http.post(f"/users/{name}").status_code == 422
        assert http.get(f"/rooms/{name}").status_code == 422
    assert http.put(f"{room}/7/like", auth=ann).status_code == 404
    assert http.get(f"{room}/live", headers={"Last-Event-ID": "?"}).status_code == 422
    assert http.get(room).json() == []


def test_listener_that_leaves_frees_its_watch(http: Client, room: str) -> None:
    for _ in range(30):  # The three nodes serve 24 at once.
        with listening(http, room):
            pass


def test_listener_misses_nothing_through_a_kill_and_at_another_server(
    http: Client, cluster: Cluster, room: str, tmp_path: Path
) -> None:
    ann = sign_up(http)
    with listening(http, room) as listener, cluster.failing("kill", cluster.nodes[0]):
        assert listener.hears(say(http, room, ann, "still there?"))
    missed = say(http, room, ann, "while you were away")
    with (
        serving(uvicorn(CHAT), tmp_path, cluster.env) as other,
        listening(other, room, listener.last_id) as listener,
    ):
        assert listener.hears(missed)


def test_status_tells_whether_a_write_may_have_happened(
    http: Client, cluster: Cluster, room: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.syspath_prepend(CHAT.parent)
    import chat

    ann = sign_up(http)
    monkeypatch.setitem(chat.app.dependency_overrides, chat.log_in, lambda: ann[0])
    with Proxy(cluster.nodes[0], "break", "unconfirmed") as proxy:
        db = parley.AsyncClient(proxy.endpoint, keyspace="chat", learn_ring=False, timeout=1)
        monkeypatch.setattr(chat, "db", db)
        cut_off = TestClient(chat.app)
        eventually(
            lambda: (
                cut_off.post(room, json={"text": "unconfirmed"}).status_code == 504
                and http.get(room).json()
            )
        )
    assert cut_off.post(room, json={"text": "refused"}).status_code == 503
    assert [cut_off.get(path).status_code for path in (room, f"{room}/live")] == [503, 503]
    assert {message["text"] for message in http.get(room).json()} == {"unconfirmed"}
