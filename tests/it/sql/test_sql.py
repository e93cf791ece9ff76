"""`tidemark sql`: questions that people ask, and queries that nobody should."""
import contextlib
import csv
import io
import json
import os
import re
import subprocess
import threading

import pytest

import clients
from calls import append, commit, create, delete
from commands import Cli
from records import batch
from sql_command import QUESTIONS, Terminal, ask, rows, wait_rows
from wire import Connection

pytestmark = pytest.mark.ours


class Something:
    """Equal to all but None."""

    def __eq__(self, other):
        return other is not None


# What the rows of each question have, in order, in the state below.
ANSWERS = {
    "Which groups are behind, by how much, and since when?": [
        {"group_id": "billing", "topic": "orders", "records": 3,
         "since_at": Something()}],
    "Which readers are in trouble?": [],  # test_lag_status.py
    "Is lag growing, and when will it be gone?": [
        {"group_id": "billing", "records": 3, "gone_at": None}],
    "Which groups have no consumers, or have lost records?": [
        {"group_id": "billing", "state": "Empty", "records": 3, "lost": 0}],
    "Which groups are near the retention?": [],  # test_effective_configs.py
    "Which topics take the most space?": [
        {"topic": "orders", "mib": 0.0, "records": 6},
        {"topic": "users", "mib": 0.0, "records": 0}],
    "Which partitions get no records?": [
        {"topic": "orders", "partition": 2, "newest_at": None},
        {"topic": "users", "partition": 0, "newest_at": None}],
    "Are the records of a topic spread evenly?": [
        {"partition": 0, "records": 5}, {"partition": 1, "records": 1},
        {"partition": 2, "records": 0, "bytes": 0}],
    "Who reads what?": [
        {"group_id": "readers", "client_id": "tidemark-cli",
         "topic": "orders", "partitions": "[0,1,2]"}],
    "Which topics does nobody read?": [{"topic": "users", "bytes": 0}],
    "Who changed a config?": [
        {"topic": "users", "name": "retention.ms", "old_value": None,
         "new_value": "5"},
        {"topic": "orders", "name": "retention.ms", "old_value": None,
         "new_value": "86400000", "who": "config.lua:1"},
        {"topic": "gone", "name": "partitioner"},
        {"topic": "orders", "name": "serializers"}],
    "Who deleted a topic?": [
        {"name": "gone", "partitions": 1, "by_client_id": "it"}],
    "Which group rebalances most, and why?": [
        {"group_id": "readers", "reason": "a member joined", "times": 1}],
    "Which clients are connected, and in which versions?": [
        {"software": "tidemark-cli", "clients": 1}],
}


def test_the_questions_of_the_page_have_these_answers(start_broker, tmp_path):
    """The topics have plugins, and so internal topics."""
    assert set(QUESTIONS) == set(ANSWERS)
    (tmp_path / "config.lua").write_text(
        "topics = { orders = { partitions = 3, serializers = { 'same' },"
        " config = { ['retention.ms'] = '1d' } },\n"
        " gone = { partitioner = 'first' } }\n")
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/first.lua").write_text(
        "return function() return 0 end")
    (tmp_path / "plugins/same.lua").write_text(
        "return { api = 1, kind = 'serializer', on_produce = function() end }")
    broker = start_broker(CONFIG=str(tmp_path / "config.lua"), **{
        "coordinator.initial_rebalance_delay": "0s"})
    folder = broker.dir()
    with Connection(broker.bootstrap, client_id="it") as raw:
        create(raw, "users", **{"retention.ms": "5"})
        delete(raw, "gone")
        append(raw, "orders", batch([b"x"] * 5))
        append(raw, "orders", batch([b"x"]), partition=1)
        assert commit(raw, "billing", "orders", 2) == 0
        assert commit(raw, "billing", "orders", 1, partition=1) == 0
    with Cli(broker.bootstrap).start(
            "consume", "orders", "--group", "readers") as reader:
        assert [reader.stdout.readline() for _ in range(6)] == ["x\n"] * 6
        wait_rows(folder, "select 1 from members where assignment is not null")
        wait_rows(folder, "select 1 from lag where group_id = 'readers' "
                  "group by group_id having sum(lag) = 0")
        assert rows(folder, "select 1 from topics where name glob '__lanes.*'")
        for question, query in QUESTIONS.items():
            text = ask(folder, query, "--json").replace(f"{tmp_path}/", "")
            found = [json.loads(line) for line in text.splitlines()]
            assert [{k: row[k] for k in expected} for row, expected
                    in zip(found, ANSWERS[question], strict=True)
                    ] == ANSWERS[question], (question, found)
        reader.terminate()
        reader.communicate(timeout=60)


