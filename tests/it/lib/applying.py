"""Configs and brokers for `tidemark plan`, `apply` and `export`."""
import json
import os
import re
import signal
import subprocess
import time

import clients
from calls import append
from records import batch
from secure import LoginFailed, Secure
from suite import command_words
from waiting import until
from wire import Connection

PLUGINS = {
    "first": "return function(key, all) return all[1] end\n",
    "by-key": "return { api = 1, kind = 'partitioner', deterministic = 'key',\n"
              "  partition = function(key, all) return all[#all] end }\n",
    "check": "return { api = 1, kind = 'serializer',\n"
             "  on_produce = function(rec) if rec.value == 'bad' then\n"
             "    return tm.reject('it is bad') end end }\n",
    "flip": "local function flip(value) return value:reverse() end\n"
            "return { api = 1, kind = 'serializer', samples = { 'ab' },\n"
            "  encode = flip, decode = flip }\n",
    "deal": "return { api = 1, kind = 'assignor',\n"
            "  assign = function() return {} end }\n",
}

ANY_OPTIONS = """return { api = 1, kind = 'partitioner',
  options = { any = { type = 'table', default = {} },
              key = { type = 'secret', required = false } },
  partition = function(key, all) return all[1] end }
"""

DAY_MS = 24 * 3600 * 1000

MASK = "{ 'redact', mask = { 'email' }, on = 'fetch' }"

FIRST_SECRET, SECOND_SECRET = "first-secret-word", "second-secret-word"


class Site:
    """A config, the broker that it is for, and a client of that broker."""

    def __init__(self, path, broker):
        self.path = path
        self.broker = broker
        self.raw = Connection(broker.bootstrap)
        (path / "plugins").mkdir()
        for name, text in PLUGINS.items():
            (path / "plugins" / f"{name}.lua").write_text(text)

    def declare(self, topics):
        """Writes the config; topics: Lua."""
        (self.path / "config.lua").write_text(f"topics = {topics}\n")

    def start(self, verb, *args, **more):
        return subprocess.Popen(
            [clients.PROGRAM,
             *command_words([verb, "--data", self.broker.dir(), *args])],
            cwd=self.path, text=True, stdout=subprocess.PIPE,
            stderr=subprocess.PIPE, **more)

    def run(self, verb, *args, code=0):
        """What it printed to stdout and to stderr."""
        process = self.start(verb, *args, stdin=subprocess.DEVNULL)
        out, err = process.communicate(timeout=100)
        assert process.returncode == code, (verb, args, out, err)
        return out, err

    def apply(self, *args, code=0):
        return self.run("apply", "--yes", *args, code=code)

    def pending(self):
        """What the plan would do."""
        out, _ = self.run("plan", "--json", "--allow-delete", "--force")
        kinds = [json.loads(line)["kind"] for line in out.splitlines()]
        return [kind for kind in kinds if kind != "unmanaged"]

    def topics(self):
        """{name: partitions}"""
        answer = self.raw.call("Metadata", 9, Topics=None)
        return {t["Name"]: len(t["Partitions"]) for t in answer["Topics"]}

    def configs(self, topic):
        """Those that were set."""
        answer = self.raw.call("DescribeConfigs", 4, Resources=[
            {"ResourceType": 2, "ResourceName": topic,
             "ConfigurationKeys": None}])
        return {c["Name"]: c["Value"] for c in answer["Results"][0]["Configs"]
                if c["ConfigSource"] == 1}

    def alter(self, topic, **configs):
        """As clients do it; None deletes."""
        answer = self.raw.call("IncrementalAlterConfigs", 1, Resources=[{
            "ResourceType": 2, "ResourceName": topic, "Configs": [
                {"Name": name.replace("_", "."), "Value": value,
                 "ConfigOperation": value is None}
                for name, value in configs.items()]}], ValidateOnly=False)
        assert answer["Responses"][0]["ErrorCode"] == 0, answer

    def grow(self, topic, partitions):
        answer = self.raw.call("CreatePartitions", 3, TimeoutMs=10000, Topics=[{
            "Name": topic, "Count": partitions, "Assignments": None}],
            ValidateOnly=False)
        assert answer["Results"][0]["ErrorCode"] == 0, answer


