"""Each way on which an analyst gets a masked card number is announced by the
plan, the command or the reload that opens it."""
import re

import pytest

from applying import SecureSite
from secure import Secure
from views import Site
from waiting import until

pytestmark = pytest.mark.ours

CARD = "4111-2222-3333"
ORDER = f'k:{{"id":1,"country":"us","card":"{CARD}"}}'
PRELUDE = """
local function mask(...)
  return { "redact", mask = { "card" }, on = "fetch", except = { ... } }
end
local function masked(...) return { serializers = { mask(...) } } end
local function script(body)
  return inline("return { api = 1, needs = { 'state' }, "
    .. "on_record = function(r) " .. body .. " end }")
end
local P = "User:tidemark.pipeline.p"
local REFUSE = { "json-schema", schema = { required = { "none" } },
                 on_error = "dead_letter" }
local COMPACT = { ["cleanup.policy"] = "compact" }
topics, views, pipelines, security = { out = {} }, {}, {}, { acls = {} }
local function allow(topic, who)
  table.insert(security.acls,
    { principal = who or "User:ana", topic = topic, allow = "read" })
end
"""
COPY = "pipelines.p = { from = 'orders', to = 'out' }\n"
EXEMPT = "topics.orders = masked(P)\n"
LETTERS = "topics.orders = { serializers = { REFUSE, mask() } }\n"
VIEW = "topics.orders = {} views.v = { from = 'orders', %s } allow 'v'\n"
QUEUE = ("groups = { q = { queue = "
         "{ start = 'earliest', dead_letter = true } } }\n")

# The config, and the path to the topic that shows the card.
LEAKS = {
    "exempt copy": (EXEMPT + COPY, "orders -> pipeline p -> out"),
    "second source": (
        EXEMPT + COPY + "topics.a = {} pipelines.p.from = { 'a', 'orders' }",
        "orders -> pipeline p -> out"),
    "another field is masked": (
        EXEMPT + COPY + "topics.out.serializers = "
        "{ { 'redact', mask = { 'id' } } }", "orders -> pipeline p -> out"),
    "shadow": (
        EXEMPT + COPY + "topics.out.serializers = "
        "{ { 'redact', mask = { 'card' }, mode = 'shadow' } }",
        "orders -> pipeline p -> out"),
    "exempt role": (
        "topics.orders = masked 'Role:pay'\n" + COPY + "security.users = "
        "{ ['tidemark.pipeline.p'] = { roles = { 'pay' } } }",
        "orders -> pipeline p -> out"),
    "not a mask": (
        EXEMPT + COPY + "topics.out.serializers = inline [[ return { api = 1, "
        "on_produce = function(r) return tm.json.rewrite(r.value, "
        "{ id = '2' }) end } ]]", "orders -> pipeline p -> out"),
    "a select beside another mask": (
        VIEW % "select = 'id'" + COPY + "topics.out.serializers = "
        "{ { 'redact', mask = { 'country' } } }",
        "orders -> pipeline p -> out"),
    "letters": (LETTERS, "orders -> orders.dlq"),
    "copy of letters": (
        LETTERS.replace("mask()", "{ 'redact', mask = { 'card' } }")
        + "pipelines.p = { from = 'orders.dlq', to = 'out' }",
        "orders -> orders.dlq -> pipeline p -> out"),
    "view of letters": (
        LETTERS + "views.bad = { from = 'orders.dlq', select = 'card' }",
        "orders -> orders.dlq -> bad"),
    "state": (
        EXEMPT + COPY + "pipelines.p.processor = "
        "script 'tm.state.set(r.key, r.value)'",
        "orders -> pipeline p -> p.state"),
    "letters of a pipeline": (
        EXEMPT + COPY + "pipelines.p.processor = "
        "script 'return tm.dead_letter [[no]]'",
        "orders -> pipeline p -> p.dlq"),
    "lookup": (
        EXEMPT + "topics.orders.config = COMPACT topics.ask = {}\n"
        "pipelines.p = { from = 'ask', to = 'out', lookup = 'orders', processor"
        " = script 'tm.emit { value = tm.lookup([[orders]], r.key) or 0 }' }",
        "orders -> pipeline p -> out"),
    "queue": ("topics.orders = masked()\n" + QUEUE, "orders -> orders.dlq"),
    "source of a select": (VIEW % "select = 'id'" + COPY,
                           "orders -> pipeline p -> out"),
    "source of a where": (
        VIEW % "where = { ['value.country'] = 'de' }" + COPY,
        "orders -> pipeline p -> out"),
    "a second view": (
        VIEW % "serializers = { mask() }" + "views.all = { from = 'orders' }",
        "orders -> all"),
}

