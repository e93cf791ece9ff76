"""Views in config.lua: checks, a start, SIGHUP, plan, apply and export."""
import json

import pytest

from applying import MASK, hang_up
from calls import append, commit, create
from commands import refused, run
from records import batch
from secure import running
from views import DROPPER, Site
from wire import Connection

pytestmark = pytest.mark.ours

STORED = ("select name, view_of, view_definition ->> 'select' from topics "
          "where view_of not null order by 1")
PLUGINS = "select topic, plugin from plugin_attachments where plugin not null"
ORDERS = "topics = { orders = {} }\n"
KEYED = "{ 'keyed', key = secret 'env:ONLY_HERE' }"
VALUES = [b'{"country":"DE","email":"a@b"}', b'{"country":"FR"}', b"not JSON"]


def view(text, name="eu"):
    return f"views = {{ ['{name}'] = {{ from = 'orders', {text} }} }}\n"


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


def test_a_check_names_each_mistake(site):
    site.plugin("check", "return { api = 1, on_produce = function() end }")
    lines = refused(site.path, """\
topics = { orders = {}, both = {}, ['a.b'] = {}, old = { state = 'absent' } }
views = {
  both = { from = 'a.b' },
  a_b = { from = 'orders' },
  ['x.dlq'] = { from = 'orders' },
  late = { from = 'old' },
  typo = { from = 'orders', wehre = {} },
  check = { from = 'orders', serializers = 'check' },
  mask = { from = 'orders', serializers = { { 'redact', mask = { 'a' } } } },
  pass = { from = 'orders', serializers = { { 'redact', mask = { 'a' },
    on = 'fetch', on_fetch_error = 'pass' } } },
  lost = { from = 'orders', serializers = 'redcat' },
}
topics.orders.views = {}
""", "--set", "views.eu.from=orders")
    expected = [
        "--set: views.eu.from: cannot be given with --set",
        "config.lua:3: views.both: a topic is declared with this name",
        "config.lua:4: views.a_b: collides with topics.a.b",
        "config.lua:5: views.x.dlq: names that end in .dlq",
        'config.lua:6: views.late: its source "old" has state = "absent"',
        'config.lua:7: views.typo.wehre: unknown key; did you mean "where"?',
        "config.lua:8: views.check.serializers: a view needs a plugin with on_",
        "config.lua:9: views.mask.serializers.1: a view needs a plugin with on",
        "config.lua:11: views.pass.serializers.1.on_fetch_error: is only for",
        "config.lua:12: views.lost.serializers: ",
        "config.lua:14: topics.orders.views: views have a table of their own"]
    assert len(lines) == len(expected), lines
    for line, start in zip(lines, expected, strict=True):
        assert line.startswith(start), line

    twice, = refused(site.path, view("select = 'a'") + view("select = 'b'"))
    assert twice.startswith("config.lua:2: views.eu: is given twice")
    site.write(view("") + view("", "us"))
    done = run(site.path, "config", "check")
    assert "0 topics, 2 views" in done.stdout


def test_the_life_of_a_view(site, start_broker):
    site.start(start_broker, ORDERS)
    with Connection(site.broker.bootstrap) as raw:
        append(raw, "orders", batch(VALUES))
        commit(raw, "g", "orders", 0)
    first = ORDERS + view("where = { ['value.country'] = 'DE' }", "orders.eu")
    created, total = site.plan(first)
    assert created == ('+ view orders.eu  from "orders", where value.country '
                       '["DE"]; shows 1 of the last 3 records')
    assert total == "Plan: 1 to create."
    site.run("plan", "--out", "saved", code=2)
    assert "Applied 1 change." in site.run("apply", "saved")
    assert "stale" in site.run("apply", "saved", code=1)
    assert site.plan(first, code=0) == ["Nothing to do."]

    second = ORDERS + view(f"select = 'email', serializers = {{ {MASK} }}",
                           "orders.eu")
    changed, *warnings, total = site.plan(second, "--allow-reveal")
    assert changed.startswith(
        '~ view orders.eu  where value.country ["DE"] -> not set, select not '
        'set -> ["email"], tombstones false -> true, '
        'serializers none -> redact')
    assert ("shows 2 of the last 3 records; warning: a plugin or select fails "
            "for 1") in changed
    assert len(warnings) == 2
    assert "the first error is plugins/redact.lua:" in " ".join(warnings)
    assert "that it hides now" in " ".join(warnings)
    assert total == "Plan: 1 to change."
    item = json.loads(site.run("plan", "--json", code=2))
    assert (item["kind"], item["view_of"], item["after"]["select"],
            item["matches"], item["records"]) == (
                "view", "orders", ["email"], 2, 3)
    site.apply(second, "--allow-reveal")
    assert site.rows(PLUGINS) == [("orders.eu", "redact")]
    assert site.plan("strict = true\n" + site.run("export"), code=0) == [
        "Nothing to do."]

    assert site.plan(ORDERS, code=0)[0] == (
        "? view orders.eu  not in the file, unmanaged")
    assert site.plan("strict = true\n" + ORDERS)
    gone = "topics = { orders = { state = 'absent' } }\n"
    assert 'the view "orders.eu" reads it' in site.plan(gone, code=1)[0]
    gone += "views = { ['orders.eu'] = { state = 'absent' } }"
    assert site.plan(gone)[0] == (
        '- view orders.eu  state = "absent"  [needs --allow-delete]')
    assert "Applied 2 changes." in site.apply(gone, "--allow-delete", "--force")
    assert site.rows("select name from topics") == site.rows(PLUGINS) == []

    assert "Applied 2 changes." in site.apply(second)
    assert site.rows(STORED) == [("orders.eu", "orders", '["email"]')]


