"""Declares alerts on one broker, and reads their rows."""

import json
import os
import signal

from calls import append, commit, create
from commands import command
from http_clients import LISTENER, Pages
from records import batch
from sql_command import rows
from waiting import until
from wire import Connection

LATE = "select group_id, topic, lag as value from lag where lag > 0"
ENDLESS = (
    "(with recursive n(i) as (select 1 union all select i + 1 from n) "
    "select max(i) from n)"
)


def alert(sql, every="1s", **more):
    """The Lua table of one alert."""
    keys = "".join(f'{key} = "{text}", ' for key, text in more.items())
    return f'{{ every = "{every}", {keys}sql = [==[{sql}]==] }}'


def declare(**alerts):
    """The Lua text of `alerts`, with the first alert on line 2."""
    lines = "".join(f"  {name} = {text},\n" for name, text in alerts.items())
    return f"alerts = {{\n{lines}}}\n"


def stored(folder):
    """The table `alerts`, with the labels as dicts."""
    found = rows(folder, "select * from alerts order by name, state, labels")
    return [{**row, "labels": json.loads(row["labels"])} for row in found]


def series(metrics):
    """The labels and the value of each series of tidemark_alert."""
    return [
        (dict(key[1:]), value)
        for key, value in metrics.items()
        if key[0] == "tidemark_alert"
    ]


class Alerting:
    """A broker with /metrics, and a config for `plan` and `apply`. With `own`,
    that is also the broker's config."""

    def __init__(self, start_broker, folder, own=None, **settings):
        self.config = folder / "config.lua"
        self.config.write_text(own or "")
        if own is not None:
            settings["CONFIG"] = str(self.config)
        self.broker = start_broker(**LISTENER, **settings)
        self.data = self.broker.dir()

    def run(self, *args, code=0):
        done = command(
            *args, "--data", self.data, cwd=self.config.parent, code=code
        )
        return done.stdout + done.stderr

    def plan(self, *flags, code=2, **alerts):
        self.config.write_text(declare(**alerts))
        return self.run("plan", *flags, code=code)

    def apply(self, *flags, code=0, **alerts):
        self.config.write_text(declare(**alerts))
        return self.run("apply", "--yes", *flags, code=code)

    def reload(self, **alerts):
        """Returns the log of the reload."""
        before = len(self.broker.log())
        self.config.write_text(declare(**alerts))
        os.kill(int(self.broker.pid()), signal.SIGHUP)
        until(lambda: " again: " in self.broker.log()[before:])
        return self.broker.log()[before:]

    def rules(self):
        found = rows(self.data, "select name, sql from alert_rules")
        return {row["name"]: row["sql"] for row in found}

    def wait(self, *states):
        """Waits until the rows have these states, and returns them."""
        last = []

        def have_states():
            last[:] = stored(self.data)
            return [row["state"] for row in last] == list(states)

        until(have_states, show=lambda: last)
        return last

    def series(self):
        return series(Pages(self.broker).metrics())

    def fill(self, count):
        """Creates the topic t with so many records."""
        with Connection(self.broker.bootstrap) as raw:
            create(raw, "t")
            append(raw, "t", batch([b"x"] * count))

    def commit(self, group, offset):
        with Connection(self.broker.bootstrap) as raw:
            assert commit(raw, group, "t", offset) == 0