# In each, ana may read out.
CORRECT = [
    "topics.orders = masked() allow 'orders*'\n" + COPY + QUEUE,
    "topics.orders = masked(P, 'User:ana')\n" + COPY,
    "topics.orders = masked(P, 'Role:staff')\n" + COPY,
    EXEMPT + COPY + "topics.out.serializers = { mask() }",
    EXEMPT + COPY + "topics.out.serializers = { mask 'User:ana' }",
    EXEMPT + COPY + "topics.out.serializers = "
    "{ { 'redact', remove = { 'card' } } }",
    EXEMPT + "views.v = { from = 'orders', select = 'id' }\n"
    + COPY.replace("'orders'", "'v'"),
    VIEW % "select = 'id'" + COPY.replace("'orders'", "'v'"),
    VIEW % "select = 'id'" + "topics.orders.serializers = { mask() }\n" + COPY
    + "pipelines.p.processor = script 'tm.forward()'",
    LETTERS + "allow 'orders*'",
    LETTERS + "views.bad = { from = 'orders.dlq', select = 'id' } allow 'bad'",
    LETTERS + "topics['orders.dlq'] = masked() allow 'orders.dlq'\n" + QUEUE,
]


class Shop(SecureSite):
    def declare(self, text):
        self.config.write_text(PRELUDE + text)
        return self

    def shows_card(self, reader, topic):
        return CARD in reader.run("consume", topic, "--to", "end")[1]


@pytest.fixture
def shop(start_broker, tmp_path):
    site = Shop(start_broker, tmp_path, "")
    site.add_user("ana", "--role", "staff")
    return site


def announcements(text):
    return re.findall(r"(\S+) (?:can read|may find) .* in \S+ \((.*)\): ", text)


@pytest.mark.parametrize("leak", LEAKS)
def test_a_leak_is_announced_and_real(shop, leak):
    config, path = LEAKS[leak]
    place = path.split()[-1]
    assert announcements(shop.declare(f"{config} allow '{place}'").plan()) == [
        ("User:ana", path)]

    assert announcements(shop.declare(config).apply()) == []
    assert announcements(shop.run("acl", "allow", "ana", "read", "--topic",
                                  place)) == [("User:ana", path)]
    assert announcements(shop.declare(config + " topics.x = {}").plan()) == []

    shop.run("produce", "orders", "--keys", ":", ORDER)
    if leak == "queue":
        shop.run("consume", "orders", "--queue", "q", "--reject", "--count", 1)
    ana = Secure.remote(shop, "ana")

    def shows_card():
        if leak == "lookup":  # it may not have loaded the order yet
            shop.run("produce", "ask", "--keys", ":", "k:1")
        return shop.shows_card(ana, place)
    until(shows_card, pause=0.2)


def test_a_correct_config_has_no_warning(shop):
    for config in CORRECT:
        assert "warning:" not in shop.declare(config + " allow 'out'").plan()


def test_a_mask_that_hides_more_has_no_warning(shop):
    view = "views.v = { from = 'orders' }"
    shop.declare(EXEMPT + view).apply()
    assert "warning:" not in shop.declare(
        "topics.orders = masked() " + view).plan()


def test_the_source_of_a_masked_copy_is_named(shop):
    config = "topics.orders = {} topics.out.serializers = { mask() }\n" + COPY
    assert announcements(shop.declare(config + "allow 'o*'").plan()) == [
        ("User:ana", "its source")]
    assert "warning:" not in shop.declare(config + "allow 'orders'").plan()
    config += "topics.z = {} pipelines.p.from = { 'z', 'orders' }\n"
    assert announcements(shop.declare(config + "allow 'o*'").plan()) == [
        ("User:ana", "its source")]


def test_the_pairs_of_a_join_need_a_mask_with_the_name_of_the_source(shop):
    config = EXEMPT + """topics.a, topics.alone = {}, masked()
      topics.out.serializers = { { 'redact', mask = { '%s' } } }
      pipelines.p = { from = { 'orders', 'a' }, to = { 'out', 'alone' },
                      processor = { 'join', unmatched = 'alone' } }
      allow { 'out', 'alone' }"""
    assert announcements(shop.declare(config % "card").plan()) == [
        ("User:ana", "orders -> pipeline p -> out")]
    assert "warning:" not in shop.declare(config % "orders.card").apply()
    shop.run("produce", "orders", "--keys", ":", ORDER)
    shop.run("produce", "a", "--keys", ":", "k:1")
    assert '"card":"***"' in shop.run("consume", "out", "--count", 1)


def test_a_join_of_two_views_needs_a_mask_for_each(shop):
    config = EXEMPT + """
      views.x, views.y = { from = 'orders' }, { from = 'orders' }
      topics.out.serializers = { { 'redact', mask = { %s }, on = 'fetch' } }
      pipelines.p = { from = { 'x', 'y' }, to = 'out', processor = 'join' }
      allow 'out'"""
    for mask in "'x.card'", "'y.card'":
        assert announcements(shop.declare(config % mask).plan())
    assert not announcements(shop.declare(config % "'x.card', 'y.card'").plan())


