"""Schemas of all formats as editors save them, and with random damage."""
import json
import random
import re

import pytest

import clients
from registries import body, serving_registry

pytestmark = [pytest.mark.ours,
              pytest.mark.parametrize("kind", ["AVRO", "JSON", "PROTOBUF"])]

TOKEN = re.compile(r'"[^"]*"|[\w.]+|\s+|.')
ODD = ["null", "true", "false", "[]", "{}", '""', "-1", "0", "1e999", "9" * 20,
       '"%s"', '"\\u0000"', '"é"', "\0", "\\", '"', "/*", "[" * 200]


@pytest.fixture(scope="module")
def registry(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("texts")) as served:
        served.registry.call("PUT", "/config", {"compatibility": "FULL"})
        yield served.registry


def sample(kind):
    """The first schema of the fuzzer's seed."""
    seed = clients.ROOT / "tests/fuzz/registry_schemas" / kind.lower()
    return seed.read_text("utf-8").split("|||")[0].removeprefix(kind + " ")


def test_saved_files_have_the_id_of_the_clean_one(registry, kind):
    text = sample(kind)
    wanted = registry.register(kind, text, kind)
    for saved in ("\ufeff" + text, text.rstrip(), f"\n\n{text}\n\n",
                  text.replace("\n", "\r\n"), text.replace("\n", "\r"),
                  text.replace("\n", " \t\n"), text.replace("  ", "\t")):
        assert registry.register(kind, saved, kind) == wanted, saved


@pytest.mark.parametrize("seed", [
    0, *(pytest.param(n, marks=pytest.mark.slow) for n in range(1, 8))])
def test_a_damaged_schema_is_compared_or_refused_with_a_line(
        registry, kind, seed):
    luck, clean, statuses = random.Random(seed), sample(kind), set()
    registry.register(kind, clean, kind)
    for _ in range(300):
        tokens = TOKEN.findall(clean)
        words = [at for at, it in enumerate(tokens) if re.search(r"\w", it)]
        for _ in range(luck.randint(1, 2)):
            at = luck.choice(luck.choice([words] * 4 + [range(len(tokens))]))
            tokens[at] = luck.choice(
                [luck.choice(["", *ODD]), tokens[luck.choice(words)]])
        text = "".join(tokens)
        status, answer = registry.request(
            "POST", f"/compatibility/subjects/{kind}/versions",
            body(text, kind))
        statuses.add(status)
        if status != 200:
            error = json.loads(answer)
            assert error["error_code"] == 42201, (error, text)
            assert re.match(r"line \d+: ", error["message"]), (error, text)
    assert statuses == {200, 422}
