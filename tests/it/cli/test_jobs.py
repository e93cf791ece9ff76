"""Jobs on a busy machine: the end of their answers, and their priority."""
import contextlib
import json
import os
import pathlib
import socket

import pytest

import clients
from calls import ask, create, verb, verb_piece, verb_rows
from launcher import jobs
from secure import BOSS, ask_verb, running
from waiting import until

pytestmark = pytest.mark.ours

LOW = 10  # the niceness of a job that gives way
FAVOURED_CPU_S = 3
# Its first row is long enough to be sent at once.
ENDLESS = ("select zeroblob(40000); with recursive n(i) as "
           "(select 1 union all select i + 1 from n) select count(*) from n")


@pytest.fixture(scope="module")
def lingering(tmp_path_factory):
    """A broker whose jobs take a second to exit, as on a busy machine."""
    program = tmp_path_factory.mktemp("lingering") / "tidemark"
    program.write_text(f"""#!/bin/sh
        exec strace -D -f -qq -o /dev/null -e trace=exit_group \\
            -e inject=exit_group:delay_enter=1000000 '{clients.PROGRAM}' "$@"
        """)
    program.chmod(0o755)
    with running(TIDEMARK=str(program)) as secure:
        yield secure


def test_no_row_follows_the_error_of_a_job(lingering):
    with socket.socket(socket.AF_UNIX) as caller:
        caller.settimeout(60)
        caller.connect(str(lingering.data / "admin.sock"))
        caller.sendall(b'{"verb":"topic.configs","topic":"missing"}\n')
        caller.shutdown(socket.SHUT_WR)
        with caller.makefile() as lines:
            *before, last = map(json.loads, lines)
    assert "error" in last
    assert all(row == {"running": True} for row in before)


def test_the_clients_of_the_tests_skip_the_rows_of_a_slow_job(lingering):
    request = {"verb": "sql", "query": "select 1"}
    rows = [{"columns": ["1"]}, {"row": [1]}, {"done": True}]
    assert ask(lingering.data / "admin.sock", request) == rows
    with lingering.connect(BOSS) as raw:
        assert verb(raw, "sql", query="select 1") == rows
        assert ask_verb(raw, request) == rows


@pytest.fixture(scope="module")
def shop():
    with running() as secure, secure.connect(BOSS) as raw:
        if os.getpriority(os.PRIO_PROCESS, int(secure.broker.pid())) >= LOW:
            pytest.fail(f"run this test with a niceness below {LOW}")
        create(raw, "t")
        secure.add_user("ann", "--read", "t")
        yield secure


@contextlib.contextmanager
def job_of(secure, user, name, **members):
    """Starts a job, and yields its process id once it has written a row."""
    broker = secure.broker.pid()
    before = set(jobs(broker))
    with secure.connect(user) as raw:
        next(verb_rows(raw, name, **members))
        job, = set(jobs(broker)) - before
        yield job
    until(lambda: job not in jobs(broker))


def look_at(job):
    """Its niceness, and the seconds of processor time that it has used."""
    fields = pathlib.Path(f"/proc/{job}/stat").read_text().split()
    return int(fields[18]), (
        int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")


def is_favoured(job):
    """Whether it has kept the broker's priority for as long as it may."""
    niceness, cpu_s = look_at(job)
    return niceness < LOW or cpu_s > FAVOURED_CPU_S - 0.1


def test_the_playground_has_the_priority_of_the_broker(shop):
    with job_of(shop, "ann", "sql", query=ENDLESS), job_of(
            shop, BOSS, "sql", query=ENDLESS) as query:
        assert is_favoured(query)
    broker = shop.broker.pid()
    with shop.connect(BOSS) as raw:
        answer = verb_piece(raw, json.dumps({
            "verb": "plugin.try", "topic": "t",
            "source": "while true do end"}).encode() + b"\n")
        while b'"error":' not in answer:
            for job in jobs(broker):
                with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                    assert is_favoured(job)
            answer += verb_piece(raw)
    assert b"500 ms" in answer
    until(lambda: not jobs(broker))


def test_only_one_job_of_plain_users_has_the_priority_of_the_broker(shop):
    with job_of(shop, "ann", "sql", query=ENDLESS) as first, job_of(
            shop, "ann", "sql", query=ENDLESS) as second:
        assert LOW in (look_at(first)[0], look_at(second)[0])
        assert is_favoured(first)


def test_a_tail_gives_way_from_its_start(shop):
    with job_of(shop, BOSS, "records", topic="t", follow=True) as tail:
        assert look_at(tail)[0] == LOW


def test_a_long_query_gives_way(shop):
    """On a busy machine, its time limit may end it before it has to."""
    with job_of(shop, BOSS, "sql", query=ENDLESS) as job, contextlib.suppress(
            FileNotFoundError, ProcessLookupError):
        until(lambda: (seen := look_at(job))[0] == LOW
              or seen[1] > 2 * FAVOURED_CPU_S)
        assert look_at(job)[0] == LOW
