from contextlib import closing

import pytest
from tests.support.edited_code import SOURCE
from tests.support.marked_requests import Judging

from spanproof.serve.faults.database import Database


@pytest.fixture(scope="session")
def project(tmp_path_factory):
    """A folder with `views.py`, which no test changes."""
    folder = tmp_path_factory.mktemp("project")
    (folder / "views.py").write_text(SOURCE)
    return folder


@pytest.fixture
def judging(tmp_path, project):
    with closing(Database(tmp_path)) as database:
        yield Judging(database, project)
