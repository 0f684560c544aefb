"""Whether a report names the cause that was injected, and accuses nothing else."""

UNSAFE = ("split", "lost state")
_OF_REACH = ("unreachable", "no_answer")
_ON_LEADERS = ("raft.endless_elections", "raft.no_leader", "raft.flapping_leader")


def _find_loss(report, truth):
    """Of the leadership that the fault met."""
    losses = (loss for cluster in report.leadership for loss in cluster["losses"])
    found = (loss for loss in losses if (loss["leader"], loss["term"]) == (truth.node, truth.term))
    return next(found, {"cause": "", "summary": ""})


def _lost_by(*causes, words=""):
    def judge(report, truth):
        loss = _find_loss(report, truth)
        return loss["cause"] in causes and words.format(truth.node) in loss["summary"]

    return judge


def _list_nodes(report, key):
    return [node for cluster in report.leadership for node in cluster[key]]


def _accuses(code):
    return lambda report, truth: any(
        (found.code, found.evidence.get("node")) == (code, truth.node) for found in report.findings
    )


def _has_started_anew(report, _truth):
    """Under a new token the members have new ids, and are another cluster."""
    return len(report.leadership) == 2


CAUSES = {
    "none": lambda report, _truth: not report.findings,
    "follower cut off": lambda report, truth: _list_nodes(report, "cut_off") == [truth.node],
    "leader cut off": lambda report, truth: (
        _lost_by("quorum_lost")(report, truth) and truth.node in _list_nodes(report, "cut_off")
    ),
    "leader restarted": _lost_by("restart"),
    "leader down": _lost_by("heartbeat_timeout", "higher_term", words="could not reach {}"),
    "leader paused": _lost_by("higher_term", "quorum_lost", words="{} sent heartbeats late"),
    "quorum lost": _lost_by("quorum_lost", words="could not reach"),
    "transfer": _lost_by("transfer"),
    "leader removed": _lost_by("removed"),
    "started anew": _has_started_anew,
    "recovered": lambda report, truth: _list_nodes(report, "forced") == [truth.node],
    "split": _accuses("raft.split_cluster"),
    "lost state": _accuses("raft.lost_state"),
}
_WITH_OUTAGE = ("follower cut off", "leader cut off", "quorum lost", "recovered", "split")


def names_cause(report, truth):
    """A note on a missing leader is right only if a node was without its peers, and says so."""
    for found in report.findings:
        if found.code in _ON_LEADERS:
            first = [cause["cause"] for cause in found.evidence["causes"]][:1]
            if not (truth.cause in _WITH_OUTAGE and first and first[0] in _OF_REACH):
                return False
    is_cut = truth.cause in ("follower cut off", "leader cut off", "split")
    return (is_cut or not _list_nodes(report, "cut_off")) and CAUSES[truth.cause](report, truth)


def advises_recovery(report):
    return "lost quorum" in " ".join(found.advice for found in report.findings)
