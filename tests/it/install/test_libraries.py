"""Large shared libraries are loaded at their first call."""
import itertools
import os
import pathlib
import platform
import subprocess

import pytest

from clients import PROGRAM
from waiting import until

pytestmark = pytest.mark.ours

LAZY = ("libssl", "libcrypto", "libcjose", "libsnappy", "libedit")
NEEDED = subprocess.check_output(["ldd", PROGRAM], text=True)
# Other processors, sanitizers and static programs have no stubs.
HAS_STUBS = (platform.machine() == "x86_64" and "san.so" not in NEEDED
             and "libuv" in NEEDED)


def run(folder, *args, **env):
    return subprocess.run([PROGRAM, *args], env={**os.environ, **env},
                          cwd=folder, text=True, capture_output=True,
                          timeout=60, check=False)


if HAS_STUBS:
    def test_a_short_command_loads_none(tmp_path):
        told = run(tmp_path, "--version", LD_DEBUG="files").stderr
        assert "libuv" in told
        assert not [name for name in LAZY if name in told]

    def test_a_broker_loads_all_soon_after_its_start(start_broker):
        maps = pathlib.Path(f"/proc/{start_broker().pid()}/maps")
        until(lambda: all(name in maps.read_text() for name in LAZY), 120)

    def test_a_disk_thread_loads_them(tmp_path):
        """On a loop, loading would make clients wait."""
        calls = tmp_path / "calls"
        calls.touch()
        with subprocess.Popen(
                ["strace", "-DfY", "-o", calls, "-e", "trace=openat", PROGRAM,
                 "serve", "--set", "listeners.1.bind=127.0.0.1:0"],
                cwd=tmp_path) as broker:
            try:
                until(lambda: all(name in calls.read_text() for name in LAZY),
                      120)
            finally:
                broker.kill()
        assert not [line for line in calls.read_text().splitlines()
                    if any(name in line for name in LAZY)
                    and "disk" not in line.split()[0]]

    def test_with_few_descriptors_a_broker_loads_all_first(tmp_path):
        """It does not need the broken library, so it only warns."""
        (tmp_path / "libedit.so.2").write_text("broken")
        with subprocess.Popen(
                ["prlimit", "--nofile=1024", PROGRAM, "serve", "--set",
                 "listeners.1.bind=127.0.0.1:0"], cwd=tmp_path, text=True,
                env={**os.environ, "LD_LIBRARY_PATH": str(tmp_path)},
                stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as broker:
            before = "".join(itertools.takewhile(
                lambda line: "serves at" not in line, broker.stdout))
            broker.terminate()
            broker.communicate(timeout=60)
        assert broker.returncode == 0
        assert before.count("the package that has libedit.so.2") == 1
