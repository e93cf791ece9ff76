"""A mirror's round: group offsets, lag, and the check before a promotion."""
import os
import shutil
import signal

import pytest
import share
from launcher import Broker

import calls
from mirror_round import check, commit, fill, stored
from mirrors import Site, await_same, setting, starter
from pipelines import SUM
from proxy import Proxy
from txn import Producer
from waiting import until

pytestmark = pytest.mark.ours

PIPELINE = """topics = { src = {}, out = {} }
    pipelines = { p = { from = "src", to = "out", processor = "sum" } }"""


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    with starter(Broker) as start:
        old = Site(tmp_path_factory.mktemp("old"), start)
        yield old, Site(tmp_path_factory.mktemp("new"), start, setting(
            old.bootstrap, more='groups = { "g*" }'))


@pytest.fixture
def old(tmp_path, start_broker):
    site = Site(tmp_path / "old", start_broker)
    fill(site, "t")
    return site


@pytest.fixture
def follow(tmp_path, start_broker):
    return lambda source, topics='"*"': Site(
        tmp_path / "new", start_broker, setting(source.bootstrap, topics))


@pytest.fixture
def both(pair, topic):
    """Both brokers, with ten records in the topic."""
    fill(pair[0], topic)
    check(pair[1], topic)
    await_same(pair[0].bootstrap, pair[1].bootstrap, topic)
    return pair


def join(site, group, topic):
    with site.connect() as raw:
        assert raw.call(
            "ConsumerGroupHeartbeat", 1, GroupId=group, MemberId="m",
            MemberEpoch=0, RebalanceTimeoutMs=60000, TopicPartitions=[],
            SubscribedTopicNames=[topic])["ErrorCode"] == 0


def test_offsets_follow_the_source_up_to_our_end(both, topic):
    old, new = both
    commit(old, "unchosen", topic, 1)
    for offset, note in (7, "a"), (7, "b"), (2, ""), (99, ""):
        commit(old, "g", topic, offset, note=note)
        row, groups = check(new, topic)
        assert stored(new, "g", topic) == (min(offset, 10), -1, note)
        assert (row["lag"], row["ends"], row["problem"]) == (0, 10, None)
        assert list(groups) == ["g"] and groups["g"]["is_copied"]
    query = f"select * from offsets where topic = '{topic}'"
    before = new.rows("sql", query)
    assert check(new, topic)[1] == groups
    assert new.rows("sql", query) == before
    assert not new.rows("sql", query.replace("offsets", "offsets_history", 1))
    assert "began at the end" not in new.run("doctor")


def test_a_group_keeps_its_own_offsets_over_a_restart(both, topic):
    old, new = both
    wanted = {"g.commit": 3, "g.epoch": 3, "g.reset": 1, "g.member": 8}
    for group in wanted:
        commit(old, group, topic, 3)
    check(new, topic)
    commit(new, "g.commit", topic, 3)
    commit(new, "g.epoch", topic, 3, epoch=-2)
    new.run("group", "reset", "g.reset", "--to", "1", "--yes")
    new.broker.restart()
    join(new, "g.member", topic)
    for group in wanted:
        commit(old, group, topic, 8)
    groups = check(new, topic)[1]
    for group, offset in wanted.items():
        assert stored(new, group, topic)[0] == offset
        assert groups[group]["kept_own"] == (offset != 8)


def test_a_trial_that_stops_the_copying_of_offsets_is_reported(both, topic):
    old, new = both

    def warned() -> set[str]:
        return {warning["subject"]
                for warning in check(new, topic)[0].get("warnings", [])}

    for group, here in ("g.moved", 6), ("g.tried", 4), ("g.busy", 9):
        commit(old, group, topic, 3)
        commit(new, group, topic, here)
    assert not warned()
    commit(old, "g.tried", topic, 5)
    join(old, "g.busy", topic)
    assert warned() == {"g.tried", "g.busy"}
    remedy = "`tidemark group delete g.tried` here"
    until(lambda: remedy in new.run("mirror", "status"))
    until(lambda: any(remedy in row["remedy"] for row in calls.ask(
        f"{new.data}/admin.sock", {"verb": "live.problems"})
        if "remedy" in row))
    assert remedy in new.run("doctor", code=1)
    for group in "g.tried", "g.busy":
        new.run("group", "delete", group, "--yes")
    assert not warned()
    assert stored(new, "g.tried", topic)[0] == 5


