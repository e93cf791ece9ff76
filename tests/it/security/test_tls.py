"""TLS on listeners: automatic and own certificates, those of clients, and the
words for each mistake. test_login.py connects each client with TLS."""
import json
import pathlib
import re
import socket
import ssl
import subprocess
import time

import pytest

import calls
import clients
import records
from commands import tidemark
from keys import issue
from secure import connect_tls
from waiting import until
from wire import Closed, Connection

pytestmark = pytest.mark.ours

EXPIRY = "tidemark_tls_certificate_expiry_timestamp_seconds"


@pytest.fixture(scope="module")
def pki(tmp_path_factory):
    folder = tmp_path_factory.mktemp("pki")
    issue(folder, "root", is_ca=True)
    issue(folder, "middle", "root", is_ca=True)
    for name in ("first", "second"):
        issue(folder, name, "middle", names="IP:127.0.0.1")
        with open(folder / f"{name}.crt", "a") as chain:
            chain.write((folder / "middle.crt").read_text())
    issue(folder, "shop", "root", "/O=Acme/CN=shop", "URI:spiffe://acme/shop")
    issue(folder, "nameless", "root", "/O=Acme")
    issue(folder, "stranger")
    return folder


def await_log(broker, text):
    until(lambda: text in broker.log())


def addresses(broker):
    """Of all listeners: those for Kafka, then those for HTTP."""
    line = re.search(r"serves at (.*), data in", broker.log())[1]
    return re.findall(r"[\d.]+:\d+", line)


def wrap(address, ca, host="127.0.0.1", newest=ssl.TLSVersion.TLSv1_3):
    """With the checks that Python 3.13 has by default."""
    context = ssl.create_default_context(cafile=ca)
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    context.maximum_version = newest
    ip, port = address.split(":")
    with socket.create_connection((ip, int(port)), 30) as plain:
        return context.wrap_socket(plain, server_hostname=host,
                                   suppress_ragged_eofs=False)


def is_served(connection):
    return connection.call("ApiVersions", 0)["ErrorCode"] == 0


def is_refused(*how):
    try:
        with connect_tls(*how) as connection:
            return not is_served(connection)
    except (Closed, ssl.SSLError, ConnectionError):
        return True


def test_automatic_certificates(start_broker):
    broker = start_broker(**{
        "listeners.1.tls": "auto", "listeners.2.bind": "127.0.0.2:0",
        "listeners.2.tls": "auto", "listeners.2.advertise": "b1.example"})
    ca = pathlib.Path(broker.dir()) / "ca.crt"
    second = addresses(broker)[1]
    await_log(broker, f"clients must trust the CA in {ca}")
    for host in ("localhost", "127.0.0.2", "b1.example", socket.gethostname()):
        with wrap(second, ca, host) as tls:
            assert tls.cipher()[0] == "TLS_AES_128_GCM_SHA256"
    with wrap(broker.bootstrap, ca, newest=ssl.TLSVersion.TLSv1_2) as tls:
        assert tls.cipher()[0] == "ECDHE-ECDSA-AES128-GCM-SHA256"
    with pytest.raises(ssl.SSLCertVerificationError):
        wrap(broker.bootstrap, ca, "b1.example")

    batch = records.batch([bytes([i]) * 9000 for i in range(100)])
    with connect_tls(broker.bootstrap, ca) as connection:
        calls.create(connection, "t")
        calls.append(connection, "t", batch)
        assert calls.fetch(connection, "t")["Records"][16:] == batch[16:]

    before = ca.read_text()
    broker.stop()
    assert b"PRIVATE KEY" not in (ca.parent / "meta.db").read_bytes()
    ca.unlink()
    broker.restart()
    assert ca.read_text() == before
    wrap(broker.bootstrap, ca).close()

    (ca.parent / "seal.key").rename(ca.parent / "seal.away")
    broker.restart()
    assert is_refused(broker.bootstrap, ca)
    assert re.search("refuse all clients: .*seal.key", broker.log())


