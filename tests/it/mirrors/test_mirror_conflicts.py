"""Topics, configs and answers of a source that do not fit this cluster."""
import pytest

import calls
from mirror_round import ask_round, check, commit, configs, fill, stored
from mirrors import Site, await_same, setting
from proxy import Cut, Proxy
from waiting import until

pytestmark = [pytest.mark.ours, pytest.mark.slow]


@pytest.fixture
def start(tmp_path, start_broker):
    return lambda name, config="": Site(tmp_path / name, start_broker, config)


@pytest.fixture
def old(start):
    site = start("old")
    fill(site, "t")
    commit(site, "g", "t", 4)
    return site


def test_a_second_mirror_names_the_first(old, start):
    old.run("topic", "create", "empty")
    new = start("new", setting(old.bootstrap))
    new.mirrored("t", lag=0)
    new.reload(setting(old.bootstrap) + "mirrors.second = mirrors.old")
    for topic in "t", "empty":
        new.mirrored(topic, 'mirror "old"', mirror="second")
        new.mirrored(topic, mirror="old", state="copying")


def test_a_topic_is_not_adopted_from_its_own_copy(old, start):
    old.run("topic", "create", "empty")
    new = start("new", setting(old.bootstrap))
    new.mirrored("empty", lag=0)
    fill(new, "back")
    old.reload(setting(new.bootstrap))
    old.mirrored("back", lag=0)
    assert "tidemark.mirror" not in configs(old, "empty")
    assert old.rows("sql", "select topic from mirrors") == [{"topic": "back"}]


def test_a_source_may_be_a_copy_or_promoted(old, start):
    middle = start("middle", setting(old.bootstrap))
    new = start("new", setting(middle.bootstrap))
    until(lambda: stored(new, "g", "t")[0] == 4)
    middle.run("mirror", "promote", "old", "--force", "--yes")
    middle.send("t", 1)
    commit(middle, "g", "t", 11)
    until(lambda: stored(new, "g", "t")[0] == 11)


def test_colliding_and_auto_created_topics(old, start):
    fill(old, "a.b")
    new = start("new", "topics = { a_b = {} }")
    with new.connect() as raw:
        raw.call("Metadata", 4, Topics=[{"Name": "t"}],
                 AllowAutoTopicCreation=True)
    until(lambda: configs(new, "t"))
    new.reload(setting(old.bootstrap))
    await_same(old.bootstrap, new.bootstrap, "t")
    assert "`except`" in new.mirrored("a.b", "collides")["problem"]


def test_a_new_worker_ends_a_half_done_adoption(old, start):
    def is_adopting():
        return "adopting" in configs(new, "t").get("tidemark.mirror", "")

    def cut(_):
        if is_adopting():
            raise Cut

    new = start("new", "topics = { t = {} }")
    with Proxy(old.bootstrap, answers={"DescribeConfigs": cut}) as proxy:
        new.reload(setting(proxy.bootstrap))
        until(is_adopting)
        new.reload("")
        new.mirrored("t", "--force")
    with old.connect() as raw:
        calls.delete(raw, "t")
    fill(old, "t")
    new.reload(setting(old.bootstrap))
    await_same(old.bootstrap, new.bootstrap, "t")


def test_a_source_without_the_topics_id_moves_no_offset(old, start):
    def forget_ids(answer):
        proxy.redirect(answer)
        for topic in answer["Topics"]:
            del topic["TopicId"]

    with Proxy(old.bootstrap) as proxy:
        new = start("new", setting(proxy.bootstrap))
        until(lambda: stored(new, "g", "t")[0] == 4)
        proxy.answers["Metadata"] = forget_ids
        check(new, "t")
        commit(old, "g", "t", 9)
        row = check(new, "t")[0]
        assert stored(new, "g", "t")[0] == 4
        assert "no id" in row["problem"]


