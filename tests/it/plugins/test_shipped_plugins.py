"""The plugins that come with Tidemark: each passes its own tests, and the page
says what it is for."""
import subprocess

import pytest

from clients import PROGRAM, ROOT

PLUGINS = sorted(path.stem for path in (ROOT / "plugins").glob("*.lua")
                 if not path.stem.endswith("_test"))


def plugin(verb, name):
    done = subprocess.run([PROGRAM, "plugin", verb, f"plugins/{name}.lua"],
                          cwd=ROOT, text=True, capture_output=True)
    assert (done.returncode, done.stderr) == (0, ""), done
    return done.stdout


@pytest.mark.parametrize("name", PLUGINS)
def test_it_passes_its_tests(name):
    assert f"{name} " in plugin("check", name)
    passed, failed = map(int, plugin("test", name).splitlines()[-1].replace(
        " passed, ", " ").removesuffix(" failed").split())
    assert passed > 0 and failed == 0


@pytest.mark.parametrize("name", PLUGINS)
def test_the_page_has_its_line(name):
    assert f"| `{name}` |" in (ROOT / "plugins/REFERENCE.md").read_text()
