"""`tidemark plan`: config.lua beside a cluster that clients change, too."""
import json
import re

import pytest

import records
from applying import all_configs
from calls import append, commit, create
from commands import run
from config_calls import alter
from damaged_configs import damaged
from wire import Connection

pytestmark = pytest.mark.ours

NOTHING, FAILED, PENDING = 0, 1, 2


class Cluster:
    """A broker, and config files that declare its topics."""

    def __init__(self, path, start_broker):
        self.path = path
        self.start_broker = start_broker
        self.broker = None

    def start(self, text):
        self.write(text)
        self.broker = self.start_broker(CONFIG=str(self.path / "config.lua"))
        return Connection(self.broker.bootstrap)

    def write(self, text, name="config.lua"):
        (self.path / name).write_text(text)

    def plan(self, *args, code=PENDING, config="config.lua"):
        """The lines of a plan below its title, without their first blanks."""
        done = run(self.path, "plan", "--config", config, "--data",
                   self.broker.dir(), *args)
        assert (done.returncode, done.stderr) == (code, ""), done
        lines = done.stdout.splitlines()
        if "--json" not in args:
            assert lines.pop(0).startswith("Cluster "), done
        return [re.sub("  +", "  ", line.strip()) for line in lines]


@pytest.fixture
def cluster(tmp_path, start_broker):
    return Cluster(tmp_path, start_broker)


def test_what_the_file_says_in_its_own_way_is_no_difference(cluster):
    orders = ("orders = { partitions = 3, config = {\n"
              "  ['retention.ms'] = '7d', ['segment.bytes'] = '64MiB',\n"
              "  ['cleanup.policy'] = { 'compact', 'delete' } } }")
    views = "views = { config = { ['flush.ms'] = 1000 } }"
    store = "tier = { folder = '.' }\n"
    with cluster.start(
            f"topics = {{ {orders}, {views}, {all_configs()} }}\n{store}"):
        assert cluster.plan(code=NOTHING) == ["Nothing to do."]
        cluster.write(f"topics = {{ {all_configs()}, {views} }}\n"
                      f"topics.{orders}\n{store}")
        assert cluster.plan(code=NOTHING) == ["Nothing to do."]
        cluster.broker.restart()
        assert cluster.plan(code=NOTHING) == ["Nothing to do."]


def test_a_topic_that_leaves_the_file_stays_in_the_cluster(cluster):
    """Nor do two files fight: each leaves the topics of the other alone."""
    with cluster.start("topics = { mine = {}, yours = {} }\n") as raw:
        commit(raw, "g", "mine", 0)  # there is an internal topic in Kafka
        cluster.write("topics = { mine = {} }\n")
        cluster.write("topics = { yours = {} }\n", "other.lua")
        for config, left in (("config.lua", "yours"), ("other.lua", "mine")):
            assert cluster.plan("--allow-delete", "--force", code=NOTHING,
                                config=config) == [
                f"? topic {left}  not in the file, unmanaged",
                "Nothing to do: 1 unmanaged."]


def test_a_clients_change_is_drift_and_names_the_client(cluster):
    text = "topics = { orders = { config = { ['retention.ms'] = '7d' } } }\n"
    with cluster.start(text):
        # A client may call itself anything.
        with Connection(cluster.broker.bootstrap,
                        client_id="\x1b[2J\nnot drift") as raw:
            alter(raw, "orders", "retention.ms", "1000")
            alter(raw, "orders", "max.message.bytes", "2000000")
        drift, left, total = cluster.plan()
        assert re.fullmatch(
            r"~ topic orders  retention.ms 1000 \(1s\) -> 604800000 \(7d\) "
            r"\(drift: set by User:ANONYMOUS, client \\x1b\[2J\\x0anot "
            r"drift, 127\.0\.0\.1:\d+ at "
            r"20\d\d-\d\d-\d\dT\d\d:\d\d:\d\dZ\)", drift), drift
        assert left == ("? topic orders  max.message.bytes 2000000 (2MB): not "
                        'in the file, unmanaged; to remove it, write "default"'
                        " (strict = true removes it with its line)")
        assert total == "Plan: 1 to change, 1 unmanaged."
        row = json.loads(cluster.plan("--json")[0])
        assert row["configs"][0]["set"]["drift"] is True
        assert (row["file"], row["line"]) == ("config.lua", 1)
        # Somebody edits the file as well: the client was still there.
        cluster.write(text.replace("7d", "1s"))
        assert cluster.plan(code=NOTHING)[-1] == "Nothing to do: 1 unmanaged."


