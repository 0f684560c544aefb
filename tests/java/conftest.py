"""What the tests with real JVMs share. Each is made once, and only if a test asks for it."""

from functools import cache

import pytest
from tests.java.shops import OLDER_AGENT, Shop, fetch_artifact, require

from spanproof.serve.dev.java.fetching import fetch_agent


@pytest.fixture(scope="session", autouse=True)
def _needs_java():
    require("JDK17")


@pytest.fixture(scope="session")
def full_cache(tmp_path_factory):
    """A value for XDG_CACHE_HOME that has the pinned agent."""
    folder = tmp_path_factory.mktemp("cache")
    fetch_agent(["mvn"], folder, folder / "spanproof/java")
    return folder


@pytest.fixture(scope="session")
def older_agent(tmp_path_factory):
    return fetch_artifact(OLDER_AGENT, tmp_path_factory.mktemp("agent"))


@pytest.fixture(scope="session")
def packaged(tmp_path_factory):
    """Return a function from Spring Boot's major version to a shop with web/target/shop.jar."""
    return cache(lambda boot: Shop(tmp_path_factory.mktemp(f"boot{boot}-"), boot).package())