@pytest.mark.slow
def test_an_export_keeps_unusual_definitions(site, start_broker):
    site.start(start_broker, ORDERS + view(r"""
        on_error = 'stop', tombstones = true, select = { 'a.0.b', 'é' },
        serializers = inline 'return { api = 1, on_fetch = function() end }',
        where = { key = { 'a\n"b', '\0', '' },
          ['header.x y'] = { exists = false },
          ['value.n'] = { min = -0.1250, max = 1e21 }, ['value.b'] = false,
          ['value.i'] = { math.mininteger, 2^53, 5.0, 0.1 + 0.2, '5' } }"""))
    assert site.plan("strict = true\n" + site.run("export"), code=0) == [
        "Nothing to do."]
    assert json.loads(site.run("export", "eu", "--json"))["view"] == "eu"


def test_a_plan_refuses_what_the_cluster_would(site, start_broker):
    site.start(start_broker, ORDERS + "topics.other = {}\n" + view(""))
    for config, reason in (
            ("views = { v = { from = 'odrers' } }", "which does not exist"),
            ("views = { v = { from = 'eu' } }", "cannot read the view"),
            ("views = { eu = { from = 'other' } }", "committed offsets"),
            ("views = { other = { from = 'orders' } }", '"other" is a topic'),
            ("topics = { eu = {} }", "a view has this name")):
        line = site.plan(config, code=1)[0]
        assert line.startswith("! ") and reason in line, line
    # Neither declaration is about the thing that has its name.
    site.plan("topics = { eu = { state = 'absent' } }\n"
              "views = { other = { state = 'absent' } }",
              "--allow-delete", "--force", code=0)


@pytest.mark.slow
def test_a_view_of_dead_letters_comes_with_their_topic(site, start_broker):
    def config(name):
        return (f"topics = {{ {name} = {{ serializers = {{ {MASK} }},\n"
                "  dead_letter = {} } }\n"
                f"views = {{ bad_{name} = {{ from = '{name}.dlq' }} }}")

    site.start(start_broker, config("a"))
    site.apply(config("b"))
    assert site.rows(STORED) == [("bad_a", "a.dlq", None),
                                 ("bad_b", "b.dlq", None)]


def test_matches_are_those_behind_the_plugins_of_the_source(site, start_broker):
    site.plugin("flip", "local function flip(v) return v:reverse() end\n"
                "return { api = 1, encode = flip, decode = flip }")
    source = ORDERS + f"topics.orders.serializers = {{ {MASK}, 'flip' }}\n"
    site.start(start_broker, source)
    with Connection(site.broker.bootstrap) as raw:
        append(raw, "orders", batch(VALUES[:2]))
    for where, told in (
            ("['value.country'] = 'DE'", "shows 1 of the last 2 records"),
            ("['value.email'] = 'a@b'", "shows 0 of the last 2 records"),
            ("key = { user = true }", "they depend on the reader")):
        lines = site.plan(source + view(f"where = {{ {where} }}"))
        assert lines[0].endswith(told), lines

    site.plugin("dropper", DROPPER)
    with Connection(site.broker.bootstrap) as raw:
        create(raw, "plain")
        append(raw, "plain", batch([b"a", b"drop", b"fail"], gzipped=True))
    assert site.plan(source + "views = { v = { from = 'plain', on_error = "
                     "'stop', serializers = 'dropper' } }")[0].endswith(
        "1 of the last 3 records; warning: a plugin or select fails for 1")


