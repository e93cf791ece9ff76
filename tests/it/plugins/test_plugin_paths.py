"""Paths in the options of the shipped plugins."""
import pathlib

import pytest

from clients import ROOT
from plugin_folders import Kit
from serving import serving

pytestmark = pytest.mark.ours

REDACT = ROOT / "plugins/redact.lua"
# Version 1.0.0 accepted any of these paths.
LENIENT = (REDACT.read_text().replace('"1.2.0"', '"1.0.0"')
           .replace("ipairs(MISTAKES)", "ipairs {}"))


@pytest.mark.parametrize("option,wanted", [
    ("mask=email", '{"email":"***","a":{"b":2}}'),
    ("mask=email,a.b", '{"email":"***","a":{"b":"***"}}'),
    ("remove=email, a.b", '{"a":{}}'),
])
def test_an_option_is_a_list_without_brackets(
        tmp_path: pathlib.Path, option: str, wanted: str) -> None:
    row, = Kit(tmp_path).rows("run", REDACT, "--option", option,
                              given='{"email":"a","a":{"b":2}}\n')
    assert row["value"] == wanted


def test_one_number_is_a_list_too(tmp_path: pathlib.Path) -> None:
    row, = Kit(tmp_path).rows(
        "run", ROOT / "plugins/by-region.lua", "--option", "regions.eu=3",
        given='{"region":"eu"}\n')
    assert row["to"] == 3


@pytest.mark.parametrize("options,remedy", [
    (["--option", 'mask=["/email"]'], 'such as "email"'),
    (["--option", "mask="], 'add mask = { "email" }'),
    ([], 'add mask = { "email" }'),
])
def test_a_mask_that_hides_nothing_is_refused(
        tmp_path: pathlib.Path, options: list[str], remedy: str) -> None:
    assert remedy in Kit(tmp_path).run("run", REDACT, *options,
                                       given='{"email":"a"}\n', code=1)


def test_a_stored_version_runs_until_the_path_is_corrected(
        tmp_path: pathlib.Path) -> None:
    with serving(tmp_path, {"redact": LENIENT}) as served:
        served.declare("t", '{ "redact", mask = { "pin", "/email" } }')
        served.plugin("redact", REDACT.read_text())
        served.broker.restart()
        served.run("produce", "t", '{"pin":1,"email":"a"}')
        assert '"/email" is not a path' in served.run("plan", code=1)[1]
        served.declare("t", '{ "redact", mask = { "pin", "email" } }')
        served.run("produce", "t", '{"pin":1,"email":"a"}')
        assert [row["value"] for row in served.consume("t")] == [
            '{"pin":"***","email":"a"}', '{"pin":"***","email":"***"}']
