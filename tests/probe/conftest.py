import pytest
from tests.support.node_runs import RELEASES, NodeSpool, copy_programs
from tests.support.spools import PythonSpool


@pytest.fixture
def probe(tmp_path):
    (tmp_path / "spool").mkdir()
    return PythonSpool(tmp_path / "spool")


@pytest.fixture(params=[pytest.param("oldest", marks=pytest.mark.extended), "newest"])
def node_probe(request, tmp_path, postgres_folder):
    """The programs for Node, with a database of their own. The oldest run on the Node at hand."""
    if not (RELEASES[request.param] / "node_modules").is_dir():
        pytest.skip(f"needs `npm install` in {RELEASES[request.param]}")
    psycopg, name = pytest.importorskip("psycopg"), tmp_path.name
    with psycopg.connect(
        host=postgres_folder, user="test", dbname="postgres", autocommit=True
    ) as db:
        db.execute(f'CREATE DATABASE "{name}"')
    (tmp_path / "spool").mkdir()
    with copy_programs(request.param) as (project, variables):
        variables |= {"DATABASE_FOLDER": postgres_folder, "DATABASE": name}
        yield NodeSpool(tmp_path / "spool", project, variables, request.param == "oldest")