def test_an_automatic_certificate_has_further_names(start_broker):
    broker = start_broker(**{
        "listeners.1.tls.names": "bootstrap.test,10.0.0.5,fd00::5"})
    ca = pathlib.Path(broker.dir()) / "ca.crt"
    until(ca.exists)
    for host in ("bootstrap.test", "10.0.0.5", "fd00::5", "localhost"):
        wrap(broker.bootstrap, ca, host).close()

    args = pathlib.Path(broker.handle) / "1" / "args"
    args.write_text(args.read_text().replace("bootstrap.test", "other.test"))
    broker.restart()
    wrap(broker.bootstrap, ca, "other.test").close()
    with pytest.raises(ssl.SSLCertVerificationError):
        wrap(broker.bootstrap, ca, "bootstrap.test")


def test_further_names_are_checked(tmp_path):
    for keys, words in [
            ('names = { "a.test", "10.0.0.5" }', None),
            ('names = "a.test"', None),
            ("names = {}", None),
            ('names = { "a.test:9092" }', "without a port"),
            ('names = { "*.test" }', "expected a host name"),
            ('names = { "a\\0b" }', "expected a host name"),
            ('names = { "" }', "expected a host name"),
            ("names = { 5 }", "expected UTF-8 text"),
            ("names = {" + '"a",' * 101 + "}", "at most 100"),
            ('name = "a"', 'did you mean "names"'),
            ('names = "a", cert = "c", key = "k"', "only for an automatic")]:
        (tmp_path / "config.lua").write_text(
            f'listeners = {{ {{ bind = "127.0.0.1:0", tls = {{ {keys} }} }} }}')
        code, said = tidemark("config", "check", cwd=tmp_path)
        assert (code != 0 and words in said) if words else code == 0, said


def test_the_log_names_wrong_protocols(start_broker, pki):
    broker = start_broker(**{"listeners.1.tls": "auto",
                             "listeners.2.bind": "127.0.0.1:0"})
    with Connection(broker.bootstrap) as connection, pytest.raises(Closed):
        is_served(connection)
    await_log(broker, "without TLS: set security.protocol=SSL in the client")
    assert is_refused(broker.bootstrap, pki / "root.crt")
    await_log(broker, "must trust ca.crt of the broker's data folder "
                      "(ssl.ca.location")
    assert is_refused(addresses(broker)[1], pki / "root.crt")
    await_log(broker, "set security.protocol=PLAINTEXT in the client")


def test_no_ca_below_its_feature_level_means_no_clients(start_broker, pki):
    broker = start_broker(**{"listeners.1.tls": "auto",
                             "listeners.2.bind": "127.0.0.1:0",
                             "cluster.max_feature_level": 7})
    assert "until the cluster can store its CA" in broker.log()
    assert is_refused(broker.bootstrap, pki / "root.crt")
    with Connection(addresses(broker)[1]) as connection:
        assert is_served(connection)
    broker.stop()
    broker.assert_clean()


def test_own_certificates_are_reloaded(start_broker, pki, tmp_path):
    def install(name, kind):
        (tmp_path / "new").write_bytes((pki / f"{name}.{kind}").read_bytes())
        (tmp_path / "new").rename(tmp_path / f"broker.{kind}")

    def presented():
        with wrap(broker.bootstrap, pki / "root.crt") as tls:
            return tls.getpeercert()["subject"][0][0][1]

    install("first", "crt")
    install("first", "key")
    (tmp_path / "config.lua").write_text("""listeners = { { tls = {
        cert = "broker.crt", key = secret("file:broker.key") } } }""")
    broker = start_broker(CONFIG=str(tmp_path / "config.lua"))
    doctor = ("doctor", "--data", broker.dir())
    with connect_tls(broker.bootstrap, pki / "root.crt") as old:
        assert presented() == "first"
        assert "listener SSL: its certificate is valid until 20" in tidemark(
            *doctor, cwd=tmp_path)[1]
        install("second", "crt")
        until(lambda: presented() and "keeps its old TLS" in broker.log())
        assert presented() == "first"
        code, said = tidemark(*doctor, cwd=tmp_path)
        assert code == 1 and "does not belong to the certificate" in said
        install("second", "key")
        until(lambda: presented() == "second")
        assert is_served(old)


@pytest.mark.parametrize("principal, name", (
    ("cn", "User:shop"), ("dn", "User:CN=shop,O=Acme"),
    ("uri", "User:spiffe://acme/shop")))
