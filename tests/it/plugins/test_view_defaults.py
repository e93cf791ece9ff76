"""By default a view hides neither a failure nor a deletion."""
import pathlib
from collections.abc import Callable

import pytest

import clients
from mirrors import Site
from waiting import until

pytestmark = pytest.mark.ours

FAILS = """return { api = 1, on_fetch = function(r)
  assert(r.value ~= "error") end }"""
BY_HEADER = """return { api = 1, on_fetch = function(r)
  if not r.headers.open then return tm.drop() end end }"""
COMPACT = '["cleanup.policy"] = "compact"'
OLD = 'on_error = "skip", tombstones = false'


def view(settings: str, config: str = COMPACT) -> str:
    return f"""topics = {{ t = {{ partitions = 1, config = {{ {config} }} }} }}
    views = {{ v = {{ from = "t", {settings} }} }}"""


def put(site: Site, *values: str | None) -> None:
    site.send("t", *({"key": f"k{i}", "value": value}
                     for i, value in enumerate(values)))


def refusal(site: Site, config: str) -> str:
    (site.path / "config.lua").write_text(config)
    return site.run("apply", "--yes", code=1)


@pytest.fixture
def site(tmp_path: pathlib.Path, start_broker: Callable[..., object]) -> Site:
    return Site(tmp_path / "site", start_broker)


@pytest.mark.parametrize("client", [clients.CONFLUENT])
@pytest.mark.parametrize("settings,culprit", [
    ('serializers = { "own" }', "the serializer own"),
    ('select = { "a" }', "its `select`")])
def test_a_group_waits_at_a_failure_and_gets_tombstones(
        site: Site, client: clients.Client, settings: str,
        culprit: str) -> None:
    site.apply(view(settings), own=FAILS)
    put(site, None, "error", '{"a":1}')
    with clients.Member(client, site.bootstrap, "v", "g") as member:
        member.wait_records(1)
        until(lambda: f"{culprit} fails at offset 1 of partition 0" in
              site.run("cluster", "status"))
        assert [record[1] for record in member.records] == [0]
        site.apply(view(f'{settings}, on_error = "skip"'))
        member.wait_records(2)
        assert [record[1] for record in member.records] == [0, 2]
    assert site.values("v") == [None, '{"a":1}']


@pytest.mark.parametrize("test", ['where = { ["value.a"] = 1 }',
                                  'serializers = { "own" }'])
def test_a_filter_of_values_must_choose_where_tombstones_matter(
        site: Site, test: str) -> None:
    site.apply(view(test, ""), own=BY_HEADER)
    assert "its source is compacted" in refusal(site, view(test))
    put(site, None)
    assert site.values("v") == []
    told = refusal(site, view(f'{test}, select = {{ "a" }}', ""))
    assert "its source has tombstones" in told and "tombstones = true" in told
    site.apply(view(f"{test}, tombstones = true"))
    assert site.values("v") == ([None] if "where" in test else [])


def test_only_an_apply_changes_a_stored_view(site: Site) -> None:
    own = 'serializers = { "own" }'
    site.apply(view(f"{own}, {OLD}"), own=FAILS)
    put(site, "error", None, "good")
    site.broker.stop()
    (site.path / "config.lua").write_text(view(own))
    site.broker.restart()
    assert site.values("v") == ["good"]
    told = site.run("plan", code=2)
    assert 'on_error "skip" -> "stop", tombstones false -> true' in told
    assert "have failed for 1 record so far" in told
