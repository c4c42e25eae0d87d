from contextlib import ExitStack

import pytest

from adapters import HTTP_LIBRARIES, LIBRARIES, Library
from harness import Cluster, new_key


def pytest_addoption(parser):
    parser.addoption("--library", action="append", choices=LIBRARIES, help="test only this one")


def chosen(config, names=LIBRARIES):
    return [name for name in names if name in (config.getoption("library") or names)]


def pytest_generate_tests(metafunc):
    """Runs a test for each `library`, or for each `language` whose library speaks HTTP."""
    for argument, names in ("library", LIBRARIES), ("language", HTTP_LIBRARIES):
        if argument in metafunc.fixturenames:
            metafunc.parametrize(argument, chosen(metafunc.config, names), indirect=True)


@pytest.fixture(scope="module")
def libraries(pytestconfig):
    with ExitStack() as stack:
        yield [stack.enter_context(Library(name)) for name in chosen(pytestconfig)]


@pytest.fixture
def library(libraries, request):
    return next(one for one in libraries if one.name == request.param)


@pytest.fixture
def language(request):
    return request.param


@pytest.fixture
def http_library(libraries, language):
    return next(one for one in libraries if one.name == language)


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
