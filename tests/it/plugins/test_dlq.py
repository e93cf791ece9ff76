"""tidemark dlq list, show and replay."""
import json
import signal
import time

import pytest

import calls
from dead_letters import DIVERT, PLUGINS, delivered, waiting
from records import batch
from serving import serving
from waiting import until

pytestmark = pytest.mark.ours


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("dlq"), PLUGINS, **{
            "coordinator.initial_rebalance_delay": "0s"}) as one:
        yield one


def send(one, topic, *texts, partition=0):
    with one.connect() as raw:
        calls.append(raw, topic, batch([t.encode() for t in texts]),
                     partition=partition)


def replay(one, topic, *more, code=0):
    told = one.rows("dlq", "replay", topic, *more, code=code)[-1]
    return told["delivered"], told["dropped"], told["failed"]


def test_a_replayed_record_is_the_one_that_was_sent(shared, topic):
    sent = {"key": "k", "value": "bad", "timestamp": int(time.time()) * 1000,
            "headers": [{"name": "h", "value": None}]}
    shared.declare(topic, DIVERT, "partitions = 3")
    for partition in range(3):
        shared.rows("produce", topic, "--partition", partition,
                    "--records", data=json.dumps(sent))
    assert {"topic": topic, "waiting": 3, "replayed": 0} in shared.rows(
        "dlq", "list")
    letter = shared.rows("dlq", "show", topic + ".dlq")[2]
    assert letter == {
        **letter, **sent, "topic": topic, "partition": 2, "plugin": "check",
        "client_id": "tidemark-cli", "reason": "plugins/check.lua:3: not bad"}
    told = shared.run("dlq", "show", topic, "--count", 1)[0]
    assert "check.lua:3: not bad\n" in told and "2 more" in told

    shared.declare(topic, "")
    assert replay(shared, topic) == (3, 0, 0)
    assert replay(shared, topic) == (0, 0, 0)
    assert shared.consume(topic) == [
        {**sent, "topic": topic, "partition": p, "offset": 0} for p in range(3)]
    assert shared.run("dlq", "list", topic)[0].split()[3:] == [topic, "0", "3"]
    assert waiting(shared, topic, "--all") == ["bad"] * 3


@pytest.mark.parametrize("serializers", [DIVERT, '"check"'],
                         ids=["diverted", "rejected"])
def test_records_that_fail_again_wait_for_the_next_replay(
        shared, topic, serializers):
    shared.declare(topic, DIVERT)
    send(shared, topic, *(f"{'worse' if n % 3 == 0 else 'bad'}{n}"
                          for n in range(1200)))
    shared.declare(topic, serializers)
    assert replay(shared, topic, "--fix", "mend", code=1) == (800, 0, 400)
    told = shared.run("dlq", "replay", topic, code=1)[0]
    assert "400 failed again" in told and "check.lua:3: not worse0" in told
    assert waiting(shared, topic) == [f"worse{n}" for n in range(0, 1200, 3)]
    assert replay(shared, topic, "--fix", "mend", "--option",
                  "word=worse") == (400, 0, 0)
    assert delivered(shared, topic) == [
        f"good{n}" for n in sorted(range(1200), key=lambda n: n % 3 == 0)]
    assert waiting(shared, topic) == []


def test_a_fix_may_drop_or_fail_and_a_dry_run_changes_nothing(shared, topic):
    texts = ["junk", "odd", "huge", "bad"]
    shared.declare(topic, DIVERT, 'config = { ["max.message.bytes"] = 4000 }')
    send(shared, topic, *texts)
    *rows, _ = shared.rows("dlq", "replay", topic, "--fix", "mend",
                           "--dry-run", code=1)
    assert [r["action"] for r in rows] == ["drop", "fail", "fail", "send"]
    assert "too odd" in rows[1]["reason"] and rows[3]["value"] == "good"
    assert (waiting(shared, topic), delivered(shared, topic)) == (texts, [])
    assert replay(shared, topic, "--fix", "mend", code=1) == (1, 1, 2)
    assert waiting(shared, topic) == ["odd", "huge"]
    assert delivered(shared, topic) == ["good"]


def test_since_leaves_older_dead_letters_waiting(shared, topic):
    shared.declare(topic, DIVERT)
    send(shared, topic, "bad1")
    since = shared.rows("dlq", "show", topic)[0]["at"] + 1
    until(lambda: time.time() * 1000 > since + 20, 120)
    send(shared, topic, "bad2")
    assert waiting(shared, topic, "--since", "1h") == ["bad1", "bad2"]
    assert replay(shared, topic, "--fix", "mend", "--since", since) == (1, 0, 0)
    send(shared, topic, "bad3")
    assert waiting(shared, topic) == ["bad1", "bad3"]
    assert replay(shared, topic, "--fix", "mend") == (2, 0, 0)
    assert delivered(shared, topic) == ["good2", "good1", "good3"]


def test_interrupted_and_simultaneous_replays_send_no_record_twice(
        shared, topic):
    command = ("dlq", "replay", topic, "--fix", "mend")
    shared.declare(topic, DIVERT, "partitions = 2")
    for p in range(2):
        send(shared, topic, *(f"bad{n}" for n in range(p, 12000, 2)),
             partition=p)
    with shared.connect() as raw:
        first = shared.spawn(*command)
        assert calls.offsets(calls.fetch(raw, topic, wait=25000, low=1))
        first.send_signal(signal.SIGINT)
        first.communicate(timeout=100)
    for process in [shared.spawn(*command) for _ in range(2)]:
        told = process.communicate(timeout=100)
        assert process.returncode == 0, told
    assert sorted(delivered(shared, topic)) == sorted(
        f"good{n}" for n in range(12000))


def test_a_tripped_validator_ends_the_replay_and_nothing_is_lost(shared, topic):
    shared.declare(topic, DIVERT)
    for text in ("bad", "loop", "loop", "loop"):
        send(shared, topic, text)
    assert "check" in shared.run(
        "dlq", "replay", topic, "--fix", "mend", code=1)[1]
    assert waiting(shared, topic) == ["bad", "loop", "loop", "loop"]


def test_mistakes_are_explained(shared, topic):
    def complaint(*args, code=1):
        return shared.run("dlq", *args, code=code)[1]

    assert "does not exist" in complaint("show", topic)
    shared.declare(topic, "")
    assert 'on_error = "dead_letter"' in complaint("replay", topic)
    shared.declare(topic, DIVERT)
    assert 'did you mean "mend"' in complaint("replay", topic, "--fix", "mnd")
    assert "no on_produce()" in complaint("replay", topic, "--fix", "crc32")
    assert "such as 2h" in complaint("list", "--since", "5", code=2)
