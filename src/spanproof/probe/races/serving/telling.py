"""Sends `dev` each race as soon as it is proven, and again with its rank and with its cure."""

from __future__ import annotations

import os
from typing import NamedTuple

from ..comparing import Oracle
from ..copies.snapshots import Snapshots
from ..curing import note_cure
from ..lazy_locks import note_lazy_lock
from ..model import Race
from ..replaying import add_setup
from ..reusing import ReusingPlay
from ..searching import Play
from ..staging import Stage
from .messages import COMPLETE, PROVEN, RANKED, DevChannel, Failure, Job, News, Result
from .repeating import find_lasting_failure


class Teller(NamedTuple):
    """That of one job. `snapshots` are the data that are saved for the confirmation of a fix."""

    dev: DevChannel
    snapshots: Snapshots
    stage: Stage
    job: Job

    def add_race(self, result: Result, race: Race, play: Play, oracle: Oracle) -> Result:
        """Return the result with this race, which the last run has shown."""
        dev, snapshots, stage, job = self

        def extend(race: Race, failure: Failure | None) -> Result:
            return result._replace(races=(*result.races, (race, failure)))

        # What kept workers remember must not pass for a proof.
        has_other_data = isinstance(play, ReusingPlay) and play.check_last_runs()
        race = add_setup(stage, race)
        dev.send(News(extend(race, None), PROVEN))
        if job.save_as and not os.path.exists(job.save_as):
            snapshots.save(job.save_as)
        if has_other_data:
            play(race.run.schedule, 0, [*race.serial.values()])
        failure = find_lasting_failure(stage, play, job, race)
        race = note_lazy_lock(stage, race, is_symmetric=job.is_symmetric)
        dev.send(News(extend(race, failure), RANKED))
        race = note_cure(stage, oracle, race, dev.receive())
        dev.send(News(extend(race, failure), COMPLETE))
        return extend(race, failure)