def test_refused_configs(old, start):
    values = {"segment.bytes": "14", "compression.type": None}

    def spoil(answer):
        for config in answer["Results"][0]["Configs"]:
            config["Value"] = values.get(config["Name"], config["Value"])

    with Proxy(old.bootstrap, answers={"DescribeConfigs": spoil}) as proxy:
        new = start("new", setting(proxy.bootstrap))
        new.mirrored("t", lag=0)
        assert check(new, "t")[0]["problem"] is None
        assert new.broker.log().count("skipped a config") == 2
        # With this cluster's value, a promotion could delete records.
        values = {"retention.ms": "-2"}
        assert "retention.ms" in check(new, "t")[0]["problem"]
        values = {"min.compaction.lag.ms": "9", "max.compaction.lag.ms": "8"}
        assert "is above" in check(new, "t")[0]["problem"]
        values = {}
        new.mirrored("t", state="copying")


def test_an_old_export_does_not_shorten_retention(old, start):
    old.run("topic", "alter", "t", "--config", "retention.ms=1d",
            "--allow-delete")
    config = old.run("export") + setting(old.bootstrap)
    old.run("topic", "alter", "t", "--config", "retention.ms=-1", "--yes")
    new = start("new", config)
    new.mirrored("t", lag=0)
    new.run("mirror", "promote", "old", "--force", "--yes")
    new.broker.restart()
    assert configs(new, "t")["retention.ms"] == "-1"
    plan = new.run("plan", code=2)
    assert "retention.ms" in plan and "unmanaged" not in plan
    new.apply("strict = true topics = { t = {} }")
    assert configs(new, "t")["retention.ms"] == "-1"


def test_a_group_fails_only_the_topics_that_it_may_read(old, start):
    def spoil(answer):
        for group in answer["Groups"]:
            group["ErrorCode"] = code
            for topic in group["Topics"]:
                topic["Partitions"][0]["ErrorCode"] = 14

    fill(old, "unread")
    code = 0
    with Proxy(old.bootstrap, answers={"OffsetFetch": spoil}) as proxy:
        new = start("new", setting(proxy.bootstrap))
        new.mirrored("t", 'group "g"')
        new.mirrored("unread", state="copying")
        for case in (14, "loading"), (30, "allow the mirror's login"):
            code, words = case
            assert words in check(new, "unread")[0]["problem"]


def test_a_check_needs_the_sources_coordinator(old, start):
    def depose(answer):
        proxy.redirect(answer)
        answer["ControllerId"] = -1

    with Proxy(old.bootstrap, answers={"Metadata": depose}) as proxy:
        new = start("new", setting(proxy.bootstrap))
        new.mirrored("t", lag=0)
        assert "no coordinator" in check(new, "t")[0]["problem"]


def fields(item):
    """The name and value of each field of a message, with its struct."""
    for name, value in list(item.items()):
        yield item, name, value
        for inner in value if isinstance(value, list) else []:
            if isinstance(inner, dict):
                yield from fields(inner)


def wrong_values(value):
    if isinstance(value, list):
        return [None, [], value * 2]
    if isinstance(value, str):
        return [None, "", "x" * 40000]
    return [-2, 0, 99] if type(value) is int else [value] * 3


@pytest.mark.parametrize("api", [
    "Metadata", "DescribeConfigs", "ListOffsets", "ListGroups",
    "DescribeGroups", "OffsetFetch"])
def test_no_wrong_field_ends_the_worker(old, start, api):
    names, wrong = set(), None

    def spoil(answer):
        for item, name, value in list(fields(answer)):
            names.add(name)
            if name == wrong:
                item[name] = wrong_values(value)[kind]
        if answer.get("Brokers"):
            proxy.redirect(answer)

    with Proxy(old.bootstrap, answers={api: spoil}) as proxy:
        new = start("new", setting(proxy.bootstrap))
        new.mirrored("t", lag=0)
        ask_round(new)
        for kind in range(3):  # noqa: B007 - the hook reads it
            for wrong in sorted(names):  # noqa: B007 - the hook reads it
                ask_round(new)
        wrong = None
        new.mirrored("t", lag=0)
    assert "signal" not in new.broker.log()
