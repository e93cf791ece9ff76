"""A temporary broker, or a cluster of them."""
from __future__ import annotations

import contextlib
import json
import os
import re
import socket
import subprocess
import tempfile
import time
import warnings
from collections.abc import Mapping
from pathlib import Path

from . import drain
from .process import PROGRAM, WAIT_SECONDS, Error, Process
from .row import Row

BROKERS_MAX = 64
CLIENTS = ("kafka-python", "librdkafka", "java")


def as_options(settings: Mapping[str, object]) -> list[str]:
    options = []
    for name, value in settings.items():
        if isinstance(value, bool):
            value = str(value).lower()
        elif isinstance(value, (list, tuple)):
            value = ",".join(map(str, value))
        options += ["--set", f"{name}={value}"]
    return options


def count_listeners(settings: Mapping[str, object]) -> int:
    found = (re.match(r"listeners\.(\d+)\.", name) for name in settings)
    return max((int(one[1]) for one in found if one), default=1)


class Broker:
    """Runs brokers on free ports of 127.0.0.1 within a `with` block.

    brokers: how many; their ids count from 1.
    config: a config.lua, whose listeners, cluster and data folder are ignored.
    settings: as for --set, such as {"defaults.partitions": 3}.
    secure: clients need TLS, a login and rights; see login().

    The brokers and their data go away even if this process is killed."""

    def __init__(self, brokers: int = 1, *,
                 config: str | os.PathLike[str] | None = None,
                 settings: Mapping[str, object] | None = None,
                 secure: bool = False) -> None:
        if brokers not in range(1, BROKERS_MAX + 1):
            raise ValueError(f"brokers must be a number from 1 to "
                             f"{BROKERS_MAX}, got {brokers!r}")
        for name in ("node.id", "node.data_dir", "cluster.peers",
                     "listeners.1.bind"):
            if name in (settings or {}):
                raise ValueError(f"Broker chooses {name}: remove it")
        self._ids = range(1, brokers + 1)
        self._config = config and os.path.abspath(config)
        self._settings = dict(settings or {})
        self._secure = secure
        self._logins: dict[str, dict[str, dict[str, str]]] = {}
        self._addresses: dict[int, str] = {}
        self._registries: dict[int, str] = {}
        self._processes: dict[int, Process] = {}
        self._last_log = ""
        self._cleanup = contextlib.ExitStack()

    def __enter__(self) -> Broker:
        if self._processes:
            raise Error("this Broker runs already")
        try:
            self._start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *exception: object) -> None:
        with self._cleanup:
            self._last_log = self.log
            self._processes = {}
            self._logins.clear()

    @property
    def bootstrap_servers(self) -> str:
        """HOST:PORT of each broker, with commas between them."""
        self._find(1)
        return ",".join(self._addresses.values())

    @property
    def registry_url(self) -> str:
        """The schema registry of the first broker that runs."""
        running = (n for n in self._ids if self._find(n).is_running)
        return f"http://{self._registries[next(running, 1)]}"

    @property
    def log(self) -> str:
        """All lines that the brokers have logged."""
        return "".join(f"broker {number}: {line}\n"
                       for number, process in self._processes.items()
                       for line in process.log.splitlines()) or self._last_log

    def run(self, *arguments: object, input: str = "") -> str:
        """Runs `tidemark ARGUMENTS` on these brokers; returns its output."""
        done = self._run(list(map(str, arguments)), input)
        return done.stdout.decode(errors="replace")

    def apply(self, path: str | os.PathLike[str]) -> str:
        """Applies a config.lua with its plugins; returns the printed plan."""
        self._logins.clear()  # it restores the passwords that the file declares
        return self.run("apply", "--yes", "--config", path)

    def sql(self, query: str) -> list[Row]:
        """The rows of a query. A value that is not text comes as bytes."""
        return self._query(query, warns=True)

    def login(self, user: str, client: str = "kafka-python") -> dict[str, str]:
        """A client's settings for this user, who is added if necessary. client:
        also "librdkafka" (confluent-kafka) or "java"."""
        if not self._secure:
            raise Error("this broker has no logins: give it secure=True")
        if client not in CLIENTS:
            raise ValueError(f"client must be one of {CLIENTS}, got {client!r}")
        if user not in self._logins:
            exists = (user,) in self._query("select name from users")
            verb = ["passwd", "--keep-old", "1d"] if exists else ["add"]
            answer = self.run("user", *verb, "--json", "--", user)
            self._logins[user] = json.loads(answer)["settings"]
        return dict(self._logins[user][client])

    def drain(self, timeout: float = WAIT_SECONDS) -> None:
        """Waits until all pipelines have handled their input, and consumers can
        read the output. It does not wait for paused pipelines, timers, queues
        or consumer groups. Raises Error if a pipeline is failing."""
        drain.wait(self._query, timeout)

    def kill(self, broker_id: int = 1) -> None:
        """Ends a broker with SIGKILL. Its data and its port stay. If a majority
        is left, waits until it has chosen new leaders."""
        self._find(broker_id).kill()
        if self._has_majority():
            self._wait_for_output(
                b'{"n":0}', "sql", "--json", "select count(*) n from brokers "
                f"where broker_id = {broker_id} and state = 'live'")

    def restart(self, broker_id: int = 1) -> None:
        """Kills a broker if it runs, and starts it again. If a majority runs
        then, waits until it serves; if all run, until it has caught up."""
        self.kill(broker_id)
        self._find(broker_id).start()
        if self._has_majority():
            self._wait_until_ready()

    def _query(self, query: str, warns: bool = False) -> list[Row]:
        done = self._run(["sql", "--json", "--", query], "")
        if warns and done.stderr:
            warnings.warn(done.stderr.decode(errors="replace"), stacklevel=3)
        return [Row.parse(line.decode(), query)
                for line in done.stdout.splitlines()]

    def _has_majority(self) -> bool:
        return 2 * len(self._running()) > len(self._ids)

    def _find(self, broker_id: int) -> Process:
        if not self._processes:
            raise Error("the broker is not running: use it within "
                        "`with tidemark.Broker() as broker:`")
        if broker_id not in self._processes:
            raise ValueError(f"there is no broker {broker_id!r}: the ids are "
                             f"{list(self._ids)}")
        return self._processes[broker_id]

    def _running(self) -> list[Process]:
        return [one for one in map(self._find, self._ids) if one.is_running]

    def _run(self, arguments: list[str],
             text: str) -> subprocess.CompletedProcess[bytes]:
        running = self._running()
        if not running:
            raise Error(f"all brokers are down: call restart()\n{self.log}")
        end = arguments.index("--") if "--" in arguments else len(arguments)
        done = subprocess.run(
            [PROGRAM, *arguments[:end], "--data", running[0].data,
             *arguments[end:]], input=text.encode(), capture_output=True)
        has_pending_changes = (arguments[:1] == ["plan"]
                               and done.returncode == 2 and done.stdout)
        if done.returncode != 0 and not has_pending_changes:
            said = done.stdout[-4000:] + done.stderr
            raise Error(said.decode(errors="replace").strip())
        return done

    def _reserve_address(self) -> str:
        """Binds a port without listening. A broker can still listen on it, but
        the kernel gives it to nobody else, even while that broker is down."""
        holder = self._cleanup.enter_context(socket.socket())
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{holder.getsockname()[1]}"

    def _create_folder(self) -> tuple[Path, int]:
        """Also returns a pipe. If this process is killed, a shell removes the
        folder once the brokers have closed that pipe too."""
        folder = tempfile.mkdtemp(prefix="tidemark-")
        remover = subprocess.Popen(
            ["/bin/sh", "-c", 'read -r _; command -p rm -rf -- "$0"', folder],
            stdin=subprocess.PIPE, start_new_session=True)
        self._cleanup.callback(remover.communicate, b"\n")
        assert remover.stdin is not None
        return Path(folder), remover.stdin.fileno()

    def _start(self) -> None:
        folder, pipe_fd = self._create_folder()
        (folder / "config.lua").touch()
        options = ["--config", self._config or f"{folder}/config.lua",
                   *as_options(self._settings)]
        if self._secure:
            options.append("--secure")
        registry = f"listeners.{count_listeners(self._settings) + 1}"
        if len(self._ids) > 1:
            (folder / "secret").write_text(os.urandom(32).hex())
            options += as_options({
                "cluster.peers": [self._reserve_address() for _ in self._ids],
                "cluster.secret": f"file:{folder}/secret"})
        for number in self._ids:
            self._addresses[number] = self._reserve_address()
            self._registries[number] = self._reserve_address()
            own = as_options({"node.id": number,
                              "listeners.1.bind": self._addresses[number],
                              f"{registry}.bind": self._registries[number],
                              f"{registry}.http": True,
                              f"{registry}.registry": True})
            process = Process(folder / str(number), options + own, pipe_fd)
            self._processes[number] = process
            self._cleanup.callback(process.kill)
            process.start()
        self._wait_until_ready()

    def _wait_until_ready(self) -> None:
        for process in self._processes.values():
            process.wait_until_it_serves()
        if len(self._running()) == len(self._ids) > 1:
            self._wait_for_output(b"ok", "health")

    def _wait_for_output(self, wanted: bytes, *arguments: str) -> None:
        """Repeats a command on each running broker until it prints `wanted`."""
        deadline = time.monotonic() + WAIT_SECONDS
        for process in self._running():
            while subprocess.run([PROGRAM, *arguments, "--data", process.data],
                                 capture_output=True).stdout.strip() != wanted:
                if time.monotonic() > deadline:
                    raise Error(f"the cluster is not ready after "
                                f"{WAIT_SECONDS} s:\n{self.log}")
                time.sleep(0.01)
