"""What a service manager hears from the broker: NOTIFY_SOCKET and the
journal."""
import contextlib
import os
import re
import signal
import socket
import subprocess
import time

import pytest

import clients
from peers import Peers
from waiting import until

pytestmark = pytest.mark.ours


class Manager:
    """The socket of a service manager."""

    def __init__(self, address):
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(address.replace("@", "\0", 1))
        self.socket.settimeout(60)

    def hear(self):
        """The next message, as a dictionary."""
        lines = self.socket.recv(4096).decode().split("\n")
        return dict(line.split("=", 1) for line in lines)


@pytest.fixture(params=("path", "abstract"))
def address(request, tmp_path):
    return (str(tmp_path / "notify") if request.param == "path"
            else f"@tidemark-test-{os.getpid()}-{time.monotonic_ns()}")


def test_systemd_hears_of_the_start_of_reloads_and_of_the_end(
        address, start_broker, tmp_path):
    manager = Manager(address)
    config = tmp_path / "config.lua"
    config.write_text("topics = {}\n")
    broker = start_broker(NOTIFY_SOCKET=address, CONFIG=str(config))
    serving = f"Serving at {broker.bootstrap}"
    assert manager.hear() == {"STATUS": "Starting: opening the data"}
    assert manager.hear() == {"READY": "1", "STATUS": serving}
    for text, outcome in (
            ("topics = {}", ""),
            ("limits = { groups = 7 }; auto_create = false",
             "; 2 changed settings need a restart"),
            ("limits = {", "; the settings have errors, so nothing was "
             "changed: see the log")):
        config.write_text(text)
        before = time.monotonic_ns() // 1000
        os.kill(int(broker.pid()), signal.SIGHUP)
        told = manager.hear()
        assert told["RELOADING"] == "1", told
        assert before <= int(told["MONOTONIC_USEC"]) <= time.monotonic_ns()
        assert manager.hear() == {"READY": "1", "STATUS": serving + outcome}
    os.kill(int(broker.pid()), signal.SIGTERM)
    assert manager.hear()["STOPPING"] == "1"


def test_a_new_cluster_starts_one_broker_after_the_other(tmp_path):
    """As `systemctl start` does, each start waits for READY=1."""
    managers, first = [], []
    with Peers(tmp_path, 3) as peers:
        for node in 1, 2, 3:
            address = str(tmp_path / f"n{node}")
            managers.append(Manager(address))
            peers.start(node, NOTIFY_SOCKET=address)
            while "READY" not in (told := managers[-1].hear()):
                assert "waiting for" not in told["STATUS"]
            first.append(told)
        assert first[0]["STATUS"].startswith("Starting: waiting for")
        for manager, told in zip(managers, first, strict=True):
            while not told["STATUS"].startswith("Serving at"):
                told = manager.hear()


def test_a_manager_that_does_not_read_holds_up_nobody(
        start_broker, tmp_path):
    """Its socket is full; when it reads again it hears the latest state."""
    address = str(tmp_path / "notify")
    manager = Manager(address)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as other:
        other.setblocking(False)
        with contextlib.suppress(BlockingIOError):
            while True:
                other.sendto(b"OTHER=1", address)
    start_broker(NOTIFY_SOCKET=address)  # returns when it serves
    while (told := manager.hear()) == {"OTHER": "1"}:
        pass
    assert told["READY"] == "1"


@pytest.mark.parametrize("address", ("relative", "@", "/" + 200 * "x", None),
                         ids=("relative", "empty", "long", "absent"))
def test_a_socket_that_cannot_be_used_is_told_and_fails_nothing(
        address, start_broker, tmp_path):
    broker = start_broker(NOTIFY_SOCKET=address or str(tmp_path / "absent"))
    warnings = re.findall(r"warn .*NOTIFY_SOCKET.*", broker.log())
    assert len(warnings) == 1, broker.log()


def test_the_journal_gets_priorities_and_no_times(tmp_path):
    """It stores the time of each line, and knows the stream by its inode."""
    with open(tmp_path / "log", "w+") as log:
        info = os.fstat(log.fileno())
        stream = f"{info.st_dev}:{info.st_ino}"
        for journal, begin in ((stream, "<4>warn  "), ("1:2", "20")):
            log.truncate(0)
            log.seek(0)
            with subprocess.Popen(
                    [clients.PROGRAM, "serve", "--set",
                     "listeners.1.bind=127.0.0.1:0"], cwd=tmp_path,
                    stdout=log, stderr=log,
                    env={**os.environ, "JOURNAL_STREAM": journal,
                         "NOTIFY_SOCKET": "relative"}) as broker:
                path = tmp_path / "log"
                try:
                    until(lambda p=path: "serves at" in p.read_text())
                    text = path.read_text()
                finally:
                    broker.terminate()
            assert "serves at" in text
            assert text.startswith(begin), text
            assert (" at 20" in text) == (journal != stream), text
