"""Commands that only look for the broker ignore the plugins of the config."""
import subprocess

import pytest

import clients

pytestmark = pytest.mark.ours

BROKEN = """
topics = { a = { partitioner = "typo" },
           b = { partitioner = "loud", serializers = "absent" },
           c = { partitioner = { "loud", key = secret "env:NOT_SET" } },
           d = { partitioner = { "loud", key = env "NOT_SET" } } }
groups = { g = { assignor = "typo" } }
limits = { partitions = env "NOT_SET" }
listeners = { { bind = env "NOT_SET" } }
"""


def run(folder, *args):
    return subprocess.run([clients.PROGRAM, *args], cwd=folder, text=True,
                          capture_output=True, timeout=100, check=False)


def test_broken_plugins_do_not_stop_the_commands_that_diagnose(
        start_broker, tmp_path):
    broker = start_broker()
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/typo.lua").write_text("return {")
    (tmp_path / "plugins/loud.lua").write_text(
        "print('loaded') return function() end")
    config = tmp_path / "config.lua"
    config.write_text(f"node = {{ data_dir = '{broker.dir()}' }}{BROKEN}")
    for command in (("plugin", "errors"), ("plugin", "list"),
                    ("cluster", "status"), ("sql", "select 1")):
        done = run(tmp_path, *command)
        assert done.returncode == 0, done
        assert "loaded" not in done.stdout + done.stderr
    assert run(tmp_path, "config", "check").returncode == 1

    for node, named in (("{ data_dir = env 'NO_FOLDER' }", "NO_FOLDER"),
                        ("{ datadir = 'x' }", "data_dir")):
        config.write_text(f"node = {node}")
        done = run(tmp_path, "plugin", "list")
        assert done.returncode == 1
        assert named in done.stderr
        assert "no broker was asked" in done.stderr
