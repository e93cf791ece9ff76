"""Reads the manual, and follows its examples as a reader would.

```sh        Each line is a command that succeeds without a warning.
```console   The same for each line after "$ ". The command prints the lines
             below it, where "..." stands for any text. A comment
             "# exits with N" names another exit code.
```lua       A first line "-- FILE" saves the block. With ": add this at the
             end" or ": replace the line for KEY" it edits the file.
```protobuf  A first line "// FILE" saves the block.

Indented commands need root, other machines or a terminal of their own.
test_pages.py checks their names and options.
"""
import os
import re
import shutil
import subprocess

from clients import BUILD, PROGRAM, ROOT

TUTORIAL = "core/docs/tutorial.md"
FENCE = re.compile(r"^```(\w*)\n(.*?)^```$", re.S | re.M)
# The reader's broker has port 9092, and the test's broker a free port.
SHELL = """set -euo pipefail
tidemark() {
    case "${SECURE-} $*" in
    '1 profile '* | 1*--profile*) "$TIDEMARK" "$@"; return ;;
    1*) "$TIDEMARK" "$@" --data data; return ;;
    esac
    case "$1 ${2-}" in
    topic* | produce* | consume* | doctor* | dlq* | 'group list' | \\
        'group describe' | 'plugin replay')
        "$TIDEMARK" "$@" --server "$BROKER" ;;
    *) "$TIDEMARK" "$@" ;;
    esac
}
build/tidemark() { tidemark "$@"; }
python() { "$PYTHON" "$@"; }
protoc() { "$PYTHON" -m grpc_tools.protoc -I. "$@"; }
kcat() { command kcat "${@/#localhost/$BROKER}"; }
"""


def page(path):
    return (ROOT / path).read_text()


def section(title, path=TUTORIAL):
    """The text from a heading to the next heading of any level."""
    return re.search(rf"^#+ {re.escape(title)}\n(.*?)(?=^##|\Z)", page(path),
                     re.S | re.M)[1]


def blocks(text, language):
    return [body for kind, body in FENCE.findall(text) if kind == language]


class Reader:
    """A folder like a fresh clone, and a shell in it."""

    def __init__(self, path):
        self.path = path
        self.broker = None
        self.secure = {}  # the environment of a broker with a login
        self.warning = ""  # a pattern of the only text that stderr may have
        shutil.copytree(ROOT / "plugins", path / "plugins")
        shutil.copy(ROOT / "config.lua", path)
        (path / "core").symlink_to(ROOT / "core")

    def serve(self, start_broker, config=None, secure=False):
        self.secure = {"SECURE": "1"} if secure else {}
        if config is not None:
            (self.path / "config.lua").write_text(config)
        self.broker = start_broker(
            CONFIG=str(self.path / "config.lua"), **self.secure,
            **{"coordinator.initial_rebalance_delay": "0s"})
        (self.path / "data").symlink_to(self.broker.dir())
        return self

    def run(self, command, shown=""):
        env = {**os.environ, "TIDEMARK": str(PROGRAM), **self.secure,
               "XDG_CONFIG_HOME": str(self.path / "home"),
               "PYTHON": str(BUILD / "new/bin/python")}
        env.pop("DATA_DIR", None)  # config.lua would find the shared broker
        if self.broker:
            env["BROKER"] = self.broker.bootstrap
        done = subprocess.run(
            ["bash", "-c", SHELL + command], cwd=self.path, env=env, input="",
            text=True, capture_output=True, timeout=100, check=False)
        told = f"$ {command}\n{done.stdout}{done.stderr}"
        code = re.search(r"# exits with (\d)", command)
        assert done.returncode == (int(code[1]) if code else 0), told
        assert re.fullmatch(r"(note: created topic .*\n)?"
                            r"(\S+ step \d of 4.*\n)*"
                            f"({self.warning})?", done.stderr), told
        pattern = ".*".join(map(re.escape, shown.split("...")))
        assert re.search(pattern, done.stdout, re.S), told
        return done.stdout

    def save(self, block):
        head = re.match(r"-- (\S+\.lua)(?:: (.*))?\n", block)
        if not head:
            return
        path, how, body = self.path / head[1], head[2], block[head.end():]
        if how is None:
            text = block
        elif how == "add this at the end":
            text = path.read_text() + body
        else:
            key = re.fullmatch(r"replace the line for ([\w.]+)", how)[1]
            text, count = re.subn(rf"^ *{key} = .*\n", lambda _: body,
                                  path.read_text(), flags=re.M)
            assert count == 1, block
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)

    def follow(self, text):
        """Follows the examples in order, and returns all their output."""
        printed = []
        for language, block in FENCE.findall(text):
            if language == "lua":
                self.save(block)
            elif language == "protobuf":
                (self.path / block.split()[1]).write_text(block)
            elif language == "sh":
                printed += map(self.run, block.splitlines())
            elif language == "console":
                printed += [self.run(*step) for step in re.findall(
                    r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", block, re.M)]
        assert printed, "the text has no commands"
        return "".join(printed)

    def check_config(self, text):
        (self.path / "config.lua").write_text(text)
        return self.run("tidemark config check", ": good: ")
