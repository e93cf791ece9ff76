"""Declares, feeds and watches pipelines through the command line."""
import json
import pathlib
import subprocess

import clients
from suite import command_words
from waiting import until

# Emits the running sum of each key.
SUM = """return { api = 1, needs = { "state" }, on_record = function(record)
  local sum = (tm.state.get(record.key) or 0) + tonumber(record.value)
  tm.state.set(record.key, sum)
  tm.emit { value = tostring(sum) }
end }"""
# Its output fills batches, which the worker sends without waiting.
PADDED_SUM = SUM.replace("(sum) }", "(sum), headers = { h = ('x'):rep(500) } }")


def is_alive(pid):
    try:
        stat = pathlib.Path(f"/proc/{pid}/stat").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return False
    return stat.rpartition(")")[2].split()[0] != "Z"


class Operator:
    """A folder with a config, and the data folder of a running broker."""

    def __init__(self, path, data):
        self.path, self.data = path, data
        (path / "plugins").mkdir(parents=True, exist_ok=True)

    def run(self, *args, code=0, data=""):
        """Standard output; after a failure, also standard error."""
        done = subprocess.run(
            [clients.PROGRAM, *command_words(args), "--data", self.data],
            cwd=self.path, input=data, text=True, capture_output=True,
            timeout=120, check=False)
        assert done.returncode == code, done
        return done.stdout + (done.stderr if code else "")

    def rows(self, *args):
        return [json.loads(line)
                for line in self.run(*args, "--json").splitlines()]

    def apply(self, config, **plugins):
        for name, text in plugins.items():
            (self.path / "plugins" / f"{name}.lua").write_text(text)
        (self.path / "config.lua").write_text(config)
        return self.run("apply", "--yes", "--allow-delete", "--force",
                        "--allow-reveal")

    def send(self, topic, *records, partition=None):
        """records: values, or dicts as `produce --records` takes them."""
        where = [] if partition is None else ["--partition", partition]
        self.run("produce", topic, "--records", *where, data="".join(
            json.dumps(r if isinstance(r, dict) else {"value": str(r)}) + "\n"
            for r in records))

    def read(self, topic, count=0):
        """All committed records, once there are at least so many."""
        if count:
            self.run("consume", topic, "--count", count)
        return self.rows("consume", topic, "--to", "end")

    def values(self, topic, count=0):
        return [row["value"] for row in self.read(topic, count)]

    def status(self, name="p", says="", **wanted):
        """The pipeline's row in SQL, once it has these values, and its error
        has the words `says`."""
        row = {}

        def matches():
            for found in self.rows(
                    "sql", f"select * from pipelines where name = '{name}'"):
                row.update(found)
            return (row and wanted.items() <= row.items()
                    and says in (row["error"] or ""))

        try:
            until(matches)
        except AssertionError:
            raise AssertionError(
                f"expected {wanted} {says!r}, got {row}") from None
        return row

    def pid(self, but=None):
        """The process of a running worker of the pipeline p."""
        return until(lambda: (pid := self.status(state="running")["pid"])
                     != but and pid)

    def send_ones(self, count, keys=10):
        self.send("src", *({"key": f"k{i % keys}", "value": "1"}
                           for i in range(count)))

    def check_sums(self, count, keys=10):
        """SUM has counted each record of send_ones() once, and in order."""
        self.status(state="running", lag=0)
        sums = {}
        for row in self.read("out", count):
            sums.setdefault(row["key"], []).append(int(row["value"]))
        assert sums == {f"k{k}": list(range(1, count // keys + 1))
                        for k in range(keys)}
        until(lambda: self.state() == dict.fromkeys(sums, str(count // keys)))

    def state(self):
        last = {row["key"]: row["value"] for row in self.read("p.state")}
        return {key: value for key, value in last.items() if value is not None}
