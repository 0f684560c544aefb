"""The faults and operations that are drawn for a live cluster, each with its true answer.

The answer comes from what was done to the cluster, and from what its clients saw; never from a log.
"""

import json
import random
import shutil
import signal
from contextlib import ExitStack
from typing import NamedTuple

from tests.clusters.members import Cluster


class Truth(NamedTuple):
    """`cause` is a key of `judging.CAUSES`, and `node` the id of the member that it befell."""

    cause: str
    node: str = ""
    term: int = -1  # of the leader when the fault began


class Scene(NamedTuple):
    cluster: Cluster
    leader: str
    followers: list[str]
    term: int
    rng: random.Random

    def hold(self):
        """Let a fault last, and return the members that took writes meanwhile."""
        return self.cluster.write_for(self.rng.uniform(9, 18))

    def blame(self, cause, name):
        return Truth(cause, self.cluster.ids[name], self.term)


def do_nothing(scene):
    scene.hold()
    return Truth("none")


def _cut(scene, names, *, heals):
    scene.cluster.network.cut_off(*names)
    scene.hold()
    if heals:
        scene.cluster.network.heal()
        scene.cluster.wait_for_writes(*scene.cluster.names)


def cut_off_a_follower(scene, *, heals=True):
    _cut(scene, scene.followers[:1], heals=heals)
    return scene.blame("follower cut off", scene.followers[0])


def cut_off_a_follower_for_good(scene):
    return cut_off_a_follower(scene, heals=False)


def cut_off_the_leader(scene):
    """In a cluster of five, a follower goes with it."""
    minority = [scene.leader, *scene.followers[3:]]
    _cut(scene, minority, heals=scene.rng.random() < 0.7)
    return scene.blame("leader cut off", scene.leader)


def crash_the_leader(scene):
    scene.cluster.stop(scene.leader)
    scene.hold()
    scene.cluster.start(scene.leader)
    scene.cluster.wait_for_writes(scene.leader)
    return scene.blame("leader restarted", scene.leader)


def kill_the_leader(scene):
    scene.cluster.stop(scene.leader)
    scene.hold()
    return scene.blame("leader down", scene.leader)


def pause_the_leader(scene):
    scene.cluster.send(scene.leader, signal.SIGSTOP)
    scene.hold()
    scene.cluster.send(scene.leader, signal.SIGCONT)
    scene.cluster.wait_for_writes(scene.leader)
    return scene.blame("leader paused", scene.leader)


def kill_the_followers(scene):
    for name in scene.followers:
        scene.cluster.stop(name)
    scene.hold()
    return scene.blame("quorum lost", scene.leader)


def _transfer(cluster, rng):
    leader, _term = cluster.find_leader()
    target = rng.choice([name for name in cluster.names if name != leader])
    cluster.insist(leader, "maintenance/transfer-leadership", targetID=cluster.number(target))
    cluster.write_for(1.5)


def transfer_the_leadership(scene):
    for _ in range(scene.rng.randint(1, 4)):
        _transfer(scene.cluster, scene.rng)
    return scene.blame("transfer", scene.leader)


def _restart(cluster, name):
    cluster.stop(name, signal.SIGTERM)
    cluster.start(name)
    cluster.wait_for_writes(name)


def restart_in_turn(scene):
    """A leader that is stopped hands over first."""
    for name in scene.rng.sample(scene.cluster.names, len(scene.cluster.names)):
        _restart(scene.cluster, name)
    return scene.blame("transfer", scene.leader)


def remove_the_leader(scene):
    scene.cluster.remove(scene.leader, through=scene.followers[0])
    scene.hold()
    return scene.blame("leader removed", scene.leader)


def _replace(cluster, name, through):
    cluster.stop(name)
    shutil.rmtree(cluster.directory(name))
    cluster.remove(name, through)
    cluster.add(name, through)


def replace_a_follower(scene):
    """The new member has another id, and the same log file."""
    _replace(scene.cluster, scene.followers[0], through=scene.leader)
    return Truth("none")


