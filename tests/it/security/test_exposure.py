"""No change gives an analyst a masked card number, unless it is declared
`open` or has --allow-reveal."""
import re

import pytest

from applying import SecureSite, hang_up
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
VIEW = "topics.orders = {} views.v = { from = 'orders', %s } allow 'v'\n"
OPEN = "\npipelines.p.open = 'out'\n"
SCRIPT = (EXEMPT + COPY + "topics.out.serializers = { mask() } "
          "pipelines.p.processor = script '%s'\n")
STATE = SCRIPT % "tm.state.set(r.key, r.value)"
LETTERS = SCRIPT % "return tm.dead_letter [[no]]"
FLAG = "--allow-reveal"

# In each, the pipeline p would write the card to out.
REFUSED = {
    "exempt copy": EXEMPT + COPY,
    "second source":
        EXEMPT + COPY + "topics.a = {} pipelines.p.from = { 'a', 'orders' }",
    "view of the source": EXEMPT + "views.v = { from = 'orders', "
        "select = 'card' }" + COPY.replace("'orders'", "'v'"),
    "another field is masked": EXEMPT + COPY + "topics.out.serializers = "
        "{ { 'redact', mask = { 'id' } } }",
    "shadow": EXEMPT + COPY + "topics.out.serializers = "
        "{ { 'redact', mask = { 'card' }, mode = 'shadow' } }",
    "exempt role": "topics.orders = masked 'Role:pay'\n" + COPY +
        "security.users = { ['tidemark.pipeline.p'] = { roles = { 'pay' } } }",
    "not a mask": EXEMPT + COPY + "topics.out.serializers = inline [[ return "
        "{ api = 1, on_produce = function() end } ]]",
    "lookup": EXEMPT + "topics.orders.config = COMPACT topics.ask = {}\n"
        "pipelines.p = { from = 'ask', to = 'out', lookup = 'orders', processor"
        " = script 'tm.emit { value = tm.lookup([[orders]], r.key) or 0 }' }",
    "letters of the source":
        "topics.orders = { serializers = { REFUSE, mask(P) } }\n"
        + COPY.replace("'orders'", "'orders.dlq'"),
    "letters of an exempt pipeline": """
        topics.orders, topics.safe = masked 'User:tidemark.pipeline.q', masked()
        pipelines.q = { from = 'orders', to = 'safe',
                        processor = script 'return tm.dead_letter [[no]]' }
        """ + COPY.replace("'orders'", "'q.dlq'"),
}

# The config, and the place whose reader would get the card.
GRANTS = {
    "state": (STATE, "p.state"),
    "letters of a pipeline": (LETTERS, "p.dlq"),
    "view of these": (LETTERS + "views.bad = { from = 'p.dlq' }", "bad"),
    "source of a select": (VIEW % "select = 'id'", "orders"),
    "source of a where":
        (VIEW % "where = { ['value.country'] = 'de' }", "orders"),
    "a second view": (VIEW % "serializers = { mask() }"
                      + "views.all = { from = 'orders' }", "all"),
    "source of a masked copy": ("topics.orders = {} allow 'out' topics.out"
                                ".serializers = { mask() }\n" + COPY, "orders"),
}

# The stored config, the change, and the place that shows the card then.
MASKED = "topics.orders = masked 'Role:pay' allow 'orders'\n"
CHANGES = {
    "no mask": (MASKED, "topics.orders.serializers = {}", "orders"),
    "another field":
        (MASKED, "topics.orders.serializers[1].mask = { 'id' }", "orders"),
    "an exception": (MASKED, "topics.orders = masked 'User:ana'", "orders"),
    "an exempt role": (MASKED, "security.users = { ana = { roles = "
                       "{ 'staff', 'pay' } } }", "orders"),
    "a wider view":
        (VIEW % "select = 'id'", "views.v.select = { 'id', 'card' }", "v"),
    "a view by a prefix": ("topics.orders = {} allow 'bi.*'\n",
                           "views['bi.all'] = { from = 'orders' }", "bi.all"),
    "an ACL": (STATE, "allow 'p*'", "p.state"),
    "a state": (EXEMPT + "allow 'p*'\n", STATE, "p.state"),
}

