"""The user's settings reach the real Maven and Gradle that fetch the agent."""

import pytest
from tests.java.shops import choose_java, require

from spanproof.errors import UsageError
from spanproof.serve.dev.java.fetching import VERSION, fetch_agent, find_agent

pytestmark = pytest.mark.extended

REPOSITORIES = {
    "project": "allprojects { repositories.maven { url = uri('%s') } }",
    "settings": "beforeSettings { it.dependencyResolutionManagement.repositories"
    ".maven { url = uri('%s') } }",
}


@pytest.fixture
def project(tmp_path, monkeypatch):
    """Its builds are broken."""
    for name, value in choose_java(17).items():
        monkeypatch.setenv(name, value)
    (folder := tmp_path / "project").mkdir()
    for name in ("pom.xml", "settings.gradle", "build.gradle"):
        (folder / name).write_text("{ <")
    return folder


def test_maven_fetches_beside_a_broken_build_and_obeys_its_settings(project, tmp_path, capfd):
    (project / ".mvn").mkdir()
    (project / ".mvn/maven.config").write_text("-pl\nweb\n--settings=offline.xml\n")
    empty = f"<localRepository>{tmp_path}/empty</localRepository>"
    (project / "offline.xml").write_text(f"<settings>{empty}<offline>true</offline></settings>")
    files, cache = sorted(project.rglob("*")), tmp_path / "cache"
    with pytest.raises(UsageError, match="Maven ended with status 1"):
        fetch_agent(["mvn", "test"], project, cache)
    assert "offline mode" in capfd.readouterr().err
    assert [*cache.iterdir()] == []

    (project / ".mvn/maven.config").write_text("-pl\nweb\n")
    assert fetch_agent(["mvn", "-Pdev", "test"], project, cache) == find_agent(cache)
    assert capfd.readouterr() == ("", "")
    assert sorted(project.rglob("*")) == files


@pytest.mark.parametrize("owner", REPOSITORIES)
def test_gradle_asks_the_mirror_of_an_init_script_whose_wrong_jar_is_refused(
    project, tmp_path, owner
):
    mirror, name = tmp_path / "mirror", "opentelemetry-javaagent"
    (folder := mirror / "io/opentelemetry/javaagent" / name / VERSION).mkdir(parents=True)
    (folder / f"{name}-{VERSION}.jar").write_text("something else")
    (folder / f"{name}-{VERSION}.pom").write_text(
        "<project><groupId>io.opentelemetry.javaagent</groupId>"
        f"<artifactId>{name}</artifactId><version>{VERSION}</version></project>"
    )
    (project / "mirror.gradle").write_text(REPOSITORIES[owner] % mirror.as_uri())
    files, command = sorted(project.rglob("*")), [str(require("GRADLE")), "-I", "mirror.gradle"]
    with pytest.raises(UsageError, match="the jar from Gradle has the SHA-256"):
        fetch_agent(command, project, tmp_path / "cache")
    assert ([*(tmp_path / "cache").iterdir()], sorted(project.rglob("*"))) == ([], files)
