"""Brokers with a console, and the data that tests share."""
import contextlib
import json
import os
import pathlib
import subprocess
import tempfile
import uuid

import calls
from clients import PROGRAM, ROOT, free_port
from secure import PASSWORD, log_in
from suite import AMPLE_PLUGIN_TIME, check_port, command_words
from wire import Connection

# Each is wrong for a page that treats it as HTML, a formula, SQL, shell or Lua.
HTML = "<img src=x onerror=alert(1)>"
FORMULA = '=HYPERLINK("x")+1'
QUOTES = "a'b\"c`d$(e)\\ ]] --/?#%2F&ü"
HOSTILE = (HTML, FORMULA, QUOTES)
BIG = 2**63 - 25  # JavaScript's numbers lack its last digits
BINARY = bytes(range(256)) * 4096  # 1 MiB; its topic needs max.message.bytes


def unique(stem):
    """A name that no other test uses on the shared broker."""
    return f"{stem}-{uuid.uuid4().hex[:8]}"


def launcher(*args, **env):
    done = subprocess.run(
        [ROOT / "scripts/broker", *map(str, args)], text=True,
        capture_output=True, env={**os.environ, **env})
    if args[0] == "start":
        check_port(done.stderr)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


class Brokers:
    """One broker or a cluster, by its handle of scripts/broker."""

    def __init__(self, handle):
        self.handle = pathlib.Path(handle)
        self.consoles = {}  # the URLs of declared consoles, by `read_only`

    @classmethod
    def start(cls, count=1, **settings):
        """Settings in capitals are for the launcher's environment."""
        settings = AMPLE_PLUGIN_TIME | settings
        env = {k: str(v) for k, v in settings.items() if k.isupper()}
        pairs = [f"{k}={v}" for k, v in settings.items() if k not in env]
        return cls(launcher("start", count, *pairs, **env).split()[-1])

    def data(self, node=1):
        return self.handle / str(node) / "data"

    def address(self, node=1):
        port = (self.handle / str(node) / "port").read_text()
        return f"127.0.0.1:{int(port)}"

    def log(self, node=1):
        return (self.handle / str(node) / "log").read_text()

    def kill(self, node=1):
        launcher("kill", self.handle, node)

    def restart(self, node=1):
        launcher("restart", self.handle, node)

    def remove(self):
        launcher("rm", self.handle)

    def run(self, *args, node=1, data=None, code=0):
        """The output of a command on the broker's machine."""
        words = command_words(args)
        end = words.index("--") if "--" in words else len(words)
        done = subprocess.run(
            [PROGRAM, *words[:end], "--data", self.data(node), *words[end:]],
            input=data, text=True, capture_output=True, timeout=100,
            cwd=self.handle)
        assert done.returncode == code, done.stdout + done.stderr
        return done.stdout

    def rows(self, query, node=1):
        out = self.run("sql", "--json", query, node=node)
        return [json.loads(line) for line in out.splitlines()]

    def ask(self, verb, node=1, **members):
        """The rows of a verb that must succeed."""
        *rows, end = calls.ask(
            self.data(node) / "admin.sock", {"verb": verb, **members})
        assert end == {"done": True}, end
        return rows

    def apply(self, config, *flags, **files):
        """Applies the text of a config.lua. A file is a plugin's source."""
        folder = pathlib.Path(tempfile.mkdtemp(dir=self.handle))
        (folder / "plugins").mkdir()
        for name, source in files.items():
            (folder / "plugins" / f"{name}.lua").write_text(source)
        (folder / "config.lua").write_text(config)
        return self.run("apply", "--yes", *flags, "--config",
                        folder / "config.lua")

    def connect(self, user=None, node=1, **options):
        """A raw Kafka connection, for the calls of tests/it/lib/calls.py."""
        connection = Connection(self.address(node), **options)
        if user is not None:
            log_in(connection, user)
        return connection

    def add_user(self, name, *flags):
        self.run("user", "add", name, "--password-file", "-", *flags,
                 data=PASSWORD)
        return name

    def link(self, node=1):
        """A URL that logs in once, as a superuser."""
        return self.ask("console.link", node)[0]["url"]


@contextlib.contextmanager
def running(count=1, **settings):
    brokers = Brokers.start(count, **{"LIFE": 1200, **settings})
    try:
        yield brokers
        for node in range(1, count + 1):
            assert "Sanitizer" not in brokers.log(node), brokers.log(node)
    finally:
        brokers.remove()


@contextlib.contextmanager
def running_secure(**settings):
    """A broker that enforces ACLs. It has the superuser "boss", a console and
    a read-only console."""
    ports = set()
    while len(ports) < 2:
        ports.add(free_port())
    consoles = {}
    for number, port, mode in zip(
            (2, 3), ports, ("true", "read-only"), strict=True):
        consoles[mode == "read-only"] = f"http://127.0.0.1:{port}/"
        settings |= {f"listeners.{number}.name": f"WEB{number}",
                     f"listeners.{number}.bind": f"127.0.0.1:{port}",
                     f"listeners.{number}.http": "true",
                     f"listeners.{number}.console": mode}
    with running(**{"listeners.1.sasl": "true", **settings}) as broker:
        broker.consoles = consoles
        broker.add_user("boss", "--superuser")
        yield broker