# In each, ana may read out.
CORRECT = [
    "topics.orders = masked() allow 'orders*'\n" + COPY,
    "topics.orders = masked 'Role:staff'\n" + COPY,
    EXEMPT + COPY + OPEN,
    EXEMPT + COPY + "topics.out.serializers = { mask() }",
    EXEMPT + COPY + "topics.out.serializers = { mask 'User:ana' }",
    EXEMPT + COPY + "topics.out.serializers = "
    "{ { 'redact', remove = { 'card' } } }",
    EXEMPT + "views.v = { from = 'orders', select = 'id' }\n"
    + COPY.replace("'orders'", "'v'"),
    EXEMPT + "views.v = { from = 'orders', serializers = { mask() } }\n"
    + COPY.replace("'orders'", "'v'"),
    VIEW % "select = 'id'" + COPY.replace("'orders'", "'v'"),
    STATE,
]


class Shop(SecureSite):
    def declare(self, text):
        self.config.write_text(PRELUDE + text)
        return self

    def shows_card(self, topic):
        """To ana, who may be denied."""
        return CARD in Secure.remote(self, "ana").run(
            "consume", topic, "--to", "end", code=None)[1]

    def order(self):
        self.run("produce", "orders", "--keys", ":", ORDER)


@pytest.fixture
def shop(start_broker, tmp_path):
    site = Shop(start_broker, tmp_path, "")
    site.add_user("ana", "--role", "staff")
    return site


def words(text):
    return " ".join(text.split())


@pytest.mark.parametrize("leak", REFUSED)
def test_a_pipeline_needs_a_masked_or_open_target(shop, leak):
    config = REFUSED[leak] + " allow 'out'"
    assert re.search('pipeline p it reads the masked "card" of orders unmasked'
                     '.* add open = "out"',
                     words(shop.declare(config).apply(code=1)))
    shop.declare(config + OPEN).apply()
    shop.order()

    def shows_card():
        if leak == "lookup":  # it may not have loaded the order yet
            shop.run("produce", "ask", "--keys", ":", "k:1")
        return shop.shows_card("out")
    until(shows_card, pause=0.2)
    shop.run("acl", "allow", "bob", "read", "--topic", "out")


def test_a_correct_config_needs_no_flag(shop):
    for config in CORRECT:
        told = shop.declare(config + " allow 'out'").plan()
        assert "warning:" not in told and FLAG not in told


def test_a_mask_that_hides_more_needs_no_flag(shop):
    view = "views.v = { from = 'orders' }"
    shop.declare(EXEMPT + view).apply()
    assert "warning:" not in shop.declare(
        "topics.orders = masked() " + view).apply()


def test_open_names_an_output(shop):
    assert 'does not write "orders"' in shop.declare(
        EXEMPT + COPY + "pipelines.p.open = 'orders'").plan(code=1)


@pytest.mark.parametrize("grant", GRANTS)
def test_a_command_needs_the_flag(shop, grant):
    config, place = GRANTS[grant]
    if grant == "view of these":
        shop.declare(LETTERS).apply()
    shop.declare(config).apply()
    shop.order()
    command = "acl", "allow", "ana", "read", "--topic", place
    told = words(shop.run(*command, code=1))
    assert "User:ana could read" in told and FLAG in told
    assert not shop.shows_card(place)
    shop.run(*command, FLAG)
    until(lambda: shop.shows_card(place), pause=0.2)
    assert FLAG not in shop.declare(config + " topics.x = {}").plan()


@pytest.mark.parametrize("change", CHANGES)
def test_only_an_apply_with_the_flag_reveals(shop, change):
    stored, more, place = CHANGES[change]
    shop.declare(stored).apply()
    shop.order()
    assert FLAG in shop.declare(stored + more).apply(code=1)
    before = len(shop.broker.log())
    shop.reload()
    assert FLAG in shop.broker.log()[before:]
    shop.broker.restart()
    assert not shop.shows_card(place)
    shop.apply(None, FLAG)
    until(lambda: shop.shows_card(place), pause=0.2)


def test_a_reload_grants_the_harmless_rights(shop):
    shop.declare(VIEW % "select = 'id'").apply()
    shop.declare(VIEW % "select = 'id'" + "allow { 'orders', 'out' } "
                 "allow('orders', 'User:bob')").reload()
    assert shop.acls() == ["User:ana read out", "User:ana read v",
                           "User:bob read orders"]
    assert "User:ana could read" in words(shop.run("cluster", "status"))


