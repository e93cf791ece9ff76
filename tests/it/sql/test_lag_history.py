"""The table `lag_history` on one broker: samples, restarts, gaps and damage."""

import contextlib
import pathlib
import sqlite3
import time

import pytest
from crc32c import crc32c

from calls import append, ask, commit, committed, create, verb
from commands import Groups
from group_calls import leave, settle
from lag_samples import QUICK, now_ms, query, sampled
from launcher import switches
from records import batch, zigzag
from secure import BOSS, running
from sql_command import ask as ask_sql
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

ODD = 'it\'s "odd" ü'


def fill(raw, topic, partition, count, **more):
    append(raw, topic, batch([b"x"] * count, **more), partition=partition)


def lag_of_5000(broker):
    """Partition 1 is behind by 5,000, and partition 0 by 7. Gives the time."""
    with Connection(broker.bootstrap) as raw:
        create(raw, "orders", 2)
        fill(raw, "orders", 0, 10, timestamp=now_ms() - 3_600_000)
        fill(raw, "orders", 1, 5000)
        assert commit(raw, "night", "orders", 3, 0) == 0
        assert commit(raw, "night", "orders", 0, 1) == 0
    return sampled(broker.dir())


def catch_up(broker):
    with Connection(broker.bootstrap) as raw:
        assert commit(raw, "night", "orders", 5000, 1) == 0
    return sampled(broker.dir())


def sleeps(broker):
    before = switches(broker.pid())
    time.sleep(3)
    return switches(broker.pid()) == before


def test_the_lag_of_last_night_survives_a_stop_and_a_kill(start_broker):
    broker = start_broker(**QUICK)
    behind = lag_of_5000(broker)
    later = catch_up(broker)
    sums = (
        "select at, sum(lag) from lag_history where group_id = 'night' and "
        f"at in ({behind}, {later}) group by at"
    )
    for end in (broker.stop, broker.kill):
        end()
        broker.restart()
        # Partition 0 has not changed, and still counts.
        assert query(broker.dir(), sums) == ([(behind, 5007), (later, 7)], "")
    assert query(
        broker.dir(),
        "select partition, max(lag) from lag_history where at > ago('12h')",
    )[0] == [(1, 5000)]


def test_an_idle_broker_sleeps_and_its_history_goes_on(start_broker):
    broker = start_broker(**QUICK)
    first = lag_of_5000(broker)
    until(lambda: sleeps(broker), 60)
    woken = now_ms()
    catch_up(broker)
    broker.kill()
    broker.restart()
    found, warning = query(
        broker.dir(),
        "select at, lag, behind_ms from lag_history where "
        f"partition = 0 and at between {woken - 3000} and {woken}",
    )
    assert not warning and len(found) >= 3 and found[0][0] >= first
    assert {lag for _, lag, _ in found} == {7}
    # The unread record is an hour old, and ages with each sample.
    assert len({at - behind for at, _, behind in found}) == 1
    assert 3_600_000 < found[0][2] < 3_900_000


def test_retention_wakes_the_history(start_broker):
    broker = start_broker(**QUICK, **{"storage.retention_check": "200ms"})
    with Connection(broker.bootstrap) as raw:
        create(raw, "t", **{"retention.ms": "7000"})
        fill(raw, "t", 0, 5, timestamp=now_ms())
        assert commit(raw, "g", "t", 1) == 0
    until(
        lambda: query(
            broker.dir(),
            "select lost from lag_history where at = "
            "(select max(at) from lag_history)",
        )[0]
        == [(4,)],
        60,
        pause=0.5,
    )


def test_a_period_that_is_not_covered_warns(start_broker):
    broker = start_broker(**QUICK)
    folder = broker.dir()
    first = lag_of_5000(broker)
    broker.stop()
    stopped = now_ms()
    time.sleep(5)
    broker.restart()
    last = sampled(folder)

    def warning(condition):
        return query(
            folder, f"select count(*) from lag_history where {condition}"
        )[1]

    assert "lag_history begins at" in warning("at > ago('12h')")
    assert "lag_history begins at" in warning("date(at) = '2026-01-31'")
    assert 'mean "lag_history"' in ask_sql(
        folder, "select * from lag_histroy", code=1
    )
    assert "is in the future" in warning("at > now() + 3600000")
    assert "is in the future" in ask_sql(
        folder, "select sample_at(now() + 3600000)", code=1
    )
    for condition in (
        "1",
        "at > ago('12h')",
        f"at >= {first}",
        f"at = {stopped // 1000 * 1000 + 3000}",
        f"at >= {first} and group_id = 'unknown'",
    ):
        assert "has no samples between" in warning(condition), condition
    assert "no sample in the asked period" in warning(f"at = {first + 1}")
    for condition in (
        f"at = {first}",
        f"at = sample_at({first + 1})",
        f"at >= {last}",
        "at > now()",
        "at = null",
        "at = (select max(at) from lag_history)",
    ):
        assert warning(condition) == "", condition