def test_partitions_are_added_with_a_warning_and_never_removed(cluster):
    with cluster.start("topics = { a = { partitions = 2 } }\n") as raw:
        keys = [b"k%d" % i for i in range(100)]
        append(raw, "a", records.batch([b"v"] * 100, key=keys))
        append(raw, "a", records.batch([b"without a key"]), partition=1)
        create(raw, "b", 3)
        cluster.write("topics = { a = { partitions = 4 },\n"
                      "  b = { partitions = 2 } }\n")
        grows, moves, refused, total = cluster.plan(code=FAILED)
        assert grows == "~ topic a partitions  2 -> 4"
        assert moves == (
            "^ topic a partitions  warning: 47 % of the last 100 "
            "records with a key would go to another partition; to keep each "
            "key's order, add no partitions yet: "
            "first apply the partitioner that moves no key "
            "(murmur2 for Java's clients, crc32 for librdkafka), then "
            "this change with keep_order = true")
        assert refused.startswith("! topic b partitions  3 -> 2: Kafka cannot "
                                  "remove partitions: declare 3, and use ")
        assert total == "Plan: 1 to change, 1 refused."


def test_a_topic_is_deleted_only_with_flags(cluster):
    with cluster.start("topics = { old = { partitions = 2 } }\n") as raw:
        append(raw, "old", records.batch([b"v"]))
        cluster.write("topics = { old = { state = 'absent' } }\n")
        assert re.fullmatch(
            r'- topic old  state = "absent"; \d+ bytes  '
            r"\[needs --allow-delete\]", cluster.plan()[0])
        assert cluster.plan("--allow-delete")[1:] == [
            "^ topic old  warning: this would delete 1 record",
            "Plan: 1 to delete."]
        commit(raw, "billing", "old", 1)
        line, _, total = cluster.plan("--allow-delete")
        assert ", 1 consumer group, last read at 20" in line
        assert (line[-17:], total) == ("  [needs --force]", "Plan: 1 blocked.")
        assert cluster.plan("--allow-delete", "--force")[-1] == (
            "Plan: 1 to delete.")


def test_a_restart_does_not_make_a_topic_look_unread(cluster):
    with cluster.start("topics = { old = {}, empty = {} }\n") as raw:
        append(raw, "old", records.batch([b"v"]))
    cluster.broker.restart()
    cluster.write("topics = { old = { state = 'absent' },\n"
                  "  empty = { state = 'absent' } }\n")
    _, old, _, total = cluster.plan("--allow-delete")
    assert old.endswith("read before a broker stopped  [needs --force]")
    assert total == "Plan: 1 to delete, 1 blocked."


def test_a_plan_needs_a_config_and_a_broker(tmp_path):
    done = run(tmp_path, "plan")
    assert (done.returncode, done.stdout) == (1, "")
    assert done.stderr == ("tidemark: there is no config.lua in this folder: "
                           "write one, or name it with --config FILE\n")
    (tmp_path / "config.lua").write_text("topics = {}\n")
    done = run(tmp_path, "plan")
    assert (done.returncode, done.stdout) == (1, "")
    assert done.stderr == (
        'tidemark: no broker runs with the data folder "./data": start it or '
        "wait until it has started, or name another folder with --data, or a "
        "running broker with --server HOST:PORT or --profile NAME\n")
    assert [p.name for p in tmp_path.iterdir()] == ["config.lua"]


def test_a_wrong_command_line_does_not_look_like_pending_changes(tmp_path):
    for wrong in "--typo", "--config", "config.lua":
        done = run(tmp_path, "plan", wrong)
        assert (done.returncode, done.stdout) == (FAILED, "")
        assert "tidemark plan --help" in done.stderr


def test_200_configs_with_a_mistake_are_refused_with_line_and_remedy(tmp_path):
    """By `plan`, before it asks a broker; `config check` says the same."""
    for n, wrong in enumerate(damaged(200)):
        (tmp_path / "config.lua").write_text(wrong.text)
        done = run(tmp_path, *(("config", "check") if n % 10 == 0 else
                               ("plan",)))
        told, count = done.stderr.splitlines()
        assert (done.returncode, done.stdout) == (1, ""), wrong.text
        assert told.startswith(f"config.lua:{wrong.line}: "), (told, wrong)
        assert re.search(wrong.name, told), (told, wrong)
        assert re.search(wrong.remedy, told), (told, wrong)
        assert count.startswith("1 error, "), wrong
    assert [p.name for p in tmp_path.iterdir()] == ["config.lua"]
