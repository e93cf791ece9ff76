"""The first partitioners of the README and of the guide keep each customer's
order, for producers with the settings that these pages show."""
import json
import re

import pytest

from carts import STEPS, java_partition, pairs, send_confluent, send_python
from pages import Reader, blocks, page
from reader_check import Ledger, printed

pytestmark = pytest.mark.ours

# By page: its topic, how a value names a customer, and that customer's home.
EXAMPLES = {
    "README.md": ("orders", lambda name: name, lambda name: (
        0 if name == "acme" else 1 + java_partition(name.encode(), 3))),
    "plugins/PARTITIONERS.md": ("carts", lambda name: {"id": name},
                                lambda name: java_partition(name.encode(), 4)),
}


@pytest.mark.parametrize("path", EXAMPLES)
def test_each_customer_keeps_its_order(path, tmp_path, start_broker):
    topic, spell, home = EXAMPLES[path]
    reader = Reader(tmp_path).serve(start_broker)
    for block in blocks(page(path), "lua")[:2]:
        reader.save(block)
    reader.run("tidemark apply --yes")
    client_id = re.search(r"-X client\.id=(\S+)", page(path))[1]
    ledger = Ledger(topic, lambda _, value: home(json.loads(value)["name"]))
    for send in send_confluent, send_python:
        noted = []
        for name in ("acme", *(f"c{n}" for n in range(1000))):
            for step in STEPS:
                event = len(ledger.sent)
                value = {"id": event, "name": name, "step": step,
                         "customer": spell(name)}
                noted.append(ledger.add(send.__name__, event,
                                        json.dumps(value).encode(),
                                        subject=name))
        send(reader.broker.bootstrap, topic, pairs(noted), client_id=client_id)
    rows = reader.run(f"tidemark consume {topic} --to end --json").splitlines()
    ledger.assert_exact(printed(map(json.loads, rows)))
    assert "advice" not in reader.run("tidemark doctor")
    reader.run("tidemark plan", "Nothing to")
