"""Large shared libraries are loaded at their first call."""
import os
import pathlib
import platform
import subprocess

import pytest

from clients import PROGRAM
from test_tutorial import wait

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
        wait(lambda: all(name in maps.read_text() for name in LAZY))

    def test_a_broken_library_is_named(tmp_path):
        (tmp_path / "libsnappy.so.1").write_text("broken")
        done = run(tmp_path, "serve", "--set", "listeners.1.bind=127.0.0.1:0",
                   LD_LIBRARY_PATH=str(tmp_path))
        assert done.returncode == 1
        assert "install the package that has libsnappy.so.1" in done.stderr
