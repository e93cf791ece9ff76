"""With default settings, a partitioner places a record or the producer gets an
error, an assignor keeps joins, and a mask hides something."""
import json
from collections.abc import Callable
from pathlib import Path

import confluent_kafka
import pytest

from clients import ROOT
from plugin_folders import Served, goes_to
from waiting import until

pytestmark = pytest.mark.ours

type Pair = tuple[str, str | None]


@pytest.fixture
def site(tmp_path: Path, start_broker: Callable) -> Served:
    return Served(tmp_path, start_broker)


def declare_topic(site: Served, partitioner: str, partitions: int = 8) -> None:
    site.config(f"topics = {{ t = {{ partitions = {partitions}, "
                f"partitioner = {partitioner} }} }}\n")


def start(site: Served, partitioner: str, partitions: int = 8) -> None:
    declare_topic(site, partitioner, partitions)
    site.start()


def send(site: Served, pairs: list[Pair], **more: object) -> int:
    """Gives the number of records that the client reports as failed."""
    errors = []
    producer = confluent_kafka.Producer({
        "bootstrap.servers": site.broker.bootstrap,
        "on_delivery": lambda error, _: errors.append(error)})
    for key, value in pairs:
        producer.produce("t", value, key, **more)
    assert producer.flush(60) == 0
    return sum(error is not None for error in errors)


def stored(site: Served) -> list[dict]:
    return site.rows("consume", "t", "--to", "end")


def homes(site: Served) -> set[int]:
    return {row["partition"] for row in stored(site)}


def events(count: int, **fields: object) -> list[Pair]:
    return [(f"k{n}", json.dumps(fields)) for n in range(count)]


BY_CUSTOMER = '{ "by-field", field = "customer" }'
UNREADABLE = events(40, score=float("nan"), customer="c")


def test_a_failure_is_a_rejection(site: Served) -> None:
    start(site, BY_CUSTOMER)
    assert send(site, events(40, customer="c")) == 0
    assert send(site, UNREADABLE) == 40
    assert len(homes(site)) == 1


def test_only_an_apply_replaces_the_former_default(site: Served) -> None:
    """To a broker, a removed `keep` looks like the file of version 0.11."""
    start(site, '{ "by-field", field = "customer", on_error = "keep" }')
    declare_topic(site, BY_CUSTOMER)
    site.broker.restart()
    site.hang_up("again")
    assert send(site, UNREADABLE) == 0
    assert ("on_error keep -> reject (40 records have failed so far)"
            in site.cli("plan", status=2).stdout)
    site.cli("apply", "--yes")
    assert send(site, UNREADABLE) == 40


@pytest.mark.parametrize("is_clone", (False, True))
def test_only_an_apply_brings_new_shipped_code(
        site: Served, is_clone: bool) -> None:
    site.plugin("crc32", goes_to(5))
    start(site, '"crc32"')
    (site.path / "plugins/crc32.lua").unlink()
    if is_clone:
        site.plugin("crc32", (ROOT / "plugins/crc32.lua").read_text())
    site.broker.restart()
    site.hang_up("again")
    assert send(site, events(40)) == 0
    assert homes(site) == {5}
    site.cli("apply", "--yes")
    assert send(site, events(40)) == 0
    assert len(homes(site)) > 1


@pytest.mark.parametrize("partitioner", (
    BY_CUSTOMER, '{ "by-region", regions = { eu = { 0 } } }', '"tenant"'))
def test_a_tombstone_that_would_miss_its_key_is_rejected(
        site: Served, partitioner: str) -> None:
    start(site, partitioner)
    assert send(site, [(f"k{n}", None) for n in range(40)]) == 40
    assert stored(site) == []


def test_other_tenants_stay_out_of_pinned_partitions(site: Served) -> None:
    start(site, '{ "tenant", pinned = { acme = { 0, 1, 2 } } }', 4)
    for tenant in "abcd":
        assert send(site, events(10), headers={"tenant": tenant}) == 0
    assert homes(site) == {3}


@pytest.mark.parametrize("partitions,failed,used",
                         ((4, 0, {3}), (3, 100, set())))
def test_other_regions_stay_out_of_listed_partitions(
        site: Served, partitions: int, failed: int, used: set[int]) -> None:
    start(site, '{ "by-region", regions = { eu = { 0, 1 }, us = { 2 } } }',
          partitions)
    assert send(site, events(100, region="cn")) == failed
    assert homes(site) == used


@pytest.mark.parametrize("settings", (
    {}, {"group.protocol": "consumer", "group.remote.assignor": "range"}),
    ids=("classic", "consumer"))
def test_an_assignor_keeps_the_partitions_of_a_join_together(
        site: Served, settings: dict[str, str]) -> None:
    site.config('topics = { t = { partitions = 5 }, u = { partitions = 5 } }\n'
                'groups = { joiner = { assignor = "lag-aware" } }\n')
    site.start()
    assert send(site, events(5000), partition=1) == 0
    members = [confluent_kafka.Consumer({
        "bootstrap.servers": site.broker.bootstrap, "group.id": "joiner",
        **settings}) for _ in range(2)]

    def shares(topic: str) -> list[list[int]]:
        return [sorted(one.partition for one in member.assignment()
                       if one.topic == topic) for member in members]

    def is_settled() -> bool:
        for member in members:
            member.poll(0.05)
        return (sum(map(len, shares("t") + shares("u"))) == 10
                and all(member.assignment() for member in members))

    try:
        for member in members:
            member.subscribe(["t", "u"])
        until(is_settled)
        assert shares("t") == shares("u")
        assert site.sql("select failed from plugin_stats") == [(0,)]
    finally:
        for member in members:
            member.close()


@pytest.mark.parametrize("path", ("email", "user.emial"))
@pytest.mark.parametrize("place", (
    "topics.t.serializers = { %s }",
    'views = { v = { from = "t", serializers = { %s } } }'),
    ids=("topic", "view"))
def test_a_mask_that_misses_its_field_is_refused(
        site: Served, place: str, path: str) -> None:
    def declare(paths: str) -> None:
        site.config("topics = {} topics.t = { partitions = 1 }\n" + place
                    % f'{{ "redact", mask = {{ {paths} }}, on = "fetch" }}')

    site.config("topics = {} topics.t = { partitions = 1 }")
    site.start()
    assert send(site, events(3, user={"email": "a@example.com"})) == 0
    declare(f'"{path}"')
    told = site.cli("plan", status=1).stdout
    assert f'names "{path}"' in told and '"user.email" would stay' in told
    site.cli("apply", "--yes", status=1)
    declare(f'"{path}", "user.email"')
    site.cli("plan", status=2)
    declare(f'"{path}"')
    site.cli("apply", "--yes", "--allow-reveal")
    site.cli("plan")