def test_a_copy_does_not_reset_a_share_group(both, topic):
    old, new = both
    commit(old, "g.share", topic, 3)
    check(new, topic)
    with share.Member(new.bootstrap, "g.share", topic):
        commit(old, "g.share", topic, 8)
        check(new, topic)
    assert stored(new, "g.share", topic)[0] == 3


def test_a_copy_does_not_supersede_an_open_transaction(both, topic):
    old, new = both
    with Producer(new.bootstrap, topic).init() as producer:
        producer.send_offsets("g.txn", {(topic, 0): 2})
        commit(old, "g.txn", topic, 5)
        check(new, topic)
        assert stored(new, "g.txn", topic)[0] == 5
        producer.commit()
    until(lambda: check(new, topic)[1]["g.txn"]["kept_own"])
    assert stored(new, "g.txn", topic)[0] == 2


def test_a_check_finds_members_and_transactions(both, topic):
    old, new = both
    join(old, "g.live", topic)
    until(lambda: check(new, topic)[1].get("g.live", {}).get("member"))
    commit(old, "g.open", topic, 1)
    with Producer(old.bootstrap, topic).init() as producer:
        producer.send(topic, b"x")
        producer.send_offsets("g.open", {(topic, 0): 2})
        row, groups = check(new, topic)
        assert row["open_transaction"] == 0
        assert groups["g.open"]["is_pending"]
        assert groups["g.open"]["member"] is None
        producer.commit()
    until(lambda: check(new, topic)[0]["open_transaction"] is None)
    assert stored(new, "g.open", topic)[0] == 2


def test_only_the_sources_writes_are_a_problem_after_a_promotion(both, topic):
    old, new = both
    new.run("mirror", "promote", "old", topic, "--force", "--yes")
    new.send(topic, 1, 2, 3)
    commit(old, "g.late", topic, 5)
    assert check(new, topic)[0]["problem"] is None
    assert stored(new, "g.late", topic)[0] == -1
    old.send(topic, 1)
    assert "got writes" in check(new, topic)[0]["problem"]


@pytest.mark.slow
def test_a_thousand_groups_need_one_request_to_the_source(old, follow):
    for i in range(1000):
        commit(old, f"g{i}", "t", 4)
    asked = []
    with Proxy(old.bootstrap, {"OffsetFetch": asked.append}) as proxy:
        new = follow(proxy)
        until(lambda: len(new.rows(
            "sql", "select 1 from offsets where offset = 4")) == 1000)
    assert {len(request["Groups"]) for request in asked} == {1000}


@pytest.mark.slow
def test_a_source_may_have_the_versions_of_kafka_2_0(old, follow):
    def lower(answer):
        most = {1: 8, 2: 3, 3: 6, 9: 4, 15: 2, 16: 2, 32: 2}
        answer["ApiKeys"] = [a for a in answer["ApiKeys"] if a["ApiKey"] < 43]
        for api in answer["ApiKeys"]:
            api["MaxVersion"] = most.get(api["ApiKey"], api["MaxVersion"])

    commit(old, "g", "t", 4, note="a")
    with Proxy(old.bootstrap, answers={"ApiVersions": lower}) as proxy:
        new = follow(proxy)
        until(lambda: stored(new, "g", "t") == (4, -1, "a"))
        row, groups = check(new, "t")
    assert row["problem"] is None and groups["g"]["is_copied"]


