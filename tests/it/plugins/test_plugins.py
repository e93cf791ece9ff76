"""The plugins that config.lua gives to topics: what is wrong with them, starts
and restarts, and SIGHUP. What a partitioner does is in test_partitioner.py."""
import os
import re
import signal
import subprocess

import pytest

import clients
import records
from calls import append, create, delete, produce
from commands import refused
from meta_db import select
from plugin_folders import Folder, goes_to
from suite import REAL_PLUGIN_TIME
from wire import Connection

pytestmark = pytest.mark.ours

ATTACHED = ("select topic, plugin, generation, mode, on_error "
            "from plugin_attachments order by topic")


@pytest.fixture
def folder(tmp_path, start_broker):
    return Folder(tmp_path, start_broker)


def test_a_check_names_every_mistake_with_the_line_of_the_plugin(folder):
    folder.plugin("by-country", goes_to(1))
    folder.plugin("broken", "\n\nreturn function(key all) end\n")
    folder.plugin("picky", "return { api = 1, partition = function() end,\n"
                           "init = function() error('no city') end }")
    lines = refused(folder.path, (
        "topics = {\n"
        "a = { partitioner = 'by-contry' },\n"
        "b = { partitioner = 'broken' },\n"
        "c = { partitioner = 'picky' },\n"
        "d = { partitioner = { 'by-country', on_error = 'pass' } },\n"
        "['e-changelog'] = { partitioner = 'by-country' } }\n"))
    for line, (number, topic, said) in zip(lines, (
            (2, "a", r'.*in the folder plugins; did you mean "by-country"\?'),
            (3, "b", r"plugins/broken\.lua:3: "),
            (4, "c", r"plugins/picky\.lua:2: .*no city"),
            (5, r"d\.partitioner\.on_error", 'expected "keep" or '),
            (6, "e-changelog", ".* belongs to Kafka Streams")), strict=True):
        path = topic if "." in topic else f"{topic}.partitioner"
        assert re.match(rf"config\.lua:{number}: topics\.{path}: {said}",
                        line), line


def test_a_topic_keeps_its_plugin_until_the_config_says_false(folder):
    folder.plugin("to-two", goes_to(2))
    folder.config("topics = { users = { partitions = 3,\n"
                  "  partitioner = { 'to-two', on_error = 'reject' } } }")
    folder.start()
    assert folder.home("users") == 2
    written = [("users", "to-two", 1, "live", "reject")]
    assert select(folder.broker, ATTACHED) == written
    folder.config("")
    (folder.path / "plugins/to-two.lua").unlink()
    folder.broker.restart()
    assert folder.home("users") == 2
    assert select(folder.broker, ATTACHED) == written
    folder.config("topics = { users = { partitioner = false } }")
    folder.broker.restart()
    assert folder.home("users") == 0
    assert select(folder.broker, ATTACHED) == [
        ("users", None, None, None, None)]
    assert select(folder.broker, "select name, generation from plugins") == [
        ("to-two", 1)]


def test_a_plugin_is_stored_once_for_all_its_topics(folder):
    folder.plugin("to-one", goes_to(1))
    folder.config("topics = {}\n"
                  "for i = 1, 20 do topics['t' .. i] = { partitions = 3,\n"
                  "  partitioner = 'to-one' } end")
    folder.start()
    assert {folder.home(f"t{i}") for i in range(1, 21)} == {1}
    assert select(folder.broker, "select name, generation from plugins") == [
        ("to-one", 1)]


def test_sighup_brings_new_plugins_and_names_what_needs_a_restart(folder):
    folder.plugin("mine", goes_to(1))
    text = "topics = { users = { partitions = 3, partitioner = 'mine' } }\n"
    folder.config(text)
    folder.start()
    assert folder.home("users") == 1
    assert "restart" not in folder.hang_up("0 partitioners changed")
    folder.plugin("mine", goes_to(2))
    folder.hang_up("1 partitioner changed")
    assert folder.home("users") == 2
    folder.config(text + "limits = { groups = 7 }; topics.more = {}")
    told = folder.hang_up("0 partitioners changed")
    assert re.findall(r"(\S+) has changed: it needs a restart", told) == [
        "limits.groups"]
    folder.config("topics = { users = { partitions = 4,\n"
                  " partitioner = false } }")
    told = folder.hang_up("1 partitioner changed")
    assert "topic users partitions: 3 -> 4" in told
    assert folder.home("users") == 0


def test_sighup_creates_new_topics_with_their_plugins(folder):
    folder.plugin("mine", goes_to(2))
    folder.config("")
    folder.start()
    folder.config("topics = { users = { partitions = 3,\n"
                  " partitioner = 'mine' }, more = { partitions = 2 } }")
    told = folder.hang_up("1 partitioner changed, 2 topics created")
    assert "restart" not in told and " -> " not in told
    assert folder.home("users") == 2
    folder.hang_up("0 partitioners changed, 0 topics created")


def test_a_plugin_is_asked_only_about_records_that_it_is_for(folder):
    folder.plugin("by-length", "return function(key) return #key end\n")
    folder.config("topics = { users = { partitions = 3, partitioner = {\n"
                  "  'by-length', apply_to = 'keyed',\n"
                  "  on_error = 'reject' } } }")
    folder.start()
    assert folder.home("users") == 1
    with Connection(folder.broker.bootstrap) as raw:
        append(raw, "users", records.batch([b"v"]))  # without a key
    assert "failed" not in folder.broker.log()


