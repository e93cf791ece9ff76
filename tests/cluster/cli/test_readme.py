"""The tutorial's "Three brokers", run as its reader would."""
import json
import os
import re
import subprocess

import pytest

from clients import PROGRAM, ROOT
from cluster import SECRET, until
from pages import blocks, page, section
from tutorial import Program

PAGE = section("Three brokers")


def shell(lines, **variables):
    """With free ports, and the program that is tested."""
    lines = re.sub(r"PORTS=\S+", "", lines).replace("build/tidemark",
                                                    '"$TIDEMARK"')
    done = subprocess.run(
        ["bash", "-ec", lines], cwd=ROOT, text=True, capture_output=True,
        timeout=200, env={**os.environ, "TIDEMARK": str(PROGRAM),
                          "LIFE": "300", **variables})
    assert done.returncode == 0, done
    return done.stdout


def test_the_tutorial_goes_on_when_a_leader_is_killed(request):
    start, kill, restart = re.findall(r"(?:^    [a-z].*\n)+", PAGE, re.M)
    first, create, look = start.split("\n", 2)
    servers, handle = shell(first + "\necho $BROKER $CLUSTER").split()
    request.addfinalizer(lambda: subprocess.run(
        [ROOT / "scripts/broker", "rm", handle], capture_output=True))
    names = {"BROKER": servers, "CLUSTER": handle}
    shell(create, **names)

    def shows_three_copies():
        text = shell(look, **names)
        leaders = re.findall(r"^ +\d +(\d) +\d,\d,\d +\d,\d,\d ", text, re.M)
        return len(leaders) == 4 and "1" in leaders and text.endswith(
            "All copies are in sync.\n")

    until("broker 1 leads, and all have copies", shows_three_copies)
    with Program(servers, "consumer.py", "crew") as one, \
            Program(servers, "consumer.py", "crew") as two:
        until("the group has formed", lambda: shell(
            'build/tidemark sql --csv --server $BROKER "select count(*) n from '
            'members where state = \'Stable\'"', **names).split() == ["n", "2"])
        with Program(servers, "producer.py", "2000") as producer:
            until("the group reads", lambda: one.lines or two.lines)
            shell(kill, **names)
            assert producer.process.wait(120) == 0
            producer.finish()
        sent = producer.names()
        until("the group has read all users",
              lambda: set(one.names() + two.names()) == set(sent))
        one.ctrl_c()
        two.ctrl_c()
    stored = shell("build/tidemark consume users --to end --json "
                   "--server $BROKER", **names).splitlines()
    assert len(sent) == 2000
    assert sorted(json.loads(line)["key"] for line in stored) == sorted(sent)
    assert "Broker 1 has joined." in shell(restart, **names)
    assert not os.path.exists(handle)


def sample_config():
    """config.lua, with its commented listeners and cluster in force."""
    text, count = re.subn(
        r"^-- (?:listeners|cluster) = \{\n.*?^-- \}",
        lambda block: re.sub(r"(?m)^-- ", "", block[0]), page("config.lua"),
        flags=re.S | re.M)
    assert count == 2
    return text


@pytest.mark.parametrize("text", (
    sample_config(), blocks(page("core/docs/operating.md"), "lua")[0]),
    ids=("sample", "operating"))
def test_the_config_for_three_machines_is_good(text, tmp_path):
    config = tmp_path / "config.lua"
    config.write_text(text)
    (tmp_path / "cluster.secret").write_text(SECRET)
    assert ": good: " in shell(f"build/tidemark config check --config {config}")
