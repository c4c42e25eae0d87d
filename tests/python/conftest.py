import pytest

from harness import Cluster, new_key


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    flags = ["--set", "serve.max_followers=8", "--redis-port", "7403"]
    with Cluster(tmp_path_factory.mktemp("nodes"), flags=flags) as one:
        yield one


@pytest.fixture
def db(cluster):
    with cluster.client() as client:
        yield client


@pytest.fixture
def key():
    return new_key()


@pytest.fixture(autouse=True)
def nothing_is_logged(caplog):
    """asyncio logs the exceptions that nobody has seen."""
    yield
    assert [record.getMessage() for record in caplog.get_records("call")] == []
