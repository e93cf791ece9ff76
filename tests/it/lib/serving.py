"""A broker with the shipped plugins, for tests that share it."""
import base64
import contextlib
import json
import shutil
import subprocess

import clients
from launcher import Broker
from plugin_folders import Folder
from suite import command_words
from wire import Connection


class Serving(Folder):
    def __init__(self, path, plugins):
        super().__init__(path, lambda **settings: Broker(settings))
        shutil.copytree(clients.ROOT / "plugins", path / "plugins",
                        dirs_exist_ok=True)
        for name, text in plugins.items():
            self.plugin(name, text)
        self.config("")

    def declare(self, topic, serializers, more=""):
        """Creates the topic or changes its serializers."""
        self.config(f'topics = {{ ["{topic}"] = {{ '
                    f"serializers = {{ {serializers} }}, {more} }} }}")
        self.run("apply", "--yes", "--allow-reveal")

    def connect(self):
        return Connection(self.broker.bootstrap)

    def spawn(self, *args):
        return subprocess.Popen(
            [clients.PROGRAM, *command_words(args), "--server",
             self.broker.bootstrap], cwd=self.path, text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.PIPE)

    def run(self, *args, code=0, data=""):
        """Standard output and standard error of `tidemark ARGS`."""
        process = self.spawn(*args)
        told = process.communicate(data, timeout=120)
        assert process.returncode == code, told
        return told

    def rows(self, *args, **how):
        return [json.loads(line) for line in
                self.run(*args, "--json", **how)[0].splitlines()]

    def consume(self, topic):
        return self.rows("consume", topic, "--to", "end")


@contextlib.contextmanager
def serving(path, plugins, **settings):
    one = Serving(path, plugins)
    one.start(LIFE="1200", **settings)
    try:
        yield one
        one.broker.stop()
        one.broker.assert_clean()
    finally:
        one.broker.run("rm", one.broker.handle)


def read(served: Serving, topic: str) -> list[tuple[int, bytes]]:
    return [(row["partition"], value_of(row)) for row in served.consume(topic)]


def value_of(row: dict[str, str]) -> bytes:
    if "value_base64" in row:
        return base64.b64decode(row["value_base64"])
    return row["value"].encode()