def test_a_mistake_at_sighup_changes_nothing(folder):
    folder.plugin("mine", goes_to(1))
    text = ("topics = { a = { partitions = 3, partitioner = 'mine' },\n"
            " b = { partitions = 3, partitioner = 'mine' } }\n")
    folder.config(text)
    folder.start(**REAL_PLUGIN_TIME)
    folder.plugin("mine", "return {\n")
    told = folder.hang_up("errors, nothing was changed")
    assert re.search(r"config\.lua:1: topics\.a\.partitioner: "
                     r"plugins/mine\.lua:2: ", told), told
    folder.plugin("mine", "while true do end\n")
    told = folder.hang_up("errors, nothing was changed")
    assert "topics.a.partitioner: plugins/mine.lua:1: " in told, told
    folder.config("topics = {")
    told = folder.hang_up("1 error, nothing was changed")
    assert re.search(r"config\.lua:1: ", told), told
    # It fits the partitions of the config, not those that the topic has.
    folder.plugin("picky", "return { api = 1, partition = function() end,\n"
                  "init = function(o, env)\n"
                  "  if env.partitions == 3 then error('three') end end }")
    folder.plugin("mine", goes_to(2))
    folder.config("topics = { a = { partitions = 3, partitioner = 'mine' },\n"
                  " b = { partitions = 9, partitioner = 'picky' } }\n")
    told = folder.hang_up("1 error, nothing was changed")
    assert re.search(r"config\.lua:2: topics\.b\.partitioner: "
                     r"plugins/picky\.lua:3: .*three", told), told
    assert folder.home("a") == folder.home("b") == 1


def test_a_start_with_a_broken_plugin_runs_the_stored_version(folder):
    folder.plugin("mine", goes_to(1))
    text = "topics = { a = { partitions = 3, partitioner = 'mine' } }\n"
    folder.config(text)
    folder.start()
    folder.plugin("mine", "return {\n")
    folder.broker.restart()
    assert re.search(r"topics\.a\.partitioner: plugins/mine\.lua:2: .*\n"
                     "1 error, the stored version", folder.broker.log())
    assert folder.home("a") == 1
    assert "plugins/mine.lua:2: " in refused(folder.path, text)[0]
    folder.hang_up("1 error, nothing was changed")
    # A topic without a stored version must not run without its plugin.
    folder.broker.kill()
    folder.config(text + "topics.b = { partitioner = 'mine' }")
    done = subprocess.run(
        [clients.PROGRAM, "serve", "--set",
         f"node.data_dir={folder.broker.dir()}"], cwd=folder.path, text=True,
        capture_output=True, timeout=60, check=False)
    assert done.returncode == 1
    assert "2 errors, nothing was started" in done.stderr


def test_an_endless_plugin_is_ended_though_the_config_has_run_its_close(folder):
    """A check loads and closes each plugin before the broker sets up its
    signals, and one of these ends what takes too long."""
    folder.plugin("endless", "return { api = 1, close = function() end,\n"
                  "partition = function() while true do end end }")
    folder.config("topics = { a = { partitions = 3,\n"
                  "  partitioner = { 'endless', on_error = 'keep' } } }")
    folder.start()
    assert folder.home("a") == 0
    assert "endless failed for 1 of 1 records" in folder.broker.log()


def test_a_stored_plugin_that_cannot_be_loaded_does_what_on_error_says(folder):
    folder.plugin("large", "local t = {} for i = 1, 50000 do t[i] = i end\n"
                  "return function(key, all) return t[2] end")
    folder.config("topics = {\n"
                  "a = { partitions = 3, partitioner = 'large' },\n"
                  "b = { partitions = 3, partitioner = { 'large',\n"
                  "  on_error = 'murmur2' } } }")
    folder.start()
    assert folder.home("a") == folder.home("b") == 2
    folder.config("limits = { plugin_memory = '256KiB' }")
    folder.broker.restart()
    assert re.search(r'topic "a": its partitioner large cannot run',
                     folder.broker.log())
    with Connection(folder.broker.bootstrap) as raw:
        assert [produce(raw, topic, records.batch([b"v"]))["ErrorCode"]
                for topic in "ab"] == [6, 0]


def test_a_topic_that_a_client_creates_again_keeps_its_plugin(folder):
    folder.plugin("mine", goes_to(1))
    folder.config("topics = { a = { partitions = 3, partitioner = 'mine' } }")
    folder.start()

    def home_in_a_new_topic():
        with Connection(folder.broker.bootstrap) as raw:
            delete(raw, "a")
            create(raw, "a", 3)
        return folder.home("a")

    assert home_in_a_new_topic() == 1  # the config still declares it
    folder.config("")
    folder.broker.restart()
    assert folder.home("a") == 1
    assert home_in_a_new_topic() == 1


def test_a_stop_while_the_settings_are_read_is_a_clean_one(folder):
    folder.plugin("mine", goes_to(1))
    folder.config("topics = { a = { partitions = 3, partitioner = 'mine' } }")
    folder.start()
    for partition in 2, 0, 1:
        folder.plugin("mine", goes_to(partition))
        for _ in range(3):
            os.kill(int(folder.broker.pid()), signal.SIGHUP)
        folder.broker.run("stop", folder.broker.handle)
        folder.broker.assert_clean()
        folder.broker.restart()
        assert folder.home("a") == partition
