"""Each noun has `list`, and equal options take the same words."""
import json
import os
import pty

import pytest

import calls
from commands import TIDEMARK, command, refused, tidemark
from http_clients import LISTENER, Pages
from pipelines import Operator
from secure import BOSS, running
from waiting import until

pytestmark = pytest.mark.ours

SHOP = """
topics = { orders = { partitions = 2 }, a = {}, b = {} }
views = { eu = { from = "orders", where = { key = { "DE", "FR" } },
                 select = { "id", "total" } } }
groups = { mail = { queue = { start = "earliest" } } }
pipelines = {
  copy = { from = "orders", to = { "a", "b" } },
  bad = { from = "orders", to = "a", processor = inline
    "return { api = 1, on_record = function() error('no good') end }" } }
"""
WORDS = """
local script = "return { api = 1, %%s = function() end }"
topics = { b = {}, a = { serializers = {
  { inline(script:format "on_produce"), on_error = "%(drop)s" } } } }
views = { v = { from = "a", on_error = "%(skip)s" } }
groups = { old = { queue = { start = "%(earliest)s" } },
           new = { queue = { start = "%(latest)s", isolation = "%(read)s" } } }
pipelines = {
  old = { from = "a", to = "b", start = "%(first)s", paused = true },
  new = { from = "a", to = "b", start = "%(end)s", paused = true, processor = {
    inline(script:format "on_record"), on_error = "%(skip)s" } } }
"""
STORED = {"drop": "drop", "skip": "skip", "earliest": "earliest",
          "latest": "latest", "first": "first", "end": "end",
          "read": "read_committed"}
OTHERS = {"drop": "skip", "skip": "drop", "earliest": "first", "latest": "end",
          "first": "earliest", "end": "Latest", "read": "read-committed"}


@pytest.fixture
def op(tmp_path, start_broker):
    broker = start_broker(**LISTENER)
    operator = Operator(tmp_path, broker.dir())
    operator.broker = broker
    return operator


def cells(text):
    return [line.split() for line in text.splitlines()]


def on_a_terminal(*args):
    pid, terminal = pty.fork()
    if pid == 0:
        os.execv(TIDEMARK, [TIDEMARK, *map(str, args)])
    with open(terminal, "rb", 0) as screen:
        line = screen.readline()
        os.waitpid(pid, 0)
    return line.decode()


def test_each_noun_has_a_list(op):
    for noun in "pipeline", "queue", "view", "mirror":
        assert op.run(noun, "list").startswith(f"There is no {noun}, ")
        assert op.rows(noun, "list") == []
    op.apply(SHOP)
    op.send("orders", 1, 2, 3, partition=1)
    op.run("consume", "orders", "--queue", "mail", "--count", 1)
    op.status("bad", state="failing")
    op.status("copy", state="running", lag=0)

    table, problem = op.run("pipeline", "list").split("\n\n")
    assert cells(table) == [
        ["PIPELINE", "STATE", "FROM", "TO", "PROCESSOR", "LAG", "BROKER"],
        ["bad", "failing", "orders", "a", "inline:bad", "3", "1"],
        ["copy", "running", "orders", "a,b", "-", "0", "1"]]
    assert problem.startswith("bad: ") and "no good" in problem
    assert op.rows("pipeline", "list")[1] == {
        "pipeline": "copy", "state": "running", "from": ["orders"],
        "to": ["a", "b"], "processor": None, "lag": 0, "broker": 1,
        "problem": None}
    until(lambda: cells(op.run("queue", "list"))[1:] == [
        ["mail", "orders", "0", "2", "0", "0", "0"]])
    assert op.rows("view", "list") == [
        {"view": "eu", "from": "orders", "partitions": 2,
         "where": {"key": ["DE", "FR"]}, "select": ["id", "total"]}]
    assert cells(op.run("broker", "list"))[1] == [
        "1", "live", "-", op.broker.bootstrap]


