"""The report of `why` as one self-contained page, with the traces of its examples."""

from __future__ import annotations

from spanproof.diagnosis.why.model import Diagnosis
from spanproof.page.documents.embedded import Embedded
from spanproof.page.standalone import render_page
from spanproof.page.trace.excerpt import choose_excerpt
from spanproof.page.why import describe_why
from spanproof.recording import Recording
from spanproof.table.mixed import Mixed


def render(diagnosis: Diagnosis, text: str, examples: Mixed) -> str:
    why = describe_why(diagnosis)
    ids = [one.trace_id for each in why.suspects for one in (each.bad, each.good) if one]
    documents = Embedded(
        why=why,
        excerpt=choose_excerpt(Recording(examples, config=False), ids, {}),
        n_traces=diagnosis.before.requests + diagnosis.during.requests,
    )
    return render_page(why.headline or why.outcome, text, documents)
