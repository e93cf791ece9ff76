"""The tutorial's partitioner, and the examples of the pages on plugins."""
import json
import re

import pytest

import clients
from clients import Record
from pages import Reader, page, section
from tutorial import Program, register
from waiting import until

pytestmark = pytest.mark.ours

HOMES = {"DE": 0, "FR": 1}
REFERENCE = "plugins/REFERENCE.md"


@pytest.fixture
def reader(tmp_path, start_broker):
    return Reader(tmp_path).serve(start_broker)


def produce(broker):
    """Twenty users of the tutorial's program, and four of kcat."""
    register(broker.bootstrap, 20)
    clients.KCAT.produce(broker.bootstrap, "users", [
        Record(b"k%d" % n, json.dumps({
            "name": "Eve", "born": "2000-01-01",
            "address": {"country": country}}).encode(), [])
        for n, country in enumerate(("DE", "FR", "IT", "DE"))])
    return 24


def homes(lines):
    """{country: partitions} of what consumer.py has printed."""
    found = {}
    for line in lines:
        partition, country = re.fullmatch(
            r"users/(\d) @\d+: .* in (\w\w)\n", line).groups()
        found.setdefault(country, set()).add(int(partition))
    return found


def test_ten_lines_of_lua_decide_where_records_go(reader):
    before = produce(reader.broker)
    reader.follow(section("Partition with Lua"))
    with Program(reader.broker.bootstrap, "consumer.py") as consumer:
        until(lambda: len(consumer.lines) == before, 120)
        after = produce(reader.broker)
        until(lambda: len(consumer.lines) == before + after, 120)
        reader.broker.kill()
        reader.broker.restart()
        after += produce(reader.broker)
        until(lambda: len(consumer.lines) == before + after, 120)
        found = homes(consumer.lines[before:])
        assert {c: found[c] for c in HOMES} == {
            c: {p} for c, p in HOMES.items()}
        reads = clients.KCAT.consume(
            reader.broker.bootstrap, "users", before + after)
        assert sorted(r.partition for r in reads) == sorted(
            int(line[len("users/")]) for line in consumer.lines)
        consumer.ctrl_c()


def test_the_examples_of_the_page_are_good(tmp_path):
    """Each shipped plugin, and each setting of a partitioner."""
    examples = re.findall(r"^\| `[\w-]+` \| .* \| `(.*)` \|$",
                          section("Shipped plugins", REFERENCE), re.M)
    examples += [f'partitioner = {{ "murmur2", {setting} }}' for setting in
                 re.findall(r"^\| `(\w+ = .*?)` \|",
                            page("plugins/PARTITIONERS.md")
                            + section("Settings", REFERENCE), re.M)]
    assert len(examples) >= 20
    Reader(tmp_path).check_config(
        "topics, groups, views, pipelines = {}, {}, {}, {}\n" + "".join(
            f"groups.g{n} = {{ {example} }}\n" if example.startswith("assignor")
            else f'views.v{n} = {{ from = "t0", {example} }}\n'
            if '"sample"' in example
            else f'topics.unpaid = {{}} pipelines.p{n} = {{ {example}, '
            'from = { "t0", "t2" }, to = { "t1", "unpaid" } }\n'
            if '"join"' in example
            else f'pipelines.p{n} = {{ from = "t0", to = "t1", {example} }}\n'
            if example.startswith("processor")
            else f"groups.g{n} = {{ queue = {{ {example} }} }}\n"
            if example.startswith("router")
            else f"topics.t{n} = {{ partitions = 3, {example} }}\n"
            for n, example in enumerate(examples)))
