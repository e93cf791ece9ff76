"""What monitoring reads by HTTP: /metrics and /health."""
import http.client
import json
import socket
import time

import pytest

import calls
import records
from commands import Cli
from http_clients import LISTENER, Pages, value
from plugin_folders import Folder
from waiting import until
from wire import Closed, Connection

pytestmark = pytest.mark.ours


@pytest.fixture
def broker(start_broker):
    return start_broker(**LISTENER)


@pytest.fixture
def pages(broker):
    return Pages(broker)


def test_a_listener_for_monitoring_is_not_told_to_clients(broker, pages):
    assert pages.get("/health") == (200, '{"status":"ok"}\n')
    with Connection(broker.bootstrap) as raw:
        told = [raw.call("Metadata", 5, Topics=[]),
                raw.call("DescribeCluster", 0),
                raw.call("DescribeConfigs", 1, Resources=[{
                    "ResourceType": 4, "ResourceName": "1",
                    "ConfigurationKeys": ["listeners",
                                          "advertised.listeners"]}])]
    assert broker.bootstrap.split(":")[1] in str(told)
    assert str(pages.port) not in str(told)
    assert "ADMIN" not in str(told)


def test_who_takes_one_port_for_the_other_is_named_in_the_log(broker, pages):
    with Connection(f"{pages.host}:{pages.port}") as raw:
        with pytest.raises(Closed):
            raw.call("ApiVersions", 0)
    connection = http.client.HTTPConnection(broker.bootstrap, timeout=60)
    connection.request("GET", "/")
    with pytest.raises((http.client.HTTPException, ConnectionError)):
        connection.getresponse()
    connection.close()
    for line in ("listener ADMIN serves HTTP, and this client speaks Kafka",
                 "it speaks HTTP: pages need a listener with http = true"):
        until(lambda text=line: text in broker.log(), show=broker.log)


@pytest.mark.parametrize("status, said, ask", (
    (404, "no such page", {"path": "/"}),
    (404, "no such page", {"path": "/../etc/passwd"}),
    (403, "not called", {"path": "/metrics", "Host": "evil.example"}),
    (405, "not POST", {"path": "/health", "method": "POST"}),
    (400, "no body", {"path": "/health", "Transfer-Encoding": "chunked"})))
def test_everything_else_is_refused_with_a_sentence(
        pages, status, said, ask):
    got, text = pages.get(**ask)
    assert got == status
    assert said in text


def test_counters_tell_what_was_produced_and_consumed(broker, pages, topic):
    cli = Cli(broker.bootstrap)
    cli.run("topic", "create", topic, "other", "--partitions", "3")
    cli.run("produce", topic, *(str(n) for n in range(500)))
    cli.run("produce", topic, *"abc", "--partition", "1")
    read = cli.run("consume", topic, "--group", "billing", "--count", "200")
    assert len(read.splitlines()) == 200
    with Connection(broker.bootstrap) as raw:
        calls.commit(raw, 'a "strange"\\\nname', "other", 7)
        answer = calls.produce(raw, "nowhere", records.batch([b"v"]))
        assert answer["ErrorCode"] == 3
    metrics = pages.metrics()
    described = json.loads(
        cli.run("group", "describe", "billing", "--json"))["partitions"]
    lags = [p["lag"] for p in described if p["topic"] == topic]
    assert sum(lags) == 303
    assert value(metrics, "group_lag_records", group="billing",
                 topic=topic) == 303
    assert value(metrics, "group_partition_lag_records_max", group="billing",
                 topic=topic) == max(lags)
    # It has committed more than there is.
    assert value(metrics, "group_lag_records", topic="other",
                 group='a "strange"\\\nname') == 0
    log = sum(p["bytes"] for p in json.loads(
        cli.run("topic", "describe", topic, "--json"))["partitions"])
    assert value(metrics, "topic_partitions", topic=topic) == 3
    assert value(metrics, "topic_received_records_total", topic=topic) == 503
    assert value(metrics, "topic_received_bytes_total", topic=topic) == log
    assert value(metrics, "topic_log_size_bytes", topic=topic) == log
    assert value(metrics, "log_size_bytes") == log
    assert value(metrics, "topic_sent_records_total", topic=topic) == 503
    assert value(metrics, "topic_sent_bytes_total", topic=topic) == log
    assert value(metrics, "topic_received_records_total", topic="other") == 0
    assert value(metrics, "requests_total", request="Produce") == 3
    assert value(metrics, "request_errors_total", request="Produce",
                 error="UNKNOWN_TOPIC_OR_PARTITION") == 1
    assert value(metrics, "topics") == 2
    assert value(metrics, "partitions") == 6
    assert value(metrics, "quorum_is_leader") == 1
    assert value(metrics, "disk_full") == 0
    started = metrics[("process_start_time_seconds",)]
    assert time.time() - 600 < started < time.time() + 1


