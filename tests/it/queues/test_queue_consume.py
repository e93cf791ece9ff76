"""`tidemark consume --queue`. These tests also pass against Apache Kafka."""
import select
import signal
import subprocess

import pytest

import calls
import share
import txn
from clients import PROGRAM
from records import batch
from waiting import until


@pytest.fixture
def worker(bootstrap, raw, topic, create):
    """The command for a queue with the jobs 0 to 9."""
    create(topic, 2)
    share.configure(raw, topic, start="earliest")
    calls.append(raw, topic, batch([b"%d" % n for n in range(10)]))
    return [PROGRAM, "consume", topic, "--queue", topic, "--server", bootstrap]


@pytest.fixture
def rest(bootstrap, topic):
    """(offset, delivery count) of the next jobs."""
    def rest(count):
        with share.Member(bootstrap, topic, topic) as member:
            return sorted((j.offset, j.deliveries) for j in member.take(count))
    return rest


def run(*words, stdout=subprocess.PIPE, code=0):
    done = subprocess.run(words, stdout=stdout, stderr=subprocess.PIPE,
                          text=True, timeout=60)
    assert done.returncode == code and (code or not done.stderr), done.stderr
    return done.stderr if code else done.stdout


def test_it_takes_only_the_records_that_it_prints(worker, rest, tmp_path):
    with open(tmp_path / "out", "w") as out:
        run(*worker, "--count=3", stdout=out)
    assert (tmp_path / "out").read_text() == "0\n1\n2\n"
    assert run(*worker, "--count=1", "--offsets", "--reject") == "0\t3\t3\n"
    assert run(*worker, "--count=1", "--release") == "4\n"
    assert rest(6) == [(4, 2), *((n, 1) for n in range(5, 10))]


@pytest.mark.parametrize("end", ["close", "interrupt"])
def test_an_unread_record_in_a_pipe_returns(worker, rest, end):
    with subprocess.Popen(worker, stdout=subprocess.PIPE, bufsize=0) as process:
        assert process.stdout.read(1000) == b"0\n"
        select.select([process.stdout], [], [])
        if end == "close":
            process.stdout.close()
        else:
            process.send_signal(signal.SIGINT)
        assert process.wait(60) == 0
    assert rest(9) == [(1, 2), *((n, 1) for n in range(2, 10))]


def test_a_full_disk_accepts_nothing(worker, rest):
    with open("/dev/full", "w") as full:
        assert "could not write" in run(*worker, stdout=full, code=1)
    assert [offset for offset, _ in rest(10)] == list(range(10))


def test_it_passes_markers_and_ends_at_ctrl_c(worker, bootstrap, raw,
                                              topic, tmp_path):
    with txn.Producer(bootstrap, topic) as producer:
        producer.init()
        for value in b"10", b"11":
            producer.send(topic, value, partition=1).commit().await_markers()
    path = tmp_path / "out"
    with open(path, "w") as out, subprocess.Popen(worker, stdout=out) as child:
        try:
            until(lambda: len(path.read_text().split()) >= 12)
        finally:
            child.send_signal(signal.SIGINT)
    assert child.returncode == 0
    assert sorted(map(int, path.read_text().split())) == list(range(12))
    calls.append(raw, topic, batch([b"12"]))
    assert run(*worker, "--count=1") == "12\n"


def test_wrong_flags_get_a_remedy(worker):
    assert "group reset" in run(*worker, "--from=first", code=2)
    assert "router" in run(*worker, "--where=key=a", code=2)
    assert "either" in run(*worker, "--release", "--reject", code=2)
    assert "--queue" in run(*worker[:3], *worker[5:], "--reject", code=2)


def test_a_plain_consumer_is_told_of_the_flag(worker, topic):
    run(*worker, "--count=1")
    assert "--queue" in run(*worker[:3], *worker[5:], "--group", topic, code=1)
