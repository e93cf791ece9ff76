"""One config file serves the main cluster and its standby: masks, schemas,
queues and pipelines come along."""
import json
import re

import pytest

import share
from mirror_round import ask_round
from mirrors import Site, await_same, setting
from pipelines import SUM
from registries import AdminRegistry, record
from waiting import until

pytestmark = pytest.mark.ours

COUNT = """return { api = 2, needs = { "state" }, on_record = function(record)
  local name = record:json().customer
  local count = (tm.state.get(name) or 0) + 1
  tm.state.set(name, count)
  tm.emit { key = name, value = tostring(count) }
end }"""
TICK = """local function tick(key, count)
  tm.state.set(key, count + 1, tm.time.now() + 100)
  tm.emit { key = key, value = tostring(count + 1) }
end
return { api = 2, needs = { "state", "time" }, on_due = tick,
  on_record = function(record) tick(record.key, 0) end }"""
ORDER = record("Order", customer="string", email="string")
SHOP = """topics = {
  orders = { partitions = 3, partitioner = { "by-field", field = "customer" },
    serializers = { { "schema", on_error = "dead_letter" },
                    { "redact", mask = { "email" }, on = "fetch" } } },
  counts = { partitions = 2 },
}
views = { names = { from = "orders", select = { "customer" } } }
schemas = { ["orders-value"] = { schema = include "order.avsc" } }
pipelines = { count = { from = "orders", to = "counts", processor = "count" } }
groups = { mail = { queue = {} } }
"""
# Without logins, the mirror's user is that of all clients.
EXEMPT = SHOP.replace('on = "fetch"',
                      'on = "fetch", except = { "User:ANONYMOUS" }')
SUMS = """topics = { src = { partitions = 1 }, out = { partitions = 1 } }
pipelines = { p = { from = "src", to = "out", processor = "sum" } }
"""


def site_with(path, start, config, **settings):
    (path / "plugins").mkdir(parents=True, exist_ok=True)
    (path / "plugins" / "count.lua").write_text(COUNT)
    (path / "plugins" / "sum.lua").write_text(SUM)
    (path / "plugins" / "tick.lua").write_text(TICK)
    (path / "order.avsc").write_text(json.dumps(ORDER))
    return Site(path, start, config, **settings)


def order(site, count):
    site.run("produce", "orders", "--encode", data="".join(
        json.dumps({"customer": f"c{i % 5}", "email": "a@b.example"}) + "\n"
        for i in range(count)))


def schema_ids(site):
    return site.rows("sql", "select * from schema_versions")


def await_copied(standby, *topics):
    for topic in topics:
        standby.mirrored(topic, state="copying", lag=0)


