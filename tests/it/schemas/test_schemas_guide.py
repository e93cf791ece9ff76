"""Follows the guide to schemas."""
import json

import pytest
from pages import Reader, blocks, page
from registries import Registry

pytestmark = pytest.mark.ours


def test_the_guide_works_as_printed(tmp_path, start_broker):
    text = page("core/docs/schemas.md").replace('"127.0.0.1:8081"',
                                                '"127.0.0.1:0"')
    reader = Reader(tmp_path)
    reader.save(blocks(text, "lua")[0])
    broker = reader.serve(start_broker).broker
    (tmp_path / "payment.avsc").write_text(blocks(text, "json")[0])
    (tmp_path / "pay.py").write_text(blocks(text, "python")[0].replace(
        "127.0.0.1:9092", broker.bootstrap).replace(
        "http://127.0.0.1:8081", Registry(broker.log).url))
    reader.follow(text[text.index("```console"):])
    reader.run("tidemark schema check payments-value payment.avsc")

    for _ in range(3):
        reader.run("python pay.py")
    rows = reader.run("""tidemark sql --json "
        select count(*) as records from records
        where topic = 'payments' and decoded ->> 'currency' = 'EUR'
        group by decoded ->> 'country', partition" """).splitlines()
    assert list(map(json.loads, rows)) == [{"records": 3}] * 2
