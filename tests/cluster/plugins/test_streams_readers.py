"""Real Kafka Streams behind a partitioner: `plan` and `doctor` name the
application, and repartition() corrects its join. See it/streams/Join.java."""
import contextlib
import json
import subprocess

import pytest

import clients
from launcher import Broker
from mirrors import Site, starter
from waiting import until

CONFIG = """topics = { orders = { partitions = 4, partitioner = %s },
  customers = { partitions = 4 }, plain = {}, cured = {} }"""
BY_SIZE = "{ 'by-field', field = 'size' }"


@contextlib.contextmanager
def running(site, name, **more):
    home = clients.BUILD / "streams"
    settings = {"application.id": name, "bootstrap.servers": site.bootstrap,
                "state.dir": site.path / name, "commit.interval.ms": 100,
                "session.timeout.ms": 6000,
                "dsl.store.suppliers.class": "org.apache.kafka.streams.state."
                "BuiltInDslStoreSuppliers$InMemoryDslStoreSuppliers", **more}
    with subprocess.Popen(
            [*clients.JVM, f"{home}/libs/*:{home}/classes",
             "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "Join",
             *(f"{k}={v}" for k, v in settings.items())],
            stdin=subprocess.PIPE) as process:
        try:
            yield
        finally:
            process.kill()


@pytest.mark.slow
def test_repartition_is_the_remedy(tmp_path, record_property):
    with starter(Broker) as start:
        site = Site(tmp_path, start)
        site.apply(CONFIG % BY_SIZE)
        site.send("customers", *({"key": f"c{n}", "value": "known"}
                                 for n in range(20)))
        site.send("orders", *(
            {"key": f"c{n % 20}", "value": json.dumps({"size": n % 11})}
            for n in range(2000)))
        with running(site, "cured", repartition="true"):
            assert site.values("cured", 2000) == ["known"] * 2000
            assert "Kafka Streams" not in site.run("doctor")
        with running(site, "plain"):
            joined = site.values("plain", 2000).count("known")
            assert joined < 1000
            assert 'Streams group "plain"' in site.run("doctor")
        until(lambda: not site.rows("sql", "select * from members"), 60,
              pause=0.5)
        (tmp_path / "config.lua").write_text(CONFIG % BY_SIZE.replace(
            "'size'", "'size', on_error = 'keep'"))
        assert 'groups "cured", "plain"' in site.run("plan", code=2)
        (tmp_path / "config.lua").write_text(CONFIG % "'murmur2'")
        plan = site.run("plan", code=2)
        assert "where Java's clients put them" not in plan
        assert "would not follow the moved keys" in plan
    record_property("told", f"Streams joined {joined} of 2000 orders, and all "
                            "after repartition()")