def test_a_first_start_needs_no_flag(start_broker, tmp_path):
    shop = Shop(start_broker, tmp_path, PRELUDE + STATE + """
      topics.orders = masked(P, 'Role:pay')
      views.v = { from = 'orders', select = 'id' } allow { 'v', 'orders' }
      security.users = { ana = { roles = { 'pay' } } }""")
    assert "Nothing to do" in shop.plan(code=0)


def test_the_pairs_of_a_join_need_a_mask_with_the_name_of_the_source(shop):
    config = EXEMPT + """topics.a, topics.alone = {}, masked()
      topics.out.serializers = { { 'redact', mask = { '%s' } } }
      pipelines.p = { from = { 'orders', 'a' }, to = { 'out', 'alone' },
                      processor = { 'join', unmatched = 'alone' } }
      allow { 'out', 'alone' }"""
    assert 'a mask for "orders.card"' in words(
        shop.declare(config % "card").plan(code=1))
    assert "warning:" not in shop.declare(config % "orders.card").apply()
    shop.order()
    shop.run("produce", "a", "--keys", ":", "k:1")
    assert '"card":"***"' in shop.run("consume", "out", "--count", 1)


def test_a_join_of_two_views_needs_a_mask_for_each(shop):
    config = EXEMPT + """
      views.x, views.y = { from = 'orders' }, { from = 'orders' }
      topics.out.serializers = { { 'redact', mask = { %s }, on = 'fetch' } }
      pipelines.p = { from = { 'x', 'y' }, to = 'out', processor = 'join' }
      allow 'out'"""
    for mask in "'x.card'", "'y.card'":
        shop.declare(config % mask).plan(code=1)
    shop.declare(config % "'x.card', 'y.card'").plan()


def test_roles_denials_and_the_mode_need_the_flag_too(shop):
    shop.declare(STATE + "allow('p.state', 'Role:bi')").apply(None, FLAG)
    shop.add_user("bob")
    assert "User:bob could read" in shop.run(
        "user", "alter", "bob", "--role", "bi", code=1)
    shop.run("acl", "deny", "bob", "read", "--topic", "p.state")
    shop.run("user", "alter", "bob", "--role", "bi")
    assert "User:bob could read" in shop.run(
        "acl", "remove", "bob", "--deny", "--yes", code=1)
    assert "warning:" not in shop.run("user", "alter", "ana", "--superuser")
    assert "every client could read" in words(shop.declare(
        STATE + "security.mode = 'audit'").apply(code=1))


def test_without_acls_each_client_could_read_the_state(tmp_path, start_broker):
    site = Site(tmp_path).start(start_broker, PRELUDE + STATE)
    assert "every client could read" in site.broker.log()
    assert site.rows("select name from pipelines") == []
    hang_up(site, PRELUDE + STATE + "pipelines.p.open = { 'p.dlq', 'p.state' }")
    assert site.rows("select name from pipelines") == [("p",)]
    assert "p.state" in site.run("export")


def test_a_stored_pipeline_keeps_running(tmp_path, start_broker):
    """As after an upgrade, its file lacks `open`."""
    site = Site(tmp_path).start(start_broker,
                                PRELUDE + "topics.orders = {}\n" + COPY)
    site.apply(PRELUDE + EXEMPT)
    assert 'add open = "out"' in words(site.apply(PRELUDE + EXEMPT + COPY,
                                                  code=1))
    site.broker.restart()
    site.run("produce", "orders", "--keys", ":", ORDER)
    assert CARD in site.run("consume", "out", "--count", "1")
    site.apply(PRELUDE + EXEMPT + COPY + OPEN)


def test_open_waits_for_the_upgrade(tmp_path, start_broker):
    site = Site(tmp_path).start(start_broker, "",
                                **{"cluster.max_feature_level": 11})
    assert "needs feature level 12" in words(
        site.apply(PRELUDE + EXEMPT + COPY + OPEN, code=1))


def test_a_pipeline_with_the_name_of_its_target_is_refused(shop):
    shop.declare("topics.orders = {}").apply()
    shop.run("topic", "create", "p")
    shop.declare("topics.orders = {}\n" + COPY.replace("'out'", "'p'")).reload()
    assert "rename the pipeline" in shop.broker.log()


def test_a_reader_loses_its_right_before_a_pipeline_begins(shop):
    shop.declare(EXEMPT + "allow 'out'").apply()
    before = len(shop.broker.log())
    shop.declare(EXEMPT + COPY + OPEN).apply()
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