def test_the_broker_applies_edits_and_undoes_no_apply(site, start_broker):
    own = ORDERS + view("select = { 'a', 'b' }")
    site.start(start_broker, own)
    assert site.rows(STORED) == [("eu", "orders", '["a","b"]')]
    own = ORDERS + view("select = 'b'") + view("select = 'b'", "us")
    assert "2 views created or changed" in hang_up(site, own)

    elsewhere = Site(site.path / "elsewhere")
    elsewhere.broker = site.broker
    elsewhere.apply(view("select = 'c'") + "views.us = { state = 'absent' }",
                    "--allow-delete", "--allow-reveal")
    told = hang_up(site, own)
    assert 'view eu: select ["c"] -> ["b"] (not applied)' in told
    assert 'view "us" was not created' in told
    site.broker.restart()
    assert site.rows(STORED) == [("eu", "orders", '["c"]')]
    site.run("topic", "delete", "eu", "--yes")
    assert 'view "eu" was not created' in hang_up(site, own)

    told = hang_up(site, own + "views.early = { from = 'later' }")
    assert 'reads "later", which does not exist' in told
    with Connection(site.broker.bootstrap) as raw:
        raw.call("Metadata", 4, Topics=[{"Name": "early"}],
                 AllowAutoTopicCreation=True)
        create(raw, "later")
    hang_up(site, own + "views.early = { from = 'later' }")
    assert site.rows(STORED)[0] == ("early", "later", None)


def source_with(serializers):
    return f"topics = {{ orders = {{ serializers = {{ {serializers} }} }} }}\n"


def apply_with_secret(site, config):
    """Returns the errors. Only the command has the secret of KEYED."""
    site.plugin("keyed", "return { api = 1, on_fetch = function() end,\n"
                "options = { key = { type = 'secret' } } }")
    site.write(config)
    return run(site.path, "apply", "--yes", "--allow-reveal", "--data",
               site.broker.dir(), ONLY_HERE="x").stderr


@pytest.mark.slow
@pytest.mark.parametrize("others", [0, 100])
def test_a_view_is_left_out_if_its_source_fails(site, start_broker, others):
    """The plugins of the other topics fill several requests."""
    more = f"for i = 1, {others} do topics['t' .. i] = {{ %s }} end"
    site.start(start_broker, ORDERS + more % "")
    errors = apply_with_secret(site, source_with(KEYED) + view("") +
                               more % f"serializers = {{ {MASK} }}")
    assert "view eu: left out, because a step of its source" in errors
    assert site.rows(STORED) == []


def test_a_mask_moves_between_a_source_and_its_view(site, start_broker):
    masked = source_with(MASK) + view("")
    site.start(start_broker, masked)
    assert "--allow-reveal" in site.plan(source_with("") + view(""))[0]
    grants = ("security = { acls = { { principal = 'User:new', allow = 'read', "
              "topic = { 'e*', 'other' } } } }")
    errors = apply_with_secret(site, source_with("") + grants + view(
        f"select = 'id', serializers = {{ {KEYED} }}"))
    assert "left out, because the step of its view eu failed" in errors
    assert site.rows(PLUGINS) == [("orders", "redact")]
    assert 'User:new read on topic "e*": left out' in errors
    assert site.rows("select resource from acls") == [("other",)]

    other = source_with(MASK.replace("email", "phone"))
    for config, first, second in [(other + view("select = 'id'"),
                                   'view "eu"', 'topic "orders"'),
                                  (source_with(f"{MASK}, {MASK}") + view(""),
                                   'topic "orders"', 'view "eu"')]:
        before = len(site.broker.log())
        told = site.apply(config, "--allow-reveal")
        log = site.broker.log()[before:]
        assert log.index(first) < log.index(second)
    assert "apply the change that hides more first" in told


@pytest.mark.slow
@pytest.mark.parametrize("failing", ["orders", "eu"])
def test_an_undo_does_not_unmask_a_view(site, start_broker, failing):
    """The load before a change is told generation 1."""
    late = ("return { api = 1, on_fetch = function() end, init = "
            "function(_, at) assert(at.generation == 1 or %s, 'late') end }")
    site.plugin("late", late % "true")
    at_view = source_with("") + view("serializers = 'late', select = 'id'")
    at_source = source_with("'late'") + view("")
    site.start(start_broker, at_source if failing == "eu" else at_view)
    site.plugin("late", late % "false")
    assert "it stays attached" in site.apply(
        at_view if failing == "eu" else at_source, "--allow-reveal", code=1)
    assert site.rows(PLUGINS) == [(failing, "late")]


@pytest.mark.slow
def test_an_undo_restores_the_whole_view(site, start_broker):
    site.plugin("late", DROPPER)
    site.start(start_broker,
               ORDERS + view("serializers = 'late', select = 'a'"))
    site.plugin("late", "return { api = 1, on_fetch = function() end, init = "
                "function(_, at) assert(at.generation == 1, 'late') end }")
    assert "the change was undone" in site.apply(
        ORDERS + view("serializers = 'late'"), "--allow-reveal", code=1)
    assert site.rows(STORED) == [("eu", "orders", '["a"]')]
    assert site.rows("select generation from plugin_attachments") == [(1,)]


