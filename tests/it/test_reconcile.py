"""A start, SIGHUP and auto-creation carry out edits of the broker's config, and
never undo a later `tidemark apply`."""
import contextlib
import pathlib
import re
import sqlite3
import time

import pytest

import calls
import records
from test_lineups import send
from test_plugins import Folder
from two_configs import APPLIED, OWN, PLUGINS, STORED, apply, write_plugins
from wire import Connection

pytestmark = pytest.mark.ours


class Own(Folder):
    """The folder of a running broker."""

    def __init__(self, path, start_broker):
        super().__init__(path, start_broker)
        write_plugins(path / "plugins")
        self.config(OWN)
        self.start()
        self.data = pathlib.Path(self.broker.dir())

    def apply_elsewhere(self, *config):
        apply(self.path / "elsewhere", self.data, *config)

    def stored(self, query=STORED):
        calls.ask(self.data / "admin.sock", {"verb": "sync"})
        with contextlib.closing(sqlite3.connect(self.data / "meta.db")) as db:
            return db.execute(query).fetchall()

    def delete(self, topic):
        with Connection(self.broker.bootstrap) as raw:
            calls.delete(raw, topic)

    def read_again(self, how):
        """Makes the broker read its files; returns the new lines of its log."""
        if how == "sighup":
            return self.hang_up("topics? created")
        self.broker.run(how, self.broker.handle, *["1"] * (how == "kill"))
        self.broker.restart()
        return self.broker.log()


@pytest.fixture
def own(tmp_path, start_broker):
    return Own(tmp_path, start_broker)


def test_auto_creation_sets_only_the_partitioner_of_its_topic(own):
    own.apply_elsewhere()
    own.delete("b")
    with Connection(own.broker.bootstrap) as raw:
        raw.call("Metadata", 9, Topics=[{"Name": "b"}],
                 AllowAutoTopicCreation=True)
    deadline = time.monotonic() + 30
    while ("b", "first") not in own.stored():
        assert time.monotonic() < deadline
        time.sleep(0.02)
    assert own.home("a") == 2
    assert own.stored() == APPLIED


@pytest.mark.parametrize("how", ["stop", "kill", "sighup"])
def test_unchanged_declarations_do_not_undo_an_apply(own, how):
    own.apply_elsewhere()
    told = own.read_again(how)
    assert own.stored() == APPLIED
    for warning in ("topic a partitioner: last", "js serializers: redact",
                    "group assignors: g: share", 'topic "old" was not created',
                    "`tidemark apply` changes"):
        assert re.search(f"warn.*{warning}", told), told
    assert "refuses records" not in told

    own.config(f"-- All lines move.\n{OWN}"
               "topics.new = { partitioner = 'last' }")
    own.delete("js")
    own.read_again(how)
    assert own.stored() == [*APPLIED, ("new", "last")]
    assert send(own.broker, b'{"email":"a@b"}', "js")["ErrorCode"] == 0
    assert [value for batch in records.on_disk(own.data / "log", "js", 0)
            for _, _, value in batch.records()] == [b'{"email":"***"}']


@pytest.mark.parametrize("how", ["stop", "sighup"])
def test_an_edit_takes_effect_and_removed_plugins_are_logged(own, how):
    own.apply_elsewhere()
    own.config(OWN + """
        topics.a.partitioner = { 'first', on_error = 'reject' }
        topics.js.serializers = { { 'check', on_error = 'drop' } }
        topics.old.partitions = 2
        groups.g = nil""")
    told = own.read_again(how)
    assert own.stored() == [("a", "first"), ("b", "first"), ("js", "check"),
                            ("old", "check"), ("old", "exists")]
    for line in ('removed the serializer redact from topic "js"',
                 'removed the partitioner last from topic "a"',
                 'removed the assignor share from groups "g"'):
        assert line in told


def test_an_edited_plugin_file_does_not_replace_other_plugins(own):
    own.apply_elsewhere()
    own.plugin("check", PLUGINS["check"] + " -- upgraded")
    own.plugin("first", "return function() return 1 end")
    own.read_again("stop")
    assert own.stored() == APPLIED
    assert own.home("b") == 1


def test_an_edit_that_was_applied_counts_as_read(own):
    edited = OWN + "topics.a.partitioner = false topics.js.serializers = false"
    apply(own.path, own.data, edited)
    own.config(OWN)
    own.read_again("sighup")
    assert ("a", "first") in own.stored()
    apply(own.path, own.data, edited)
    own.apply_elsewhere()
    own.read_again("kill")
    assert own.stored() == APPLIED


def test_a_mistake_and_its_correction_are_not_an_edit(own):
    own.apply_elsewhere()
    own.plugin("first", "return { api = 1, partition = function() end,\n"
               "init = function(_, env) assert(env.partitions ~= 3) end }")
    own.config("topics = { a = { partitioner = { 'first', mode = 'shadow' } }}")
    own.hang_up("nothing was changed")
    own.plugin("first", PLUGINS["first"])
    own.plugin("check", "return {")
    own.config(OWN + "topics.b = nil topics.old = nil")
    assert "the stored version" in own.read_again("kill")
    own.plugin("check", PLUGINS["check"])
    own.read_again("sighup")
    assert own.stored() == APPLIED


@pytest.mark.parametrize("damage", ["missing", "torn"])
def test_a_broker_that_forgot_its_last_config_replaces_nothing(own, damage):
    """The data folder of an older version has no such file either."""
    own.apply_elsewhere()
    own.broker.kill()
    for path in own.data.glob(".declared"):
        if damage == "missing":
            path.unlink()
        else:
            path.write_bytes(path.read_bytes()[:-24])
    own.broker.restart()
    own.read_again("sighup")
    assert own.stored() == APPLIED
    assert (".declared" in own.broker.log()) == (damage == "torn")
    own.config(OWN + "topics.a.partitioner = false")
    own.read_again("kill")
    assert own.home("a") == 0


def test_a_topic_stays_deleted_when_the_list_of_deletions_overflows(own):
    own.apply_elsewhere()
    own.broker.run("stop", own.broker.handle)
    with contextlib.closing(sqlite3.connect(own.data / "meta.db")) as db, db:
        db.execute("update deleted_topics set name = 'other'")
        db.executemany(
            "insert into deleted_topics (log_index, name, topic_id, partitions,"
            " deleted_at) values (?, 'other', '', 1, 0)",
            [(1000 + i,) for i in range(999)])
    own.config(OWN + "topics.new = { partitioner = 'last' }")
    own.broker.restart()
    assert own.stored() == [*APPLIED, ("new", "last")]
