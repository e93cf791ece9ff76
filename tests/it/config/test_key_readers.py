"""`plan` and `doctor` know what readers rely on: one partition for each key,
and Java's partition for Kafka Streams."""
import json

import pytest

from applying import SecureSite
from calls import append, commit, create
from commands import doctor
from group_calls import enter, leave, subscription
from mirrors import Site
from records import batch

pytestmark = pytest.mark.ours

BY_CUSTOMER = "{ 'by-field', field = 'customer' }"
COMPACT = "config = { ['cleanup.policy'] = 'compact' }"
KEYS = [f"u{n}" for n in range(100)]


@pytest.fixture
def site(tmp_path, start_broker):
    return Site(tmp_path, start_broker,
                **{"coordinator.initial_rebalance_delay": 0})


def topic(more="", partitions=4):
    return f"topics = {{ t = {{ partitions = {partitions}, {more} }} }} "


def order(key, customer):
    return {"key": key, "value": json.dumps({"customer": customer})}


def warnings(site, config):
    """Without the usual one about moved keys."""
    (site.path / "config.lua").write_text(config)
    return [line.partition("warning: ")[2]
            for line in site.run("plan", code=2).splitlines()
            if "warning: " in line and "to another partition" not in line]


def key_findings(site):
    """They are advice, so doctor exits with 0."""
    return [f for f in doctor(site.bootstrap, site.data, 0) if f[0] == "keys"]


def key_problems(site):
    return [finding[2] for finding in key_findings(site)]


def join_streams(raw, group, *topics):
    """A member as Kafka Streams has them."""
    joined = enter(raw, group, SessionTimeoutMs=120000, Protocols=[
        {"Name": "stream", "Metadata": subscription(*topics)}])
    assert not raw.call(
        "SyncGroup", 3, GroupId=group, GenerationId=joined["GenerationId"],
        MemberId=joined["MemberId"], Assignments=[])["ErrorCode"]
    return joined


def test_the_first_examples_get_no_warning(site):
    site.apply("topics = { ids = { partitions = 4 }, t = { partitions = 4 } }")
    site.send("ids", *(order(f"e{n}", KEYS[n % 100]) for n in range(300)))
    site.send("t", *(order(key, key) for key in KEYS * 3))
    with site.connect() as raw:
        create(raw, "count-store-changelog")
        join_streams(raw, "count", "t")
        join_streams(raw, "filter", "ids")  # it has no state
        config = (topic(f"partitioner = {BY_CUSTOMER}") +
                  "topics.ids = topics.t")
        assert warnings(site, config) == []
        site.apply(config)
        assert key_problems(site) == []


def test_the_plan_counts_split_keys_and_their_deletions(site):
    site.apply(topic())
    site.send("t", *(order(key, "ada") for key in KEYS),
              *(order(key, "ada") for key in KEYS[:50]))
    config = topic("""partitioner = inline [[return function(_, all, _, record)
      local customer = record:json("customer")
      return customer and tm.hash.kafka(customer, #all) end]]""")
    assert not [text for text in warnings(site, config) if "keys" in text]
    site.send("t", *({"key": key, "value": None} for key in KEYS[:40]))
    stored = site.read("t")
    home = json.loads(site.run(
        "plugin", "run", "by-field", "--option", "field=customer", "--json",
        "--partitions", 4, data='{"customer": "ada"}\n').splitlines()[0])["to"]
    apart = sum(r["value"] is None and r["partition"] != home for r in stored)
    told = "\n".join(warnings(site, config))
    assert f"{apart} of the last 100 keys would lie in several" in told
    assert f"the deletions of {apart} keys would lie apart from their" in told
    row = json.loads(site.run("plan", "--json", code=2).splitlines()[0])
    assert (row["keys_split"], row["deletions_apart"]) == (apart, apart)
    assert ("the partitioner would reject 40 of the last 190 records"
            in warnings(site, topic(f"partitioner = {BY_CUSTOMER}")))
    assert warnings(site, topic("partitioner = 'murmur2'")) == []


