"""Every client reads exactly the records of a view, and reaches its end."""
import pytest

import calls
import clients
import secure
import txn
from acls import READ, acl, create
from compaction import await_compacted, fill
from records import batch
from serving import serving
from suite import REAL_PLUGIN_TIME
from transactor import Transactor
from viewing import GERMAN, SLOW, declare, order, orders, packed, put, read
from views import check_reader

pytestmark = pytest.mark.ours

# The batches of a partition, as orders() takes them.
SHAPES = {"all": ["xxx", "x", "xx"], "none": ["...", "." * 50, "."],
          "few": ["....", ".x..", "." * 50, "x..x", "xx", "..x.", "...", ".."]}
slow = pytest.mark.slow


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("views"), {},
                 **{"storage.retention_check": "100ms",
                    "coordinator.initial_rebalance_delay": 0}) as served:
        yield served


def write_shapes(site, topic, codecs):
    """A partition for each shape and codec. Returns the view, its records as
    (partition, offset, value), and the ends of the partitions."""
    cases = [(shape, codec) for codec in codecs for shape in SHAPES.values()]
    view = declare(site, topic, GERMAN, f"partitions = {len(cases)}")
    wanted, ends = [], []
    with site.connect() as raw:
        for partition, (shape, codec) in enumerate(cases):
            values = []
            for pattern in shape:
                more = orders(pattern, len(values))
                calls.append(raw, topic, packed(more, codec),
                             partition=partition)
                values += more
            wanted += [(partition, offset, value)
                       for offset, value in enumerate(values) if b"DE" in value]
            ends.append(len(values))
    return view, wanted, ends


@pytest.fixture(scope="module")
def plain(site):
    return write_shapes(site, "plain", ["none"])


def test_all_few_and_no_matches(site, client, plain):
    check_reader(site, client, *plain)


@slow
def test_each_codec(site, client, topic):
    check_reader(site, client, *write_shapes(site, topic, client.foreign))


@slow
def test_a_hundred_partitions(site, client, topic):
    check_reader(site, client, *write_shapes(site, topic, ["none"] * 34))


@slow
def test_a_stretch_of_many_answers_and_a_live_end(site, client, topic):
    view = declare(site, topic, GERMAN)
    with site.connect() as raw:
        calls.append(raw, topic, *[batch(orders(
            "." * 900, note="n" * 1000))] * 30)
        with clients.Member(client, site.broker.bootstrap, view,
                            topic) as member:
            for count in range(1, 6):
                put(raw, topic, orders("..."), orders(".x."), orders(".."))
                member.wait_records(count, 90)
    assert member.records == [
        (0, 27_004 + 8 * i, order(1, "DE")) for i in range(5)]


@slow
def test_a_timeout_splits_a_batch(tmp_path, client, topic):
    """The parts come in several answers, and have the same base offset."""
    values = orders("xx.x..x.")
    with serving(tmp_path, {"slow": SLOW}, **REAL_PLUGIN_TIME,
                 **{"coordinator.initial_rebalance_delay": 0}) as site:
        view = declare(site, topic, GERMAN + ', serializers = { "slow" }')
        with site.connect() as raw:
            calls.append(raw, topic, packed(values, "gzip"), batch(values))
        check_reader(site, client, view, [
            (0, offset, value) for offset, value in enumerate(values * 2)
            if b"DE" in value], [16])


@pytest.fixture(scope="module")
def compacted(site):
    """Gaps inside batches and at their ends, emptied batches, a tombstone."""
    view = declare(site, "latest", GERMAN + ", tombstones = true", """config = {
        ["cleanup.policy"] = "compact", ["segment.bytes"] = 1048576,
        ["min.cleanable.dirty.ratio"] = 0 }""")
    with site.connect() as raw:
        producer = calls.producer_id(raw)
        calls.append(
            raw, "latest",
            batch(orders("xx.xx"), key=[b"a", b"b", b"c", b"d", b"e"]),
            batch(orders("xx", 5), key=[b"a", b"e"], producer=(producer, 0, 0)),
            batch(orders(".x", 7), key=[b"a", b"e"]), batch([None], key=b"d"))
        fill(raw, "latest", b"often", 23)
        await_compacted(site.broker, "latest", 250_000)
        found = read(raw, view)
        assert found == [(1, order(1, "DE")), (8, order(8, "DE")), (9, None)]
    return view, [(0, *one) for one in found], [33]


@slow
def test_a_compacted_source(site, client, compacted):
    check_reader(site, client, *compacted)


def transact(site, topic, *outcomes):
    """A transaction of "x.x." for each outcome. Returns the view."""
    view = declare(site, topic, GERMAN)
    with txn.Producer(site.broker.bootstrap, topic).init() as producer:
        for i, outcome in enumerate(outcomes):
            producer.send(topic, *orders("x.x.", 5 * i))
            getattr(producer, outcome)().await_markers()
    return view


@slow
def test_committed_transactions(site, client, topic):
    check_reader(site, client, transact(site, topic, "commit", "commit"),
                 [(0, n, order(n, "DE")) for n in (0, 2, 5, 7)], [10])


@slow
@pytest.mark.clients(transactions=True)
@pytest.mark.parametrize("fetch_bytes", [1, 1 << 20])
def test_read_committed(site, client, topic, fetch_bytes):
    view = transact(site, topic, "abort", "commit", "abort", "abort", "commit")
    wanted = [order(n, "DE").decode() for n in (5, 7, 20, 22)]
    with Transactor(client) as driver:
        assert driver.do("read", site.broker.bootstrap, view, fetch_bytes,
                         wanted[-1]) == wanted


READERS = """topics = { mail = {} }
views = {
  mine = { from = "mail", where = { ["header.to"] = { user = true } } },
  ours = { from = "mail", where = { ["header.to"] = { role = true } } },
  lua = { from = "mail", serializers = { "addressed" } },
}"""
ADDRESSED = """return { api = 1, on_fetch = function(record, ctx)
  local to = record.headers.to
  if not ctx.roles[to] and ctx.principal ~= "User:" .. to then
    return tm.drop("for somebody else")
  end
end }"""


def test_views_by_user_and_role(tmp_path):
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/addressed.lua").write_text(ADDRESSED)
    (tmp_path / "config.lua").write_text(READERS)
    names = [b"ann", b"bob", b"support", b"ANONYMOUS"]
    with secure.running(CONFIG=str(tmp_path / "config.lua")) as started:
        started.add_user("ann", "--role", "support")
        started.add_user("bob")
        with started.connect(secure.BOSS) as boss:
            create(boss, *(acl("User:*", READ, view)
                           for view in ("mine", "ours", "lua")))
            calls.append(boss, "mail", batch(
                names, headers=[[("to", name)] for name in names]))
        for user, wanted in (("ann", [[0], [2], [0, 2]]),
                             ("bob", [[1], [], [1]])):
            with started.connect(user) as reader:
                assert [[offset for offset, _ in read(reader, view)]
                        for view in ("mine", "ours", "lua")] == wanted
                assert calls.fetch(reader, "mail")["ErrorCode"] == (
                    txn.TOPIC_AUTHORIZATION_FAILED)
        got, = started.client(clients.KCAT, "bob").consume(
            started.bootstrap, "mine", 1)
        assert (got.offset, got.record.value) == (1, b"bob")
