"""A broker with views, for tests.

    site = Site(tmp_path).start(start_broker, '''
        topics = { orders = {} }
        views = { eu = { from = "orders", where = { key = "eu" } } }''')
    site.apply(another_config)
"""
import json
import pathlib
import re
import subprocess

import clients
from proxy import Proxy
from suite import command_words
from waiting import until

# on_fetch: drops the records with the value "drop", and fails for "fail".
DROPPER = """
return { api = 1, on_fetch = function(record)
  if record.value == "drop" then return tm.drop("asked for") end
  assert(record.value ~= "fail", "asked to fail")
end }
"""


class Site:
    """A folder with config.lua and plugins, and the broker that reads them."""

    def __init__(self, path, **plugins):
        """plugins: their sources by name. Shipped plugins work too."""
        self.path = pathlib.Path(path)
        self.broker = None
        (self.path / "plugins").mkdir(parents=True, exist_ok=True)
        for name, text in plugins.items():
            self.plugin(name, text)

    def plugin(self, name, text):
        (self.path / "plugins" / f"{name}.lua").write_text(text)

    def write(self, config):
        (self.path / "config.lua").write_text(config)

    def start(self, start_broker, config, **settings):
        """The views exist when this returns."""
        self.write(config)
        self.broker = start_broker(CONFIG=str(self.path / "config.lua"),
                                   **settings)
        return self

    def run(self, *args, code=0):
        """A command beside the broker. Returns stdout, then stderr."""
        done = subprocess.run(
            [clients.PROGRAM, *command_words(args), "--data",
             self.broker.dir()], text=True, cwd=self.path, capture_output=True,
            timeout=100, check=False)
        assert done.returncode == code, done
        return done.stdout + done.stderr

    def apply(self, config, *flags, code=0):
        """Returns when the broker runs the views and their plugins."""
        self.write(config)
        return self.run("apply", "--yes", *flags, code=code)

    def plan(self, config, *flags, code=2):
        """The lines below the title, with at most two blanks in a row."""
        self.write(config)
        return [re.sub("  +", "  ", line.strip()) for line in
                self.run("plan", *flags, code=code).splitlines()[1:]]

    def rows(self, query):
        return [tuple(json.loads(line).values()) for line in
                self.run("sql", "--json", query).splitlines()]


def check_reader(site, client, view, wanted, ends):
    """The client is at the end of a partition when it fetches from there."""
    offsets = {}

    def note(request):
        for topic in request["Topics"]:
            for one in topic["Partitions"]:
                offsets[one["Partition"]] = one["FetchOffset"]

    with (Proxy(site.broker.bootstrap, requests={"Fetch": note}) as proxy,
          clients.Member(client, proxy.bootstrap, view,
                         f"{view}-{client.name}") as member):
        member.wait_records(len(wanted), 90)
        until(lambda: offsets == dict(enumerate(ends)))
        member.kill()
    found = sorted(member.records, key=lambda one: one[0])
    assert found == wanted, (found, wanted)
