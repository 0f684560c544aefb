"""An edit in an installed package is a new version, if the application's spans name the package."""

import json

import pytest

from spanproof.report.project import files
from spanproof.serve.dev import versions
from spanproof.serve.dev.installed import InstalledFiles

SHOP, CMS = "/a b/site-packages/shop", "/app/node_modules/.pnpm/cms@1/node_modules/@team/cms"


def make_span(text):
    return json.dumps({"name": "GET /a", "attributes": [{"stringValue": text}]}).encode()


@pytest.mark.parametrize(
    ("text", "packages"),
    [
        (f"{SHOP}/views.py", [SHOP]),
        (f"/app/main.py:3 main\n{SHOP}/a.py:7 load\n{SHOP}/b/c.py:9 show", [SHOP]),
        (json.dumps({"sites": [{"path": f"{SHOP}/views.py"}]}), [SHOP]),
        (f"Error: no\n    at list (file://{CMS}/dist/list.js:3:9)", [CMS]),
        ("/usr/dist-packages/single.py", ["/usr/dist-packages/single.py"]),
        ("/a/site-packages/django/db/utils.py", []),
        ("/app/my-packages/views.py", []),
        ("SELECT 'node_modules/a.js'", []),
    ],
)
def test_which_packages_a_span_names(text, packages):
    installed = InstalledFiles()
    assert bool([*installed.list_new([make_span(text)])]) == bool(packages)
    assert installed.packages == packages
    assert not [*installed.list_new([make_span(text)])]


def test_only_an_edit_of_a_named_package_is_a_new_version(tmp_path, monkeypatch):
    paths = {}
    for name in ("project/main.py", "shop/views.py", "shop/models.py", "other/views.py"):
        folder = tmp_path if name.startswith("project") else tmp_path / "site-packages"
        (path := folder / name).parent.mkdir(parents=True, exist_ok=True)
        path.write_text("old\n")
        paths[name] = path
    times = {path.stat().st_ino: 1000 + nth for nth, path in enumerate(paths.values())}
    for module in (files, versions):
        monkeypatch.setattr(module, "read_change_time", lambda status: times[status.st_ino])
    code, later_ns = versions.CodeVersions(project := tmp_path / "project"), 4 * 10**18

    def restart(writer):
        code.expire()
        code.note_process(writer)
        return code.find_last_edit(writer)

    def edit(name, at_ns):
        paths[name].write_text("new text\n")
        times[paths[name].stat().st_ino] = at_ns

    assert restart("1-a") == 1000
    code.keep_sources(1001, [make_span(view := str(paths["shop/views.py"]))])
    edit("other/views.py", later_ns)
    assert restart("2-a") == 1000  # although the package was installed after the last edit
    edit("shop/models.py", later_ns + 2)
    assert (code.find_last_edit("2-a"), restart("3-a")) == (1000, later_ns + 2)
    edit("shop/views.py", later_ns + 4)
    assert restart("4-a") == later_ns + 4
    assert files.read_source(project, view, 1001) == (view, ("old",), 1)
    assert files.read_source(project, view) == (view, ("new text",), later_ns + 4)