def test_what_plugins_do_and_count(tmp_path, start_broker):
    folder = Folder(tmp_path, start_broker)
    folder.plugin("odd", """return function(key, all)
      tm.metric.count("seen", 1, { topic = key, city = 'a"\\t\\\\b\\n' })
      for _, bytes in ipairs { "\\xff", "\\xfe", "\\0" } do
        tm.metric.count("raw", 1, { of = bytes })
      end
      tm.metric.count("bare", 1, { of = "" })
      tm.metric.count("bare")
      tm.metric.gauge("last", 2.5)
      tm.metric.observe("size", #key)
      return 1
    end""")
    folder.config("topics = { users = { partitions = 2, "
                  "partitioner = 'odd' } }")
    folder.start(**LISTENER)
    Cli(folder.broker.bootstrap).run(
        "produce", "users", *"ab", "--partition", "0", "--key", "k")
    metrics = Pages(folder.broker).metrics()
    both = {"plugin": "odd", "topic": "users"}
    assert value(metrics, "plugin_records_total", **both) == 2
    assert value(metrics, "plugin_moved_records_total", **both) == 2
    assert value(metrics, "plugin_failed_records_total", **both) == 0
    assert value(metrics, "plugin_parts_total", **both) == 0
    assert value(metrics, "plugin_counter_total", metric="seen", **both,
                 label_topic="k", label_city='a"\t\\b\n') == 2
    assert value(metrics, "plugin_counter_total", metric="raw", **both,
                 label_of="\ufffd") == 6
    assert value(metrics, "plugin_counter_total", metric="bare", **both) == 4
    assert value(metrics, "plugin_gauge", metric="last", **both) == 2.5
    assert value(metrics, "plugin_summary_sum", metric="size", **both) == 2
    assert value(metrics, "plugin_summary_count", metric="size", **both) == 2


def test_groups_that_are_not_utf8_have_series_of_their_own(
        broker, pages, topic):
    with Connection(broker.bootstrap) as raw:
        calls.create(raw, topic)
        for name in "\udcff", "\udcfe":  # the bytes ff and fe
            assert calls.commit(raw, name, topic, 0) == 0
    metrics = pages.metrics()
    for name in r"\xff", r"\xfe":
        assert value(metrics, "group_lag_records", group=name, topic=topic) == 0


def test_a_thousand_idle_and_slow_connections_are_no_harm(
        broker, pages, topic):
    cli = Cli(broker.bootstrap)
    crowd = []
    try:
        for n in range(1000):
            crowd.append(socket.create_connection((pages.host, pages.port)))
            crowd[-1].send(b"GET /metrics HTTP/1.1\r\n"[:n % 20])
            if n % 100 == 0:
                assert pages.get("/health")[0] == 200
        cli.run("produce", topic, "a")
        assert pages.get("/health")[0] == 200
        metrics = pages.metrics()
        assert value(metrics, "topic_received_records_total", topic=topic) == 1
        assert metrics[("process_open_fds",)] < 300
    finally:
        for connection in crowd:
            connection.close()


def test_the_end_of_the_broker_does_not_wait_for_readers(broker, pages):
    with socket.create_connection((pages.host, pages.port)) as slow:
        slow.send(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n" * 50)
        with socket.create_connection((pages.host, pages.port)):
            broker.run("stop", broker.handle)
    broker.assert_clean()
