"""Mocks of other schema registries, as sources of an import."""
import contextlib
import http.server
import json
import ssl
import threading
from collections import defaultdict
from urllib.parse import parse_qsl

from registries import body, record


class Raw(bytes):
    """A page that is sent as it is, without a header."""


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        path, _, query = self.path.partition("?")
        pages = self.server.pages
        page = (pages(path, dict(parse_qsl(query))) if callable(pages)
                else pages.get(path, 404))
        if self.headers["Authorization"] != self.server.login:
            page = 401
        data = page if isinstance(page, bytes) else json.dumps(page).encode()
        if not isinstance(page, Raw):
            data = b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%b" % (
                page if isinstance(page, int) else 200, len(data), data)
        with contextlib.suppress(OSError):
            self.wfile.write(data)

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def mock(pages, pem=None, login=None):
    """The URL of a server of GETs. A page is JSON, bytes or a status.

    pages: a dict by path, or a function of the path and the query.
    """
    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.pages, server.login = pages, login
        if pem:
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(pem)
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        try:
            yield f"http{'s' if pem else ''}://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


class Apicurio:
    """Pages as Apicurio 2.3.1 serves them. It cuts lists and ignores offset.

    As in later releases, versions can be deleted softly, and are cut too.
    """

    def __init__(self, ids=(), limit=1000):
        self.limit, self.requests = limit, 0
        self.subjects, self.uses = defaultdict(list), defaultdict(list)
        self.schemas, self.levels, self.deleted = {}, {}, set()
        self.before = lambda path: None  # may return another page
        for number in ids:
            self.add(f"s{number}", number)

    def add(self, subject, number, **more):
        """Adds a version with the id `number`."""
        self.schemas[number] = body(record(f"R{number}", cents="int")) | more
        self.subjects[subject].append(number)
        self.uses[number].append(
            {"subject": subject, "version": len(self.subjects[subject])})

    def cut(self, items, _query):
        return items[:self.limit]

    def level(self, subject, _query):
        return subject in self.subjects and self.levels.get(subject, "NONE")

    def schema(self, number, _query):
        return self.schemas[number]

    def numbers(self, subject, query):
        return [n for n, _ in enumerate(self.subjects.get(subject, []), 1)
                if "deleted" in query or (subject, n) not in self.deleted]

    def __call__(self, path, query):
        self.requests += 1
        if (page := self.before(path)) is not None:
            return page
        match path.split("/")[1:]:
            case ["subjects"]:
                page = self.cut(list(self.subjects), query)
            case ["subjects", name, "versions"] if self.numbers(name, query):
                page = self.cut(self.numbers(name, query), query)
            case ["subjects", name, "versions", n] if (
                    int(n) in self.numbers(name, query)):
                number = self.subjects[name][int(n) - 1]
                page = self.schemas[number] | {"id": number}
            case ["schemas", "ids", n] if int(n) in self.schemas:
                page = self.schema(int(n), query)
            case ["schemas", "ids", n, "versions"] if int(n) in self.schemas:
                page = self.uses[int(n)]
            case ["config"]:
                page = {"compatibilityLevel": "FULL"}
            case ["config", name] if level := self.level(name, query):
                page = {"compatibilityLevel": level}
            case _:
                page = 404
        return page


class Confluent(Apicurio):
    """Also knows offset, fetchMaxId and defaultToGlobal."""

    def cut(self, items, query):
        return items[int(query.get("offset", 0)):][:self.limit]

    def level(self, subject, query):
        return self.levels.get(subject, "defaultToGlobal" in query and "FULL")

    def schema(self, number, query):
        return self.schemas[number] | (
            {"maxId": max(self.schemas)} if "fetchMaxId" in query else {})
