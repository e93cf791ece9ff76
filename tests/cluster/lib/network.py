"""The links between the brokers of a test. Clients always reach all brokers."""
import contextlib
import dataclasses
import os
import pathlib
import queue
import socket
import subprocess
import threading
import time

from node import die_with_parent, free_port, own_host


@dataclasses.dataclass
class Place:
    clients: str  # HOST:PORT for clients
    peers: str    # HOST:PORT for other brokers
    settings: dict = dataclasses.field(default_factory=dict)
    enter: tuple = ()  # the command that runs a program there


class Loopback:
    """Direct links, which cannot be cut."""
    taken = set()  # addresses: a broker that is down keeps its ports

    def __init__(self):
        self.nodes = []
        self.isolated = set()
        self.cuts = set()  # (sender, receiver)

    def address(self):
        while True:
            address = f"{own_host()}:{free_port(own_host())}"
            if address not in self.taken:
                self.taken.add(address)
                return address

    def place(self, node):
        self.nodes.append(node)
        return Place(self.address(), self.address())

    def close(self):
        pass


class Cuttable(Loopback):
    def cut(self, one, other):
        """Nothing passes between these two, and neither is told."""
        self.cut_one_way(one, other)
        self.cut_one_way(other, one)

    def cut_one_way(self, sender, receiver):
        self.cuts.add((sender, receiver))

    def mend(self, sender, receiver):
        self.cuts.discard((sender, receiver))

    def isolate(self, node):
        self.isolated.add(node)
        for other in self.nodes:
            if other is not node:
                self.cut(node, other)

    def heal(self):
        self.cuts.clear()
        self.isolated.clear()


def pair(address):
    host, _, port = address.rpartition(":")
    return host, int(port)


def in_thread(function, *args):
    threading.Thread(target=function, args=args, daemon=True).start()


class Relay(Cuttable):
    """A relay in front of each peer port. It holds bytes back while their
    link is cut, and delays all bytes by `delay` seconds."""

    def __init__(self):
        super().__init__()
        self.delay = 0
        self.listeners = []
        self.searching = threading.Lock()

    def place(self, node):
        place = super().place(node)
        place.settings["cluster.bind"] = behind = self.address()
        self.listeners.append(socket.create_server(pair(place.peers)))
        in_thread(self.accept, self.listeners[-1], node, behind)
        return place

    def heal(self):
        super().heal()
        self.delay = 0

    def accept(self, listener, node, behind):
        with listener, contextlib.suppress(OSError):
            while True:
                in_thread(self.serve, listener.accept()[0], node, behind)

    def caller(self, near):
        """The broker that owns the other end of a connection. The search is
        slow, so it skips callers that gave up: on a busy machine their
        searches would delay the next caller until it gives up too."""
        if near.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1) != b"\1":
            raise ConnectionResetError("the connection is not established")
        ports = [f"{address[1]:04X}"
                 for address in (near.getpeername(), near.getsockname())]
        rows = map(str.split,
                   pathlib.Path("/proc/net/tcp").read_text().splitlines())
        names = {f"socket:[{row[9]}]" for row in rows
                 if [row[1][-4:], row[2][-4:]] == ports}
        for node in self.nodes:
            if node.alive():
                fds = pathlib.Path(f"/proc/{node.process.pid}/fd")
                for fd in fds.iterdir():
                    with contextlib.suppress(OSError):
                        if os.readlink(fd) in names:
                            return node
        raise ConnectionResetError("the caller is gone")

    def serve(self, near, node, behind):
        with near, contextlib.suppress(OSError):
            with self.searching:
                link = (self.caller(near), node)
            self.wait_open(link)
            with socket.create_connection(pair(behind)) as far:
                back = threading.Thread(target=self.carry, daemon=True,
                                        args=(far, near, link[::-1]))
                back.start()
                self.carry(near, far, link)
                back.join()

    def wait_open(self, link):
        while link in self.cuts:
            time.sleep(0.02)

    def receive(self, source, chunks):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 18):
                chunks.put((time.monotonic() + self.delay, data))
        chunks.put((0, b""))

    def carry(self, source, target, link):
        chunks = queue.SimpleQueue()
        in_thread(self.receive, source, chunks)
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                due, data = chunks.get()
                time.sleep(max(0, due - time.monotonic()))
                self.wait_open(link)
                if not data:
                    break
                target.sendall(data)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)

    def close(self):
        self.heal()
        for listener in self.listeners:
            listener.shutdown(socket.SHUT_RDWR)


def ip(commands, enter=()):
    subprocess.run([*enter, "ip", "-batch", "-"], input=commands, text=True,
                   check=True)


class Namespaces(Cuttable):
    """A network namespace for each broker, on a bridge in the namespace that
    `run` has created. The addresses are not loopback, so links use TLS."""
    count = 0

    def __init__(self):
        assert os.environ["OWN_NETWORK"] == "1"
        super().__init__()
        Namespaces.count += 1
        worker = os.environ.get("PYTEST_XDIST_WORKER", "gw0")[2:]
        self.net = f"10.{worker}.{self.count % 256}"
        self.bridge = f"b{worker}n{self.count}"
        self.holders = []
        ip(f"link add {self.bridge} address 02:00:00:00:00:01 type bridge\n"
           f"address add {self.net}.254/24 dev {self.bridge}\n"
           f"link set {self.bridge} up\n")

    def place(self, node):
        self.nodes.append(node)
        holder = subprocess.Popen(
            ["unshare", "-n", "sh", "-c", "echo && exec cat"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            preexec_fn=die_with_parent)
        holder.stdout.readline()
        self.holders.append(holder)
        enter = ("nsenter", f"--net=/proc/{holder.pid}/ns/net")
        host, wire = f"{self.net}.{node.id}", f"{self.bridge}v{node.id}"
        ip(f"link add {wire} type veth peer name eth0 netns {holder.pid}\n"
           f"link set {wire} master {self.bridge} up\n")
        ip(f"link set lo up\naddress add {host}/24 dev eth0\n"
           "link set eth0 up\n", enter)
        return Place(f"{host}:9092", f"{host}:9094",
                     {"listeners.1.allow_insecure": "true"}, enter)

    def cut_one_way(self, sender, receiver):
        """The sender uses a hardware address that nobody has."""
        super().cut_one_way(sender, receiver)
        ip(f"neighbour replace {self.net}.{receiver.id} dev eth0 "
           "lladdr 02:00:00:00:00:02 nud permanent\n", sender.place.enter)

    def mend(self, sender, receiver):
        super().mend(sender, receiver)
        ip(f"neighbour flush to {self.net}.{receiver.id} dev eth0 "
           "nud permanent\n", sender.place.enter)

    def heal(self):
        super().heal()
        for node in self.nodes:
            ip("neighbour flush dev eth0 nud permanent\n", node.place.enter)

    def close(self):
        for holder in self.holders:
            holder.communicate()
        ip(f"link delete {self.bridge}\n")


def cuttable():
    """Namespaces where the machine allows them, otherwise a relay."""
    return Namespaces() if os.environ["OWN_NETWORK"] == "1" else Relay()
