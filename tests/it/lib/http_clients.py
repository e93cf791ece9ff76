"""Clients of an HTTP listener: /metrics, /health, /sql and the console."""
import contextlib
import http.client
import json
import re
import socket
import ssl
import sys
import urllib.parse

import clients
from secure import PASSWORD, b64

sys.path += map(str, clients.BUILD.glob("monitor/lib/*/site-packages"))
from prometheus_client import parser  # noqa: E402

LISTENER = {"listeners.2.name": "ADMIN", "listeners.2.bind": "127.0.0.1:0",
            "listeners.2.http": "true"}


class Pages:
    """The HTTP listener of a broker."""

    def __init__(self, broker):
        self.host, port = re.search(
            r"HTTP at (\S+):(\d+),", broker.log()).groups()
        self.port = int(port)

    def get(self, path, method="GET", **headers):
        connection = http.client.HTTPConnection(self.host, self.port,
                                                timeout=60)
        connection.request(method, path, headers=headers)
        answer = connection.getresponse()
        text = answer.read().decode()
        connection.close()
        return answer.status, text

    def metrics(self):
        """The values by name and labels."""
        status, text = self.get("/metrics")
        assert status == 200, text
        return checked(text)


def checked(text):
    """Reads a page as Prometheus's own library does, and holds it against
    what the format demands and that library forgives."""
    values = {}
    names = [line.split()[2] for line in text.splitlines()
             if line.startswith("# TYPE ")]
    assert len(names) == len(set(names)), "a metric in two places"
    for family in parser.text_string_to_metric_families(text):
        assert family.documentation.endswith("."), family
        assert re.match(r"(tidemark|process)_[a-z_]+$", family.name)
        for sample in family.samples:
            if family.type == "counter":
                assert sample.name == family.name + "_total"
            key = (sample.name, *sorted(sample.labels.items()))
            assert key not in values, key
            values[key] = sample.value
    assert len(values) == sum(not line.startswith("#")
                              for line in text.splitlines())
    return values


def value(metrics, name, **labels):
    return metrics[(f"tidemark_{name}", *sorted(labels.items()))]


def basic(user, password=PASSWORD):
    return {"Authorization": "Basic " + b64(f"{user}:{password}".encode())}


class Site:
    """A client of one listener, with the secrets of at most one login."""

    def __init__(self, port, ca=None, host="127.0.0.1"):
        self.port, self.ca, self.host = port, ca, host
        self.secrets = {}
        self.cookie = self.session = None

    def connect(self):
        if self.ca is None:
            return http.client.HTTPConnection(self.host, self.port, timeout=60)
        return http.client.HTTPSConnection(
            self.host, self.port, timeout=60,
            context=ssl.create_default_context(cafile=self.ca))

    def send(self, connection, verb, body, headers=None):
        """A header with the value None is left out."""
        headers = {"Content-Type": "application/json", **self.secrets,
                   **(headers or {})}
        connection.request(
            "POST", f"/api/{verb}",
            body if isinstance(body, bytes) else json.dumps(body),
            {name: value for name, value in headers.items() if value})
        return connection.getresponse()

    def post(self, verb, body=b"{}", headers=None):
        with contextlib.closing(self.connect()) as connection:
            answer = self.send(connection, verb, body, headers)
            answer.text = answer.read()
        return answer

    def get(self, path, headers=None):
        with contextlib.closing(self.connect()) as connection:
            connection.request("GET", path, headers=headers or {})
            answer = connection.getresponse()
            answer.text = answer.read()
        return answer

    def call(self, verb, body=b"{}"):
        answer = self.post(verb, body)
        assert answer.status == 200, answer.text
        return [row for row in map(json.loads, answer.text.splitlines())
                if "running" not in row]

    def log_in(self, headers=None, **members):
        """A new client with that login."""
        answer = self.post("login", members, headers)
        assert answer.status == 200, answer.text
        site = Site(self.port, self.ca, self.host)
        site.session = json.loads(answer.text)
        site.cookie = answer.headers["Set-Cookie"]
        site.secrets = {"Cookie": site.cookie.split(";")[0],
                        "X-CSRF-Token": site.session["csrf"]}
        return site

    def as_user(self, user, headers=None):
        return self.log_in(headers, user=user, password=PASSWORD)

    @contextlib.contextmanager
    def tail(self, topic):
        """The answer of a call that does not end, after its first line."""
        with contextlib.closing(self.connect()) as connection:
            answer = self.send(connection, "records",
                               {"topic": topic, "follow": True})
            assert "error" not in json.loads(answer.readline())
            with answer:
                yield answer

    @contextlib.contextmanager
    def querying(self, query, login, headers=None, **options):
        """A connection that has posted to /sql. Options go into the URL."""
        if isinstance(options.get("params"), dict):
            options["params"] = json.dumps(options["params"])
        with contextlib.closing(self.connect()) as connection:
            connection.request(
                "POST", f"/sql?{urllib.parse.urlencode(options)}",
                query if isinstance(query, bytes) else query.encode(),
                {**login, **(headers or {})})
            yield connection

    def sql(self, query, login, headers=None, **options):
        """The status, and the rows, the CSV or the text of the error."""
        with self.querying(query, login, headers, **options) as connection:
            answer = connection.getresponse()
            text = answer.read().decode()
        assert (answer.status == 401) == (
            "WWW-Authenticate" in answer.headers), answer.headers
        if answer.status != 200:
            return answer.status, json.loads(text)["error"]
        is_csv = answer.headers["Content-Type"].startswith("text/csv")
        return 200, text if is_csv else json.loads(text)

    def send_raw(self, request):
        """All bytes until the server closes the connection."""
        with socket.create_connection((self.host, self.port), 60) as raw:
            raw.sendall(request.encode())
            with raw.makefile("rb") as answer:
                return answer.read()
