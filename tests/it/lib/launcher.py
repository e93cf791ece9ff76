"""Starts brokers, with scripts/broker or directly, and inspects their
processes."""
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

import clients
from suite import AMPLE_PLUGIN_TIME, check_port
from waiting import until

FOLDERS = clients.IT / "install/folders"
# The records of the old folders have fixed dates, and must outlast any today.
AGELESS = ("defaults.config.retention.ms=-1",
           "defaults.config.segment.ms=36500d")


class Broker:
    """A broker for one test alone, by the launcher. Settings in capitals
    are for the launcher's environment."""

    def __init__(self, settings):
        settings = AMPLE_PLUGIN_TIME | settings
        env = {k: v for k, v in settings.items() if k.isupper()}
        line = self.run("start", "1", *(
            f"{k}={v}" for k, v in settings.items() if k not in env),
            env={"LIFE": "600", **env}).splitlines()[-1]
        self.bootstrap, self.handle = line.split()

    def run(self, *args, env=None):
        done = subprocess.run(
            [clients.ROOT / "scripts/broker", *args], text=True,
            capture_output=True, env={**os.environ, **(env or {})})
        sys.stderr.write(done.stderr)
        if done.returncode != 0 and args[0] == "start":
            check_port(done.stderr)
        done.check_returncode()
        return done.stdout.strip()

    def log(self):
        """What it has printed."""
        return (pathlib.Path(self.handle) / "1" / "log").read_text()

    def await_running(self, pattern, count):
        """Returns when, asked by SIGUSR1 what runs, so many of its lines
        match: those requests have arrived, and wait."""
        def have_arrived():
            before = len(self.log())
            os.kill(int(self.pid()), signal.SIGUSR1)
            time.sleep(0.1)
            told = self.log()[before:]
            return len(re.findall(pattern, told)) == count

        until(have_arrived, pause=0)

    def assert_clean(self):
        """It was stopped, and all was closed: a stop that gives up at its
        deadline exits 0, too, and names the folder."""
        last = self.log().rstrip().splitlines()[-1]
        assert last == f"tidemark stopped; the data is in {self.dir()}", last
        assert (pathlib.Path(self.dir()) / ".clean").exists()

    def __getattr__(self, verb):
        """kill, restart, dir, pid: of its one node."""
        return lambda: self.run(verb, self.handle, "1")


@contextlib.contextmanager
def serving(folder, *sets, **how):
    """A broker of the program's, its process and its address. What it says
    until it is ready is in process.said, the rest in process.stdout."""
    process = subprocess.Popen(
        [clients.PROGRAM, "serve", "--set", f"node.data_dir={folder}",
         "--set", "listeners.1.bind=127.0.0.1:0",
         *(word for one in sets for word in ("--set", one))],
        cwd="/", text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        **how)
    process.said = ""
    try:
        for line in process.stdout:
            process.said += line
            if ready := re.search(r"serves at (\S+?),? ", line):
                yield process, ready[1]
                break
    finally:
        process.kill()
        process.communicate()


def switches(pid):
    """How often the threads of a process went to sleep so far."""
    total = 0
    for status in pathlib.Path(f"/proc/{pid}/task").glob("*/status"):
        for line in status.read_text().splitlines():
            if line.startswith(("voluntary", "nonvoluntary")):
                total += int(line.split()[1])
    return total


class Process:
    """What the process of a broker has taken."""

    def __init__(self, broker):
        self.pid = broker.pid()
        self.folder = pathlib.Path(f"/proc/{self.pid}")
        self.before = {}

    def spent_ms(self, *names):
        """The most processor time that a thread with such a name has spent
        since the last call. A loop's turn was not longer than that."""
        most = 0
        for task in (self.folder / "task").iterdir():
            name = (task / "comm").read_text()
            if task.name == self.pid:
                name = "loop-0"
            if name.startswith(names):
                now = int((task / "schedstat").read_text().split()[0])
                most = max(most, now - self.before.get(task, 0))
                self.before[task] = now
        return most / 1e6

    def peak_mib(self):
        for line in (self.folder / "status").read_text().splitlines():
            if line.startswith("VmHWM:"):
                return int(line.split()[1]) >> 10
        raise LookupError("VmHWM")


def is_sampler(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return b"--lag-sample" in pathlib.Path(
            f"/proc/{pid}/cmdline").read_bytes()
    return False


def jobs(broker):
    """The ids of the broker's child processes, but for the one that samples lag
    each minute."""
    found = []
    for task in pathlib.Path(f"/proc/{broker}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            found += map(int, (task / "children").read_text().split())
    return [pid for pid in found if not is_sampler(pid)]
