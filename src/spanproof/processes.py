"""The public import path for `spanproof.topics.processes.api`."""

from typing import TYPE_CHECKING

from spanproof.released import face

if TYPE_CHECKING:
    from spanproof.topics.processes.api import *  # noqa: F403 - a face

face(__name__, "topics.processes.api")
