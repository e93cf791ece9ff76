"""Brokers with TLS and a login, their users, and raw connections to them.

A test file imports the fixture `start_secure`, or `secure` for one broker that
its tests share.
"""
import base64
import contextlib
import dataclasses
import hashlib
import hmac
import json
import os
import pathlib
import re
import ssl
import struct
import subprocess
import uuid

import pytest

import clients
from calls import without_heartbeats
from launcher import Broker
from suite import command_words
from waiting import until
from wire import Connection

SCRAMS = {"SCRAM-SHA-256": "sha256", "SCRAM-SHA-512": "sha512"}
NUMBERS = {"SCRAM-SHA-256": 1, "SCRAM-SHA-512": 2}
MECHANISMS = (*SCRAMS, "PLAIN")
BOSS = "boss"  # a superuser of each broker
PASSWORD = "open sesame 123"  # of each user, unless a test gives another


class LoginFailed(Exception):
    """The broker's error code and message."""


def b64(data):
    return base64.b64encode(data).decode()


def salted(mechanism, password, salt, iterations):
    return hashlib.pbkdf2_hmac(
        SCRAMS[mechanism], password.encode(), salt, iterations)


def upsertion(user, password=PASSWORD, mechanism="SCRAM-SHA-512", **changed):
    """An item of AlterUserScramCredentials."""
    salt = os.urandom(24)
    return {"Name": user, "Mechanism": NUMBERS[mechanism], "Iterations": 4096,
            "Salt": salt,
            "SaltedPassword": salted(mechanism, password, salt, 4096),
            **changed}


class Scram:
    """The client's side of one exchange."""

    def __init__(self, mechanism, user, password):
        self.mechanism, self.password = mechanism, password
        self.nonce = uuid.uuid4().hex
        name = user.replace("=", "=3D").replace(",", "=2C")
        self.bare = f"n={name},r={self.nonce}"
        self.server_final = None

    def first(self):
        return f"n,,{self.bare}".encode()

    def final(self, challenge, nonce=lambda right: right):
        digest = SCRAMS[self.mechanism]
        told = dict(f.split("=", 1) for f in challenge.decode().split(","))
        secret = salted(self.mechanism, self.password,
                        base64.b64decode(told["s"]), int(told["i"]))
        unproved = f"c=biws,r={nonce(told['r'])}"
        signed = f"{self.bare},{challenge.decode()},{unproved}".encode()
        key = hmac.digest(secret, b"Client Key", digest)
        mask = hmac.digest(hashlib.new(digest, key).digest(), signed, digest)
        self.server_final = b"v=" + base64.b64encode(hmac.digest(
            hmac.digest(secret, b"Server Key", digest), signed, digest))
        proof = bytes(a ^ b for a, b in zip(key, mask, strict=True))
        return f"{unproved},p={b64(proof)}".encode()


def handshake(connection, mechanism):
    answer = connection.call("SaslHandshake", 1, Mechanism=mechanism)
    if answer["ErrorCode"]:
        raise LoginFailed(answer["ErrorCode"], answer["Mechanisms"])


def authenticate(connection, message):
    answer = connection.call("SaslAuthenticate", 2, AuthBytes=message)
    if answer["ErrorCode"]:
        raise LoginFailed(answer["ErrorCode"], answer["ErrorMessage"])
    return answer


def log_in(connection, user, password=PASSWORD, mechanism="SCRAM-SHA-256"):
    """Returns the lifetime of the login in milliseconds. With OAUTHBEARER the
    password is the token."""
    handshake(connection, mechanism)
    if mechanism in SCRAMS:
        scram = Scram(mechanism, user, password)
        challenge = authenticate(connection, scram.first())["AuthBytes"]
        answer = authenticate(connection, scram.final(challenge))
        assert answer["AuthBytes"] == scram.server_final
    elif mechanism == "PLAIN":
        answer = authenticate(connection, f"\0{user}\0{password}".encode())
    else:
        answer = authenticate(
            connection, f"n,,\1auth=Bearer {password}\1\1".encode())
    return answer["SessionLifetimeMs"]


