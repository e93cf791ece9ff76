"""No answer leaves before the fdatasync of what it acknowledges.

The shim writes down each write, sync and send of the release binary with the
times when it began and ended."""
import pytest

from ask import new_producer, offsets, receive, send
from calls import commit, create, delete, produce
from records import batch
from syncs import Watched, synced


@pytest.fixture
def watched(node):
    one = Watched(node)
    yield one
    one.connection.close()


def check_each(watched, part, before, least):
    """Each answer was preceded by `least` more bytes of `part` on disk."""
    events = watched.events()
    sends = [e for e in watched.sends(events) if e.began > before]
    on_disk = [synced(events, part, e.began) for e in sends]
    base = synced(events, part, before)
    for i, total in enumerate(on_disk):
        assert total >= base + (i + 1) * least, (
            f"answer {i + 1}: {total - base} bytes are on disk")
    return len(sends)


def last(watched):
    return max(e.ended for e in watched.events())


@pytest.mark.parametrize("acks", (1, -1))
def test_produce_one_after_the_other(watched, acks):
    create(watched.connection, "t")
    before = last(watched)
    data = batch([b"x" * 100])
    for _ in range(50):
        part = produce(watched.connection, "t", data, acks=acks)
        assert part["ErrorCode"] == 0
    assert check_each(watched, "/t-0/", before, len(data)) == 50


def test_produce_with_many_in_flight(watched):
    """Answers may leave together: the bytes that left say how many."""
    create(watched.connection, "t")
    before = last(watched)
    data = batch([b"x" * 100])
    for _ in range(200):
        send(watched.connection, "t", data)
    for i in range(200):
        receive(watched.connection,
                watched.connection.correlation - 199 + i)
    events = watched.events()
    base = synced(events, "/t-0/", before)
    answer = watched.connection.size + 4
    left = 0
    for e in watched.sends(events):
        if e.began > before:
            left += e.result
            durable = (synced(events, "/t-0/", e.began) - base) // len(data)
            assert left <= durable * answer, (left / answer, durable)
    assert left == 200 * answer


def test_acks_0_waits_for_nothing(watched):
    create(watched.connection, "t")
    before = last(watched)
    send(watched.connection, "t", batch([b"x"]), acks=0)
    watched.connection.call("ApiVersions", 0)
    sends = [e for e in watched.sends(watched.events()) if e.began > before]
    assert len(sends) == 1


def test_async_waits_for_no_sync(watched):
    """Whose topic says so; it is the exception, and "commit" the default."""
    create(watched.connection, "t", **{"tidemark.flush": "async"})
    before = last(watched)
    data = batch([b"x" * 100])
    for _ in range(20):
        assert produce(watched.connection, "t", data)["ErrorCode"] == 0
    events = watched.events()
    sends = [e for e in watched.sends(events) if e.began > before]
    assert len(sends) == 20
    assert synced(events, "/t-0/", sends[-1].began) < 20 * len(data)


@pytest.mark.parametrize("what", ("create", "delete", "commit", "producer"))
def test_a_command_is_in_the_quorums_log_first(watched, what):
    connection = watched.connection
    for name in ("t", *(f"old-{i}" for i in range(10))):
        create(connection, name)
    before = last(watched)
    for i in range(10):
        if what == "create":
            create(connection, f"new-{i}")
        elif what == "delete":
            delete(connection, f"old-{i}")
        elif what == "commit":
            assert commit(connection, "g", "t", i) == 0
        else:
            new_producer(connection)
            break  # a block of ids is taken once
    assert check_each(watched, "/quorum/", before, 1) >= 1


def test_consumers_see_only_what_is_on_disk(watched):
    """The end that a consumer is told never runs ahead of the syncs."""
    create(watched.connection, "t")
    data = batch([b"x" * 1000])
    with watched.node.connect() as producer:
        for _ in range(100):
            send(producer, "t", data)
        before = last(watched)
        seen = []
        while not seen or seen[-1] < 100:
            seen += offsets(watched.connection, "t")
        for i in range(100):
            receive(producer, producer.correlation - 99 + i)
    events = watched.events()
    sends = [e for e in watched.sends(events) if e.began > before]
    assert len(sends) >= len(seen)
    for end, sent in zip(seen, sends[-len(seen):]):
        assert synced(events, "/t-0/", sent.began) >= end * len(data)
