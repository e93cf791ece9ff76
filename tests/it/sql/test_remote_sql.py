"""`tidemark sql` from another machine: its output, its rights, and its job."""
import concurrent.futures
import contextlib
import os
import pathlib
import re
import shutil
import signal
import socket
import struct

import pytest

import clients
import txn
from calls import append, ask, commit, create, delete
from group_calls import enter, sync
from launcher import jobs
from records import batch
from secure import BOSS, running
from sql_command import Terminal
from waiting import until

pytestmark = pytest.mark.ours

CONFIG = """
topics = {
  orders = { partitions = 2, owner = "checkout",
             config = { ["retention.ms"] = 1000000000 } },
  ["orders.masked"] = { serializers = {
    { "redact", mask = { "email" }, on = "fetch",
      except = { "Role:support" } } } },
  wages = { owner = "wages-team", config = { ["retention.ms"] = 1000000000 },
             serializers = { { "redact", mask = { "email" } } } },
}
"""
ENDLESS = ("with recursive a(n) as (select 1 union all select n + 1 from a) "
           "select count(*) from a")
OF_PLUGINS = ["plugins", "plugin_files", "plugin_attachments", "plugin_stats",
              "plugin_errors", "plugin_history", "plugin_lineups",
              "pipeline_checkpoints",
              "readable_plugins", "pipelines"]


def assignment(*topics, user_data=b""):
    return struct.pack(">hi", 0, len(topics)) + b"".join(
        struct.pack(f">h{len(t)}sii", len(t), t.encode(), 1, 0)
        for t in topics) + struct.pack(">i", len(user_data)) + user_data


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    """Each name that only the boss may see contains "wages"."""
    config = tmp_path_factory.mktemp("shop") / "config.lua"
    config.write_text(CONFIG)
    with running(CONFIG=str(config), **{
            "coordinator.initial_rebalance_delay": "0s"}) as secure, \
            secure.connect(BOSS) as raw:
        create(raw, "orders.dlq")
        create(raw, "wages-gone")
        delete(raw, "wages-gone")
        for topic in ("orders", "orders.masked", "orders.dlq", "wages"):
            append(raw, topic, batch([b'{"email":"a@b.c"}']))
        for group in ("billing", "wages-group"):
            assert commit(raw, group, "orders", 0) == 0
            assert commit(raw, group, "wages", 0) == 0
        for group in ("billing-live", "wages-live"):
            joined = enter(raw, group, SessionTimeoutMs=900000)
            assert sync(raw, group, joined, [(
                joined["MemberId"],
                assignment("wages", "orders", user_data=b"wages"))
            ])["ErrorCode"] == 0
        for name in ("billing-job", "other-job"):
            with txn.Producer(secure.bootstrap, name, timeout_ms=900000,
                              connect=lambda _: secure.connect(BOSS)) as p:
                p.init().add_partitions(("orders", 1), ("wages", 0))
                for group in ("billing", "wages-group"):
                    p.send_offsets(group, {("orders", 0): 1, ("wages", 0): 1})
        secure.add_user("hush", "--read", "wages")
        for user in ("ann", "ops"):
            secure.add_user(user, "--read", "orders*", "--group", "billing*",
                            *(["--role", "support", "--allow-reveal"]
                              if user == "ops" else []))
        secure.run("acl", "allow", "User:ops", "alter", "--cluster")
        secure.run("acl", "allow", "User:ann", "describe",
                   "--transactional-id", "billing*")
        secure.users = {u: secure.remote(u) for u in (BOSS, "ann", "ops")}
        yield secure


def tables(shop):
    return [r["name"] for r in shop.users[BOSS].rows(
        "select schema || '.' || name as name from pragma_table_list "
        "where name not glob 'sqlite_*' and name != 'records'")]


