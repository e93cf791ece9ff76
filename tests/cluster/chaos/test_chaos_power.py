"""The power cuts of `make chaos` lose what was not synced, and nothing else."""
import random

import pytest

from chaos_power import PoweredCluster


@pytest.fixture
def cluster():
    with PoweredCluster(1) as one:
        one.configure(peers=[])
        yield one


def write(cluster):
    node = cluster[1]
    cluster.start().create("t")
    cluster.produce("t", [b"one"])
    return node


def write_and_stop(cluster):
    node = write(cluster)
    node.stop()
    node.close_journal()
    return node


def test_synced_records_survive(cluster):
    node = write(cluster)
    node.kill()
    assert node.lose_unsynced("nothing", random.Random(1)) is not None
    assert cluster.start().read("t") == [(0, b"one")]


def test_a_write_stays_at_risk_across_a_restart(cluster):
    """The test plays the part of a first process that forgets a sync."""
    node = write_and_stop(cluster)
    path = node.disk / "unsynced"
    path.touch()
    node.model.play_file(path.stat().st_ino, str(path.resolve()))
    cluster.start()
    node.kill()
    assert node.lose_unsynced("nothing", random.Random(1)) > 0
    assert not path.exists()


def test_a_kill_may_hide_the_creation_of_a_mapped_file(cluster):
    node = write_and_stop(cluster)
    mapped = node.data / "meta.db-shm"
    mapped.touch()
    node.model.by_inode.pop(mapped.stat().st_ino, None)
    cluster.start()
    node.kill()
    assert node.check_model() is not None


@pytest.mark.slow
def test_a_file_that_a_reader_created_is_named(cluster):
    node = write_and_stop(cluster)
    node.cli("cluster", "status", "--data", node.data, status=None)
    node.check_model = list  # as if the reader came after the start's check
    cluster.start()
    del node.check_model
    node.kill()
    with pytest.raises(AssertionError, match="unknown files: .*meta.db-wal"):
        node.check_model()


def test_a_change_past_the_shim_is_noticed(cluster):
    node = write(cluster)
    node.stop()
    (node.data / "stray").touch()
    with pytest.raises(AssertionError, match="not in its journal.*stray"):
        node.check_model()
    node.forget_model()
    assert node.lose_unsynced("nothing", random.Random(1)) is None
    assert (node.data / "stray").exists()
