"""On a full volume no transaction begins, and open ones still end."""
import time

import pytest

import calls
import txn
from volumes import fill, start_on_a_volume
from waiting import until


def test_transactions_end_on_a_full_volume(node):
    volume = start_on_a_volume(node)
    with (node.connect() as raw,
          txn.Producer(node.bootstrap, "commits", timeout_ms=600000) as one,
          txn.Producer(node.bootstrap, "aborts", timeout_ms=600000) as two,
          txn.Producer(node.bootstrap, "late") as late):
        calls.create(raw, "t")
        two.init().send("t", b"hidden")
        one.init().send("t", b"shown").send_offsets("g", {("t", 0): 7})
        fill(volume, but=512 << 10)
        until(lambda: late.init_producer_id() == txn.COORDINATOR_NOT_AVAILABLE,
              pause=0.1)

        one.commit().await_markers()
        two.abort().await_markers()
        assert txn.read(raw, "t") == [b"shown"]
        assert txn.stable_offset(raw, "g", "t") == (0, 7)

        (volume.seen / "filler").unlink()
        late.init().send("t", b"late").commit()
        assert txn.read(raw, "t", until=2) == [b"shown", b"late"]
    node.kill()


@pytest.mark.slow
@txn.protocols
def test_without_any_space_transactions_wait_and_then_end(node, new):
    volume = start_on_a_volume(node)
    with (node.connect() as raw,
          txn.Producer(node.bootstrap, "commits", new=new,
                       timeout_ms=600000) as one,
          txn.Producer(node.bootstrap, "expires", new=new,
                       timeout_ms=5000) as two):
        calls.create(raw, "t")
        one.init().send("t", b"shown").send_offsets("g", {("t", 0): 7})
        two.init().send("t", b"hidden")
        (node.data / ".reserve").unlink()
        fill(volume)
        expired = time.monotonic() + 6
        # The broker notices the full volume within a second.
        time.sleep(2)
        while time.monotonic() < expired:
            fill(volume)
            assert one.end_txn(True) in txn.RETRIABLE
            time.sleep(0.1)
        assert txn.read(raw, "t") == []

        (volume.seen / "filler").unlink()
        two.await_state("CompleteAbort")
        assert two.settled(two.end_txn, True) != 0
        one.commit().await_markers()
        assert txn.read(raw, "t") == [b"shown"]
        assert txn.stable_offset(raw, "g", "t") == (0, 7)
    node.kill()


@pytest.mark.slow
@pytest.mark.parametrize("volume", ["mounted"], indirect=True)
def test_markers_get_the_space_of_the_reserve_file(node, volume):
    """The decision finds enough room, and does not free the reserve."""
    partitions = 300
    node.start(**volume.start)
    with node.connect() as raw, txn.Producer(
            node.bootstrap, "id", timeout_ms=600000) as p:
        calls.create(raw, "t", partitions)
        p.init().succeed(
            p.add_partitions, *(("t", n) for n in range(partitions)))
        value = b"x" * 4000  # the marker needs another block
        for index in range(partitions):
            p.send("t", value, partition=index)
        fill(volume, but=1100 << 10)
        p.commit().await_markers()
        assert txn.read(raw, "t", partitions - 1) == [value]
