"""`alerts` in config.lua: its errors, plan, apply, export, start and SIGHUP."""

import pytest

from alerting import ENDLESS, LATE, Alerting, alert, declare
from mirrors import Site
from applying import objects
from commands import command

pytestmark = pytest.mark.ours

ONE, TWO = "select 1 as a", "select 2 as a"
ABSENT = "{ state = 'absent' }"


@pytest.fixture
def site(start_broker, tmp_path):
    return Alerting(start_broker, tmp_path)


def check(folder, text, code):
    (folder / "config.lua").write_text(text)
    done = command("config", "check", cwd=folder, code=code)
    return done.stdout + done.stderr


def test_config_check_names_the_line_and_the_remedy(tmp_path):
    for text, words in (
        ("{}", 'write sql = "select ..."'),
        ("{ sql = 7 }", 'write sql = "select ..."'),
        ("{ sql = 'a\\0' }", "needs a query in UTF-8"),
        ("'select 1'", "expected a table such as { sql = "),
        ("{ sql = ('x'):rep(20000) }", "shorten it to 16384"),
        (alert(ONE, every="500ms"), "1s"),
        (alert(ONE, after="8d"), "7d"),
        ("{ query = 'select 1 as a' }", '"query"; write sql'),
        (alert(ONE, evry="1s"), 'did you mean "every"?'),
    ):
        said = check(tmp_path, declare(a=text), 1)
        assert "config.lua:2: alerts.a" in said and words in said, said
    named = declare(**{"['a b']": alert(ONE)})
    assert "rename the alert" in check(tmp_path, named, 1)
    many = declare(**{f"a{i}": alert(ONE) for i in range(101)})
    assert "can have 100 alerts, not 101" in check(tmp_path, many, 1)
    assert "1 alert," in check(tmp_path, declare(a=alert(ONE)), 0)
    # Released configs may use the name for data of their own.
    check(tmp_path, "local alerts = {}\ntopics = { t = alerts }", 0)


def test_a_plan_shows_the_rows_and_an_export_has_no_changes(site):
    site.fill(10)
    site.commit("slow", 3)
    late = alert(LATE, every="30s", after="5m")
    quiet = "{ sql = \"select 1 as a\\nwhere ']]' = '\\\"'\" }"
    said = site.plan(late=late, quiet=quiet)
    assert "every 30s, after 5m; 1 row would fire\n" in said
    assert '{"group_id":"slow","topic":"t"}, value 7\n' in said
    assert "every 1m; nothing would fire now" in said
    assert "2 to create" in said and site.rules() == {}
    item = objects(site.plan("--json", late=late))[-1]
    assert (item["kind"], item["action"], item["line"]) == ("alert", "add", 2)
    assert item["rows"] == [
        {"labels": {"group_id": "slow", "topic": "t"}, "value": 7}
    ]

    assert "Applied 2 changes" in site.apply(late=late, quiet=quiet)
    site.config.write_text(site.run("export") + "strict = true\n")
    assert "Nothing to do." in site.run("plan")
    assert "alerts" not in site.run("export", "t")
    assert {"alert": "late", "sql": LATE}.items() <= objects(
        site.run("export", "--json")
    )[-2].items()
    said = site.plan(late=alert(ONE), quiet=quiet)
    assert "every 30s, after 5m -> every 1s" in said
    assert f"- {LATE}\n      + {ONE}\n" in said


def test_a_plan_refuses_bad_queries_and_applies_nothing(site):
    wide = ", ".join(f"1 as c{i}" for i in range(17))
    refused = {
        "select count(*) from topics": "is not a valid label",
        'select 1 as "a b" where 0': "is not a valid label",
        "select 1 as __a": "is not a valid label",
        "select 1 as a, 2 as A": "two columns have the name",
        "select 1 as value, 2 as value": "two columns have the name",
        "select 1 as alert": "is reserved",
        "select 1 as alertname": "is reserved",
        f"select {wide}": "select at most 16",
        "select 'x' as value": "is not a number",
        f"{ONE}; {TWO}": "an alert has one query",
        "-- nothing": "there is no query",
        "select grop_id from lag": "group_id",
        "delete from offsets": "a query only reads",
        "select key from records": "cannot read the table records",
        "select 1 as a from temp.RECORDS natural join (select 'x' as key)": (
            "cannot read the table records"
        ),
        "select sealed from user_passwords": "it has sealed keys",
        "select mode from main.security": "it has sealed keys",
        "select key from plugin_errors": "may quote a record",
        "select message from (select null as message where 0) "
        "full join plugin_errors using (message)": "may quote a record",
        "select name from pipelines where error > ''": "may quote a record",
    }
    alerts = {f"a{i:02}": alert(sql) for i, sql in enumerate(refused)}
    said = site.apply(code=1, good=alert(ONE), **alerts)
    for i, words in enumerate(refused.values()):
        (line,) = [x for x in said.splitlines() if f"! alert a{i:02} " in x]
        assert f"config.lua:{i + 3}: " in line and words in line, line
    assert site.rules() == {}


