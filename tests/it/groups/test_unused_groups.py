"""`group delete --unused`: which groups go, and which stay."""
import json

import pytest

import share
from calls import append, ask, commit, committed, create, verb
from commands import Groups, command
from group_calls import enter, leave, settle
from records import batch
from secure import BOSS, running
from sql_command import tuples
from txn import Producer
from unused_groups import add_member, add_unused
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

ALL = ("delete", "--unused", "1ms")


@pytest.fixture
def site(start_broker):
    """A broker with the topic t, its connection, and its group verbs."""
    broker = start_broker(**{"coordinator.initial_rebalance_delay": "0"})
    with Connection(broker.bootstrap) as raw:
        create(raw, "t")
        append(raw, "t", batch([b"x"] * 3))
        yield broker, raw, Groups(broker.dir())


def judged(text):
    """Why each listed group is kept; None: it is not."""
    return {row["group"]: row["kept"]
            for row in map(json.loads, text.splitlines())}


def names(broker):
    return {name for (name,) in tuples(broker, "select group_id from groups")}


def test_unused_groups_are_shown_deleted_and_brought_back(site):
    broker, raw, groups = site
    add_member(raw, "live", "t")
    leave(raw, "no-offsets", settle(raw, "no-offsets"))
    add_unused(broker.dir(), 2100, "t")
    assert commit(raw, "last", "t", 2) == 0
    assert groups.run("delete", "--unused", "1h") == (
        "no group has been unused for 1h\n")
    lines = groups.run(*ALL, "--dry-run").splitlines()
    assert lines[1].split()[::2] == ["last", "1"] and len(lines) == 2104
    assert lines[-1].startswith("2,102 groups with 2,101 offsets had no member")
    assert "--yes" in groups.run(*ALL, code=2)
    command("group", *ALL, "--data", broker.dir(), answer="n", code=1)
    assert len(names(broker)) == 2103

    text = groups.run(*ALL, "--yes")
    assert "and 2,082 older groups" in text and "deleted 2,102 groups" in text
    assert names(broker) == {"live"}
    groups.run("undo", "last", "--yes")
    assert committed(raw, "last") == {("t", 0): 2}
    [row] = map(json.loads, groups.run(*ALL, "--yes", "--json").splitlines())
    assert row == {"group": "last", "last_used_at": row["last_used_at"],
                   "offsets": 1, "kept": None, "deleted": True}


def test_a_group_that_is_used_after_the_preview_stays(site):
    broker, raw, groups = site
    for group in "same-offset", "joins", "came-and-went", "gone", "unused":
        assert commit(raw, group, "t", 1) == 0
    until(lambda: len(judged(groups.run(*ALL, "--dry-run", "--json"))) == 5)
    with groups.asking(*ALL, "--json") as agree:
        assert commit(raw, "same-offset", "t", 1) == 0
        add_member(raw, "joins", "t")
        leave(raw, "came-and-went", settle(raw, "came-and-went"))
        groups.run("delete", "gone", "--yes")
        code, said = agree()
    assert code == 0 and "deleted 1 group;" in said
    assert said.count("was used after the preview") == 3
    assert '"gone": it was deleted after' in said
    assert names(broker) == {"same-offset", "joins", "came-and-went"}


def test_a_member_counts_before_its_rebalance_is_stored(site):
    _, raw, groups = site
    assert commit(raw, "g", "t", 1) == 0
    enter(raw, "g", SessionTimeoutMs=600000)
    assert groups.run(*ALL, "--yes", "--json") == ""


def test_groups_that_something_needs_are_kept(site):
    broker, raw, groups = site
    needed = {"tidemark.pipeline.p": "pipeline", "tidemark.mirror.m": "mirror",
              "pending": "transaction"}
    for group in needed:
        assert commit(raw, group, "t", 1) == 0
    with Producer(broker.bootstrap, "id") as producer:
        producer.init()
        producer.send_offsets("pending", {("t", 0): 2})
        assert judged(groups.run(*ALL, "--yes", "--json")) == needed
        assert "it belongs to a pipeline" in groups.run(*ALL)
        producer.commit()
    assert names(broker) == set(needed)


def test_a_queue_goes_only_without_unfinished_jobs(site):
    broker, raw, groups = site
    create(raw, "more")
    append(raw, "more", batch([b"x"] * 3))
    for group in "open", "waiting", "finished", "late":
        topic = "more" if group == "late" else "t"
        assert commit(raw, group, topic, 3 if group == "waiting" else 0) == 0
        with share.Member(broker.bootstrap, group, topic) as member:
            if group == "waiting":
                member.fetch()
            else:
                member.acknowledge(member.take(3)[group == "open":])
    groups.run("reset", "waiting", "--to", "0", "--yes")
    rows = ask(f"{broker.dir()}/admin.sock",
               {"verb": "group.unused", "unused_ms": 1})
    assert [row["group"] for row in rows if "kept" in row] == ["open"]
    assert judged(groups.run(*ALL, "--dry-run", "--json")) == {
        "open": "queue", "waiting": "queue", "finished": None, "late": None}
    with groups.asking(*ALL, "--json") as agree:
        append(raw, "more", batch([b"x"]))
        assert agree()[0] == 0
    assert names(broker) == {"open", "waiting", "late"}


@pytest.mark.parametrize("args,words", [
    ([], "GROUP is missing"), (["g", "--unused", "1d"], "leave out GROUP"),
    (["--unused", "1d", "--topic", "t"], "leave out GROUP"),
    (["--unused", "30"], "such as 30d"), (["--unused", "0"], "above 0"),
    (["--unused", "6M"], "minutes")])
def test_misuse_is_refused(tmp_path, args, words):
    assert words in Groups(tmp_path).run("delete", *args, "--yes", code=2)


def test_the_verb_refuses_a_wrong_request(site):
    broker, raw, _ = site
    create(raw, "wide", 21)
    add_unused(broker.dir(), 1000, ["wide"], 21)
    every = [{"group": f"unused-{number:05}"} for number in range(1001)]
    for groups, words in ((every[:1000], "in parts"), (every, "1 to 1000"),
                          (every[:1] * 2, "only once"), ([{}], "group"),
                          ([], "1 to 1000")):
        [row] = ask(f"{broker.dir()}/admin.sock", {
            "verb": "group.delete_unused", "before": 2 ** 60, "groups": groups})
        assert words in row["error"]
    assert "deleted 1,000 groups" in Groups(broker.dir()).run(*ALL, "--yes")


def test_a_user_deletes_only_the_groups_that_it_may():
    with running() as secure:
        secure.add_user("ann")
        secure.run("acl", "allow", "User:ann", "delete", "--group", "mine*")
        secure.run("acl", "allow", "User:ann", "describe", "--group", "seen")
        with secure.connect(BOSS) as boss:
            create(boss, "t")
            for group in "mine", "seen", "hidden":
                assert commit(boss, group, "t", 0) == 0
        with secure.connect("ann") as ann:
            assert "error" in verb(ann, "group.delete_unused", before=2 ** 60,
                                   groups=[{"group": "seen"}])[-1]
        done = secure.remote("ann").run("group", *ALL, "--yes", "--json")
        assert judged(done[1]) == {"mine": None, "seen": "rights"}
        assert names(secure.broker) == {"seen", "hidden"}
