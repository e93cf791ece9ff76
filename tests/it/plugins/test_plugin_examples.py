"""The examples that people copy give the right result for any JSON."""
import json
import re
import subprocess

import pytest

from clients import PROGRAM, ROOT

pytestmark = pytest.mark.ours

# The values of a field. The next record lacks the field, and the last ones are
# not objects.
FIELDS = ['"ada"', '"42"', "42", "42.0", "4.2e3", "false", '{"a":1}', "[1]",
          "null"]
OTHERS = ["{}", "[1]", "7", "null"]

# Example: its field, its result for each record, and its options. A result is a
# partition, a processor's number of emits, or:
# - unchanged, c changed, r rejected, d dropped or a dead letter,
# k routed by a key, ! failed with a reason.
EXPECTED = {
    "README big-customer": ("customer", "92------ -- ---"),
    "PARTITIONERS by-customer": ("customer.id", "12221!!! -- -!!"),
    "PARTITIONERS by-customer-v2": ("customer.id", "90003!!! -- -!!",
                                    "vip=42"),
    "SERIALIZERS has-id": ("id", "-------- rr rrr"),
    "DEAD-LETTERS in-euros": ("currency", "cccccccc cc !!!"),
    "FORMATS to-schema": ("id", "rrrrrrrr rr rrr"),  # without a registry
    "LIBRARY pseudonym": ("email", "ccrrrrrr rr rrr", "key=k"),
    "ROUTERS jobs": ("kind", "--dddddd dd ddd"),
    "views adults": ("born", "dddddddd dd ddd"),
    "pipelines split": ("items", "!!!!!!!! !! !!!"),
    "pipelines enrich": ("buyer", "111!!!11 11 !!!"),
    "schemas ticket": ("country", "000!!!00 00 0!!"),  # without lookups
    "tutorial add-currency": ("currency", "-------- cc !!!"),
    "tutorial by-country": ("address.country", "-------- -- ---"),
    "templates partitioner": ("country", "12------ -- -!!"),
    "templates serializer": ("id", "-------- rr rrr"),
    "templates view": ("total", "dddd-ddd dd ddd"),
    "playground add-field": ("size", "cccccccc cc ddd"),
    "playground require-field": ("id", "-------- dd ddd", "field=id"),
    "playground mask-email": ("email", "cccccccc c- ---"),
    "playground by-country": ("country", "12------ -- ---"),
    "plugins by-field": ("id", "122215!! -- -!!", "field=id"),
    "plugins by-key": ("id", "kkkkkk!! -- -!!", "field=id"),
    "plugins by-region": ("region", "12222222 22 2!!", "regions.ada=1",
                          "other=2"),
}


def examples():
    """The sources that read JSON, by their place and name."""
    found = {}
    for page in (ROOT / "README.md", *ROOT.glob("plugins/*.md"),
                 *ROOT.glob("core/docs/**/*.md")):
        for name, source in re.findall(
                r"```lua\n-- plugins/([\w-]+)\.lua\n(.*?)```", page.read_text(),
                re.S):
            found[f"{page.stem} {name}"] = source
    for files in ("core/docs/tutorial/*", "core/tools/plugin/templates/*",
                  "plugins/by-*"):
        for file in ROOT.glob(f"{files}.lua"):
            found[f"{file.parent.name} {file.stem}"] = file.read_text().replace(
                'name = "%s"', f'name = "{file.stem}"')
    script = ROOT / "core/server/console/web/pages/playground-examples.js"
    for name, source in re.findall(r'name: "(.*?)",.*?source: `(.*?)`',
                                   script.read_text(), re.S):
        found[f"playground {name}"] = source
    return {name: source for name, source in found.items()
            if re.search(r"json\(|tm\.json\.", source)
            and not name.endswith("_test")}


def result(row):
    if row.get("error"):
        return "!"
    if "emits" in row:
        return str(len(row["emits"]))
    if "route" in row:
        return "k" if row["route"]["key"] else "-"
    if "verdict" not in row:
        return "-" if row["to"] == row["from"] else str(row["to"])
    if row["verdict"] != "keep":
        return row["verdict"][0]
    return "c" if row["changed"] else "-"


def test_each_example_has_expected_results():
    assert set(examples()) == set(EXPECTED)


@pytest.mark.parametrize("name", EXPECTED)
def test_an_example_is_right_for_any_json(tmp_path, name):
    path, expected, *options = EXPECTED[name]
    file = tmp_path / f"{name.split()[1]}.lua"
    file.write_text(examples()[name])
    values = FIELDS
    for part in reversed(path.split(".")):
        values = [f'{{"{part}":{value}}}' for value in values]
    key = {"key": "k"} if "on_record" in file.read_text() else {}
    lines = "\n".join(json.dumps({"partition": 8, "value": value, **key})
                      for value in values + OTHERS)

    def run(verb, *more):
        done = subprocess.run(
            [PROGRAM, "plugin", verb, file, "--json", *more,
             *(f"--option={option}" for option in options)], cwd=tmp_path,
            input=lines, text=True, capture_output=True,
            timeout=100, check=False)
        assert re.fullmatch(
            r"(.* (tm.lookup returns nil|only the `schemas`).*\n)?",
            done.stderr)
        return [json.loads(line) for line in done.stdout.splitlines()]

    (checked,) = run("check")
    assert checked["errors"] == checked["warnings"] == []
    rows = [row for row in run("run", "--partitions=10", "--records")
            if "due" not in row]
    assert "".join(map(result, rows)) == expected.replace(" ", "")
