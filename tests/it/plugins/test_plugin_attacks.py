"""Whatever the script of a topic does, the broker serves. The attacks are
those of tests/unit/plugin/host/attacks.txt, each attached to a topic
of its own."""
import itertools
import json
import subprocess

import pytest

import records
from calls import append, fetch, offsets, to_produce
from clients import PROGRAM, ROOT
from launcher import Process
from plugin_folders import Folder
from suite import REAL_PLUGIN_TIME
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

PARTITIONS = 4
SCRIPT = """return function(key, all, available, record, ctx)
if key ~= "k1" then return 3 end
do
%s
end end
"""
KEYS = [b"k0", b"k1", b"k2"]
HOME = 3  # of the others
# Where the attacked record goes: murmur2("k1") is 1, its client chose 0.
ON_ERROR = {"keep": 0, "murmur2": 1, "reject": None}
POLICY_VIOLATION = 44
# Milliseconds of processor time: of a loop's turn, of a plugin for a batch.
TURN_MS = BATCH_MS = 50
# A plugin may take 4 MiB for a topic on each thread; most attacks take less.
MEMORY_MIB = 128


def attacks(mark):
    """(texts of which the host says one, what the script does) of those with
    the mark."""
    text = (ROOT / "tests/unit/plugin/host/attacks.txt").read_text()
    for block in text.rstrip("\n").split("\n\n"):
        head, _, body = block.partition("\n")
        if head[0] == mark:
            yield head[2:].split("|"), body


@pytest.fixture
def folder(tmp_path, start_broker):
    return Folder(tmp_path, start_broker)


@pytest.fixture
def topics(folder):
    """{topic: (texts, on_error)} of a broker where each has an attack, and the
    topic "plain" has none."""
    topics = {}
    config = [f"topics = {{ plain = {{ partitions = {PARTITIONS} }},\n"]
    for (told, body), on_error in zip(attacks(">"), itertools.cycle(ON_ERROR)):
        topic = f"attack-{len(topics)}"
        topics[topic] = told, on_error
        folder.plugin(topic, SCRIPT % body)
        config.append(
            f"['{topic}'] = {{ partitions = {PARTITIONS}, partitioner = "
            f"{{ '{topic}', on_error = '{on_error}' }} }},\n")
    folder.config("".join(config) + "}\n")
    folder.start(**REAL_PLUGIN_TIME, **{"limits.loops": "2"})
    return topics


def attack(raw, other, topic):
    """The answer to a batch with a record that is attacked, while another
    client is served."""
    raw.send("Produce", 9, **to_produce(topic, records.batch(
        [b"v"] * len(KEYS), key=KEYS)))
    append(other, "plain", records.batch([topic.encode()]))
    answer = raw.receive("Produce", 9)
    return answer["Responses"][0]["PartitionResponses"][0]


def stored(raw, topic):
    """The keys of the records in each partition."""
    return [[key for batch in records.batches(
                 fetch(raw, topic, partition=p)["Records"] or b"")
             for _, key, _ in batch.records()] for p in range(PARTITIONS)]


def expected(told, on_error):
    """The error, and where the keys are after a batch with an attack and one
    without."""
    keys = [[] for _ in range(PARTITIONS)]
    is_harmless = told == [""]
    if on_error == "reject" and not is_harmless:
        keys[HOME] = [b"k2"]
        return POLICY_VIOLATION, keys
    keys[0 if is_harmless else ON_ERROR[on_error]] = [b"k1"]
    keys[HOME] = [b"k0", b"k2", b"k2"]
    return 0, keys


def test_an_attack_harms_only_the_records_of_its_topic(folder, topics):
    process = Process(folder.broker)
    peak = process.peak_mib()
    with (Connection(folder.broker.bootstrap) as raw,
          Connection(folder.broker.bootstrap) as other):
        for topic, (told, on_error) in topics.items():
            process.spent_ms("loop-", "plugin")
            part = attack(raw, other, topic)
            assert process.spent_ms("loop-") < TURN_MS, topic
            assert process.spent_ms("plugin") < 2 * BATCH_MS, topic
            append(raw, topic, records.batch([b"v"], key=b"k2"))
            assert (part["ErrorCode"], stored(raw, topic)) == expected(
                told, on_error), topic
            if part["ErrorCode"]:
                message = part["ErrorMessage"]
                assert any(t in message for t in told), f"{topic}: {message}"
        assert offsets(fetch(other, "plain")) == list(range(len(topics)))
    assert process.peak_mib() < peak + MEMORY_MIB
    rows = told_errors(folder.broker)
    for topic, (told, _) in topics.items():
        assert (topic in rows) == (told != [""]), topic
        assert any(t in rows.get(topic, "") for t in told), rows[topic]
    folder.broker.run("stop", folder.broker.handle)
    folder.broker.assert_clean()


def told_errors(broker):
    """{topic: message} of `plugin errors`."""
    done = subprocess.run(
        [PROGRAM, "plugin", "errors", "--json", "--data", broker.dir()],
        text=True, check=True, capture_output=True, timeout=100)
    rows = map(json.loads, done.stdout.splitlines())
    return {row["topic"]: row["message"] for row in rows}


def test_all_attacks_at_once_leave_the_other_topics_alone(folder, topics):
    """More batches that never end than there are threads for plugins."""
    process = Process(folder.broker)
    process.spent_ms("loop-")
    raws = {topic: Connection(folder.broker.bootstrap) for topic in topics}
    for topic, raw in raws.items():
        raw.send("Produce", 9, **to_produce(topic, records.batch(
            [b"v"] * len(KEYS), key=KEYS)))
    with Connection(folder.broker.bootstrap) as other:
        for n in range(100):
            append(other, "plain", records.batch([b"%d" % n]))
    for topic, raw in raws.items():
        answer = raw.receive("Produce", 9)
        part = answer["Responses"][0]["PartitionResponses"][0]
        assert part["ErrorCode"] == expected(*topics[topic])[0], topic
        raw.close()
    folder.broker.run("stop", folder.broker.handle)
    folder.broker.assert_clean()


def test_what_plugins_have_no_name_for_is_refused(folder):
    refused = list(attacks("!"))
    assert len(refused) > 10
    for n, (_, body) in enumerate(refused):
        folder.plugin(f"attack-{n}", SCRIPT % body)
    done = subprocess.run(
        [PROGRAM, "plugin", "check", "--json",
         *(f"attack-{n}" for n in range(len(refused)))], cwd=folder.path,
        text=True, check=False, capture_output=True, timeout=100)
    assert done.returncode == 1, done
    for line, (told, body) in zip(done.stdout.splitlines(), refused,
                                  strict=True):
        error, *more = json.loads(line)["errors"]
        assert not more, line
        assert (error["line"], told[0] in error["message"]) == (4, True), (
            body, line)


def test_an_endless_close_holds_up_no_loop(folder):
    """It is the user's code, too."""
    folder.plugin("endless", "return { api = 1,\n"
                  "partition = function() return 1 end,\n"
                  "close = function() while true do end end }")
    folder.config("topics = { a = { partitions = 3,\n"
                  "  partitioner = 'endless' } }")
    folder.start(**REAL_PLUGIN_TIME, **{"limits.loops": "2"})
    assert folder.home("a") == 1
    process = Process(folder.broker)
    process.spent_ms("loop-")
    folder.config("topics = { a = { partitioner = false } }")
    before = len(folder.broker.log())
    folder.hang_up("1 partitioner changed")
    until(lambda: "endless: close failed" in folder.broker.log()[before:])
    assert process.spent_ms("loop-") < TURN_MS
    assert folder.home("a") == 0
