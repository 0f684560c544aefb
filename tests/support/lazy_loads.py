"""Requests whose ORM loads relations lazily, with the attributes that the probe would write."""

import msgspec
from tests.support.field_worlds import CLIENT, SERVER, host
from tests.support.request_worlds import Script, recording_of, thresholds

from spanproof.calls.origins import Load, Origin, Site, Step
from spanproof.rules.searches import apply_rule
from spanproof.topics.requests.n_plus_one import RULE


def relate(owner, name, kind, target, back_name="", **fields):
    fields = {"query_name": name, "declaration": "attribute"} | fields
    return Step(name, kind, owner, "app.models", target, back_name=back_name, **fields)


AUTHOR = relate("Book", "author", "join", "Author")
EDITOR = relate("Book", "editor", "join", "Editor")
COUNTRY = relate("Author", "country", "join", "Country")
PRIZES = relate("Author", "prizes", "many", "Prize", "winner")
TAGS = relate("Book", "tags", "many", "Tag", "books")
REVIEWS = relate("Book", "review_set", "many", "Review", "book", query_name="review")
CRITIC = relate("Review", "critic", "join", "Critic")
VOTES = relate("Review", "votes", "many", "Vote", "review")
BLURB = relate("Book", "blurb", "column", "Book")
EXPIRED = relate("Book", "title", "expired", "Book")


def make_site(method="all", line=10, kind="call", **fields):
    """Return a call in a view of the user's, whose statement names the model."""
    usual = {"path": "app/views.py", "function": "index", "is_for_model": True}
    return Site(kind, line=line, method=method, **usual | fields)


def make_origin(*sites, orm="django", model="Book", **fields):
    sites = sites or (make_site("all" if orm == "django" else "select"),)
    return Origin(orm, model, sites, **fields)


BOOKS = make_origin()


def send(statement, line=20, orm="django"):
    """Return the attributes of a query that the program sends through its ORM."""
    place = {"code.file.path": "app/views.py", "code.line.number": line} if line else {}
    return {"db.query.text": statement} | place | ({"spanproof.orm.name": orm} if orm else {})


def select(origin=BOOKS, traits=""):
    """Return the attributes of the query that selects the origin's objects."""
    return send(f"SELECT * FROM {origin.model.lower()}", 10, origin.orm) | {
        "spanproof.orm.built_at": "\n".join(site.key for site in origin.sites),
        "spanproof.orm.traits": f"model:{origin.model} {traits}".strip(),
    }


def load(*path, methods="", origin=BOOKS, line=20, run=1, n_rows=12, table=""):
    """Return the attributes of a query for the path's last step, after `methods` as in "a.b"."""
    step, calls = path[-1], tuple(methods.split(".")) if methods else ()
    statement = f"SELECT * FROM {table or step.target.lower()} WHERE {step.name}_key = ?"
    return send(statement, line, origin.orm) | {
        "spanproof.orm.relation": f"{step.owner}.{step.name}",
        "spanproof.orm.origin": msgspec.json.encode(origin).decode(),
        "spanproof.orm.load": msgspec.json.encode(Load(path, calls)).decode(),
        "spanproof.orm.origin_run": run,
        "spanproof.orm.origin_rows": n_rows,
    }


def loop(*queries, origin=BOOKS):
    """Return the queries of a request that selects 12 objects, and makes these for each."""
    return [select(origin), *queries * 12]


def find_loops(*requests, request=None, language="", **limits):
    """Return the findings for the requests `GET /1`, `GET /2` and so on.

    A request is a list of queries, of 1 ms each. `request` has the attributes of each one's span.
    """
    world, web = Script(), host("web")
    if language:
        web.attributes["telemetry.sdk.language"] = language
    for number, queries in enumerate(requests, 1):
        entry = world.add(web, f"GET /{number}", SERVER, 0, len(queries) + 1, None, request)
        for start, attributes in enumerate(queries):
            world.add(web, "query", CLIENT, start, 1, entry, attributes)
    return find_loops_in(world, **limits)


def find_loops_in(world, **limits):
    """Apply only this rule, which takes half the time of `spanproof.check`."""
    recording = recording_of(world, thresholds(**limits))
    return recording.run(apply_rule(RULE, recording.thresholds)).findings


def find_loop(*requests, **options):
    [finding] = find_loops(*requests, **options)
    return finding
