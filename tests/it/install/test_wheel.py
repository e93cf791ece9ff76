"""The Python wheel, installed with pip and used outside the checkout."""
import os
import pathlib
import platform
import re
import shutil
import subprocess
import sys

import pytest

from clients import ROOT
from pages import blocks, page

pytestmark = pytest.mark.ours


def run(folder, *command):
    variables = {name: value for name, value in os.environ.items()
                 if not name.startswith(("MAKE", "PYTEST", "SAN", "OUT"))}
    done = subprocess.run(
        command, cwd=folder, text=True, capture_output=True,
        env={**variables, "PYTHONPATH": str(folder / "site"),
             "TMPDIR": str(folder)})
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def install(folder, source):
    run(folder, sys.executable, "-m", "pip", "install", "--no-index",
        "--no-cache-dir", "--upgrade", "--target", "site", source)
    assert run(folder, "site/bin/tidemark", "--version").startswith("tidemark ")


def check_licences_and_tag(info):
    notice = (info / "licenses/NOTICE").read_text()
    metadata = (info / "METADATA").read_text()
    assert "==== openssl (= " in notice and "/usr/share/common" not in notice
    for name in re.findall(r"common-licenses/[\w.-]*\w", notice):
        assert f"License-File: {name}\n" in metadata
        assert (info / "licenses" / name).exists()
    assert " AND LGPL-3.0-only WITH LGPL-3.0-linking-exception " in metadata
    assert "LicenseRef" not in metadata, "add it to LICENCES in backend.py"
    symbols = run(info.parent, "objdump", "-T", "tidemark/bin/tidemark")
    minor = max(map(int, re.findall(r"GLIBC_2\.(\d+)", symbols)))
    assert f"-manylinux_2_{minor}_" in (info / "WHEEL").read_text()
    # A newer system's libraries have newer symbols.
    if platform.libc_ver()[1] == "2.36":
        assert minor == 34


def test_a_source_distribution_is_refused():
    done = subprocess.run(
        [sys.executable, "-Bc", "import backend; backend.build_sdist('.')"],
        cwd=ROOT / "scripts/package/python", text=True, capture_output=True)
    assert done.returncode == 1
    assert done.stderr.startswith("Tidemark has no source distribution")


def test_the_guide_and_the_tests_of_a_user(tmp_path):
    install(tmp_path, ROOT / "scripts/package/python")
    run(tmp_path, "make", "-C", ROOT, "wheel")
    install(tmp_path, *ROOT.glob("build/tidemark-*.whl"))
    info, = tmp_path.glob("site/*.dist-info")
    check_licences_and_tag(info)
    example, = blocks((info / "METADATA").read_text(), "python")
    (tmp_path / "test_description.py").write_text(example)
    assert "libssl" not in run(tmp_path, "ldd", "site/tidemark/bin/tidemark")

    plugin, topic = blocks(page("README.md"), "lua")[:2]
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/big-customer.lua").write_text(plugin)
    (tmp_path / "config.lua").write_text(page("config.lua") + topic)
    for code in blocks(page("core/docs/testing.md"), "python"):
        (tmp_path / code.split()[1]).write_text(code)
    shutil.copy(pathlib.Path(__file__).parent / "wheel_user/cases.py",
                tmp_path / "test_cases.py")
    assert " 17 passed" in run(tmp_path, sys.executable, "-m", "pytest",
                               "--timeout=120", "--strict-markers")
    assert run(tmp_path, sys.executable, "shared.py").startswith("127.0.0.1:")
    assert list(tmp_path.glob("tidemark-*")) == []


@pytest.mark.slow
@pytest.mark.timeout(3600)
def test_pip_builds_it_from_a_git_url(tmp_path):
    install(tmp_path,
            f"git+{ROOT.as_uri()}#subdirectory=scripts/package/python")