def test_lag_is_never_negative_while_a_group_commits(start_broker):
    """Its offsets are always at the very end."""
    broker = start_broker()
    over = threading.Event()

    def read():
        with Connection(broker.bootstrap) as raw:
            end = 0
            while not over.is_set():
                append(raw, "t", batch([b"x"]))
                end += 1
                assert commit(raw, "g", "t", end) == 0

    with Connection(broker.bootstrap) as raw:
        create(raw, "t")
    thread = threading.Thread(target=read)
    thread.start()
    try:
        wait_rows(broker.dir(), "select 1 from lag")
        seen = [rows(broker.dir(), "select offset, end_offset, lag from lag")[0]
                for _ in range(20)]
    finally:
        over.set()
        thread.join()
    assert all(row["end_offset"] >= row["offset"] for row in seen), seen
    assert seen[0]["offset"] < seen[-1]["offset"]


def test_a_query_sees_what_was_answered_before(start_broker):
    broker = start_broker()
    with Connection(broker.bootstrap) as raw:
        for i in range(10):
            create(raw, f"t{i}")
            assert rows(broker.dir(), "select count(*) as n from topics") == [
                {"n": i + 1}]


@pytest.fixture(scope="module")
def folder(data_dir):
    return str(data_dir)


NUMBERS = ("with recursive a(x) as (select 1 union all select x + 1 from a{}) ")


@pytest.mark.parametrize("query,reason", {
    "attach '/tmp/x.db' as x": "attach or detach",
    "pragma writable_schema = on": "PRAGMA writable_schema",
    "select load_extension('libc.so.6')": r"load_extension\(\)",
    "delete from topics": "change anything",
    NUMBERS.format("") + "select count(*) from a": "--timeout",
    NUMBERS.format("") + "select x from a order by -x": "--timeout|--memory",
    NUMBERS.format(" limit 1000000") + (
        "select count(*) from a join a b on a.x * b.x = 7"): "--timeout",
    "select length(randomblob(1000000000))": "--memory",
    "select instr(hex(zeroblob(30000000)), hex(zeroblob(10000000)) || '1')":
        "--timeout",
}.items())
def test_a_hostile_query_ends_at_its_limit(folder, query, reason):
    said = ask(folder, query, "--timeout", "1s", code=1)
    assert re.search(reason, said)
    assert "--timeout" not in said or "took longer than 1s;" in said


def test_output_for_programs(folder):
    query = ("select 9223372036854775807 as n, 'a,\"b\"' as t, null as z,"
             " x'ff00' as b")
    assert rows(folder, query) == [{
        "n": 2**63 - 1, "t": 'a,"b"', "z": None, "b_base64": "/wA="}]
    assert list(csv.reader(io.StringIO(ask(
        folder, "select 'a,\"b\"\nc' as t, null as z, 1.5 as r", "--csv")))
    ) == [["t", "z", "r"], ['a,"b"\nc', "", "1.5"]]
    assert "there are more than 2 rows; --rows N" in ask(
        folder, "values (1), (2), (3)", "--rows", "2", code=1)
    assert ask(folder, "values (1), (2)", "--csv", "--rows", "2")


def test_a_mistake_is_shown_where_it_is(folder):
    assert ask(folder, "select group_id,\n  lagg\nfrom lag", code=1) == (
        'tidemark: there is no column "lagg"; did you mean "lag"?\n'
        "    lagg\n    ^\n")
    assert "exclude each other" in ask(folder, "select 1", "--json", "--csv",
                                       code=2)


def test_without_a_broker_it_says_so(tmp_path):
    assert ask(str(tmp_path), "select 1", code=1) == (
        f'tidemark: no broker runs with the data folder "{tmp_path}": '
        "start it or wait until it has started, or name another folder with "
        "--data, or a running broker with --server HOST:PORT or --profile "
        "NAME\n")


def test_queries_come_from_a_pipe(folder):
    assert ask(folder, None, "--csv", input="select 1 as a;\nselect 2 as b"
               ) == "a\n1\nb\n2\n"


