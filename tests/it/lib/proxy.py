"""A proxy on loopback between real clients and one broker.

    def lose(answer):
        raise Cut

    with Proxy(broker.bootstrap, answers={"Produce": lose}) as proxy:
        client.produce(proxy.bootstrap, ...)

A hook gets a message as wire.py decodes it. Hooks in `requests` run right after
the request was passed on. Hooks in `answers` run before the answer is, and may
change it. Any hook may raise Cut. Only one hook runs at a time, and new
connections wait for it, so a hook may restart the broker.

Metadata and FindCoordinator name the proxy, so clients stay on it.
"""
import contextlib
import socket
import struct
import threading

from wire import APIS, Reader, decode, encode

BY_KEY = {api.key: api for api in APIS.values()}


class Cut(Exception):
    """Raised by a hook: closes the connection on both sides."""


def frames(source):
    """The frames of a socket, without their length fields."""
    with source.makefile("rb") as stream:
        while len(head := stream.read(4)) == 4:
            size, = struct.unpack(">i", head)
            frame = stream.read(size)
            if len(frame) < size:
                return
            yield frame


def send(sink, frame):
    sink.sendall(struct.pack(">i", len(frame)) + frame)


def shut(*sockets):
    for one in sockets:
        with contextlib.suppress(OSError):
            one.shutdown(socket.SHUT_RDWR)


class Proxy:
    def __init__(self, bootstrap, requests=None, answers=None):
        host, _, port = bootstrap.rpartition(":")
        self.broker = (host, int(port))
        self.requests = requests or {}
        self.answers = {"Metadata": self.redirect,
                        "FindCoordinator": self.redirect, **(answers or {})}
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.bootstrap = f"127.0.0.1:{self.port}"
        self.lock = threading.Lock()
        self.sockets, self.threads, self.errors = [], [], []
        self.acceptor = threading.Thread(target=self.accept, daemon=True)

    def __enter__(self):
        self.acceptor.start()
        return self

    def __exit__(self, *_):
        """Closes everything, and raises the first error of a hook."""
        shut(self.listener)
        self.acceptor.join()
        shut(*self.sockets)
        for thread in self.threads:
            thread.join()
        for one in (self.listener, *self.sockets):
            one.close()
        if self.errors:
            raise self.errors[0]

    def redirect(self, answer):
        for node in answer.get("Brokers", answer.get("Coordinators", [answer])):
            node.update(Host="127.0.0.1", Port=self.port)

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                self.connect(self.listener.accept()[0])

    def connect(self, client):
        try:
            with self.lock:
                broker = socket.create_connection(self.broker)
        except OSError:
            client.close()
            return
        for one in client, broker:
            one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.sockets.append(one)
        asked = {}  # (api, version) by correlation id
        for args in ((self.pass_request, client, broker, asked),
                     (self.pass_answer, broker, client, asked)):
            self.threads.append(
                threading.Thread(target=self.pump, args=args, daemon=True))
            self.threads[-1].start()

    def pump(self, pass_on, source, sink, asked):
        try:
            for frame in frames(source):
                pass_on(frame, sink, asked)
        except (Cut, OSError):
            pass
        except Exception as error:
            self.errors.append(error)
        with self.lock:  # the client retries only after a hook has ended
            shut(source, sink)

    def pass_request(self, frame, broker, asked):
        reader = Reader(frame)
        key, version, correlation, name_bytes = map(reader.unpack, "hhih")
        api = BY_KEY[key]
        asked[correlation] = api, version
        flexible = version in api.flexible
        if api.name not in self.requests:
            send(broker, frame)
            return
        reader.take(max(name_bytes, 0) + flexible)
        request = decode(api.trees["request"], reader, version, flexible)
        with self.lock:
            send(broker, frame)
            self.requests[api.name](request)

    def pass_answer(self, frame, client, asked):
        reader = Reader(frame)
        api, version = asked.pop(reader.unpack("i"))
        if api.name in self.answers:
            flexible = version in api.flexible
            reader.take(int(flexible and api.name != "ApiVersions"))
            header, fields = frame[:reader.at], api.trees["response"]
            answer = decode(fields, reader, version, flexible)
            with self.lock:
                self.answers[api.name](answer)
            frame = header + encode(fields, answer, version, flexible)
        send(client, frame)
