"""Alerts on one broker: their states, failures, labels and rights."""

import json
import time

import pytest

from alerting import ENDLESS, LATE, Alerting, alert, declare, stored
from calls import verb
from http_clients import Pages
from launcher import jobs, serving, switches
from prometheus import Prometheus
from secure import BOSS, running
from sql_command import rows
from waiting import until

pytestmark = pytest.mark.ours

# It fails, or never ends, as soon as the group `bad` has an offset.
IF_BAD = "select group_id from lag where lag > 0 and iif(%s, %s, 1)"
HAS_BAD = "exists (select 1 from offsets where group_id = 'bad')"
CLOCK = alert("select now() as value", after="1d")
ODD = "a\"b\\c\nd<b>'\x1b[2J\u202e"
ODD_SQL = """select 'a"b\\c' || char(10) || 'd<b>''' || char(27) || '[2J'
    || char(8238) as odd, x'41ff00' as bytes, 7 as whole, null as unset"""


@pytest.fixture
def site(start_broker, tmp_path):
    return Alerting(start_broker, tmp_path, **{"history.keep": "0"})


def await_runs(site):
    """Waits for two runs of the alert `clock`."""
    clock = "select value from alerts where name = 'clock'"
    for _ in range(2):
        before = rows(site.data, clock)
        until(lambda old=before: rows(site.data, clock) != old)


def test_a_row_is_pending_then_fires_and_resolves(site):
    site.fill(10)
    site.commit("slow", 3)
    site.apply(late=alert(LATE, after="1h"))
    (pending,) = site.wait("pending")
    assert pending["labels"] == {"group_id": "slow", "topic": "t"}
    assert site.series() == [] and 'alert "' not in site.run("doctor")

    site.apply(late=alert(LATE, after="2s"))
    assert site.wait("firing") == [{**pending, "state": "firing"}]
    site.commit("slow", 4)
    moved = {**pending, "state": "firing", "value": 6}
    until(lambda: stored(site.data) == [moved])
    assert site.series() == [({"alert": "late", **pending["labels"]}, 6)]
    told = 'alert "late" is firing: {"group_id":"slow","topic":"t"}, value 6'
    assert told in site.run("doctor", code=1)
    assert told in site.run("cluster", "status")
    assert site.run("health") == "ok\n"
    assert Pages(site.broker).get("/health")[0] == 200
    recent = "select name from alerts where since > '2020-01-01'"
    assert "late" in site.run("sql", recent)

    site.commit("slow", 10)
    site.wait()
    assert site.series() == []


def test_rows_outlast_a_stop_a_kill_and_a_restore(site, tmp_path):
    site.apply(
        one=alert("select 'x' as a, -0.0 as value union select 'y', 1e300"),
        two=alert("select 1 as a, 9e999 as value", after="1h"),
    )
    before = site.wait("firing", "firing", "pending")
    assert [row["value"] for row in before] == [0, 1e300, None]
    for end in (site.broker.stop, site.broker.kill):
        end()
        site.broker.restart()
        assert stored(site.data) == before
    assert "fails" not in site.broker.log()

    site.run("backup", tmp_path / "backup")
    site.data = tmp_path / "restored"
    site.run("restore", tmp_path / "backup")
    with serving(site.data):
        assert stored(site.data) == before


def test_a_restart_loses_the_rates_but_not_their_rows(site):
    site.fill(10_000)
    site.commit("slow", 3)
    busy = "select topic from lag where produced_per_second > 0"
    site.apply(busy=alert(busy), clock=CLOCK)
    before = site.wait("firing", "pending")[0]
    site.broker.restart()
    assert rows(site.data, busy) == []
    await_runs(site)
    assert stored(site.data)[0] == before


def test_a_failing_query_is_reported_and_resolves_nothing(site):
    site.fill(10)
    site.commit("slow", 3)
    site.apply(late=alert(IF_BAD % (HAS_BAD, "json(group_id)")))
    before = site.wait("firing")
    site.commit("bad", 0)
    failed, kept = site.wait("failed", "firing")
    assert [kept] == before and "malformed JSON" in failed["error"]
    assert ({"alert": "late", "alert_state": "failed"}, 1) in site.series()
    assert 'alert "late" has failed: ' in site.run("doctor", code=1)
    assert site.run("health") == "ok\n"
    site.run("group", "delete", "bad", "--yes")
    assert site.wait("firing") == before