def test_an_alert_may_read_the_tables_about_readers(site):
    site.fill(1)
    site.commit("g", 0)
    queries = (
        "select group_id, behind_ms as value from lag",
        "select group_id, status, records as value from lag_status",
        "select group_id from lag_history where at > ago('1m')",
        "select topic, team from topic_owners",
        "select group_id from queues",
        "select name, state from pipelines",
    )
    site.apply(**{f"a{i}": alert(sql) for i, sql in enumerate(queries)})
    assert len(site.rules()) == len(queries)


def test_a_plan_warns_of_an_endless_query_and_checks_the_next(site):
    endless = alert(f"select {ENDLESS} as a")
    said = site.plan(a=endless, b=alert("select 1"), code=1)
    assert "warning: the query did not finish" in said
    assert "is not a valid label" in said


def test_a_plan_warns_of_a_label_that_changes(site):
    said = site.plan(a=alert("select group_id, behind_ms from lag"))
    assert "write `behind_ms as value`" in " ".join(said.split())
    assert "warning" not in site.plan(a=alert(LATE))


def test_only_absent_and_the_flag_delete_an_alert(site):
    site.apply(a=alert(ONE))
    site.wait("firing")
    assert "? alert a  not in the file" in site.plan(code=0)
    site.config.write_text("strict = true")
    site.run("plan", code=2)
    assert "[needs --allow-delete]" in site.apply(a=ABSENT)
    site.config.write_text(declare(a=ABSENT) + "strict = true")
    assert "deletion of 1 alert" in site.run("apply", "--yes", code=1)
    assert site.rules() == {"a": ONE}
    site.apply("--allow-delete", a=ABSENT)
    assert site.rules() == {} and site.wait() == [] and site.series() == []
    site.plan(a=ABSENT, code=0)


def test_a_full_cluster_takes_an_alert_in_place_of_another(site):
    quiet = alert(f"{ONE} where 0", every="1h")
    site.apply(**{f"a{i}": quiet for i in range(100)})
    assert "can have 100 alerts" in site.plan(a=quiet, code=1)
    site.apply("--allow-delete", a=quiet, a99=ABSENT)
    assert len(site.rules()) == 100


def test_a_saved_plan_is_applied_unless_the_alert_has_changed(site):
    site.plan("--out", "first", a=alert(ONE), b=alert(ONE))
    site.plan("--out", "second", a=alert(TWO))
    assert "Applied 2 changes" in site.run("apply", "first")
    assert 'stale: alert "a"' in site.run("apply", "second", code=1)
    site.wait("firing", "firing")  # rows do not make a plan stale
    site.plan("--out", "third", "--allow-delete", a=alert(TWO), b=ABSENT)
    site.run("apply", "third")
    assert site.rules() == {"a": TWO}


def test_a_query_sees_the_alerts_of_a_first_start(start_broker, tmp_path):
    """meta.db gets its tables a moment after the broker is ready."""
    for _ in range(10):
        site = Alerting(start_broker, tmp_path, own=declare(a=alert(ONE)))
        assert site.rules() == {"a": ONE}


def test_an_unchanged_file_undoes_no_apply(start_broker, tmp_path):
    own = {"a": alert(ONE), "b": alert(ONE)}
    site = Alerting(start_broker, tmp_path, own=declare(**own))
    assert site.rules() == {"a": ONE, "b": ONE}
    other = tmp_path / "other.lua"
    other.write_text(declare(a=alert(TWO), b=ABSENT))
    site.run("apply", "--yes", "--allow-delete", "--config", other)
    site.broker.restart()
    assert "alerts.a: the cluster differs" in site.reload(**own)
    assert site.rules() == {"a": TWO}

    said = site.reload(a=alert("select 3 as a"), b=alert(TWO))
    assert "2 alerts created or changed" in said
    assert "alerts.b: the cluster differs" in site.reload(b=ABSENT)
    assert site.rules() == {"a": "select 3 as a", "b": TWO}


def test_alerts_wait_for_their_feature_level(start_broker, tmp_path):
    held = "cluster = { max_feature_level = 10 }\n"
    site = Alerting(start_broker, tmp_path, own=declare(a=alert(ONE)) + held)
    assert "need feature level 11" in site.broker.log()
    said = site.apply(a=alert(ONE), code=1)
    assert "alerts need feature level 11" in said and "upgrade all" in said
    assert site.wait() == []
    site.broker.restart()
    site.wait("firing")


def test_no_join_shows_the_error_of_a_pipeline(tmp_path, start_broker):
    site = Site(tmp_path, start_broker)
    config = (
        "topics = { a = {}, b = {} } pipelines = { p = "
        '{ from = "a", to = "b", processor = "fails" } }\n'
    )
    site.apply(
        config,
        fails="return { api = 1, on_record = function(r) error(r.value) end }",
    )
    site.send("a", "card-4111")
    assert "card-4111" in site.status(state="failing")["error"]
    said = site.apply(
        config
        + declare(
            a=alert(
                "select error from (select null as error where 0) "
                "full join pipelines using (error)"
            )
        )
    )
    assert "1 row would fire" in said and "card-4111" not in said