def test_plan_and_doctor_name_the_groups_of_kafka_streams(site):
    site.apply(topic() + "topics.customers = { partitions = 4 }")
    site.send("t", *(order(KEYS[n % 20], KEYS[n % 7]) for n in range(200)))
    config = topic(f"partitioner = {BY_CUSTOMER}")
    with site.connect() as raw:
        create(raw, "stopped-store-changelog")
        create(raw, "cured-x-repartition")
        assert not commit(raw, "plain", "t", 0)
        joined = join_streams(raw, "stopped", "t")
        assert not commit(raw, "stopped", "t", 0, MemberId=joined["MemberId"],
                          GenerationIdOrMemberEpoch=joined["GenerationId"])
        leave(raw, "stopped", joined)
        join_streams(raw, "cured", "t", "cured-x-repartition")
        assert ('could be wrong in the Kafka Streams groups "cured", "stopped":'
                " call repartition()") in warnings(site, config)[-1]
        assert warnings(site, topic("partitioner = 'murmur2'")) == []
        site.apply(config)
        assert key_problems(site) == []
        join_streams(raw, "later", "t", "customers")
        [text] = key_problems(site)
        assert text.startswith('topic "t": its partitioner by-field does not')
        assert text.endswith('in the Kafka Streams group "later"')
        site.apply(topic("partitioner = 'murmur2'"))
        assert key_problems(site) == []


def test_a_lookup_takes_the_newest_record_after_its_topic_grew(site):
    def config(partitions, paused="false"):
        return topic(COMPACT, partitions) + f"""
          topics.orders, topics.named = {{}}, {{}}
          pipelines = {{ p = {{ from = 'orders', to = 'named', lookup = 't',
            processor = 'enrich', paused = {paused} }} }}"""

    site.apply(config(4, "true"), enrich="""return { api = 2,
      on_record = function(r)
        tm.emit { value = tm.lookup('t', r.key) or 'none' } end }""")
    site.send("t", *({"key": key, "value": "old"} for key in KEYS))
    assert key_problems(site) == []
    [text] = warnings(site, config(6, "true"))
    assert "the old and deleted values of moved keys would stay" in text
    site.apply(config(6, "true"))
    site.send("t", *({"key": key, "value": "new" if n % 2 else None}
                     for n, key in enumerate(KEYS)))
    site.apply(config(6))
    site.send("orders", *({"key": key, "value": "x"} for key in KEYS))
    assert site.values("named", 100) == ["none", "new"] * 50
    [found] = key_findings(site)
    moved = site.rows("sql", found[3].split('"')[1])
    assert f"{len(moved)} of 100 sampled keys have an old value" in found[2]


def test_doctor_reads_both_ends_and_spares_keys_that_moved_cleanly(site):
    site.apply(topic(COMPACT, 100))
    with site.connect() as raw:
        append(raw, "t", batch([b"old"], key=b"k", timestamp=1000),
               batch([None], key=b"k", timestamp=2000))
        append(raw, "t", batch([b"new"], key=b"k", timestamp=3000), partition=1)
        assert key_problems(site) == []
        append(raw, "t", batch([b"old"], key=b"j"), partition=2)
        for index in 2, 3:  # more than a sample takes of either end
            keys = [b"%d-%d" % (index, n) for n in range(5000)]
            append(raw, "t", batch(keys, key=keys), partition=index)
        append(raw, "t", batch([None], key=b"j"), partition=3)
    [text] = key_problems(site)
    assert "(a deletion for 1)" in text
    site.apply(topic("config = { ['cleanup.policy'] = 'delete' }", 100))
    assert key_problems(site) == []


def test_doctor_checks_keys_from_another_machine(start_broker, tmp_path):
    site = SecureSite(start_broker, tmp_path, topic(COMPACT) + """security = {
      users = { shop = { password = secret("file:shop.pw") } }, acls = {
      { principal = "User:shop", cluster = true, allow = "alter" },
      { principal = "User:shop", topic = "t", allow = "read" } } }""")
    for partition in 0, 1:
        site.run("produce", "t", "--key", "k", "--partition", partition, "v")
    site.add_runner()
    assert "1 of 1 sampled keys has an old" in site.remote("doctor")