def test_an_endless_query_fails_and_the_later_alerts_go_on(site):
    site.fill(10)
    site.commit("slow", 3)
    site.apply(endless=alert(IF_BAD % (HAS_BAD, ENDLESS)), late=alert(LATE))
    before = site.wait("firing", "firing")
    site.commit("bad", 0)
    found = site.wait("failed", "firing", "firing", "firing")
    assert found[0]["error"] == "the query took longer than 10s"
    assert found[1] == before[0]
    # It has moved to a child of its own.
    until(lambda: len(jobs(site.broker.pid())) == 2, 120, pause=0.001)
    site.broker.stop()
    site.broker.assert_clean()


def test_above_100_rows_the_rest_is_counted(site):
    many = (
        "with recursive n(i) as (select 1 union all select i + 1 from n "
        "where i < 250) select i from n, (select 1 union select 2) order by i"
    )
    site.apply(many=alert(many))
    rest, *before = site.wait(*["firing"] * 101)
    assert (rest["labels"], rest["value"]) == ({"alert_rest": "true"}, 150)
    assert ({"alert": "many", "alert_rest": "true"}, 150) in site.series()
    assert "150 more than the limit" in site.run("doctor", code=1)
    # The stored rows come last now, and still keep their places.
    site.apply(many=alert(many.replace("250", "300") + " desc"))
    until(lambda: stored(site.data)[0]["value"] == 200)
    assert stored(site.data)[1:] == before


def test_prometheus_fires_for_every_kind_of_row_with_its_text(
    start_broker, tmp_path
):
    config = declare(
        broken=alert("select * from nowhere"),
        content=alert("select 1 as a from records"),
        nothing=alert("select null as value"),
        odd=alert(ODD_SQL),
        quiet=alert("select 1 as a where 0"),
        twins=alert("select '' as a union select null union select ''"),
        waiting=alert("select 1 as a", after="1h"),
        zero=alert("select 0 as value"),
    )
    site = Alerting(start_broker, tmp_path, own=config)
    odd = {"odd": ODD, "bytes": "A\\xff\\x00", "whole": "7"}
    target = f"127.0.0.1:{Pages(site.broker).port}"
    with Prometheus(tmp_path, [target]) as prometheus:
        firing = prometheus.wait(6)
    assert [(one["labels"], one["value"]) for one in firing] == [
        ({"alert": "broken", "alert_state": "failed"}, 1),
        ({"alert": "content", "alert_state": "failed"}, 1),
        ({"alert": "nothing"}, 1),
        ({"alert": "odd", **odd}, 1),
        ({"alert": "twins"}, 1),
        ({"alert": "zero"}, 0),
    ]
    assert firing[0]["summary"] == "broken failed, value 1"
    assert firing[5]["summary"] == "zero firing, value 0"
    assert stored(site.data)[3]["labels"] == {**odd, "unset": ""}
    for printed in (
        site.plan(other=alert(ODD_SQL)),
        site.run("doctor", code=1),
        site.run("cluster", "status"),
        site.run("sql", "select * from alerts"),
    ):
        assert "d<b>" in printed
        assert not any(raw in printed for raw in ("\x1b", "\u202e", "c\nd"))


def test_rows_need_describe_on_the_cluster_and_changes_need_alter():
    with running() as secure:
        boss = secure.remote(BOSS)
        (boss.folder / "config.lua").write_text(
            declare(any=alert("select 'hidden' as a"))
        )
        assert '{"a":"hidden"}' in boss.run("apply", "--yes", code=0)[1]
        until(lambda: boss.rows("select * from alerts"))
        audit = "select * from audit where event = 'change'"
        until(lambda: "set alert any" in json.dumps(boss.rows(audit)))

        secure.add_user("ann")
        ann = secure.remote("ann")
        for table in ("alerts", "alert_rules", "deleted_alerts"):
            _, out, error = ann.run("sql", f"select * from {table}", code=1)
            assert "describe" in error and "hidden" not in out + error
        assert "hidden" not in "".join(ann.run("doctor")[1:])
        secure.run("acl", "allow", "User:ann", "describe", "--cluster")
        assert len(ann.rows("select * from alerts")) == 1
        with secure.connect("ann") as connection:
            answer = verb(connection, "alert.set")
        assert "alter" in json.dumps(answer)


def test_the_broker_sleeps_again_without_alerts(site):
    def sleeps():
        before = switches(site.broker.pid())
        time.sleep(3)
        return switches(site.broker.pid()) == before

    site.apply(any=alert("select 1 as a"))
    site.wait("firing")
    site.apply("--allow-delete", any="{ state = 'absent' }")
    site.wait()
    until(sleeps)
