"""Advice in the words of ORMs that build on another, and time that is slow by design."""

import json
import re
from collections import Counter

import pytest
from tests.support.node_packages import write_package
from tests.support.node_runs import APPS, NodeSpool, needs_node
from tests.support.spools import CLIENT, SERVER

from spanproof.topics.requests.n_plus_one.node_advice import advise_in_node

pytestmark = [pytest.mark.integration, needs_node]
HASH = """const {{ inRequest }} = await import("./requests.mjs");
const crypto = await import("node:crypto"), {{ promisify }} = await import("node:util");
const hash = {};
await inRequest("/", async () => {{
  await hash();
  const later = process.hrtime.bigint() + 150_000_000n;
  while (process.hrtime.bigint() < later) await new Promise(setImmediate);
}})"""


@pytest.mark.extended
@pytest.mark.parametrize("node_probe", ["newest"], indirect=True)
@pytest.mark.parametrize("orm", ["objection", "bookshelf", "lucid", "mikro-orm"])
def test_the_advice_is_in_the_words_of_the_orm_that_is_called(node_probe, orm):
    node_probe.require_node_22()
    outcomes = json.loads(node_probe.compare("orms/mappers.mjs", orm))
    assert outcomes["fixed"] == outcomes["loop"]
    paths = {span["spanId"]: span["url.path"] for span in node_probe.read_spans(SERVER)}
    calls = [span for span in node_probe.read_spans(CLIENT) if span["parentSpanId"] in paths]
    loops = [span for span in calls if "loop" in paths[span["parentSpanId"]]]
    assert {span.get("spanproof.orm.name") for span in loops} == {orm}
    counts = Counter(paths[span["parentSpanId"]] for span in calls)
    source = (node_probe.project / "orms/mappers.mjs").read_text()
    source = source.partition(orm + '"' * ("-" in orm) + "() {")[2].partition("\n  },\n")[0]
    for kind in outcomes["loop"]:
        assert counts[f"/fixed/{kind}"] <= 2
        assert counts[f"/loop/{kind}"] >= 6
        advice = advise_in_node(orm, kind, is_in_graphql=False).partition("; this skips")[0]
        words = re.findall(r"\$?\w+(?=[(:])", advice)
        assert words
        assert [word for word in words if word not in source] == []


LINKS = """const { Model } = await import("objection");
const connection = { filename: ":memory:" };
const { default: knex } = await import("knex");
const db = knex({ client: "better-sqlite3", connection, useNullAsDefault: true });
class Tag extends Model { static tableName = "tag"; }
const join = { from: "book.id", through: { from: "link.book", to: "link.tag" }, to: "tag.id" };
class Book extends Model {
  static tableName = "book";
  static relationMappings = { tags: { relation: Model.ManyToManyRelation, modelClass: Tag, join } };
}
Model.knex(db);
await db.raw("CREATE TABLE tag AS SELECT 1 AS id UNION SELECT 2 UNION SELECT 3");
await db.raw("CREATE TABLE link AS SELECT 1 AS book, id AS tag FROM tag");
await Book.relatedQuery("tags").for(1).METHOD().whereIn("tag.id", [1, 2]);
console.log(`${(await db("link")).length} links, ${(await db("tag")).length} tags`);
await db.destroy();"""


@pytest.mark.extended
@pytest.mark.parametrize("node_probe", ["newest"], indirect=True)
def test_objection_removes_only_the_links_by_the_method_that_the_advice_keeps(node_probe):
    node_probe.require_node_22()
    advice = advise_in_node("objection", "delete", is_in_graphql=False)
    methods = re.search(r"keep (\w+) in place of (\w+)", advice).groups()
    scripts = (LINKS.replace("METHOD", method) for method in methods)
    runs = (node_probe.run("--input-type=module", "-e", script) for script in scripts)
    assert [out for _status, out, _errors in runs] == ["1 links, 3 tags\n", "3 links, 1 tags\n"]


@pytest.mark.parametrize(
    ("function", "is_expected"),
    [
        ("() => promisify(crypto.scrypt)('a', 'b', 8)", True),
        ("() => promisify(crypto.pbkdf2)('a', 'b', 1, 8, 'sha256')", True),
        ("(await import('PACKAGE')).default.hash", True),
        ("() => promisify(crypto.randomBytes)(8)", False),
    ],
)
def test_hashing_a_password_explains_time(tmp_path, function, is_expected):
    source = "function _crypt(b) {} // BCRYPT_SALT_LEN\nexports.hash = () => _crypt()"
    package = write_package(tmp_path, "bcryptjs", source)
    spool = NodeSpool(tmp_path, APPS)
    script = HASH.format(function.replace("PACKAGE", str(package)))
    assert spool.run("--input-type=module", "-e", script) == (0, "", "")
    names = [one["name"] for one in spool.read_spans() if one.get("spanproof.sampled")]
    assert names == ["hashing a password"] * is_expected