def test_the_prompt(folder, tmp_path):
    terminal = Terminal(folder, tmp_path)
    try:
        terminal.wait("sql> ")
        terminal.type(".tab\t")
        terminal.wait("les")
        terminal.type("\n")
        assert "connections" in terminal.wait("sql> ")
        terminal.type("select 'üüüüüü', name from mig\t")
        terminal.wait("rations")
        terminal.type("\n")
        terminal.wait("there is no column \"name\"")
        terminal.wait("sql> ")
        terminal.type("select 40 +\n")
        terminal.wait("...> ")
        terminal.type("2;\n")
        terminal.wait("\n     42\r\n")
        terminal.wait("sql> ")
        terminal.type(NUMBERS.format("") + "select count(*) from a\n")
        terminal.wait("from a\r\n")
        terminal.wait_for_query()
        terminal.type("\x03")
        terminal.wait("the query was ended")
        terminal.wait("sql> ")
        terminal.type("\x1b[A\x1b[A\x1b[A\n")  # "select 40 +" again
        terminal.wait("...> ")
        terminal.type("\x03")
        terminal.wait("sql> ")
        terminal.type(".quit\n")
        assert os.waitstatus_to_exitcode(os.waitpid(terminal.pid, 0)[1]) == 0
        terminal = None
    finally:
        if terminal:
            terminal.close()
    assert "select" in (tmp_path / ".tidemark_history").read_text()


@pytest.mark.parametrize("locale", [
    {}, {"LANG": "C"}, {"LC_ALL": "POSIX"}, {"LANG": "C.UTF-8"},
    {"LANG": "xx_XX.UTF-8"}], ids=str)
def test_the_prompt_keeps_every_character(folder, tmp_path, locale):
    with contextlib.closing(Terminal(folder, tmp_path, **locale)) as terminal:
        terminal.wait("sql> ")
        text = "Müller\t東京 é🙂"
        terminal.type(f"select\thex('{text}')\tas\tna\tfrom\tcluster\n")
        terminal.wait(f"\nna\r\n{text.encode().hex().upper()}\r\n")


def test_a_query_of_several_lines_waits_for_its_end(folder, tmp_path):
    with contextlib.closing(Terminal(folder, tmp_path)) as terminal:
        terminal.wait("sql> ")
        for line in ("select now() > 0 as a, one + 40 as b", "from cluster",
                     "where 'x;", "' != ''"):
            terminal.type(line + "\n")
            assert "sql> " not in terminal.wait("...> ")
        terminal.type("order by 1; -- the end\n")
        terminal.wait("\n1  41\r\n")
        terminal.wait("sql> ")
        terminal.type("select 6 * 7 as n from cluster\n\nwhere one = 1\n\n")
        assert "tidemark:" not in terminal.wait("\n42\r\n")
        terminal.wait("sql> ")
        terminal.type("exit\n")
        assert "syntax" not in terminal.wait(".quit or Ctrl-D")


def test_a_query_may_begin_with_a_comment(folder):
    for comment in ("-- How many?", "--a=b", "--"):
        assert rows(folder, f"{comment}\nselect 1 as n;") == [{"n": 1}]
    assert "unknown option --jsn" in ask(folder, "select 1", "--jsn", code=2)


def test_times_compare_with_dates_and_print_as_dates(start_broker):
    broker = start_broker()
    folder = broker.dir()
    with Connection(broker.bootstrap) as raw:
        create(raw, "t")
        append(raw, "t", batch([b'{"id":1}', b"oops", b'{"id":2}']))
        assert commit(raw, "g", "t", 2) == 0
    assert re.fullmatch(r"max\(committed_at\)\n20.*T.*Z\n",
                        ask(folder, "select max(committed_at) from lag"))

    def reset(condition):
        return subprocess.run(
            [clients.PROGRAM, "group", "reset", "--yes", "--data", folder,
             "--from-sql", "select group_id, topic, partition, 0 as offset"
             f" from offsets where committed_at {condition}"],
            text=True, capture_output=True, timeout=100, check=False)

    assert "'last week' is not a time" in reset("< 'last week'").stderr
    reset("< '2020-01-01'")
    assert rows(folder, "select offset from offsets") == [{"offset": 2}]
    assert reset("> datetime('now', '-1 day')").returncode == 0
    assert rows(folder, "select offset from offsets") == [{"offset": 0}]

    records = "select * from records where topic = 't'"
    for query in (f"select value ->> 'id' from ({records})",
                  f"with r as materialized ({records})"
                  " select json_extract(value, '$.id') from r"):
        said = ask(folder, query, code=1)
        assert 'topic "t", partition 0, offset 1 is not JSON' in said
        assert "json_valid" in said
