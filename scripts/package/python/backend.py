"""Packs the wheel, for pip (PEP 517) and for `make wheel`.

It needs only the standard library, so a build downloads nothing from PyPI."""
import base64
import hashlib
import os
import re
import subprocess
import sys
import zipfile
from pathlib import Path
from typing import NoReturn

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
STATIC = ROOT / "build/static"
PROGRAM = "tidemark/bin/tidemark"

# The licences of the code in the program, by Debian's source package.
LICENCES = {
    "Apache-2.0": "openssl",
    "BSD-2-Clause": "libbsd libmd lz4",
    "BSD-3-Clause": "libbsd libedit libmd libzstd pcre2 protobuf snappy",
    "GPL-3.0-or-later WITH GCC-exception-3.1": "gcc",
    "ISC": "libbsd libmd libuv1",
    "LGPL-3.0-only WITH LGPL-3.0-linking-exception": "raft",
    "MIT": "cjose codemirror-js http-parser jansson libuv1 lua5.4 "
           "node-chart.js",
    "X11": "ncurses",
    "Zlib": "zlib",
    "blessing": "sqlite3",
}
# Tidemark's own, and that of its tables of Unicode.
OWN_LICENCES = {"Apache-2.0", "Unicode-3.0"}
COMMON_LICENCES = Path("/usr/share/common-licenses")

METADATA = """\
Metadata-Version: 2.4
Name: tidemark
Version: {version}
Summary: A broker for Apache Kafka's clients, with a pytest fixture
License-Expression: {licences}
Requires-Python: >=3.14
Classifier: Framework :: Pytest
Description-Content-Type: text/markdown
"""
DESCRIPTION = """
Tidemark is an event broker that Apache Kafka's clients use unmodified. This
package has the broker and its tools as the command `tidemark`. It needs no
compiler, Java or container.

With pytest, the fixture `tidemark` gives each test a new broker:

```python
def test_an_order_is_stored(tidemark):
    tidemark.run("produce", "orders", "hello")
    assert tidemark.run("consume", "orders", "--to", "end") == "hello\\n"
```

Your own clients connect to `tidemark.bootstrap_servers`. Without pytest, use
`with tidemark.Broker() as broker:`.
"""
WHEEL = """\
Wheel-Version: 1.0
Generator: tidemark
Root-Is-Purelib: false
Tag: {tag}
"""
ENTRY_POINTS = b"""\
[console_scripts]
tidemark = tidemark.__main__:main

[pytest11]
tidemark = tidemark.pytest_plugin
"""


def read_package(program: Path) -> dict[str, bytes]:
    """The program finds its plugins as it does after `make install`."""
    files = {PROGRAM: program.read_bytes(), "tidemark/py.typed": b""}
    for path in sorted(HERE.glob("tidemark/*.py")):
        files[f"tidemark/{path.name}"] = path.read_bytes()
    for pattern in ("plugins/*.lua", "plugins/lib/*.lua"):
        for path in sorted(ROOT.glob(pattern)):
            name = f"tidemark/share/tidemark/{path.relative_to(ROOT)}"
            files[name] = path.read_bytes()
    return files


def licence_expression(notice: str) -> str:
    """A package that LICENCES lacks gets a reference to its part of NOTICE."""
    names = set(OWN_LICENCES)
    for source in re.findall(r"^==== (\S+?)(?:-\d+)?(?:-cross)? \(= ", notice,
                             re.M):
        names.update([name for name, sources in LICENCES.items()
                      if source in sources.split()]
                     or ["LicenseRef-" + source.replace("+", "-")])
    return " AND ".join(sorted(names))


def read_licences(notice: str) -> dict[str, bytes]:
    """Debian's notices refer to texts that only a Debian machine has."""
    files = {"LICENSE": (ROOT / "LICENSE").read_bytes(),
             "NOTICE": notice.replace(f"{COMMON_LICENCES}/",
                                      "common-licenses/").encode()}
    for path in sorted(COMMON_LICENCES.glob("*")):
        if str(path) in notice:
            files[f"common-licenses/{path.name}"] = path.read_bytes()
    return files


def needed_glibc(program: Path) -> tuple[int, int]:
    """The newest version among the program's symbols."""
    versions = subprocess.check_output(["readelf", "-VW", program], text=True)
    found = [(int(major), int(minor)) for major, minor
             in re.findall(r"GLIBC_(\d+)\.(\d+)", versions)]
    # Some linkers pack relocations by default. No symbol shows that.
    if "GLIBC_ABI_DT_RELR" in versions:
        found.append((2, 36))
    return max(found)


def processor(program: Path) -> str:
    """The program's own, because a release packs that of another machine."""
    with program.open("rb") as file:
        machine = int.from_bytes(file.read(20)[18:], "little")
    return {62: "x86_64", 183: "aarch64"}.get(machine, os.uname().machine)


def record_line(name: str, data: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest())
    return f"{name},sha256={digest.decode().rstrip('=')},{len(data)}\n"


def pack(folder: Path, static: Path = STATIC) -> Path:
    """Writes the wheel of the program that `make static` has built."""
    program = static / "tidemark"
    version, = re.findall(r'#define TIDEMARK_VERSION "(.*)"',
                          (ROOT / "core/base/version.h").read_text())
    major, minor = needed_glibc(program)
    tag = f"py3-none-manylinux_{major}_{minor}_{processor(program)}"
    info = f"tidemark-{version}.dist-info"
    notice = (static / "copyright").read_text(encoding="utf-8")
    licences = read_licences(notice)
    metadata = METADATA.format(version=version,
                               licences=licence_expression(notice))
    metadata += "".join(f"License-File: {name}\n" for name in licences)
    files = read_package(program) | {
        f"{info}/licenses/{name}": text for name, text in licences.items()}
    files |= {
        f"{info}/METADATA": (metadata + DESCRIPTION).encode(),
        f"{info}/WHEEL": WHEEL.format(tag=tag).encode(),
        f"{info}/entry_points.txt": ENTRY_POINTS}
    record = "".join(record_line(*item) for item in files.items())
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()
    path = folder / f"tidemark-{version}-{tag}.whl"
    with zipfile.ZipFile(path, "w") as wheel:
        for name, data in files.items():
            entry = zipfile.ZipInfo(name)
            mode = 0o100755 if name == PROGRAM else 0o100644
            entry.external_attr = mode << 16
            wheel.writestr(entry, data, zipfile.ZIP_DEFLATED)
    return path


def build_wheel(wheel_directory: str, config_settings: object = None,
                metadata_directory: object = None) -> str:
    if sys.platform != "linux":
        sys.exit("Tidemark runs only on Linux: use its container image")
    environment = {name: value for name, value in os.environ.items()
                   if not name.startswith("MAKE")}
    if subprocess.call("make static", shell=True, cwd=ROOT, env=environment):
        sys.exit("could not build Tidemark: install make and the packages "
                 "that core/docs/installing.md lists")
    return pack(Path(wheel_directory)).name


def build_sdist(sdist_directory: str,
                config_settings: object = None) -> NoReturn:
    sys.exit("Tidemark has no source distribution, because its build needs "
             "the whole repository: run `python -m build --wheel` or "
             "`make wheel`")


if __name__ == "__main__":
    print(f"to install it: pip install {pack(*map(Path, sys.argv[1:]))}")
