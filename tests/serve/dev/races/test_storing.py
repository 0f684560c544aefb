"""An obstacle is said once, and stored once the application has spans of its own."""

from spanproof.probe.races.model import NotReplayedError
from spanproof.probe.races.obstacles import OF_BUILD, OF_SQLITE
from spanproof.serve.dev.races.storing import Obstacles

SENTENCE = "races are not looked for: no way (do this)"


def make_obstacle(kind):
    return NotReplayedError("no way", "do this", kind=kind)


def test_nothing_is_stored_while_the_application_is_silent():
    stored, warnings, spans = [], [], []
    obstacles = Obstacles(lambda *body: stored.append(body), "", warnings.append, lambda: not spans)
    obstacles.stop()
    obstacles.add(make_obstacle(OF_BUILD))
    assert (obstacles.flush(), stored, warnings) == (False, [], [SENTENCE])
    spans.append("a request")
    obstacles.add(make_obstacle(OF_BUILD))
    assert (obstacles.flush(), obstacles.flush(), len(stored), len(warnings)) == (True, True, 1, 1)


def test_each_process_and_each_request_repeat_it_in_vain(start):
    dev = start()
    for _process in range(2):
        dev.tell(dev.connect(), make_obstacle(OF_SQLITE))
    assert (dev.warnings, dev.list_skips()) == ([SENTENCE], [])
    for key, route in enumerate(("POST /a", "POST /b")):
        dev.answer(dev.send(route, key), error=make_obstacle(OF_SQLITE), n_schedules=0)
    assert (dev.warnings, dev.list_skips()) == ([SENTENCE], [("", SENTENCE)])


def test_sqlite_costs_nothing_if_the_requests_use_postgresql(start):
    dev = start()
    dev.tell(process := dev.connect(), make_obstacle(OF_SQLITE))
    process.close()
    dev.answer(dev.send("POST /a"))
    dev.end()
    assert dev.list_skips() == []


def test_it_explains_a_run_without_replays(start):
    dev = start()
    dev.tell(process := dev.connect(), make_obstacle(OF_SQLITE))
    process.close()
    dev.end()
    assert dev.list_skips() == [("", SENTENCE)]
