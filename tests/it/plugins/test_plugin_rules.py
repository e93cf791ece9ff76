"""Each mistake in a plugin, or in what config.lua gives one, is told with its
place and its remedy, and nothing else is told."""
import json
import subprocess

import pytest

import plugin_rules
from clients import PROGRAM
from commands import refused

pytestmark = pytest.mark.ours
FILES, TABLES = plugin_rules.variations()


def test_there_are_200():
    assert len({v.text for v in FILES} | {v.text for v in TABLES}) >= 200


def test_plugin_check_names_the_rule_that_a_file_breaks(tmp_path):
    (tmp_path / "plugins").mkdir()
    names = [f"plugins/p{n}.lua" for n in range(len(FILES))]
    for name, wrong in zip(names, FILES, strict=True):
        (tmp_path / name).write_text(wrong.text)
    done = subprocess.run(
        [PROGRAM, "plugin", "check", "--json", *names], cwd=tmp_path,
        text=True, capture_output=True, check=False, timeout=100)
    assert (done.returncode, done.stderr) == (1, ""), done
    told = [json.loads(line)["errors"] for line in done.stdout.splitlines()]
    for name, wrong, errors in zip(names, FILES, told, strict=True):
        assert errors == [{"file": name, "line": wrong.line or 0,
                           "message": wrong.message}], wrong.text


@pytest.mark.parametrize("first", range(0, len(TABLES), 50))
def test_config_check_names_the_rule_that_a_table_breaks(tmp_path, first):
    (tmp_path / "plugins").mkdir()
    for name, text in plugin_rules.PLUGINS.items():
        (tmp_path / f"plugins/{name}.lua").write_text(text)
    config, expected = ["topics = {\n"], {}
    for n, wrong in enumerate(TABLES[first:first + 50], start=2):
        config.append(f"t{n} = {{ partitions = 4, "
                      f"partitioner = {wrong.text} }},\n")
        message = wrong.message.replace("LINE", str(n))
        expected[wrong.text, n] = (
            f"config.lua:{n}: topics.t{n}.partitioner{wrong.path}: "
            f"{message.replace('TOPIC', f't{n}')}")
    told = refused(tmp_path, "".join(config) + "}\n")
    assert sorted(told) == sorted(expected.values())
