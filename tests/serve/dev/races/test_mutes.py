"""A mute of a race concerns only that race."""

import json

from tests.support.judged_store import judged_store, make_options
from tests.support.race_plans import make_proof

from spanproof.findings.races import LASTING_DAMAGE
from spanproof.findings.replays import RECORD, SPAN, Record, encode_record
from spanproof.formats.otlp import wire
from spanproof.serve.faults.decisions import Decisions
from spanproof.serve.faults.reading import StoredFaults
from spanproof.serve.faults.states import Decision

ROUTE = "POST /redeem"


def prove(store, number, key, former_key=""):
    """Stored proofs of earlier releases may have a `former_key`, which several races share."""
    record = Record(ROUTE, 1, make_proof((ROUTE, ROUTE), LASTING_DAMAGE, key))
    content = json.loads(encode_record(record))
    content["proof"]["former_key"] = former_key
    span = (
        wire.block(1, number.to_bytes(16))
        + wire.block(2, number.to_bytes(8))
        + wire.text(5, SPAN)
        + wire.fixed64(7, store.now)
        + wire.fixed64(8, store.now)
        + wire.attributes(9, [(RECORD, json.dumps(content))])
    )
    resource = wire.attributes(1, [("service.name", "web")])
    store.send(wire.block(1, wire.block(1, resource) + wire.block(2, wire.block(2, span))))
    store.settle(8)


def test_the_mute_of_one_race_hides_no_other(tmp_path):
    with judged_store(tmp_path, make_options(only="replay")) as store:
        prove(store, 1, "card in wrapper")
        [old] = store.findings
        fault, _finding = StoredFaults(tmp_path).find_fault(old.fingerprint)
        Decisions(tmp_path).record(fault.id, Decision("muted", 0, old.code, fault.summary.entries))
        store.writer.clear("delete")
        prove(store, 2, "card in spend", "card in wrapper")
        prove(store, 3, "card in refund", "card in wrapper")
        assert [one.state for one in store.findings] == ["open", "open"]
        prove(store, 4, "card in wrapper")
        assert sorted(one.state for one in store.findings) == ["muted", "open", "open"]