DAY_MS = 86_400_000
# A condition on numbered days, the warning that it deserves, and its samples.
DAYS = [
    ("date(at) = {1}", "begins at", 0),
    ("{1} = date(\"at\")", "begins at", 0),
    ("date(h.at) in ({2}, {1})", "begins at", 24),
    ("date(at) is {1}", "begins at", 0),
    ("(date(at) = {0} or date(at) = {1})", "begins at", 0),
    ("date(at, '+01:00') = date('now', '-25 days')", "begins at", 0),
    ("datetime(at) >= {1} and at < {3}", "begins at", 24),
    ("(date(at) = {2} or date(at) = {3}) and at < {4}", None, 48),
    ("date(at) is not {1} and at < {3}", None, 24),
    ("day = {1}", "begins at", 0),
    ("date(at) <= {1}", "no sample in", 0),
    ("date(at) = date(ago('9000d'))", "begins at", 0),
    ("date(at) = date(ago('1d'))", "between", 0),
    ("date(at) = current_date", "between", 0),
    ("date(at) = {3}", None, 24),
    ("day in ({3}, {2})", None, 48),
    ("date(at) between {2} and {3}", None, 48),
    ("date(at) > {1} and date(at) < {4}", None, 48),
    ("{1} < date(at) and {3} >= date(at)", None, 48),
    ("date(at) >= {2} and date(at) <= {4}", "between", 69),
    ("date(at) > {4} and at < {6}", None, 24),
    ("not date(at) < {5} and at < {6}", "between", 24),
    ("day not in ({3}) and at < {4}", None, 24),
]


def move_samples(folder, begin):
    """Leaves hourly samples of four days, with a gap in the third."""
    hour = 3_600_000
    with contextlib.closing(sqlite3.connect(f"{folder}/history.db")) as db:
        [(group, change)] = db.execute(
            "select group_hash, change from changes where group_hash = ? "
            "order by rowid desc limit 1",
            (crc32c(b"night") >> 1,),
        )
        db.executescript(
            "delete from changes; delete from periods; delete from links"
        )
        for number, hours in enumerate([(0, 58), (62, 96)], 1):
            first, last = (begin + at * hour for at in hours)
            moved = zigzag(first) + change[len(zigzag(first)) : -4]
            db.execute(
                "insert into periods values (?, ?, ?, ?)",
                (number, first, last, hour),
            )
            db.execute(
                "insert into changes values (?, ?, ?)",
                (number, group, moved + crc32c(moved).to_bytes(4, "big")),
            )
        db.commit()


