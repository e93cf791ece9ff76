"""An idempotent producer of kafka-python 3 survives a rejection, in each
version that the broker recognises. tests/cluster tests it across a failover."""
import contextlib
import itertools

import pytest

import calls
import records
from proxy import Cut, Proxy
from rejections import BY_KEY, VERSIONS, check, producing
from serving import serving
from sifting import OBEY, stored
from suite import REAL_PLUGIN_TIME

pytestmark = pytest.mark.ours

BROKEN = "return { api = 1, on_produce = function() while true do end end }"
CONFIG = """
for _, name in ipairs { "new", "newest", "new-lost", "newest-lost", "raw" } do
  topics[name] = { partitions = 3, partitioner = "by-key",
                   serializers = { "obey" } }
  topics[name .. "-broken"] = { partitions = 3, serializers = { "broken" } }
end
"""
TIMED_OUT, OUT_OF_ORDER, INVALID_RECORD = 7, 45, 87
GATE_HAS_ONE = ["newest", pytest.param("new", marks=pytest.mark.slow)]


@contextlib.contextmanager
def serving_topics(path, **settings):
    plugins = {"obey": OBEY, "by-key": BY_KEY, "broken": BROKEN}
    with serving(path, plugins, **settings) as one:
        one.config("topics = {}" + CONFIG)
        one.run("apply", "--yes")
        yield one


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    with serving_topics(tmp_path_factory.mktemp("rejections")) as one:
        yield one


@pytest.mark.parametrize("env", VERSIONS)
def test_exactly_the_acknowledged_records_are_stored(served, env):
    with producing(env, served.broker.bootstrap, env, 4000) as reports:
        pass
    with served.connect() as connection:
        homes = [stored(connection, env, index) for index in range(3)]
    assert check(reports, homes) == {}


@pytest.mark.parametrize("env", GATE_HAS_ONE)
def test_lost_answers_around_a_new_id_double_nothing(served, env):
    """Split batches are stored, but the client hears of a time-out in the same
    answer as of a rejection. Every other new id is lost with its connection."""
    ids = itertools.count()

    def time_out(answer):
        parts = answer["Responses"][0]["PartitionResponses"]
        if any(part["ErrorCode"] == OUT_OF_ORDER for part in parts):
            for part in parts:
                part["ErrorCode"] = part["ErrorCode"] or TIMED_OUT
                timed_out.append(part["ErrorCode"] == TIMED_OUT)

    def lose(_):
        if next(ids) % 2:
            raise Cut

    timed_out, topic = [], f"{env}-lost"
    hooks = {"Produce": time_out, "InitProducerId": lose}
    with (Proxy(served.broker.bootstrap, answers=hooks) as proxy,
          producing(env, proxy.bootstrap, topic, 4000) as reports):
        pass
    with served.connect() as connection:
        homes = [stored(connection, topic, index) for index in range(3)]
    assert any(timed_out)
    others = check(reports, homes)
    assert {error.split(":")[0] for error in others.values()} <= {
        "RequestTimedOutError", "KafkaConnectionError"}


@pytest.mark.parametrize("env", GATE_HAS_ONE)
def test_a_disabled_plugin_does_not_end_the_producer(tmp_path, env):
    """The plugin is disabled after a few batches. A producer that has ended
    would raise in send(), or report one error for all records."""
    with (serving_topics(tmp_path, **REAL_PLUGIN_TIME) as served,
          producing(env, served.broker.bootstrap, f"{env}-broken",
                    2100) as reports):
        pass
    assert len(reports) == 2100
    last = reports["ok 2099"]
    assert last.startswith("InvalidRecordError") and "broken" in last, last
    assert "-" not in reports.values()
    assert any(error.startswith("InvalidRecordError") and "disabled" in error
               for error in reports.values()), set(reports.values())


@pytest.mark.parametrize("name,version,idempotent,error", [
    ("kafka-python", "3.0.12", True, OUT_OF_ORDER),
    ("kafka-python", "3.0.12", False, INVALID_RECORD),
    ("kafka-python", "3.1.0", True, INVALID_RECORD),
    ("other", "3.0.12", True, INVALID_RECORD)])
def test_only_these_producers_get_a_sequence_error(
        served, name, version, idempotent, error):
    with served.connect() as connection:
        connection.call("ApiVersions", 3, ClientSoftwareName=name,
                        ClientSoftwareVersion=version)
        producer = ((calls.producer_id(connection), 0, 0) if idempotent
                    else (-1, -1, -1))
        part = calls.produce(connection, "raw", records.batch(
            [b"ok", b"bad"], key=b"0", producer=producer))
    assert part["ErrorCode"] == error
    assert {one["BatchIndex"] for one in part["RecordErrors"]} == {1}