def is_job(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        state = pathlib.Path(f"/proc/{pid}/stat").read_text()
        return "(tidemark-job) " in state and ") Z " not in state
    return False


def kill_job(pid):
    if is_job(pid):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


@pytest.mark.parametrize("args", [
    ["select name, created_at from topics; "
     "select max(committed_at) from offsets"],
    ["--json", "select 0.1, 1e999, -9223372036854775808, null, '', x'', "
     "x'ff00' as b, cast(x'ff' as text) as t, 'a' || char(0, 27, 10) as c"],
    ["--csv", "select * from records where topic = 'orders'"],
    ["select value ->> 'email', count(*) from records where topic = 'orders' "
     "group by 1"],
    ["--rows", "2", "select name from topics"],
    ["select 1;\nselect nme from topics"],
    ["select count(*) from topics where created_at > 1700000000"],
    ["delete from topics"],
    ["--memory", "4MiB", "select zeroblob(2000000)"],
    ["--timeout", "300ms", ENDLESS],
], ids=["table", "values", "csv", "fields", "rows", "mistake", "warning",
        "write", "memory", "timeout"])
def test_the_output_equals_the_local_one(shop, args):
    boss = shop.users[BOSS]
    assert boss.run("sql", *args) == boss.run("sql", *args, "--data", shop.data)


def test_each_table_has_a_rule_and_hides_other_topics_and_groups(shop):
    # The text of another user's query may name anything.
    queries = [f"select * from {table};".replace(
        "audit;", "audit where event != 'query';") for table in tables(shop)]
    shown = {user: "".join(
        shop.users[user].run(
            "sql", "--csv", "".join(queries[i:i + 16]), code=0)[1]
        for i in range(0, len(queries), 16)) for user in (BOSS, "ops")}
    for name in ("wages-gone", "wages-group", "wages-live", "__lanes.wages"):
        assert name in shown[BOSS]
    assert "billing-live" in shown["ops"] and "billing-job" in shown["ops"]
    assert "wages" not in shown["ops"]
    assert shop.users["ann"].rows(
        "select transactional_id as id, group_id, topic from transactions "
        "left join transaction_offsets using (transactional_id)") == [
        {"id": "billing-job", "group_id": "billing", "topic": "orders"}]
    assert shop.users["ops"].rows(
        "select hex(assignment) as a, hex(subscription) as s "
        "from group_members") == [
        {"a": assignment("orders")[:-4].hex().upper() + "FFFFFFFF", "s": ""}]


def test_an_analyst_needs_no_right_on_the_cluster(shop):
    ann = shop.users["ann"]
    assert ann.rows("select group_id, topic, lag, behind_ms >= 0 as old from "
                    "lag where offset not null") == [
        {"group_id": "billing", "topic": "orders", "lag": 1, "old": 1}]
    assert ann.rows("select group_id, topic from lag where offset is null") == [
        {"group_id": "billing-live", "topic": "orders"}]
    assert ann.rows("select group_id, assignment from members") == [
        {"group_id": "billing-live", "assignment": '{"orders":[0]}'}]
    assert ann.rows(
        "select record_time('wages', 0, 0) as a, "
        "live_high_watermark('wages', 0) as b, "
        "live_group_state('wages-live') as c, live_group_ids() as d, "
        "(select count(*) from main.topics where name glob '*wages*') as e"
    ) == [{"a": None, "b": None, "c": "Empty", "d": '["billing-live"]', "e": 0}]
    history = "select distinct name from topic_history order by 1"
    configs = "select topic, name from topic_configs where name glob 'ret*'"
    assert ann.rows("select topic, team from topic_owners") == [
        {"topic": "orders", "team": "checkout"}]
    assert ann.rows(history) == [{"name": "topic"}] and not ann.rows(configs)
    assert ann.rows("select topic, name from effective_configs") == [
        {"topic": "orders", "name": "tidemark.owner"}]
    shop.run("acl", "allow", "User:ann", "describe_configs",
             "--topic", "orders")
    assert ann.rows(history) == [
        {"name": "retention.ms"}, {"name": "tidemark.owner"}, {"name": "topic"}]
    assert ann.rows(configs) == [{"topic": "orders", "name": "retention.ms"}]
    assert ann.rows(
        "select topic from effective_configs where name = 'segment.ms'") == [
        {"topic": "orders"}]
    assert {"name": "serializers"} in shop.users["ops"].rows(history)
    assert ann.rows("pragma database_list")[0]["file"] == ""


@pytest.mark.parametrize("table, right", [
    ("brokers", "describe"), ("main.acls", "describe"), ("settings", "alter"),
    ("quotas", "describe_configs"), ("broker_configs", "describe_configs"),
    ("cluster_configs", "describe_configs"),
    ("plugin_files", "alter"), ("audit", "alter"),
    *(pytest.param(t, "alter", marks=pytest.mark.slow) for t in OF_PLUGINS)])
def test_other_tables_need_a_right_on_the_cluster(shop, table, right):
    error = shop.users["ann"].run(
        "sql", f"select count(*) from {table}", code=1)[2]
    assert f"User:ann needs {right} on the cluster" in error


def test_a_denied_query_is_explained_by_acl_why(shop):
    shop.users["ann"].run(
        "sql", "select * from records where topic = 'prices'", code=1)
    assert "acl allow User:ann read --topic prices" in shop.run(
        "acl", "why", "User:ann")


def test_not_even_a_superuser_gets_sealed_keys(shop):
    assert shop.users[BOSS].rows(
        "select distinct length(sealed) as bytes from main.user_passwords "
        "union select length(ca_sealed_key) from main.security") == [
        {"bytes": 0}]


def test_records_need_read_and_stored_bytes_of_masks_need_more(shop):
    def read(user, topic, code=1):
        return "".join(shop.users[user].run(
            "sql",
            f"select value, decoded from records where topic = '{topic}'",
            code=code)[1:])

    assert "a@b.c" in read("ann", "orders", 0)
    assert 'needs read on topic "wages"' in read("ann", "wages")
    assert read("ann", "wages") == read("ann", "nobody").replace(
        "nobody", "wages")
    assert 'needs read on topic "orders.dlq"' in read("ops", "orders.dlq")
    assert "a@b.c" not in read("ann", "orders.masked", 0)
    assert "a@b.c" not in shop.users["ann"].run(
        "sql",
        "select value from records where topic = 'orders.dlq' || char(0)")[1]
    assert read("ops", "orders.masked", 0).count("a@b.c") == 2  # has the role
    assert read(BOSS, "orders.masked", 0).count("a@b.c") == 1


def test_the_prompt_runs_one_query_after_another(shop):
    ann = shop.users["ann"]
    with contextlib.closing(Terminal(
            None, ann.folder, XDG_CONFIG_HOME=str(ann.folder),
            TIDEMARK_PROFILE="p")) as terminal:
        for number in (41, 42):
            terminal.wait("sql> ")
            terminal.type(f"select {number} * 2 as n;\n")
            terminal.wait(f"\n{number * 2}\r\n")


def test_bad_requests_get_an_answer(shop):
    def answer(**request):
        return ask(shop.data / "admin.sock", request)

    assert '"query"' in answer(verb="sql", query=7)[0]["mistake"]
    assert answer(verb="sql", query="select 1", rows="x", memory_bytes=-1,
                  timeout_ms=[]) == [{"columns": ["1"]}, {"row": [1]},
                                     {"done": True}]
    for request in ({}, {"config_base64": "AQ=="}, {"saved": "x"}):
        assert {"exit": 1} in answer(verb="plan", **request)
    assert "too large for another machine" in shop.users["ann"].run(
        "sql", "select zeroblob(16000000)", code=1)[2]


@contextlib.contextmanager
def endless(secure, user, count=1, others=0):
    """Yields the callers of endless queries, and all jobs. These are stopped,
    and so take no processor time. others: how many jobs exist before."""
    broker = secure.broker.pid()
    until(lambda: len(jobs(broker)) == others)
    with contextlib.ExitStack() as stack:
        callers = [stack.enter_context(user.start("sql", ENDLESS))
                   for _ in range(count)]
        for caller in callers:
            stack.callback(caller.kill)
        until(lambda: sum(map(is_job, jobs(broker))) == others + count)
        for job in (pids := jobs(broker)):
            stack.callback(kill_job, job)
            os.kill(job, signal.SIGSTOP)
        yield callers, pids


def test_a_job_inherits_nothing_and_ends_with_its_caller(shop):
    with endless(shop, shop.users["ann"]) as ([caller], [job]):
        process = pathlib.Path(f"/proc/{job}")
        variables = (process / "environ").read_text().split("\0")
        assert {v.split("=")[0] for v in variables} <= {
            "", "TZ", "LD_LIBRARY_PATH", "TSAN_OPTIONS"}
        assert (process / "cmdline").read_text() == "tidemark\0--job\0"
        ours = {os.readlink(fd) for fd in (process / "fd").iterdir()}
        assert not [f for f in ours if "quorum" in f or "anon_inode" in f]
        assert re.search(r"Max cpu time +10 ", (process / "limits").read_text())
        caller.kill()
        until(lambda: not process.exists())


def test_a_fifth_job_waits_for_a_place(shop):
    with endless(shop, shop.users[BOSS], 4) as (callers, pids), \
            socket.socket(socket.AF_UNIX) as fifth:
        fifth.connect(str(shop.data / "admin.sock"))
        fifth.sendall(b'{"verb":"sql","query":"select 5"}\n')
        with fifth.makefile() as lines:
            assert lines.readline() == '{"running":true}\n'
            assert sorted(jobs(shop.broker.pid())) == sorted(pids)
            os.kill(pids[0], signal.SIGKILL)
            assert next(line for line in lines if "running" not in line) == (
                '{"columns":["5"]}\n')
        failed = until(lambda: [c for c in callers if c.poll() is not None])
        assert "failed (signal 9)" in failed[0].stderr.read()


@pytest.mark.slow
def test_a_job_that_ends_within_a_row_reports_its_cause(shop):
    broker = shop.broker.pid()
    until(lambda: not jobs(broker))
    # Nobody reads the output, so the job blocks while it writes a row.
    with shop.users["ann"].start("sql", "--csv", ENDLESS.replace(
            "count(*)", "zeroblob(3000000)")) as caller:
        caller.stdout.read(100)
        [job] = jobs(broker)
        state = pathlib.Path(f"/proc/{job}/stat")
        until(lambda: ") S " in state.read_text())
        os.kill(job, signal.SIGKILL)
        assert "failed (signal 9)" in caller.communicate(timeout=60)[1]


def read_to_the_end(caller):
    """Drops the caller's rows, and returns its error."""
    while caller.stdout.read(1 << 20):
        pass
    return caller.stderr.read()


@pytest.mark.slow
def test_a_caller_that_does_not_read_loses_its_place_to_another(shop):
    ann, broker = shop.users["ann"], shop.broker.pid()
    until(lambda: not jobs(broker))
    with contextlib.ExitStack() as stack:
        callers = [stack.enter_context(ann.start(
            "sql", "--csv", ENDLESS.replace("count(*)", "zeroblob(300000)")))
            for _ in range(2)]
        for caller in callers:
            stack.callback(caller.kill)
            caller.stdout.read(100)
        assert ann.rows("select 5 as n") == [{"n": 5}]
        # Read both at once: one that is left unread for a minute loses its
        # connection, and the message with it.
        with concurrent.futures.ThreadPoolExecutor() as pool:
            errors = list(pool.map(read_to_the_end, callers))
        assert any("another command needed its place" in e for e in errors)


@pytest.mark.slow
def test_analysts_leave_places_for_others(shop):
    def waits(user):
        return "the broker is busy" in user.run("sql", "select 5")[2]

    ann, hush = shop.users["ann"], shop.remote("hush")
    with endless(shop, ann, 2):
        assert waits(ann)
    with endless(shop, ann, 2), endless(shop, hush, others=2):
        assert shop.users["ops"].rows("select 5 as n") == [{"n": 5}]
        assert waits(hush)


@pytest.mark.slow
def test_the_limits_of_waiting_time_and_memory(shop):
    ann = shop.users["ann"]
    with endless(shop, shop.users[BOSS], 4) as (callers, _):
        assert "the broker is busy" in ann.run("sql", "select 5", code=1)[2]
        assert "longer than 10s, the limit for other machines" in (
            callers[0].communicate(timeout=60)[1])
    if os.environ.get("SAN"):
        return  # a sanitizer's own memory reaches the limit first, and it hangs
    assert "256 MiB" in ann.run(
        "sql", "--memory", "8GiB", "with recursive a(n) as (select 1 union all "
        "select n + 1 from a) select zeroblob(1000000) || n from a order by 1",
        code=1)[2]


def test_jobs_survive_an_upgrade_and_end_with_the_broker(tmp_path):
    program = tmp_path / "tidemark"
    shutil.copy(clients.PROGRAM, program)
    with running(TIDEMARK=str(program)) as secure:
        boss = secure.remote()
        program.unlink()
        program.write_text("#!/bin/sh\nexit 3\n")
        assert boss.rows("select 1 as n") == [{"n": 1}]
        with endless(secure, boss) as ([caller], [job]):
            secure.broker.stop()
            secure.broker.assert_clean()
            assert caller.wait(60) == 1 and not is_job(job)
        secure.broker.run("restart", secure.broker.handle,
                          env={"TIDEMARK": str(clients.PROGRAM)})
        with endless(secure, boss) as (_, [job]):
            secure.broker.kill()
            until(lambda: not is_job(job))


def test_a_user_who_may_describe_nothing_gets_a_warning(shop):
    shop.add_user("blind")
    shop.add_user("sender", "--write", "orders")
    users = {**shop.users, **{u: shop.remote(u) for u in ("blind", "sender")}}
    for user, table, lacks in [
            ("blind", "lag", "topic and no group"),
            ("blind", "topics", "topic"),
            ("blind", "partitions", "topic"), ("blind", "members", "group"),
            ("sender", "lag", "group"), ("sender", "topics", None),
            ("ann", "lag", None), (BOSS, "lag", None)]:
        told = users[user].run("sql", f"select * from {table}; select 1",
                               code=0)[2]
        assert re.findall("warning: this user may describe no (.*?),",
                          told) == ([lacks] if lacks else []), user


def test_an_unknown_table_does_not_reveal_a_hidden_topic(shop):
    for topic, text in ("orders", "is a topic"), ("wages", "there is no table"):
        assert text in shop.users["ann"].run(
            "sql", f"select * from {topic}", code=1)[2]
