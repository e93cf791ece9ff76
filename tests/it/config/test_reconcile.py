"""A start, SIGHUP and auto-creation carry out edits of the broker's config, and
never undo a later `tidemark apply`."""
import contextlib
import pathlib
import re
import sqlite3
import subprocess
import time

import pytest

import calls
import records
from plugin_folders import Folder, send
from two_configs import APPLIED, OWN, PLUGINS, STORED, apply, write_plugins
from wire import Connection

pytestmark = pytest.mark.ours

MASK = "{ 'redact', mask = { 'email' } }"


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


def test_auto_creation_sets_only_the_plugins_of_its_topic(own):
    own.apply_elsewhere()
    own.delete("b")
    deadline = time.monotonic() + 60
    while ("b", "check") not in own.stored():
        assert time.monotonic() < deadline
        with Connection(own.broker.bootstrap) as raw:
            raw.call("Metadata", 9, Topics=[{"Name": "b"}],
                     AllowAutoTopicCreation=True)
        time.sleep(0.02)
    assert own.home("a") == 2
    assert own.stored() == sorted([*APPLIED, ("b", "check")])


def test_the_first_record_of_an_auto_created_topic_is_partitioned(own):
    own.config(OWN + "topics.c = { partitions = 3, partitioner = 'last' }")
    own.read_again("stop")
    for n in range(6):
        if n % 2:
            own.delete("c")  # which keeps the partitioner
        else:
            own.apply_elsewhere("topics = { c = { state = 'absent' } }")
        with Connection(own.broker.bootstrap) as raw:
            raw.call("Metadata", 9, Topics=[{"Name": "c"}],
                     AllowAutoTopicCreation=True)
            calls.append(raw, "c", records.batch([b"first"]))
            assert calls.offsets(calls.fetch(raw, "c", partition=2)) == [0]


@pytest.mark.parametrize("how", ["stop", "kill", "sighup"])
def test_unchanged_declarations_do_not_undo_an_apply(own, how):
    own.apply_elsewhere()
    told = own.read_again(how)
    assert own.stored() == APPLIED
    for warning in ("topic a partitioner: last", "js serializers: .*redact",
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
    assert stored_values(own, "js") == [b'{"email":"***"}']


@pytest.mark.parametrize("how", ["stop", "sighup"])
def test_an_edit_takes_effect_and_removed_plugins_are_logged(own, how):
    own.apply_elsewhere()
    own.config(OWN + """
        topics.a.partitioner = { 'first', on_error = 'reject' }
        topics.js.serializers = { { 'check', on_error = 'drop' }, MASK }
        topics.old.partitions = 2
        groups.g = nil""".replace("MASK", MASK))
    told = own.read_again(how)
    assert own.stored() == [("a", "first"), ("b", "first"), ("js", "check"),
                            ("js", "redact"), ("old", "check"),
                            ("old", "exists")]
    for line in ('removed the partitioner last from topic "a"',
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


def stored_values(own, topic):
    return [value for batch in records.on_disk(own.data / "log", topic, 0)
            for _, _, value in batch.records()]


@pytest.mark.parametrize("how", [None, "stop"])
def test_a_deleted_topic_is_auto_created_only_with_its_mask(own, how):
    own.config(OWN + f"topics.old.serializers = {{ {MASK} }}")
    own.read_again("sighup")
    own.apply_elsewhere()
    if how:
        own.read_again(how)
    subprocess.run(["kcat", "-b", own.broker.bootstrap, "-P", "-t", "old"],
                   input=b'{"email":"a@b"}\n', check=True, timeout=100)
    assert stored_values(own, "old") == [b'{"email":"***"}']
    assert own.stored() == [*APPLIED, ("old", "exists"), ("old", "redact")]


def test_create_topics_answers_when_the_declared_plugins_run(own: Own) -> None:
    own.config(OWN + f"topics.old.serializers = {{ {MASK} }}\n"
               "topics.c = { partitions = 3, partitioner = 'last' }")
    own.read_again("sighup")
    own.apply_elsewhere()
    own.delete("c")
    with Connection(own.broker.bootstrap) as raw:
        calls.create(raw, "old")
        calls.append(raw, "old", records.batch([b'{"email":"a@b"}']))
        calls.create(raw, "c", 5)
        calls.append(raw, "c", records.batch([b"first"]))
        assert calls.offsets(calls.fetch(raw, "c", partition=4)) == [0]
    assert stored_values(own, "old") == [b'{"email":"***"}']


def test_the_last_deletion_decides_whether_a_topic_returns(own):
    own.apply_elsewhere()
    own.apply_elsewhere("topics = { old = {} }")
    own.delete("old")
    own.read_again("stop")
    assert ("old", "exists") in own.stored()


def test_a_topic_returns_when_the_file_no_longer_calls_it_absent(own):
    apply(own.path, own.data)
    own.config(OWN)
    own.read_again("sighup")
    assert ("old", "exists") in own.stored()


def test_a_declaration_that_was_missing_for_a_while_is_not_an_edit(own):
    own.apply_elsewhere()
    for config, how in ("topics = {}", "sighup"), (OWN, "stop"):
        own.config(config)
        own.read_again(how)
    assert own.stored() == APPLIED


def test_an_edited_plugin_file_keeps_the_applied_code_of_others(own):
    config = OWN + "topics.js.serializers = { 'check', 'hide' }"
    own.plugin("hide", PLUGINS["check"])
    own.config(config)
    own.read_again("sighup")
    write_plugins(own.path / "elsewhere/plugins")
    (own.path / "elsewhere/plugins/hide.lua").write_text(
        PLUGINS["check"].replace("()", "() return 'hidden'"))
    own.apply_elsewhere(config)
    own.plugin("check", PLUGINS["check"] + " -- upgraded")
    own.read_again("sighup")
    assert send(own.broker, b"secret", "js")["ErrorCode"] == 0
    assert stored_values(own, "js") == [b"hidden"]


def test_a_mask_that_is_added_with_the_upgrade_is_attached(own):
    own.broker.kill()
    (own.data / ".declared").unlink()
    own.config(OWN + f"topics.js.serializers = {{ 'check', {MASK} }}")
    own.broker.restart()
    assert ("js", "redact") in own.stored()
    own.apply_elsewhere("topics = { js = { serializers = 'check' } }")
    own.read_again("stop")
    assert ("js", "redact") not in own.stored()


def test_an_edit_that_weakens_a_mask_is_left_out(own):
    own.apply_elsewhere()
    other = MASK.replace("email", "phone")
    own.config(OWN + f"topics.js.serializers = {{ 'check', {other} }}")
    assert re.search('no longer hides "email".*--allow-reveal',
                     own.read_again("sighup"))
    wider = MASK.replace("'email'", "'email', 'phone'")
    own.config(OWN + f"topics.js.serializers = {{ 'check', {wider} }}")
    assert re.search('warn.*options of the serializer redact of topic "js"',
                     own.read_again("sighup"))


def test_a_declared_dead_letter_topic_is_created_as_declared(own):
    """More topics sort between the two than are created at one time."""
    own.config(OWN + """
        topics.t = { serializers = { { 'check', on_error = 'dead_letter' } } }
        for i = 1, 600 do topics['t-' .. i] = {} end
        topics['t.dlq'] = { config = { ['retention.ms'] = 12345678 } }""")
    own.read_again("stop")
    assert own.stored("select value from topic_configs where topic = 't.dlq' "
                      "and name = 'retention.ms'") == [("12345678",)]