def test_roles_denials_and_the_mode_open_paths_too(shop):
    shop.declare(EXEMPT + COPY + "allow('out', 'Role:bi')").apply()
    path = "orders -> pipeline p -> out"
    assert announcements(shop.add_user("bob", "--role", "bi")) == [
        ("User:bob", path)]
    shop.run("acl", "deny", "bob", "read", "--topic", "out")
    assert announcements(shop.run("acl", "remove", "bob", "--deny", "--yes")
                         ) == [("User:bob", path)]
    assert "can read past masks" in shop.run(
        "user", "alter", "bob", "--superuser", "--dry-run")
    assert "warning:" not in shop.add_user("new-admin", "--superuser")
    assert "can read past masks" in shop.run(
        "acl", "allow", "bob", "alter", "--cluster", "--dry-run")
    assert announcements(shop.declare(
        EXEMPT + COPY + "security.mode = 'audit'").plan()) == [("client", path)]


@pytest.mark.parametrize("way", ["reload", "start"])
def test_a_broker_logs_the_path_that_it_opens(shop, way):
    shop.declare(EXEMPT + COPY + "allow 'out'")
    for expected in [("User:ana", "orders -> pipeline p -> out")], []:
        before = len(shop.broker.log()) if way == "reload" else 0
        {"reload": shop.reload, "start": shop.broker.restart}[way]()
        assert announcements(shop.broker.log()[before:]) == expected


def test_a_copy_that_keeps_unmasked_records_is_named(shop):
    warning = 'old records in out still show the masked "card" of orders'
    closed = "topics.orders = masked()\n" + COPY
    for before in "topics.orders = {}\n", EXEMPT:
        shop.declare(before + COPY).apply()
        assert warning in shop.declare(closed).plan()
        assert "warning:" not in shop.declare(
            closed + "topics.out.serializers = { mask() }").plan()


def test_old_copies_of_processors_and_beside_views_are_named(shop):
    forward = COPY + "pipelines.p.processor = script 'tm.forward()'\n"
    view = VIEW % "serializers = { mask() }"
    shop.declare(view + forward).apply()
    for config in (view + forward + "topics.orders.serializers = { mask() }",
                   view + "pipelines.p = { state = 'absent' }"):
        assert "old records in out may still show" in shop.declare(
            config).plan("--allow-delete")


def test_a_pipeline_with_the_name_of_its_target_is_refused(shop):
    shop.declare("topics.orders = {}").apply()
    shop.run("topic", "create", "p")
    shop.declare(EXEMPT + COPY.replace("'out'", "'p'")).reload()
    assert "rename the pipeline" in shop.broker.log()


def test_a_reader_loses_its_right_before_a_pipeline_begins(shop):
    shop.declare(EXEMPT + "allow 'out'").apply()
    before = len(shop.broker.log())
    shop.declare(EXEMPT + COPY).apply()
    assert re.findall('User:ana|applied: pipeline', shop.broker.log()[before:]
                      ) == ["User:ana", "applied: pipeline"]


@pytest.mark.parametrize("is_saved", [False, True])
def test_no_reader_is_added_while_a_mask_has_failed(shop, monkeypatch,
                                                    is_saved):
    stays = COPY + "allow('orders', 'Role:bi')\n"
    shop.declare("topics.orders = {}\n" + stays + "table.insert(security.acls, "
                 "{ principal = 'User:eve', topic = 'out', deny = 'read' })"
                 ).apply()
    monkeypatch.setenv("NOT_IN_THE_BROKER", "1")
    shop.declare(stays + """
      topics.orders = { serializers = { { inline [[ return { api = 1,
        hides = true, options = { key = { type = "secret" } },
        on_produce = function() end } ]],
        key = secret "env:NOT_IN_THE_BROKER" } } }
      allow { "orders", "out", "other" }
      security.users = { cy = { roles = { "bi", "harmless" } } }""")
    if is_saved:
        shop.plan("--out", "saved")
        told = shop.run("apply", "saved", code=1)
    else:
        told = shop.apply(code=1)
    assert told.count("a failed step may leave its records unmasked") == 4
    assert shop.acls() == ["Role:bi read orders", "User:ana read other",
                           "User:eve read out"]


def test_the_warning_about_a_queue_can_be_ended(tmp_path, start_broker):
    """Without security, and with a masked topic that no queue reads."""
    site = Site(tmp_path).start(start_broker, "")
    config = PRELUDE + QUEUE + "topics.a, topics.b = masked(), masked()\n"
    told = site.apply(config)
    assert told.count("warning:") == 1 and "a masked topic (a, b)" in told
    assert "warning:" not in site.apply(config)

    site.run("produce", "a", "--keys", ":", ORDER)
    site.run("consume", "a", "--queue", "q", "--reject", "--count", "1")
    until(lambda: "readable in a.dlq" in site.apply(config))
    config += "topics['a.dlq'] = masked()"
    assert "warning:" not in site.apply(config)
    assert site.plan(config, code=0) == ["Nothing to do."]