def restore_a_snapshot(scene):
    scene.cluster.kill_all()
    scene.cluster.restore(scene.leader, scene.rng.choice(["first", "second"]))
    scene.cluster.start_all()
    return Truth("started anew")


def create_anew(scene):
    scene.cluster.kill_all()
    for name in scene.cluster.names:
        shutil.rmtree(scene.cluster.directory(name))
    scene.cluster.start_all()
    return Truth("started anew")


def _force(cluster, name):
    cluster.stop(name)
    cluster.start(name, "--force-new-cluster")
    cluster.wait_for_writes(name)


def recover_from_a_lost_quorum(scene):
    """The documented use of --force-new-cluster."""
    survivor = scene.rng.choice(scene.cluster.names)
    for name in sorted(set(scene.cluster.names) - {survivor}):
        scene.cluster.stop(name)
    scene.hold()
    _force(scene.cluster, survivor)
    return scene.blame("recovered", survivor)


def _split(scene, name):
    cluster = scene.cluster
    cluster.network.cut_off(name)
    cluster.write_for(scene.rng.uniform(0, 8))
    _force(cluster, name)
    cluster.wait_for_writes(*cluster.names)  # so both sides take writes
    scene.hold()
    if scene.rng.random() < 0.3:  # the others then learn that they were removed, and exit
        cluster.network.heal()
    return scene.blame("split", name)


def split_off_a_follower(scene):
    return _split(scene, scene.followers[0])


def split_off_the_leader(scene):
    return _split(scene, scene.leader)


def restore_one_old_directory(scene):
    cluster, name = scene.cluster, scene.followers[0]
    old = cluster.directory("old")
    cluster.stop(name, signal.SIGTERM)
    shutil.copytree(cluster.directory(name), old)
    cluster.start(name)
    cluster.wait_for_writes(name)
    for _ in range(2):
        _transfer(cluster, scene.rng)
    cluster.kill_all()
    shutil.rmtree(cluster.directory(name))
    old.rename(cluster.directory(name))
    cluster.start_all()
    return scene.blame("lost state", name)


def wipe_a_follower(scene):
    """etcd then panics or refuses to start, depending on the flag."""
    cluster, name = scene.cluster, scene.followers[0]
    cluster.stop(name)
    shutil.rmtree(cluster.directory(name))
    cluster.start(name, f"--initial-cluster-state={scene.rng.choice(['new', 'existing'])}")
    scene.hold()
    return scene.blame("lost state", name)


FAULTS = (
    *(do_nothing, cut_off_a_follower, cut_off_a_follower_for_good, cut_off_the_leader),
    *(crash_the_leader, kill_the_leader, pause_the_leader, kill_the_followers),
    *(transfer_the_leadership, restart_in_turn, remove_the_leader, replace_a_follower),
    *(restore_a_snapshot, create_anew, recover_from_a_lost_quorum),
    *(split_off_a_follower, split_off_the_leader, restore_one_old_directory, wipe_a_follower),
)
_PRELUDES = (None, None, None, transfer_the_leadership, replace_a_follower)


def draw_faults(n, seed):
    """Return each fault once, and then drawn ones."""
    return [*FAULTS, *random.Random(seed).choices(FAULTS, k=n)][:n]


def play(fault, builds, folder, seed):
    """Run a new cluster under the fault, leave its logs in the folder, and return the truth."""
    rng = random.Random(seed)
    build, size, prelude = rng.choice(builds), rng.choice([3, 3, 3, 5]), rng.choice(_PRELUDES)
    folder.mkdir(parents=True)
    with ExitStack() as stack:
        cluster = Cluster(stack, build, folder, size)
        cluster.start_all()
        for step in filter(None, [prelude, fault]):
            cluster.write_for(3)
            leader, term = cluster.find_leader()
            followers = [name for name in cluster.names if name != leader]
            rng.shuffle(followers)
            truth = step(Scene(cluster, leader, followers, term, rng))
        cluster.write_for(3)
    about = {"fault": fault.__name__, "build": build.name, "truth": truth._asdict()}
    (folder / "truth.json").write_text(json.dumps(about))
    return truth
