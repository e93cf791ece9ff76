"""With tidemark.committed.only, every consumer gets only committed records."""
import pytest

import calls
import txn
from serving import serving
from viewing import (FOR_EVER, OBEY, UPPER, declare, position, put, read,
                     receive, shown, spans)
from views import check_reader

pytestmark = pytest.mark.ours

KEY = "tidemark.committed.only"
ONLY = f'config = {{ ["{KEY}"] = true }}'
COMMITTED = [(2, b'"a"'), (3, b'"b"'), (7, b'"c"')]
STABLE_END = 11


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("committed"),
                 {"obey": OBEY, "upper": UPPER},
                 **{"coordinator.initial_rebalance_delay": 0}) as served:
        yield served


@pytest.fixture
def raw(site):
    with site.connect() as connection:
        yield connection


@pytest.fixture
def p(site, topic):
    with txn.Producer(site.broker.bootstrap, topic,
                      timeout_ms=600_000) as producer:
        yield producer.init()


def mix(p, topic):
    """Writes COMMITTED among aborted records, and leaves a transaction open."""
    p.send(topic, b'"no"').abort().send(topic, b'"a"', b'"b"').commit()
    p.send(topic, b'"no"').abort().send(topic, b'"c"', gzipped=True).commit()
    p.send(topic, b'"no"').abort().send(topic, b'"open"')


def test_each_client_reads_to_the_stable_end(site, client, topic, p):
    site.declare(topic, "", ONLY)
    mix(p, topic)
    check_reader(site, client, topic, [(0, *one) for one in COMMITTED],
                 [STABLE_END])


def fetch(raw, name, offset, version, **limits):
    """As calls.fetch(), also for the versions that name topics by id."""
    request = calls.to_fetch(name, offset, version, **limits)
    if version >= 13:
        request["Topics"][0]["TopicId"] = calls.topic_id(raw, name)
    answer = raw.call("Fetch", version, **request)
    return answer["Responses"][0]["Partitions"][0]


def test_each_version_and_size_of_fetch(site, raw, topic, p):
    view = declare(site, topic, "", ONLY)
    mix(p, topic)
    for name in topic, view:
        for version in range(4, 19):
            for size in 1, 1000:
                assert read(raw, name, fetch=fetch, version=version,
                            part_high=size) == COMMITTED


def test_only_read_committed_gets_the_stored_bytes(site, raw, topic, p):
    calls.create(raw, topic)
    mix(p, topic)
    everything, stable = calls.fetch(raw, topic), txn.fetch(raw, topic)
    site.declare(topic, "", ONLY)
    assert txn.fetch(raw, topic) == stable
    part = calls.fetch(raw, topic)
    assert spans(part) == [("data", 2, 3), ("data", 7, 7), ("marker", 10, 10)]
    assert part["HighWatermark"] == part["LastStableOffset"] == STABLE_END
    assert spans(calls.fetch(raw, topic, STABLE_END + 1)) == []
    site.declare(topic, "", ONLY.replace("true", "false"))
    assert calls.fetch(raw, topic) == everything


def test_list_offsets_ends_at_an_open_transaction(site, raw, topic, p):
    view = declare(site, topic, "", ONLY)
    p.send(topic, b"open")
    for name in topic, view:
        for version in 1, 7:
            assert calls.look_up(raw, name, -1, version)[0] == 0
            assert calls.look_up(raw, name, 0, version)[0] == -1
    p.commit().await_markers()
    assert [calls.look_up(raw, topic, when)[0] for when in (-1, 0)] == [2, 0]


def test_a_session_waits_for_the_commit(site, raw, topic, p):
    site.declare(topic, "", ONLY)
    session = raw.call("Fetch", 11, SessionEpoch=0,
                       **calls.to_fetch(topic))["SessionId"]
    raw.send("Fetch", 11, SessionId=session, SessionEpoch=1,
             **{**calls.to_fetch(topic, **FOR_EVER), "Topics": []})
    p.send(topic, b"no").abort().send(topic, b"yes").commit()
    part = receive(raw)
    assert (shown(part), position(part, 0)) == ([(2, b"yes")], 4)


def test_lag_and_our_consumer_reach_the_end(site, raw, topic, p):
    site.declare(topic, "", ONLY)
    mix(p, topic)
    assert site.run("consume", topic, "--uncommitted", "--to", "end")[
        0].split() == ['"a"', '"b"', '"c"']
    p.abort().await_markers()
    assert calls.commit(raw, topic, topic, 8) == 0
    assert site.rows("sql", f"select lag from lag where topic = '{topic}'"
                     ) == [{"lag": 0}]


def test_codecs_and_masks_apply(site, raw, topic, p):
    view = declare(site, topic, "",
                   f'serializers = {{ "upper", "msgpack" }}, {ONLY}')
    mix(p, topic)
    for name in topic, view:
        assert read(raw, name) == [(at, v.upper()) for at, v in COMMITTED]


def test_tombstones_and_failing_plugins_act_as_in_any_topic(site, raw, topic):
    site.declare(topic, '"obey"', ONLY)
    put(raw, topic, [None, b"fail", b"topic"])
    assert read(raw, topic, end=1) == [(0, None)]
    assert not calls.fetch(raw, topic, 1)["Records"]
    assert read(raw, topic, 2)[-1] == (2, topic.encode())