def test_a_condition_on_days_names_its_period(start_broker):
    broker = start_broker(**{"history.keep": "30d", **QUICK})
    days = [(now_ms() // DAY_MS - 20 + n) * DAY_MS for n in range(7)]
    dates = [time.strftime("'%F'", time.gmtime(day // 1000)) for day in days]
    lag_of_5000(broker)
    broker.stop()
    move_samples(broker.dir(), days[2])
    broker.restart()
    for condition, words, hours in DAYS:
        found, said = query(
            broker.dir(),
            f"select distinct at, date(at) as day from lag_history h "
            f"where {condition.format(*dates)}",
        )
        assert words in said if words else said == "", (condition, said)
        assert sum(at <= days[6] for at, _ in found) == hours, condition


def test_conditions_and_orders_give_the_rows_of_a_plain_copy(start_broker):
    broker = start_broker(**QUICK)
    folder = broker.dir()
    first = lag_of_5000(broker)
    with Connection(broker.bootstrap) as raw:
        create(raw, "bills", 3)
        for group in (ODD, "7"):
            for partition in range(3):
                assert commit(raw, group, "bills", partition, partition) == 0
    middle = catch_up(broker)
    Groups(folder).run("delete", "night", "--yes")
    last = sampled(folder)
    assert query(
        folder, f"select distinct group_id from lag_history where at = {last}"
    )[0] == [("7",), (ODD,)]
    copy = (
        f"with lag_history as materialized (select * from temp.lag_history "
        f"where +at <= {last}) "
    )
    for rest in (
        "order by at desc, group_id, topic, partition",
        f"and at > {first} and at < {last} order by 1, 2, 3, 4",
        f"and at >= {middle}.5 and topic = 'bills' order by 1, 2, 3, 4",
        f"and at = '{middle}' and group_id = 7 order by 1, 2, 3, 4",
        "and group_id in ('night', '7') order by 1, 2, 3, 4",
        "and date(at) between date('now', '-1 day') and date('now') "
        "order by 1, 2, 3, 4",
        "and not date(a.at) = '2026-01-31' and date(at) > '2026-01-31' "
        "order by 1, 2, 3, 4",
        "and group_id = 'NIGHT' collate nocase order by 1, 2, 3, 4",
        f"and (at = {middle} or group_id = 'night') order by 1, 2, 3, 4",
        "and exists (select 1 from lag_history b where b.at = a.at - 1000 and "
        "b.group_id = a.group_id) order by 1, 2, 3, 4",
    ):
        text = f"select * from lag_history a where at <= {last} {rest}"
        found = query(folder, text)[0]
        assert found == query(folder, copy + text)[0], text
        assert found or "exists" in rest or "at <" in rest, text


@pytest.mark.parametrize("damage", ["header", "change", "deleted"])
def test_a_damaged_history_is_replaced(start_broker, damage):
    broker = start_broker(**QUICK)
    folder = broker.dir()
    file = pathlib.Path(folder) / "history.db"
    behind = lag_of_5000(broker)
    if damage == "deleted":
        until(lambda: sleeps(broker), 60)
        file.unlink()
    else:
        broker.stop()
        data = file.read_bytes()
        file.write_bytes(
            b"?" * 100 + data[100:]
            if damage == "header"
            else data.replace(b"orders", b"ordert")
        )
        broker.restart()
    found, warning = query(
        folder, f"select * from lag_history where at = {behind}"
    )
    assert found == [] and "lag_history" in warning
    assert catch_up(broker)
    assert file.with_suffix(".db.damaged").exists() == (damage != "deleted")
    assert file.stat().st_mode & 0o077 == 0


def test_old_samples_go_and_keep_0_turns_it_off(start_broker):
    broker = start_broker(**QUICK, **{"history.keep": "2s"})
    behind = lag_of_5000(broker)
    broker.restart()

    def periods():
        catch_up(broker)
        with sqlite3.connect(
            f"file:{broker.dir()}/history.db?mode=ro", uri=True
        ) as db:
            return db.execute("select min(first_at) from periods").fetchone()[0]

    until(lambda: periods() > behind, 60)

    off = start_broker(**QUICK, **{"history.keep": 0})
    with Connection(off.bootstrap) as raw:
        create(raw, "t")
        assert commit(raw, "g", "t", 0) == 0
    found, warning = query(off.dir(), "select * from lag_history")
    assert found == [] and "history.keep = 0" in warning
    off.stop()
    assert not list(pathlib.Path(off.dir()).glob("history.db*"))


def test_rebalances_survive_a_restart_and_come_once(start_broker):
    broker = start_broker(**QUICK)
    every = (
        "select at, group_id, generation, reason, duration_ms from rebalances"
    )
    with Connection(broker.bootstrap) as raw:
        create(raw, "t")
        assert commit(raw, "other", "t", 0) == 0
        joined = settle(raw, ODD)
        sampled(broker.dir())
        leave(raw, ODD, joined)
    before = query(broker.dir(), every)[0]
    assert before and len(set(before)) == len(before)
    broker.restart()
    assert query(broker.dir(), every)[0] == before


def test_the_table_history_says_what_it_lacks(start_broker):
    broker = start_broker()
    night = (
        "select max(value) from history where metric = 'lag' and "
        "group_id = 'night' and at > ago('12h')"
    )
    assert "has no console" in query(broker.dir(), night)[1]
    ask(f"{broker.dir()}/admin.sock", {"verb": "console.link"})
    assert "history begins at" in query(broker.dir(), night)[1]
    for text in (
        "select * from history",
        "select * from history where at > ago('1s')",
    ):
        assert query(broker.dir(), text)[1] == ""


def test_a_user_sees_only_the_groups_and_topics_of_its_rights():
    with running(**QUICK) as secure, secure.connect(BOSS) as raw:
        secure.add_user("ann", "--read", "orders", "--group", "billing")
        for topic, count in (("orders", 10), ("wages", 1000)):
            create(raw, topic)
            fill(raw, topic, 0, count)
            for group in ("billing", "payroll"):
                assert commit(raw, group, topic, 3) == 0
        at = sampled(secure.data)
        ann = secure.remote("ann")
        assert ann.rows(
            f"select group_id, topic, lag from lag_history where at = {at}"
        ) == [{"group_id": "billing", "topic": "orders", "lag": 7}]
        for names, lag in (
            ("null, null", 7),
            ("'wages', null", 0),
            ("null, 'payroll'", 0),
        ):
            assert ann.rows(
                f"select live_lag_chart(600000, {names}) ->> '$.lag[#-1]' "
                "as lag"
            ) == [{"lag": lag}]
        # With all groups, the chart comes from the totals of each topic.
        secure.add_user("ops", "--read", "orders", "--group", "*")
        assert secure.remote("ops").rows(
            "select live_lag_chart(600000, null, null) ->> '$.lag[#-1]' as lag"
        ) == [{"lag": 14}]
        with secure.connect("ann") as own:
            for name in ("periods", "all", "changes", "last", "fetch"):
                assert verb(own, f"lag_history.{name}", period=1)[0]["denied"]
        Groups(secure.data).run(
            "reset", "billing", "--to", "end", "--topic", "orders", "--yes"
        )
        ann.run("group", "reset", "billing", "--as-of", at, "--yes", code=0)
        assert committed(raw, "billing") == {("orders", 0): 3, ("wages", 0): 3}