def setting_examples() -> dict[str, list[str]]:
    """The examples of `tidemark config list`, by the title of their section."""
    listed = subprocess.run([clients.PROGRAM, "config", "list"], text=True,
                            capture_output=True, timeout=60, check=True).stdout
    return {section.partition("  ")[0]: re.findall(
        r" Example: (.*?)(?: Kafka: \S+)?$", section, re.M)
        for section in listed.strip().split("\n\n")}


def all_configs():
    """A topic for each topic config, with its example."""
    found = [(text, text.split('"')[1])
             for text in setting_examples()["Topic configs"]]
    assert len(found) > 30
    return ", ".join(f"['{name}'] = {{ config = {{ {text} }} }}"
                     for text, name in found)


def configs(**topics):
    """configs(t={"retention.ms": "1d"}) as the Lua table of topics."""
    def table(entries):
        return "{ " + ", ".join(entries) + " }"
    return table(
        f"{topic} = {{ config = "
        + table(f"['{name}'] = {value!r}" for name, value in config.items())
        + " }" for topic, config in topics.items())


def send(site, topic, days, keys=None, count=None, size=1, partition=0):
    """Appends one batch whose records are so many days old."""
    at = int(time.time() * 1000 - days * DAY_MS)
    values = [b"v" * size] * (count or len(keys))
    append(site.raw, topic, batch(values, key=keys, timestamp=at),
           partition=partition)


def rows(site, *args, code=2):
    out = site.run("plan", "--json", *args, code=code)[0]
    return [json.loads(line) for line in out.splitlines()]


def losses(site):
    """{topic: (records, those at the next check, {group: unread records})}"""
    found = [row["deletes"] for row in rows(site) if "deletes" in row]
    assert all(loss["exact"] for loss in found)
    return {loss["topic"]: (loss["records"], loss["at_once"],
                            {g["group"]: g["records"] for g in loss["unread"]})
            for loss in found}


def hang_up(site, config):
    """Returns the log of the reload."""
    before = len(site.broker.log())
    site.write(config)
    os.kill(int(site.broker.pid()), signal.SIGHUP)
    until(lambda: " again: " in site.broker.log()[before:])
    return site.broker.log()[before:]


def objects(printed):
    """Without the warnings on stderr."""
    return [json.loads(line) for line in printed.splitlines()
            if line.startswith("{")]


class SecureSite(Secure):
    """A secure broker, and the folder with its config.lua and shop.pw."""

    def __init__(self, start_broker, folder, text, **settings):
        self.folder = folder
        self.config = folder / "config.lua"
        self.config.write_text(text)
        (folder / "shop.pw").write_text(FIRST_SECRET + "\n")
        super().__init__(
            start_broker(SECURE="1", CONFIG=str(self.config), **settings))

    def plan(self, *flags, code=2):
        return self.run("plan", "--config", self.config, *flags, code=code)

    def items(self, *flags, code=2):
        return objects(self.plan("--json", *flags, code=code))

    def apply(self, text=None, *flags, code=0):
        if text is not None:
            self.config.write_text(text)
        return self.run("apply", "--yes", "--config", self.config, *flags,
                        code=code)

    def reload(self):
        before = self.broker.log().count(" again: ")
        os.kill(int(self.broker.pid()), signal.SIGHUP)
        until(lambda: self.broker.log().count(" again: ") > before)

    def acls(self):
        rows = objects(self.run("acl", "list", "--json"))
        return sorted(f"{r['principal']} {r['operation']} {r['resource']}"
                      for r in rows)

    def add_runner(self):
        """A folder that stands for another machine, where shop logs in."""
        ci = self.folder / "ci"
        ci.mkdir()
        (ci / "shop.pw").write_text(FIRST_SECRET)
        self.remote("profile", "add", "ci", "--server", self.bootstrap,
                    "--user", "shop", "--password-file",
                    self.write(FIRST_SECRET),
                    "--ca", self.ca)
        return ci

    def remote(self, *args, code=0):
        ci = self.folder / "ci"
        done = subprocess.run(
            [clients.PROGRAM, *map(str, args)], cwd=ci, text=True, timeout=60,
            capture_output=True, env={**os.environ, "XDG_CONFIG_HOME": str(ci),
                                      "TIDEMARK_PROFILE": "ci"})
        assert done.returncode == code, done
        return done.stdout

    def logs_in(self, password, user="shop"):
        try:
            with self.connect(user, password):
                return True
        except LoginFailed:
            return False
