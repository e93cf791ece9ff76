"""Runs `tidemark sql`, with a query or at its prompt."""
import codecs
import contextlib
import json
import os
import pathlib
import pty
import re
import select
import signal
import subprocess
import time

import clients
from suite import command_words
from waiting import until

PAGE = (clients.ROOT / "core/docs/reference/sql.md").read_text()
QUESTIONS = dict(re.findall(r"\n### ([^`\n]+)\n(?:(?!\n#).)*?```sql\n(.*?)```",
                            PAGE, re.S))


def ask(folder, query, *options, code=0, **more):
    """What it printed; on failure, what it printed to stderr."""
    done = subprocess.run(
        [clients.PROGRAM, *command_words(["sql", *options]), "--data", folder,
         *([query] if query else [])], text=True, capture_output=True,
        timeout=100, check=False, **more)
    assert done.returncode == code, (query, done.stdout, done.stderr)
    return done.stderr if code else done.stdout


def rows(folder, query, *options):
    return [json.loads(line)
            for line in ask(folder, query, "--json", *options).splitlines()]


def wait_rows(folder, query):
    return until(lambda: rows(folder, query), what=query)


class Terminal:
    """The prompt, as somebody types into it."""

    def __init__(self, folder, home, **locale):
        """folder: None uses the default profile."""
        self.said = ""
        self.decoder = codecs.getincrementaldecoder("utf-8")()
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            for name in ("LANG", "LC_ALL", "LC_CTYPE"):
                os.environ.pop(name, None)
            os.environ.update(HOME=str(home), TERM="xterm", **locale)
            os.execv(clients.PROGRAM, ["tidemark", "sql",
                                       *(["--data", folder] if folder else [])])

    def wait(self, text):
        """Gives what came up to this text."""
        deadline = time.monotonic() + 60
        while text not in self.said:
            assert time.monotonic() < deadline, (text, self.said)
            if select.select([self.fd], [], [], 1)[0]:
                self.said += self.decoder.decode(os.read(self.fd, 65536))
        before, self.said = self.said.split(text, 1)
        return before

    def wait_for_query(self):
        """Waits for its process: until then Ctrl-C may just drop the line."""
        def has_child():
            for process in pathlib.Path("/proc").glob("[0-9]*"):
                with contextlib.suppress(OSError):
                    if b"PPid:\t%d\n" % self.pid in (
                            process / "status").read_bytes():
                        return True
            return False

        until(has_child, pause=0.01, show=lambda: self.said)

    def type(self, keys):
        os.write(self.fd, keys.encode())

    def close(self):
        os.close(self.fd)
        os.kill(self.pid, signal.SIGKILL)
        os.waitpid(self.pid, 0)


def tuples(broker, query):
    return [tuple(row.values()) for row in rows(broker.dir(), query)]


def wait_tuples(folder, query, *expected):
    """Waits until the query gives these rows."""
    until(lambda: [tuple(row.values()) for row in rows(folder, query)]
          == list(expected))