@pytest.mark.slow
def test_wrong_answers_and_silence_are_problems(old, follow):
    fields = {}

    def spoil(answer):
        answer["Topics"][0]["Partitions"][0].update(fields)

    with Proxy(old.bootstrap, answers={"ListOffsets": spoil}) as proxy:
        new = follow(proxy)
        new.mirrored("t", lag=0)
        for change, words in (({"Offset": 5}, "ends at 5 at the source"),
                              ({"Offset": -7}, "does not report"),
                              ({"PartitionIndex": -3}, "does not report"),
                              ({"ErrorCode": 6}, "does not report")):
            fields = change
            row = check(new, "t")[0]
            assert row["lag"] is None and words in row["problem"]
        fields = {}
        new.mirrored("t", lag=0)
        os.kill(int(old.broker.pid()), signal.SIGSTOP)
        try:
            new.mirrored("t", state="waiting", lag=None)
        finally:
            os.kill(int(old.broker.pid()), signal.SIGCONT)
        new.mirrored("t", lag=0)


def move_pipeline(old, follow, topics):
    old.apply(PIPELINE, sum=SUM)
    old.send_ones(20)
    old.check_sums(20)
    old.apply(PIPELINE.replace("from", "paused = true, from"))
    new = follow(old, topics)
    until(lambda: stored(new, "tidemark.pipeline.p", "src")[0] == 20)
    new.run("mirror", "promote", "old", "--yes")
    if "*" in topics:
        new.run("topic", "alter", "p.state", "--config",
                "tidemark.flush=commit")
    return new


@pytest.mark.slow
@pytest.mark.parametrize("topics", ['"*"', '"src"'])
def test_a_pipeline_continues_only_behind_copied_output(old, follow, topics):
    new = move_pipeline(old, follow, topics)
    new.apply(PIPELINE, sum=SUM)
    new.send_ones(20)
    new.check_sums(40)


@pytest.mark.slow
@pytest.mark.parametrize("topics", ['"src", "out"', '"src", "p.*"'])
def test_a_pipeline_needs_both_state_and_output(old, follow, topics):
    new = move_pipeline(old, follow, topics)
    (new.path / "plugins/sum.lua").write_text(SUM)
    (new.path / "config.lua").write_text(PIPELINE)
    assert "only a part" in new.run("apply", "--yes", code=1)
    new.run("group", "reset", "tidemark.pipeline.p", "--to", "first", "--yes")
    new.apply(PIPELINE)


@pytest.mark.slow
def test_offsets_of_a_view_follow_into_the_same_view(old, follow):
    view = 'views = { v = { from = "%s" } }'
    fill(old, "other")
    old.apply(view % "t")
    commit(old, "g", "t", 2)
    commit(old, "g", "v", 4)
    commit(old, "moved", "v", 4)
    new = follow(old)
    new.mirrored("t", 'view "v"')
    new.apply(view % "other")
    assert 'view "v"' in check(new, "t")[0]["problem"]
    assert stored(new, "g", "v")[0] == -1
    new.apply('views = { v = { state = "absent" } }')
    new.apply(view % "t")
    until(lambda: stored(new, "moved", "v") == (4, -1, ""))
    commit(new, "moved", "v", 5)
    for group in "g", "moved":
        commit(old, group, "v", 7)
    new.run("mirror", "promote", "old", "--yes")
    assert [stored(new, group, topic)[0] for group, topic in (
        ("g", "t"), ("g", "v"), ("moved", "v"))] == [2, 7, 5]


@pytest.mark.slow
def test_copied_offsets_follow_after_a_restore(old, follow):
    commit(old, "g", "t", 4)
    new = follow(old)
    until(lambda: stored(new, "g", "t")[0] == 4)
    new.run("backup", "saved")
    new.broker.stop()
    shutil.rmtree(new.data)
    new.run("restore", "saved")
    commit(old, "g", "t", 6)
    new.broker.restart()
    until(lambda: stored(new, "g", "t")[0] == 6)


def test_a_named_view_waits_until_its_topic_is_chosen(
        old, tmp_path, start_broker):
    def listed():
        return [row["topic"]
                for row in new.rows("sql", "select topic from mirrors")]

    old.apply('views = { v = { from = "t" }, w = { from = "t" } }')
    new = Site(tmp_path / "new", start_broker,
               setting(old.bootstrap, '"v", "w*"'))
    new.mirrored("v", "add its topic to `topics`", state="waiting")
    assert listed() == ["v"]
    new.reload(setting(old.bootstrap, '"v", "t"'))
    new.mirrored("t", state="copying")
    until(lambda: listed() == ["t"])
