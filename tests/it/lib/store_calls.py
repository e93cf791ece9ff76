"""Calls the object store without a broker, through tier/store_driver.c."""
import collections
import os
import pathlib
import subprocess

from clients import PROGRAM

DRIVER = pathlib.Path(PROGRAM).parent / "tier/store_driver"
ROLES = ["false", "web-identity", "container", "instance"]
Result = collections.namedtuple("Result", "error code text")
DONE = Result("NONE", "", "")


def without_aws(**more):
    """The environment, without anything that leads to real keys."""
    return {name: value for name, value in os.environ.items()
            if not name.startswith("AWS_")} | more


class Store:
    """One client of a store. The bytes that it has read last are in `got`."""

    def __init__(self, folder, settings, **env):
        assert DRIVER.exists(), f"run `make it` or `make test-tools`: {DRIVER}"
        options = {name.removeprefix("tier."): value
                   for name, value in settings.items()}
        options["role"] = ROLES.index(options.get("role", "false"))
        self.file = folder / "content"
        self.process = subprocess.Popen(
            [DRIVER, *(f"{name}={value}" for name, value in options.items())],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            env=without_aws(**env))

    def call(self, *words):
        print(*words, sep="\t", file=self.process.stdin, flush=True)
        result = Result(*self.process.stdout.readline()[:-1].split("\t"))
        for secret in "QUOTED", "SESSION", "secret+", "secret/", "identity+":
            assert secret not in result.text + result.code, result
        return result

    def put(self, name, content, *fails_at):
        self.file.write_bytes(content)
        return self.call("put", name, self.file, *fails_at)

    def get(self, name):
        return self.call("get", name, self.file)

    def range(self, name, position, count):
        return self.call("range", name, self.file, position, count)

    def delete(self, name):
        return self.call("delete", name)

    @property
    def got(self):
        return self.file.read_bytes()

    def close(self):
        try:
            self.process.communicate(timeout=60)
        finally:
            self.process.kill()
        assert self.process.returncode == 0, self.process.returncode
