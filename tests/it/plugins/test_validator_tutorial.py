"""The tutorial's validator, and the examples of plugins/SERIALIZERS.md."""
import json

import pytest

from clients import ROOT
from pages import Reader, blocks, page, section

pytestmark = pytest.mark.ours


def test_bad_records_raise_then_wait_then_are_fixed(tmp_path, start_broker):
    reader = Reader(tmp_path).serve(start_broker)
    for title in ("Validate records", "Set bad records aside",
                  "Fix and replay them"):
        reader.follow(section(title))
    assert reader.run("tidemark consume payments --to end").count("\n") == 3
    assert json.loads(reader.run("tidemark dlq list --json")) == {
        "topic": "payments", "waiting": 0, "replayed": 1}


def test_the_examples_of_shipped_serializers_are_good(tmp_path):
    text = page("plugins/SERIALIZERS.md")
    reader = Reader(tmp_path)
    (tmp_path / "order.json").write_text("{}")
    examples = [line for block in blocks(text, "lua") if block[0] == "{"
                for line in block.splitlines()]
    assert len(examples) >= 5
    for line in examples:
        reader.check_config(
            f"topics = {{ t = {{ serializers = {{ {line}\n}} }} }}")


def test_each_shipped_plugin_has_a_line():
    for path in (ROOT / "plugins").glob("*_test.lua"):
        name = path.name.removesuffix("_test.lua")
        assert page("plugins/REFERENCE.md").count(f"| `{name}` |") == 1