def test_a_certificate_names_the_user(start_broker, pki, principal, name):
    broker = start_broker(**{"listeners.1.tls.client_ca": pki / "root.crt",
                             "listeners.1.tls.principal": principal})
    to = broker.bootstrap, pathlib.Path(broker.dir()) / "ca.crt"
    with connect_tls(*to, pki / "shop.crt", pki / "shop.key") as connection:
        assert is_served(connection)
        _, rows = tidemark("sql", "select principal from connections", "--json",
                           "--data", broker.dir(), cwd=pki)
        assert json.loads(rows) == {"principal": name}
    assert is_refused(*to)
    await_log(broker, "it sent no certificate")
    assert is_refused(*to, pki / "stranger.crt", pki / "stranger.key")
    await_log(broker, "its certificate is refused (self-signed certificate)")
    if principal != "dn":
        assert is_refused(*to, pki / "nameless.crt", pki / "nameless.key")
        await_log(broker, "its certificate names no user")


def test_metrics_by_https(start_broker):
    broker = start_broker(**{"listeners.2.bind": "127.0.0.1:0",
                             "listeners.2.http": "true",
                             "listeners.2.tls": "auto"})
    address = addresses(broker)[1]
    with wrap(address, pathlib.Path(broker.dir()) / "ca.crt") as tls:
        tls.sendall(b"GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n"
                    b"GET /metrics HTTP/1.0\r\n\r\n")
        pages = b"".join(iter(lambda: tls.recv(65536), b"")).decode()
    assert pages.count("HTTP/1.1 200 OK") == 2
    [end] = re.findall(EXPIRY + r'\{listener="HTTPS",number="2"\} (\S+)', pages)
    assert round((float(end) - time.time()) / 86400 / 365) == 10
    with Connection(address) as plain, pytest.raises(Closed):
        plain.socket.sendall(b"GET / HTTP/1.0\r\n\r\n")
        plain.read(1)
    await_log(broker, "has to ask by https")


def test_the_brokers_of_a_cluster_share_one_ca():
    launcher = clients.ROOT / "scripts/broker"
    servers, handle = subprocess.check_output(
        [launcher, "start", "3", "listeners.1.tls=auto"], text=True).split()
    try:
        files = [pathlib.Path(handle, node, "data/ca.crt") for node in "123"]
        until(lambda: all(file.exists() for file in files))
        [ca] = {file.read_text() for file in files}
        assert "BEGIN CERTIFICATE" in ca
        for server in servers.split(","):
            wrap(server, files[1]).close()
    finally:
        subprocess.run([launcher, "rm", handle], check=True)


@pytest.mark.parametrize("keys, says", (
    ('tls = { cert = "first.crt", key = "second.key" }',
     'tls: the key in "second.key" does not belong to the certificate'),
    ('tls = { cert = "absent.crt", key = "first.key" }',
     'cannot read "absent.crt": No such file'),
    ('tls = { cert = "first.crt", key = "locked.key" }', "is encrypted"),
    ('tls = { cert = "first.crt", key = secret("env:ABSENT") }',
     "variable ABSENT is not set"),
    ('tls = { cert = "first.crt", key = "-----BEGIN hush" }',
     "expected the path of a PEM file"),
    ('tls = { cert = "first.crt" }', "tls.cert: needs tls.key too"),
    ('tls = { client_ca = "." }', "is not a file"),
    ('tls = { clientca = "root.crt" }', 'did you mean "client_ca"?'),
    ("tls = true", 'expected false or "auto", got true'),
    ('sasl = { "GSSAPI" }', 'got "GSSAPI"'),
    ("sasl = {}", "expected true, false, or a list"),
    ('sasl = { "OAUTHBEARER" }', "OAUTHBEARER needs security"),
    ("sasl = true, http = true", "HTTP has no SASL"),
    ('bind = "10.0.0.1:1", sasl = true', "has no TLS"),
    ('bind = "10.0.0.1:1", tls = "auto"', "secure it with sasl = true")))
def test_a_mistake_in_a_listener_is_named(pki, keys, says):
    if "locked" in keys:
        subprocess.run(["openssl", "pkey", "-in", "first.key", "-aes128",
                        "-passout", "pass:hush", "-out", "locked.key"], cwd=pki,
                       check=True)
    bind = "" if "bind" in keys else 'bind = "127.0.0.1:1", '
    (pki / "config.lua").write_text(f"listeners = {{ {{ {bind}{keys} }} }}")
    code, said = tidemark("config", "check", cwd=pki)
    assert code == 1 and says in said and "hush" not in said, said
    assert said.startswith("config.lua:1: listeners.1"), said
    assert "1 error" in said, said
