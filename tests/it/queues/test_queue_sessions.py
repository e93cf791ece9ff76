"""Share sessions and their locks, while users, rights and settings change."""
import time

import pytest

import acls
import calls
import records
import share
from config_calls import limit
from launcher import Broker, switches
from mirrors import starter
from queueing import FOREVER, errors, got, new
from secure import BOSS, Secure
from share import offsets
from viewing import GERMAN, orders, put
from views import Site
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

DENIED = acls.DENIED[acls.TOPIC]
CONFIG = f"""
topics = {{ owned = {{}}, orders = {{}} }}
views = {{
  mine = {{ from = "owned", where = {{ key = {{ user = true }} }} }},
  german = {{ from = "orders", {GERMAN} }},
}}
groups = {{ ["*"] = {{ queue = {{ start = "earliest", lock = "1h",
                                  dead_letter = false }} }} }}
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with starter(Broker) as start:
        site = Site(tmp_path_factory.mktemp("sessions")).start(
            start, CONFIG, SECURE="1")
        site.secure = Secure(site.broker)
        site.secure.add_user(BOSS, "--superuser")
        site.secure.add_user("ann")
        until(site.secure.ca.exists)
        yield site


@pytest.fixture
def boss(site):
    with site.secure.connect(BOSS) as boss:
        acls.create(boss, acls.acl("ann", acls.READ, "*"),
                    acls.acl("ann", acls.READ, "*", acls.GROUP))
        yield boss


def join(site, topic, user=BOSS):
    return share.Member(
        site.broker.bootstrap, topic, topic,
        connect=lambda _: site.secure.connect(user, client_id=topic))


def session_of(member):
    session, = member.sessions.values()
    return session


def test_a_view_by_user_refuses_a_second_user(site, boss):
    calls.append(boss, "owned", records.batch([b"a", b"b"], key=b"ann"))
    with join(site, "mine", "ann") as ann, join(site, "mine", "ann") as twin:
        ann.take(1)
        part, = share.parts(share.Session(boss, "mine").fetch(
            dict.fromkeys(ann.assigned, ()), wait=1000)).values()
        assert part["ErrorCode"] == DENIED
        assert "run all members as one user" in part["ErrorMessage"]
        assert offsets(twin.take(1)) == [1]


def test_hidden_records_count_for_the_quota(site, boss):
    put(boss, "orders", orders("xx"))
    with join(site, "german") as first, join(site, "german", "ann") as second:
        first.take(1)
        second.take(1)  # this view is the same for all users
        limit(boss, "german", consumer_byte_rate=1000)
        put(boss, "orders", orders("." * 100, pad="p" * 1000))
        until(lambda: session_of(first).fetch({})["ThrottleTimeMs"])
        first.disconnect()


def test_a_waiting_fetch_and_an_acknowledgement_need_the_topic(
        site, boss, topic):
    where = calls.create(boss, topic)["TopicId"], 0
    put(boss, topic, [b"a"])
    with join(site, topic, "ann") as ann, site.secure.connect("ann") as other:
        jobs = ann.take(1)
        waiting = share.Session(other, topic)
        waiting.start_fetch({where: ()}, wait=FOREVER)
        acls.create(boss, acls.acl("ann", acls.READ, topic, None, acls.DENY))
        put(boss, topic, [b"b"])
        assert got(waiting.finish_fetch()) == []
        assert errors(waiting.fetch({})) == {where: DENIED}
        assert ann.try_acknowledge(jobs) == {where: DENIED}
    with join(site, topic) as member:
        assert sorted(offsets(member.take(2))) == [0, 1]


def test_locks_survive_new_partitions_and_settings(site, boss, topic):
    calls.create(boss, topic)
    put(boss, topic, [b"a", b"b"])
    with join(site, topic) as holder, join(site, topic) as other:
        jobs = holder.take(1)
        site.run("topic", "alter", topic, "--partitions", "2")
        site.apply(f'{CONFIG} groups["{topic}"] = '
                   '{ queue = { router = "by-key" } }')
        assert offsets(other.take(1)) == [1]
        holder.acknowledge(jobs)


def test_the_log_names_a_dropped_record(site, boss, topic):
    calls.create(boss, topic)
    put(boss, topic, [b"a", b"b"])
    with join(site, topic) as member:
        member.acknowledge(member.take(2)[1:], share.REJECT)
    site.secure.await_log("dropped 1 dead record (offset 1 was rejected by a")


@pytest.mark.parametrize("reopens", [True, False])
def test_a_session_sees_a_reset_and_loses_its_locks(site, boss, topic, reopens):
    where = calls.create(boss, topic)["TopicId"], 0
    put(boss, topic, [b"a", b"b"])
    join(site, topic).close()
    first, second = share.Session(boss, topic), share.Session(boss, topic)
    assert got(first.fetch({where: ()}, 1, FOREVER)) == new(1)
    assert got(second.fetch({where: ()}, 1, FOREVER)) == new(1, 2)
    boss.call("AlterShareGroupOffsets", 0, GroupId=topic,
              Topics=[{"TopicName": topic, "Partitions": [{}]}])
    if reopens:
        first.epoch = 0
    assert until(lambda: got(first.fetch({where: ()}, 1))) == new(1)
    assert errors(second.acknowledge({where: [(1, 1, share.ACCEPT)]})) == {
        where: share.INVALID_RECORD_STATE}
    assert got(second.fetch({}, 1, FOREVER)) == new(1, 2)


@pytest.mark.slow
def test_a_long_job_outlasts_the_idle_timeout(tmp_path, start_broker):
    bootstrap = Site(tmp_path).start(
        start_broker, CONFIG, **{"limits.idle": "1s"}).broker.bootstrap
    with Connection(bootstrap) as raw:
        put(raw, "orders", [b"a"])
    with share.Member(bootstrap, "g", "orders") as member:
        jobs = member.take(1)
        for _ in range(2):
            with Connection(bootstrap) as idle:
                assert idle.socket.recv(1) == b""
        member.acknowledge(jobs)


@pytest.mark.slow
def test_an_idle_queue_wakes_nothing(tmp_path, start_broker):
    broker = Site(tmp_path).start(start_broker, CONFIG).broker

    def sleeps():
        before = switches(broker.pid())
        time.sleep(2)
        return switches(broker.pid()) == before

    with (share.Member(broker.bootstrap, "g", "orders") as member,
          Connection(broker.bootstrap) as raw):
        put(raw, "orders", [b"a"])
        member.acknowledge(member.take(1))
        session_of(member).start_fetch({}, wait=FOREVER)
        until(sleeps)
        member.disconnect()


@pytest.mark.slow
def test_a_full_broker_opens_few_records_of_each_queue(tmp_path, start_broker):
    site = Site(tmp_path).start(start_broker, """
      topics = { t = { partitions = 250 } }
      groups = { g = { queue = { start = "earliest", router = "by-key" } } }""",
                                **{"limits.memory": "256MiB"})
    batch = records.batch([b""] * 10_000, key=b"k")
    with Connection(site.broker.bootstrap) as raw:
        for partition in range(250):
            calls.append(raw, "t", batch, partition=partition)
    with share.Member(site.broker.bootstrap, "g", "t") as member:
        member.take(250, seconds=200)
        assert site.rows("select min(blocked) from queues") == [(99,)]