def test_a_list_needs_the_rights_of_its_table():
    with running() as secure:
        secure.run("apply", "--yes", "--config", secure.write(
            SHOP + 'views.all = { from = "orders" }'))
        secure.run("produce", "orders", "1")
        secure.run("consume", "orders", "--queue", "mail", "--count", 1)
        secure.add_user("ann", "--read", "eu", "--group", "other")
        ann, boss = secure.remote("ann"), secure.remote()
        for noun, count in ("view", 2), ("queue", 1), ("pipeline", 2):
            out = boss.run(noun, "list", "--json", code=0)[1]
            assert len(out.splitlines()) == count
        assert json.loads(ann.run("view", "list", "--json", code=0)[1]) == {
            "view": "eu", "from": None, "partitions": 2, "where": None,
            "select": None}
        assert "There is no queue" in ann.run("queue", "list", code=0)[1]
        assert "alter" in ann.run("pipeline", "list", code=1)[2]
        assert "describe" in ann.run("broker", "list", code=1)[2]

        with secure.connect(BOSS) as raw:
            for name, topic in ("x", "eu"), ("x", "a"), ("y", "eu"):
                calls.commit(raw, f"tidemark.pipeline.{name}", topic, 0)
        secure.run("acl", "allow", "ann", "describe", "--group",
                   "tidemark.pipeline.x")
        with secure.connect("ann") as raw:
            assert calls.verb(raw, "live.left_offsets")[:-1] == [
                {"group_id": "tidemark.pipeline.x", "topic": "eu"}]
        assert ann.rows("select * from lag") == []


def test_another_word_for_an_option_is_stored_as_its_own(op):
    query = ("select stage, on_error, queue from plugin_attachments union all "
             "select name, view_definition, null from topics order by 1, 2, 3")
    op.apply(WORDS % OTHERS)
    stored = op.run("sql", query) + op.run("export")
    assert "Nothing to do" in op.apply(WORDS % STORED)
    assert "Nothing to do" in op.apply(WORDS % OTHERS)
    assert '"first"' not in stored and '"end"}' not in stored
    assert '"start":"earliest"' in stored and '"start":"latest"' in stored
    assert cells(op.run("sql", "select stage, on_error from plugin_attachments "
                        "where topic != '' order by 1"))[1:] == [
        ["processor", "skip"], ["serializer", "drop"]]
    op.run("produce", "b", "x", "--acks=-1")
    assert op.run("consume", "b", "--from", "First", "--to", "latest") == "x\n"


def test_other_words_stay_mistakes(tmp_path):
    wrong = {**STORED, "first": "firs", "end": "end-", "latest": "last",
             "drop": "stop", "skip": "-skip"}
    assert len(refused(tmp_path, WORDS % wrong)) == 5


def test_a_terminal_shows_the_type_of_a_group_as_sql_does(op):
    titles = "GROUP STATE {} MEMBERS LAG {}"
    assert on_a_terminal("group", "list", "--data", op.data).split() == (
        titles.format("PROTOCOL_TYPE", "TYPE").split())
    assert op.run("group", "list").split() == (
        titles.format("TYPE", "PROTOCOL").split())


def test_the_offsets_that_a_pipeline_has_left_have_no_lag(op):
    config = """topics = { a = {}, b = {}, out = {} }
        pipelines = { gone = { from = "a", to = "out", state = "%s" },
                      moved = { from = "%s", to = "out" },
                      stays = { from = "a", to = "out", paused = %s } }"""
    op.apply(config % ("present", "a", "false"))
    op.send("a", 1)
    op.read("out", 3)
    op.apply(config % ("absent", "b", "true"))
    op.status("moved", state="running")
    op.status("stays", pid=None)
    op.send("a", 2, 3, 4, 5)
    gone, moved, stays = (f"tidemark.pipeline.{name}"
                          for name in ("gone", "moved", "stays"))

    def rows(query):
        return [tuple(row.values()) for row in op.rows("sql", query)]

    assert rows("select group_id, offset from offsets where topic = 'a' "
                "order by 1") == [(gone, 1), (moved, 1), (stays, 1)]
    assert rows("select group_id, topic, lag from lag order by 1") == [
        (moved, "b", 0), (stays, "a", 4)]
    assert [row["lag"] for row in op.rows("group", "list")] == [0, 0, 4]
    assert f"delete {gone} --topic a`" in op.run("group", "describe", gone)
    assert "group delete" not in op.run("group", "describe", stays)
    assert {dict(key[1:])["group"] for key in Pages(op.broker).metrics()
            if key[0] == "tidemark_group_lag_records"} == {moved, stays}
    preview = command("topic", "trim", "a", "--before", "end", "--dry-run",
                      "--data", op.data).stderr
    assert stays in preview and gone not in preview
    op.run("topic", "trim", "a", "--before", "end", "--yes")
    findings = tidemark("doctor", "--data", op.data, cwd=op.path)[1]
    assert "broker answers" in findings and gone not in findings