def ask_verb(connection, request):
    """All lines of the answer to a verb, by request 10000, without
    heartbeats."""
    piece = json.dumps(request).encode() + b"\n"
    answer = b""
    while not re.search(rb'^{"(done|error)":.*\n\Z', answer, re.M):
        frame = struct.pack(">hhihi", 10000, 0, 0, 0, len(piece)) + piece
        connection.socket.sendall(struct.pack(">i", len(frame)) + frame)
        piece, got = b"", connection.receive_frame()[1][4:]
        assert got, answer
        answer += got
    return without_heartbeats(map(json.loads, answer.splitlines()))


def connect_tls(bootstrap, ca, cert=None, key=None, **options):
    """A raw connection after its TLS handshake."""
    context = ssl.create_default_context(cafile=ca)
    if cert:
        context.load_cert_chain(cert, key)
    connection = Connection(bootstrap, **options)
    connection.socket = context.wrap_socket(
        connection.socket, server_hostname=bootstrap.rpartition(":")[0])
    return connection


class Secure:
    """A broker whose first listener has TLS and SASL. `broker` is the Broker
    of conftest.py."""

    def __init__(self, broker):
        self.broker = broker
        self.bootstrap = broker.bootstrap
        self.data = pathlib.Path(broker.handle) / "1" / "data"
        self.ca = self.data / "ca.crt"

    def run(self, *args, code=0, data=None):
        """A command on the broker's machine. Returns all that it prints."""
        done = subprocess.run(
            [clients.PROGRAM, *command_words(args), "--data", self.data],
            input=data, text=True, capture_output=True, timeout=60,
            cwd=self.broker.handle)
        assert done.returncode == code, done.stdout + done.stderr
        return done.stdout + done.stderr

    def write(self, text):
        """A new private file beside the data folder."""
        path = pathlib.Path(self.broker.handle) / f"f{uuid.uuid4().hex}"
        path.touch(0o600)
        path.write_text(text, encoding="utf-8")
        return path

    def add_user(self, name, *flags, password=PASSWORD):
        return self.run("user", "add", name, "--password-file",
                        self.write(password), *flags)

    def remote(self, user=BOSS):
        return Remote(pathlib.Path(self.broker.handle) / f"u{uuid.uuid4().hex}",
                      self.bootstrap, self.ca, user)

    def connect(self, user=None, password=PASSWORD, mechanism="SCRAM-SHA-256",
                **options):
        """A raw connection with TLS; logged in, if a user is given."""
        with contextlib.ExitStack() as on_error:
            connection = on_error.enter_context(
                connect_tls(self.bootstrap, self.ca, **options))
            if user is not None:
                log_in(connection, user, password, mechanism)
            on_error.pop_all()
        return connection

    def await_log(self, text):
        until(lambda: text in self.broker.log())

    def settings(self, client, user, password, mechanism):
        """The settings of a client for a login, in its own words."""
        is_token = mechanism == "OAUTHBEARER"
        ca = str(self.ca)
        if client is clients.JAVA:
            return java_settings(self, user, password, mechanism)
        if client in (clients.KCAT, clients.CONFLUENT):
            common = {"security.protocol": "SASL_SSL", "ssl.ca.location": ca,
                      "sasl.mechanism": mechanism}
            own = {"sasl.username": user, "sasl.password": password}
        elif client.source.startswith("pip"):
            common = {"security_protocol": "SASL_SSL", "ssl_cafile": ca,
                      "sasl_mechanism": mechanism}
            own = {"sasl_plain_username": user, "sasl_plain_password": password}
        else:
            common = {"ca": ca, "mechanism": mechanism}
            own = {"user": user, "password": password}
        return {**common, **({"token": password} if is_token else own)}

    def client(self, client, user=BOSS, password=PASSWORD,
               mechanism="SCRAM-SHA-512", settings=None):
        """The client with a login: drivers/README.md says how it gets it."""
        settings = settings or self.settings(client, user, password, mechanism)
        path = self.write(
            properties(settings) if client in (clients.JAVA, clients.KCAT)
            else json.dumps(settings))
        environment = {"IT_LOGIN": str(path), "KCAT_CONFIG": str(path)}
        if url := settings.get("sasl.oauthbearer.token.endpoint.url"):
            environment["JAVA_TOOL_OPTIONS"] = (
                f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={url}")
        return dataclasses.replace(
            client, environment=tuple(environment.items()))


class Remote:
    """A user on another machine: a folder of its own, and a default profile."""

    def __init__(self, folder, bootstrap, ca, user):
        self.folder = pathlib.Path(folder)
        self.folder.mkdir(parents=True, exist_ok=True)
        self.env = {**os.environ, "XDG_CONFIG_HOME": str(self.folder),
                    "HOME": str(self.folder)}
        (self.folder / "password").touch(0o600)
        (self.folder / "password").write_text(PASSWORD)
        self.run("profile", "add", "p", "--server", bootstrap, "--ca", ca,
                 "--user", user, "--password-file", "password", code=0)
        self.env["TIDEMARK_PROFILE"] = "p"

    def start(self, *args):
        return subprocess.Popen(
            [clients.PROGRAM, *map(str, args)], cwd=self.folder, env=self.env,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.PIPE, text=True, errors="surrogateescape")

    def run(self, *args, code=None):
        """(exit code, stdout, stderr). With --data it uses no profile."""
        with self.start(*args) as process:
            out, error = process.communicate(timeout=100)
        assert code in (None, process.returncode), (args, out, error)
        return process.returncode, out, error

    def rows(self, query):
        out = self.run("sql", "--json", query, code=0)[1]
        return [json.loads(line) for line in out.splitlines()]


def properties(settings):
    return "".join(f"{name}={value}\n" for name, value in settings.items())


def java_settings(secure, user, password, mechanism):
    package = "org.apache.kafka.common.security."
    settings = {"security.protocol": "SASL_SSL", "sasl.mechanism": mechanism,
                "ssl.truststore.type": "PEM",
                "ssl.truststore.location": secure.ca}
    if mechanism == "OAUTHBEARER":
        return {
            **settings,
            "sasl.jaas.config":
                f"{package}oauthbearer.OAuthBearerLoginModule required;",
            "sasl.login.callback.handler.class":
                f"{package}oauthbearer.OAuthBearerLoginCallbackHandler",
            "sasl.oauthbearer.token.endpoint.url":
                f"file:{secure.write(password)}"}
    module = ("plain.PlainLoginModule" if mechanism == "PLAIN"
              else "scram.ScramLoginModule")
    return {**settings, "sasl.jaas.config":
            f'{package}{module} required username="{user}" '
            f'password="{password}";'}


@contextlib.contextmanager
def running(ca=None, **settings):
    """A Secure with the superuser BOSS. Settings are those of start_broker.
    ca: of the listener's certificate, unless the cluster issues that."""
    broker = Broker({"SECURE": "1", **settings})
    try:
        started = Secure(broker)
        started.ca = ca or started.ca
        started.add_user(BOSS, "--superuser")
        until(started.ca.exists)
        yield started
        assert "Sanitizer" not in broker.log(), broker.log()
    finally:
        broker.run("rm", broker.handle)


@pytest.fixture
def start_secure():
    """Starts secure brokers that are gone when the test is."""
    with contextlib.ExitStack() as stack:
        yield lambda **settings: stack.enter_context(running(**settings))


@pytest.fixture(scope="module")
def secure():
    with running(**{"limits.loops": 2}) as started:
        yield started