def check_counts(site, total):
    found = {}
    for row in site.read("counts", total):
        found.setdefault(row["key"], []).append(int(row["value"]))
    assert found == {f"c{i}": list(range(1, total // 5 + 1)) for i in range(5)}


def move(old, new, total):
    """Promotes `new`, which mirrors `old` and has 10 waiting jobs."""
    await_copied(new, "orders", "counts", "count.state", "orders.dlq")
    new.status("count", state="waiting", says="promote old")
    old.status("count", state="running", lag=0)
    said = new.run("mirror", "promote", "old", "--yes")
    assert 'Pipeline "count" is running.' in said
    assert "would lack nothing" in said
    assert re.search("mail +orders +copied", said)
    assert schema_ids(new) == schema_ids(old)
    order(new, 10)
    check_counts(new, total + 10)
    with share.Member(new.bootstrap, "mail", "orders") as worker:
        jobs = worker.take(20)
        worker.acknowledge(jobs[:10])
        assert len(jobs) == 20
        assert not worker.fetch()
    assert len({(row["partition"], row["name"]) for row in new.rows(
        "sql", "select partition, decoded ->> 'customer' as name from records "
        "where topic = 'orders'")}) == 5
    assert len(new.read("names")) == total + 10
    new.run("doctor")


def test_a_shop_fails_over_and_back(tmp_path, start_broker):
    main = site_with(tmp_path / "main", start_broker, EXEMPT)
    AdminRegistry(main.data).register("other-value", record(n="int"))
    with share.Member(main.bootstrap, "mail", "orders") as worker:
        until(lambda: worker.fetch() is not None and len(main.rows(
            "sql", "select * from queue_positions")) == 3)
        order(main, 20)
        worker.acknowledge(worker.take(20)[1::2])
    check_counts(main, 20)
    standby = site_with(tmp_path / "standby", start_broker,
                        EXEMPT + setting(main.bootstrap))
    move(main, standby, 20)
    assert "Nothing to do" in standby.run("plan")

    main.broker.kill()
    again = site_with(tmp_path / "again", start_broker,
                      EXEMPT + setting(standby.bootstrap))
    move(standby, again, 30)


def test_the_file_applies_to_existing_copies_and_masks_at_once(
        tmp_path, start_broker):
    main = site_with(tmp_path / "main", start_broker, EXEMPT)
    order(main, 10)
    check_counts(main, 10)
    standby = site_with(tmp_path / "standby", start_broker,
                        setting(main.bootstrap))
    await_copied(standby, "orders", "counts", "count.state", "orders.dlq")
    assert "readers here see the hidden fields" in standby.run(
        "mirror", "status")
    until(lambda: "hidden fields" in standby.broker.log())
    drill = standby.run("mirror", "promote", "old", "--dry-run", code=1)
    for lack in ("orders: partitioner: the topic has the partitioner by-field",
                 "orders: mask: the source has the mask redact",
                 "the serializers schema,redact", 'the view "names"',
                 'the pipeline "count"'):
        assert lack in drill

    standby.apply(SHOP + setting(main.bootstrap))
    assert {json.loads(row["decoded"])["email"]
            for row in standby.read("orders")} == {"***"}
    until(lambda: "hidden" not in standby.run("mirror", "status"))
    standby.status("count", state="waiting")
    assert "promote both together" in standby.run(
        "mirror", "promote", "old", "orders", "--force", "--yes", code=1)

    # The waiting pipeline does not keep a topic from being copied anew.
    standby.run("topic", "delete", "counts", "--yes")
    await_same(main.bootstrap, standby.bootstrap, "counts")
    order(main, 5)
    until(lambda: len(standby.read("orders")) == 15)


def test_a_masked_copy_is_named_also_after_a_restart(tmp_path, start_broker):
    main = site_with(tmp_path / "main", start_broker, SHOP)
    order(main, 5)
    standby = Site(tmp_path / "standby", start_broker,
                   setting(main.bootstrap, '"orders"'))
    await_copied(standby, "orders")
    until(lambda: "values, by redact" in standby.run("mirror", "status"))
    main.broker.kill()
    standby.broker.restart()
    says = 'topic "orders": the copy has masked values'
    assert says in standby.run("mirror", "status", code=1)
    assert says in standby.run("mirror", "promote", "old", "--force", "--yes")
    assert "hidden fields" not in standby.broker.log()
    standby.reload("")
    until(lambda: "masked" not in standby.run("mirror", "status"))


def test_a_masked_copy_needs_a_mask_once_the_mirror_is_exempt(
        tmp_path, start_broker):
    main = site_with(tmp_path / "main", start_broker, SHOP)
    order(main, 5)
    standby = Site(tmp_path / "standby", start_broker,
                   setting(main.bootstrap, '"orders"'))
    await_copied(standby, "orders")
    until(lambda: "values, by redact at" in standby.run("mirror", "status"))
    main.apply(EXEMPT)
    assert "the mask redact and the copy has none" in standby.run(
        "mirror", "promote", "old", "--dry-run", code=1)


def test_a_masked_copy_is_promoted_only_by_force(tmp_path, start_broker):
    main = site_with(tmp_path / "main", start_broker, SHOP)
    order(main, 5)
    standby = site_with(tmp_path / "standby", start_broker,
                        SHOP + setting(main.bootstrap))
    standby.read("orders", 5)
    promote = "mirror", "promote", "old", "--yes"
    said = standby.run(*promote, code=1)
    assert "orders: mask: the copy has masked values" in said
    assert "accept that with --force" in said
    standby.mirrored("orders", state="copying")
    standby.run(*promote, "--force")
    standby.mirrored("orders", state="promoted")


def test_a_field_that_only_the_source_masks_is_named(tmp_path, start_broker):
    def masking(fields):
        return EXEMPT.replace('mask = { "email" }', fields)

    main = site_with(tmp_path / "main", start_broker,
                     masking('mask = { "email", "card.number" }'))
    mirror = setting(main.bootstrap)
    standby = site_with(tmp_path / "standby", start_broker, EXEMPT + mirror)
    says = 'the source hides the field "card.number", but readers here see it'
    until(lambda: says in standby.broker.log())
    assert says in standby.run("doctor", code=1)
    standby.apply(masking('mask = { "email" }, remove = { "card" }') + mirror)
    until(lambda: "hides" not in standby.run("mirror", "status"))


def test_masks_that_differ_on_purpose_or_are_huge_give_no_warning(
        tmp_path, start_broker):
    def topics(**masks):
        return "topics = {" + "".join(
            f"{name} = {{ partitions = 1, serializers = {{ {items} }} }},"
            for name, items in masks.items()) + "}\n"

    def mask(fields, exempt=""):
        return (f'{{ "redact", on = "fetch", mask = {{ {fields} }}, '
                f"except = {{ {exempt} }} }},")

    everybody = '"User:ANONYMOUS"'
    huge = mask(",".join(f'"customer.details.field_{i:04}"'
                         for i in range(1200)), everybody)
    main = Site(tmp_path / "main", start_broker, topics(
        two=mask('"email"', everybody) + mask('"ssn"'), own=mask('"ssn"'),
        big=huge))
    standby = Site(tmp_path / "standby", start_broker, topics(
        two=mask('"email"'), own=mask('"name"'), big=huge)
        + setting(main.bootstrap))
    for topic in "two", "own", "big":
        main.send(topic, '{"ssn":1,"email":2}')
        standby.read(topic, 1)
    assert {(row["topic"], warning["cause"], warning["severity"])
            for row in ask_round(standby)["topics"]
            for warning in row.get("warnings", ())} == {
        ("two", "masked", "note"), ("own", "masked", "note")}


def test_doctor_names_a_standby_that_gets_masked_values(tmp_path, start_broker):
    main = site_with(tmp_path / "main", start_broker, SHOP)
    order(main, 5)
    standby = site_with(tmp_path / "standby", start_broker,
                        SHOP + setting(main.bootstrap))
    until(lambda: "masked values" in standby.broker.log())
    assert "masked values" in standby.run("doctor", code=1)

    main.apply(EXEMPT)
    for name in "names", "orders":
        standby.run("topic", "delete", name, "--yes")
    standby.mirrored("orders", state="copying", lag=0)
    standby.read("orders", 5)  # that row may be from before the deletion
    assert len(standby.rows(
        "sql", "select 1 from records where topic = 'orders' "
        "and instr(cast(value as blob), cast('a@b.example' as blob))")) == 5
    assert "a@b.example" not in str(standby.read("orders"))
    standby.run("apply", "--yes")
    assert "masked" not in standby.run("mirror", "status")


def test_a_pipeline_with_timers_is_paused_for_a_planned_promotion(
        tmp_path, start_broker):
    config = SUMS.replace('"sum"', '"tick"')
    main = site_with(tmp_path / "main", start_broker, config)
    standby = site_with(tmp_path / "standby", start_broker,
                        config + setting(main.bootstrap))
    main.send_ones(1)
    standby.read("out", 2)
    standby.run("mirror", "promote", "old", "--yes", code=1)
    main.apply(config.replace('"tick"', '"tick", paused = true'))
    main.status(state="paused")
    count = len(main.read("out"))
    until(lambda: len(standby.read("out")) == count)
    standby.run("mirror", "promote", "old", "--yes")
    until(lambda: len(standby.read("out")) > count + 2)
    ticks = standby.values("out")
    assert ticks == [str(i + 1) for i in range(len(ticks))]


def test_a_codec_begins_at_the_promotion(tmp_path, start_broker):
    config = 'topics = { t = { partitions = 1, serializers = { "mark" } } }\n'
    sites = []
    for name in "main", "standby":
        (tmp_path / name / "plugins").mkdir(parents=True)
        (tmp_path / name / "plugins" / "mark.lua").write_text("""return {
          api = 1, encode = function(value) return "#" .. value end,
          decode = function(value) return value:sub(2) end }""")
        sites.append(Site(tmp_path / name, start_broker, config + "".join(
            setting(site.bootstrap) for site in sites)))
    main, standby = sites
    main.send("t", "copied")
    await_copied(standby, "t")
    assert standby.values("t", 1) == ["copied"]
    standby.run("mirror", "promote", "old", "--force", "--yes")
    standby.send("t", "local")
    for _ in range(2):
        assert standby.values("t") == ["copied", "local"]
        assert [row["value"] for row in standby.rows(
            "sql", "select value from records where topic = 't'")] == [
                "copied", "#local"]
        standby.broker.restart()


def test_a_new_pipeline_waits_for_the_answer_of_the_source(
        tmp_path, start_broker):
    main = Site(tmp_path / "main", start_broker)
    main.run("topic", "create", "src", "--partitions", 1)
    main.send("src", {"key": "k0", "value": "1"})
    main.broker.stop()
    standby = site_with(tmp_path / "standby", start_broker, "")
    standby.reload(SUMS + setting(main.bootstrap))
    standby.status(state="waiting", says="until the source says")
    main.broker.restart()
    standby.check_sums(1, keys=1)

    # It runs now, so it keeps its topics.
    main.run("topic", "create", "p.dlq", "--partitions", 1)
    standby.mirrored("p.dlq", "already write to it", state="waiting")
    standby.status(state="running")


@pytest.mark.parametrize("behind,says,outputs", [
    (None, "is running", [1, 2, 9, 3]),
    ("p.state", '"out" will get up to 1 record again', [1, 2, 2, 3]),
    ("out", '"out" will lack the output', [1, 3])])
def test_after_force_a_pipeline_goes_on_or_names_the_difference(
        tmp_path, start_broker, behind, says, outputs):
    main = site_with(tmp_path / "main", start_broker, SUMS)
    standby = site_with(tmp_path / "standby", start_broker,
                        SUMS + setting(main.bootstrap))
    topics = {"src", "out", "p.state"}
    for count in 1, 2:
        main.send_ones(1, keys=1)
        main.check_sums(count, keys=1)
        for topic in topics:
            await_same(main.bootstrap, standby.bootstrap, topic)
        if behind in topics:
            standby.reload(SUMS + setting(
                main.bootstrap, more=f'except = {{ "{behind}" }}'))
            standby.mirrored(behind, "paused")
            topics.remove(behind)
    if behind is None:
        main.send("out", "9")  # it is not the pipeline's
        await_same(main.bootstrap, standby.bootstrap, "out")
    until(lambda: standby.rows("sql", "select 1 from offsets where offset = 2"))
    main.broker.kill()
    said = standby.run("mirror", "promote", "old", "--force", "--yes")
    assert says in said
    if behind:
        assert "`tidemark cluster accept-loss p`" in said
        standby.run("cluster", "accept-loss", "p", "--yes")
    standby.send_ones(1, keys=1)
    assert standby.values("out", len(outputs)) == list(map(str, outputs))
    standby.broker.restart()
    standby.status(state="running")


def test_after_force_a_pipeline_stops_if_its_output_cannot_be_compared(
        tmp_path, start_broker):
    """The checkpoint has no mark for a partition that a partitioner chose."""
    config = SUMS.replace("out = { partitions = 1 }", """out = {
      partitions = 2, partitioner = inline [[
        return function(_, _, _, r) return 1 - r.partition end ]] }""")
    main = site_with(tmp_path / "main", start_broker, config)
    standby = site_with(tmp_path / "standby", start_broker,
                        config + setting(main.bootstrap))
    main.send_ones(1, keys=1)
    main.check_sums(1, keys=1)
    for place in ("src", 0), ("out", 0), ("out", 1), ("p.state", 0):
        await_same(main.bootstrap, standby.bootstrap, *place)
    until(lambda: standby.rows("sql", "select 1 from offsets where offset = 1"))
    main.broker.kill()
    said = standby.run("mirror", "promote", "old", "--force", "--yes")
    assert '"out" may repeat or lack the last output' in said
    standby.run("cluster", "accept-loss", "p", "--yes")
    standby.send_ones(1, keys=1)
    standby.check_sums(2, keys=1)


def test_a_pipeline_whose_state_was_not_copied_does_not_start(
        tmp_path, start_broker):
    main = site_with(tmp_path / "main", start_broker, SUMS)
    main.send_ones(10)
    main.check_sums(10)
    standby = site_with(tmp_path / "standby", start_broker,
                        SUMS + setting(main.bootstrap, '"src", "out"'))
    until(lambda: standby.rows("sql", "select 1 from offsets where offset > 0"))
    assert "mirror all three" in standby.run(
        "mirror", "promote", "old", "--force", "--yes")
    assert len(standby.read("out")) == 10


def test_a_changed_mirror_comes_before_a_new_pipeline(tmp_path, start_broker):
    main = site_with(tmp_path / "main", start_broker, SUMS)
    standby = site_with(tmp_path / "standby", start_broker,
                        setting(main.bootstrap, '"src"'))
    await_copied(standby, "src")
    main.broker.stop()
    wider = SUMS + setting(main.bootstrap)
    (standby.path / "config.lua").write_text(wider)
    assert "put `mirrors` in force first" in standby.run(
        "apply", "--yes", code=1)
    standby.reload(wider)
    standby.status(state="waiting", says="until the source says")
    main.broker.restart()
    await_copied(standby, "out")


def test_apply_gives_no_schema_an_id_before_the_mirror_is_in_force(
        tmp_path, start_broker):
    standby = site_with(tmp_path / "standby", start_broker, "")
    main = site_with(tmp_path / "main", start_broker, "")
    (standby.path / "config.lua").write_text(
        'schemas = { a = { schema = [["int"]] } }\n' + setting(main.bootstrap))
    assert "put `mirrors` in force first" in standby.run(
        "apply", "--yes", code=1)
    assert not schema_ids(standby)


def test_a_waiting_pipeline_says_that_its_source_is_deleted(
        tmp_path, start_broker):
    main = site_with(tmp_path / "main", start_broker, SUMS)
    standby = site_with(tmp_path / "standby", start_broker,
                        SUMS + setting(main.bootstrap))
    await_copied(standby, "src", "out", "p.state")
    main.broker.stop()
    standby.run("topic", "delete", "src", "--yes")
    standby.status(says="source does not exist")
    assert "pipelines" in standby.run("export")


def copy_all_but_the_source(main, standby, config):
    """Kills the main cluster after three records, of which the standby has one
    and all output. Returns the standby's `mirrors`."""
    main.send_ones(1, keys=1)
    await_same(main.bootstrap, standby.bootstrap, "src")
    behind = setting(main.bootstrap, more='except = { "src" }')
    standby.reload(config + behind)
    standby.mirrored("src", "paused")
    main.send_ones(2, keys=1)
    main.check_sums(3, keys=1)
    for topic in "out", "p.state":
        await_same(main.bootstrap, standby.bootstrap, topic)
    main.broker.kill()
    return behind


@pytest.mark.parametrize("source", ["src", "view"])
def test_a_checkpoint_beyond_the_copied_source_skips_no_new_record(
        tmp_path, start_broker, source):
    config = SUMS.replace('from = "src"', f'from = "{source}"') + (
        'views = { view = { from = "src" } }\n')
    main = site_with(tmp_path / "main", start_broker, config)
    paused = config.replace('"sum"', '"sum", paused = true')
    standby = site_with(tmp_path / "standby", start_broker,
                        paused + setting(main.bootstrap))
    behind = copy_all_but_the_source(main, standby, paused)
    standby.run("mirror", "promote", "old", "--force", "--yes")
    standby.send_ones(4, keys=1)
    standby.broker.restart()
    standby.reload(config + behind)
    standby.check_sums(7, keys=1)


def test_a_forced_pipeline_stores_the_end_of_its_source_at_once(
        tmp_path, start_broker):
    """So the next standby copies no checkpoint that would skip records."""
    main = site_with(tmp_path / "main", start_broker, SUMS)
    standby = site_with(tmp_path / "standby", start_broker,
                        SUMS + setting(main.bootstrap))
    copy_all_but_the_source(main, standby, SUMS)
    standby.run("mirror", "promote", "old", "--force", "--yes")
    until(lambda: "has lost offsets 1 to 2" in standby.broker.log())
    until(lambda: standby.rows("sql", "select 1 from offsets where offset = 1"))
    assert "is promoted: it is paused" not in standby.broker.log()


@pytest.mark.parametrize("chosen,left", [
    (["src"], "out"), (["out", "p.state", "p.dlq"], "src")])
def test_the_topics_of_a_waiting_pipeline_are_promoted_together(
        tmp_path, start_broker, chosen, left):
    main = site_with(tmp_path / "main", start_broker, SUMS)
    standby = site_with(tmp_path / "standby", start_broker,
                        SUMS + setting(main.bootstrap))
    main.run("topic", "create", "other", "--partitions", 1)
    await_copied(standby, "src", "out", "p.state", "p.dlq", "other")
    for flag in "--dry-run", "--yes":
        said = standby.run("mirror", "promote", "old", *chosen, flag, code=1)
        assert re.search(f'pipeline "p" .*: add {left}', said)
    standby.run("mirror", "promote", "old", "other", "--force", "--yes")
