"""`group reset --as-of` puts a group where `lag_history` saw it."""

import contextlib
import datetime
import sqlite3
import time

import pytest

from calls import append, commit, committed, create, delete, trim
from commands import Cli, Groups
from group_calls import leave, reads, settle
from lag_samples import QUICK, now_ms, query, sampled
from launcher import Broker
from records import batch
from wire import Connection

pytestmark = pytest.mark.ours

ODD = 'it\'s "odd" --'


def date(ms, hours=0):
    zone = datetime.timezone(datetime.timedelta(hours=hours))
    return datetime.datetime.fromtimestamp(ms // 1000, zone).isoformat(" ")


def make(raw, topic, partitions=1):
    create(raw, topic, partitions)
    for partition in range(partitions):
        append(raw, topic, batch([b"x"] * 100), partition=partition)


@pytest.fixture(scope="module")
def night():
    """A broker that has restarted after a downtime. `then` is a sample before
    the bad release, and `down` a time in the gap."""
    broker = Broker(QUICK)
    try:
        with Connection(broker.bootstrap) as raw:
            make(raw, "orders", 3)
            for topic in ("later", "trimmed", "again", "gone"):
                make(raw, topic)
            for group in (ODD, "trimmed", "again", "gone", "deleted"):
                assert commit(raw, group, "orders", 10) == 0
            for topic in ("trimmed", "again", "gone"):
                assert commit(raw, topic, topic, 10) == 0
            broker.then = sampled(broker.dir())
            for topic in ("again", "gone"):
                delete(raw, topic)
            make(raw, "again")
            assert trim(raw, "trimmed", 11) == (11, 0)
            for group in (ODD, "trimmed", "again", "gone"):
                assert commit(raw, group, "orders", 90) == 0
            assert commit(raw, ODD, "orders", 90, 1) == 0
            assert commit(raw, ODD, "later", 90) == 0
        Groups(broker.dir()).run("delete", "deleted", "--yes")
        broker.stop()
        broker.down = now_ms() + 3000
        time.sleep(5)
        broker.restart()
        sampled(broker.dir())
        yield broker
    finally:
        broker.run("rm", broker.handle)


def offsets(broker, group):
    with Connection(broker.bootstrap) as raw:
        return committed(raw, group)


def test_it_rewinds_with_a_preview_and_an_undo(night):
    groups, before = Groups(night.dir()), offsets(night, ODD)
    assert "read again" in groups.run(
        "reset", ODD, "--as-of", date(night.then), "--dry-run"
    )
    assert offsets(night, ODD) == before
    groups.run("reset", ODD, "--as-of", date(night.then, 2), "--yes")
    found = offsets(night, ODD)
    assert found.pop(("orders", 2), 0) == 0
    assert found == {("orders", 0): 10, ("orders", 1): 0, ("later", 0): 0}
    groups.run("undo", ODD, "--yes")
    assert offsets(night, ODD) == before
    assert groups.change(
        "reset",
        ODD,
        "--as-of",
        night.then + 999,
        "--topic",
        "orders",
        "--partition",
        0,
        "--dry-run",
    ) == {(ODD, 0): (90, 10)}


@pytest.mark.parametrize("group", ["gone", "deleted"])
def test_a_deleted_topic_is_skipped_and_a_deleted_group_returns(night, group):
    Groups(night.dir()).run("reset", group, "--as-of", night.then, "--yes")
    assert offsets(night, group)["orders", 0] == 10


@pytest.mark.parametrize(
    "group, words",
    [
        (
            "trimmed",
            '10 of "trimmed-0", but its records were deleted up to offset 11',
        ),
        ("again", 'topic "again" was deleted and created again'),
    ],
)
def test_a_position_that_is_gone_is_refused(night, group, words):
    groups, before = Groups(night.dir()), offsets(night, group)
    assert words in groups.run(
        "reset", group, "--as-of", night.then, "--yes", code=1
    )
    assert offsets(night, group) == before
    groups.run(
        "reset", group, "--as-of", night.then, "--topic", "orders", "--yes"
    )
    assert offsets(night, group)["orders", 0] == 10


def test_a_time_without_samples_is_refused(night):
    def refusal(group, when, code):
        return Groups(night.dir()).run(
            "reset", group, "--as-of", when, "--yes", code=code
        )

    assert "has no samples between" in refusal(ODD, night.down, 1)
    assert "lag_history begins at" in refusal(ODD, "12h", 1)
    assert "does not exist" in refusal("typo", night.then, 1)
    assert "is in the future" in refusal(ODD, date(now_ms() + 3_600_000), 2)
    for when in ("first", "yesterday", "1767225600", ""):
        assert "expected a time" in refusal(ODD, when, 2)


def test_a_sample_whose_rows_cannot_be_read_is_refused(start_broker):
    """The query only warns of them, and the group would go to the start."""
    broker = start_broker(**QUICK)
    with Connection(broker.bootstrap) as raw:
        make(raw, "t")
        assert commit(raw, "g", "t", 10) == 0
    then = sampled(broker.dir())
    history = sqlite3.connect(f"{broker.dir()}/history.db", timeout=60)
    with contextlib.closing(history), history:
        history.execute("update changes set change = x'ff'")
    assert query(broker.dir(), f"select sample_at({then})") == ([(then,)], "")
    assert "lag_history has no samples" in Groups(broker.dir()).run(
        "reset", "g", "--as-of", then, "--yes", code=1
    )
    assert offsets(broker, "g") == {("t", 0): 10}


@pytest.mark.parametrize("write", [date, str])
def test_to_warns_of_a_time_in_the_future(night, write):
    for ms, warns in ((now_ms() + 3_600_000, True), (night.then, False)):
        process = Groups(night.dir()).start(
            "reset", ODD, "--to", write(ms), "--dry-run"
        )
        assert ("in the future" in process.communicate(timeout=100)[1]) == warns


def test_a_partition_that_was_added_since_goes_to_its_start(start_broker):
    """A group without members chooses its partitions, so it gets no others."""
    broker = start_broker(**QUICK)
    with Connection(broker.bootstrap) as raw:
        make(raw, "t")
        leave(raw, "members", settle(raw, "members", **reads("t")))
        for group in "members", "assigns":
            assert commit(raw, group, "t", 10) == 0
        then = sampled(broker.dir())
        Cli(broker.bootstrap).run(
            "topic", "alter", "t", "--partitions", "2", "--yes"
        )
        append(raw, "t", batch([b"x"]), partition=1)
    for group, added in ("members", {("t", 1): 0}), ("assigns", {}):
        Groups(broker.dir()).run("reset", group, "--as-of", then, "--yes")
        assert offsets(broker, group) == {("t", 0): 10, **added}