@pytest.mark.slow
def test_an_old_file_does_not_widen_a_view_of_an_unmasked_source(
        site, start_broker):
    site.start(start_broker, source_with(MASK) + view("select = 'id'"))
    elsewhere = Site(site.path / "elsewhere")
    elsewhere.broker = site.broker
    elsewhere.apply(source_with(""), "--allow-reveal")
    assert "needs `tidemark apply --allow-reveal`" in hang_up(
        site, source_with(MASK) + view(""))
    assert site.rows(STORED) == [("eu", "orders", '["id"]')]


def test_a_rollback_keeps_the_definition(site, start_broker):
    site.plugin("mine", "return { api = 1, on_fetch = function() end }")
    site.start(start_broker, ORDERS + view("serializers = 'mine'"))
    site.plugin("mine", "return { api = 1, on_fetch = function(_) end }")
    site.apply(ORDERS + view("serializers = 'mine', select = 'a'"),
               "--allow-reveal")
    rollback = "plugin", "rollback", "mine", "--yes"
    assert "add --allow-reveal" in site.run(*rollback, code=1)
    assert "~ view eu" in site.run(*rollback, "--allow-reveal")
    assert site.rows("select generation from plugin_attachments") == [(1,)]
    assert site.rows(STORED) == [("eu", "orders", '["a"]')]


def test_rights_from_another_machine():
    with running() as secure:
        secure.run("topic", "create", "orders")
        secure.run("produce", "orders", VALUES[0].decode())
        secure.add_user("ci", "--read", "eu")
        ci = secure.remote("ci")
        (ci.folder / "config.lua").write_text(
            view(f"serializers = {{ {MASK} }}"))
        assert "access denied" in ci.run("apply", "--yes", code=1)[2]
        secure.run("acl", "allow", "User:ci", "alter", "--cluster")
        out = ci.run("plan", code=2)[1]
        assert "not counted: you may not read the topic orders" in out
        assert "hides nothing" not in out
        secure.run("acl", "allow", "User:ci", "read", "--topic", "orders")
        out = ci.run("apply", "--yes", code=0)[1]
        assert "shows 1 of the last 1 record" in out
        assert "User:ci may read the view eu and also its source orders" in out
        assert 'from = "orders"' in ci.run("export", code=0)[1]
        secure.run("acl", "allow", "User:ci", "describe_configs",
                   "--topic", "*")
        secure.run("acl", "remove", "User:ci", "alter", "--cluster")
        _, out, error = ci.run("export", code=0)
        assert "1 view is left out" in error and "eu = " not in out


@pytest.mark.slow
def test_a_broken_plugin_changes_no_view(site, start_broker):
    site.plugin("mine", DROPPER)
    site.start(start_broker, ORDERS + view("serializers = 'mine'"))
    site.plugin("mine", "return {")
    site.write(ORDERS + view("serializers = 'mine', select = 'a'"))
    site.broker.restart()
    assert "the stored version of the plugin keeps running" in site.broker.log()
    assert site.rows(STORED) == [("eu", "orders", None)]
    site.plugin("mine", DROPPER)
    hang_up(site, ORDERS + view("serializers = 'mine', select = 'a'"))
    assert site.rows(STORED) == [("eu", "orders", '["a"]')]


@pytest.mark.slow
@pytest.mark.parametrize("config", (
    ORDERS + view("serializers = 'mine', select = 'a'"),
    source_with("'mine'") + view("select = 'a'")), ids=("view", "source"))
def test_a_start_adds_no_reader_to_a_view_that_it_cannot_change(
        site, start_broker, config):
    site.plugin("mine", DROPPER)
    site.start(start_broker, config)
    site.plugin("mine", "return {")
    site.write(config.replace("'a'", "'b'") + """
    security = { mode = 'audit', acls = {
      { principal = 'User:ann', topic = { 'eu', 'us' }, allow = 'read' } } }""")
    site.broker.restart()
    assert site.rows(STORED) == [("eu", "orders", '["a"]')]
    assert site.rows("select resource from acls") == [("us",)]
    assert "(not applied)" in site.broker.log()


@pytest.mark.slow
def test_a_broken_plugin_of_the_source_lets_views_only_narrow(
        site, start_broker):
    site.plugin("mine", DROPPER)
    old = source_with(f"'mine', {MASK}").replace("email", "phone")
    site.start(start_broker, old + view("select = 'a'") +
               "views.us = { from = 'orders' }")
    site.plugin("mine", "return {")
    site.write(source_with(f"'mine', {MASK}") + view("") + """
views.us = { from = 'orders', select = 'b' }
views.new = { from = 'orders' }""")
    site.broker.restart()
    assert site.rows(STORED) == [("eu", "orders", '["a"]'),
                                 ("us", "orders", '["b"]')]
