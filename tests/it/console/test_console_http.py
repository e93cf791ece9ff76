"""The console's server without a browser: logins, guards, files and calls."""
import contextlib
import gzip
import json
import os
import pty
import re
import subprocess
import urllib.parse

import pytest

import calls
import clients
from http_clients import Site
from launcher import jobs
from records import batch
from secure import BOSS, PASSWORD, b64, running
from waiting import until

pytestmark = pytest.mark.ours

DONE = {"done": True}
LISTENERS = {
    "team": {"bind": "0.0.0.0:0", "console": "true", "tls": "auto"},
    "viewers": {"bind": "127.0.0.1:0", "console": "read-only"},
    "proxied": {"bind": "127.0.0.1:0", "console": "true",
                "allow_insecure": "true", "advertise": "kafka.example:443"},
    "monitoring": {"bind": "127.0.0.1:0"},
}


@pytest.fixture(scope="module")
def shop():
    """A secure broker with LISTENERS as its attributes. ann reads orders."""
    settings = {
        f"listeners.{number}.{key}": value
        for number, (name, keys) in enumerate(LISTENERS.items(), 2)
        for key, value in {"name": name, "http": "true", **keys}.items()}
    with running(**settings) as secure:
        ports = re.findall(r":(\d+)", re.search(
            r"HTTP at (.*), data in", secure.broker.log())[1])
        for name, port in zip(LISTENERS, ports, strict=True):
            setattr(secure, name,
                    Site(int(port), secure.ca if name == "team" else None))
        secure.add_user("ann", "--read", "orders")
        with secure.connect(BOSS) as boss:
            for topic in "orders", "wages":
                calls.create(boss, topic)
                calls.append(boss, topic, batch([b"one"]))
        secure.boss = secure.team.as_user(BOSS)
        yield secure
        with secure.boss.tail("orders"):  # an open call delays no stop
            secure.broker.stop()
        secure.broker.assert_clean()


def rows(site, query):
    *lines, done = site.call("sql", {"query": query})
    assert done == DONE
    return [line["row"] for line in lines if "row" in line]


def token_of(url):
    return urllib.parse.urlsplit(url).fragment.removeprefix("token=")


def test_a_link_opens_a_console_on_loopback_and_works_once(
        start_broker, tmp_path):
    broker = start_broker()
    command = [clients.PROGRAM, "console", "--data", broker.dir()]
    assert f"tidemark console --data {broker.dir()}" in broker.log()
    url = json.loads(subprocess.check_output([*command, "--json"]))["url"]
    site = Site(int(re.fullmatch(
        r"http://127\.0\.0\.1:(\d+)/#token=[0-9a-f]{48}", url)[1]))
    assert site.post("sql", {"query": "select 1"}).status == 401
    assert site.get("/metrics").status == 404
    owner = site.log_in(token=token_of(url))
    assert owner.session["superuser"] and not owner.session["read_only"]
    assert re.fullmatch(
        rf"tidemark_{site.port}=\w+; Max-Age=43200; HttpOnly; SameSite=Strict",
        owner.cookie)
    assert owner.call("session") == [owner.session]
    assert rows(owner, "select 9007199254740993") == [[9007199254740993]]
    assert site.post("login", {"token": token_of(url)}).status == 401
    assert site.post("login", {"token": owner.session["csrf"]}).status == 401

    # On a desktop, the browser gets a second link, and not as an argument.
    opener = tmp_path / "xdg-open"
    opener.write_text(f'#!/bin/sh\nmv "$1" {tmp_path}/opened\n')
    opener.chmod(0o755)
    ours, terminal = pty.openpty()
    with open(ours, "rb", buffering=0) as screen, open(terminal, "wb") as out:
        subprocess.run(command, stdout=out, check=True, env={
            "PATH": f"{tmp_path}:{os.defpath}", "DISPLAY": "none",
            "XDG_RUNTIME_DIR": str(tmp_path)})
        printed = screen.readline().decode().strip()
    page = tmp_path / "opened"
    until(page.exists)
    assert page.stat().st_mode & 0o777 == 0o600
    for link in printed, re.search(r'url=([^"]+)', page.read_text())[1]:
        site.log_in(token=token_of(link))
    broker.stop()
    broker.assert_clean()


def test_a_link_uses_the_declared_console_and_needs_the_machine(shop):
    url = json.loads(shop.run("console", "--json"))["url"]
    assert url.startswith(f"https://127.0.0.1:{shop.team.port}/#token=")
    assert shop.viewers.post("login", {"token": token_of(url)}).status == 401
    owner = shop.team.log_in(token=token_of(url))
    assert owner.cookie.endswith("; Secure")
    assert owner.call("group.reset", {"user": "forged", "groups": [
        {"group": "by-link", "topics": [
            {"topic": "orders", "offsets": [[0, None, 0]]}]}]})[-1] == DONE
    assert rows(owner, "select principal, address from audit where "
                "event = 'change' and resource = 'by-link'") == [
                    [f"User:{owner.session['user']}", "127.0.0.1"]]
    for user in BOSS, "ann":
        with shop.connect(user) as connection:
            (line,) = calls.verb(connection, "console.link")
        assert line["error"].endswith(
            "a link is given only on a broker's machine; open "
            "https://kafka.example:443/ and log in with a password")


@pytest.mark.parametrize("advertise,start", [
    ("kafka.example:8443", "https://kafka.example:8443"),
    ("https://kafka.example:9000", "https://kafka.example:9000"),
    ("https://kafka.example", "https://kafka.example:443"),
    ("localhost:19644", "http://localhost:19644")])
def test_a_link_has_the_scheme_of_its_proxy(start_broker, advertise, start):
    keys = {**LISTENERS["proxied"], "http": "true", "advertise": advertise}
    broker = start_broker(**{f"listeners.2.{k}": v for k, v in keys.items()})
    link, _ = calls.ask(f"{broker.dir()}/admin.sock", {"verb": "console.link"})
    assert link["url"].startswith(f"{start}/#token=")


def test_a_user_learns_its_rights_but_not_which_topics_exist(shop):
    ann = shop.team.as_user("ann")
    *lines, _ = ann.call(
        "rights", {"names": {"topic": ["orders", "wages", "none"]}})
    assert {line["resource"]: line["operations"] for line in lines} == {
        "kafka-cluster": [], None: [], "orders": ["read", "describe"],
        "wages": [], "none": []}
    for wrong in "orders", [1], ["a"] * 101:
        *_, end = ann.call("rights", {"names": {"topic": wrong}})
        assert "at most 100" in end["error"]
    assert "user.list" not in ann.call("user.list")[0]["error"]


def test_a_user_has_only_its_own_rights(shop):
    ann = shop.team.as_user("ann")
    assert (ann.session["user"], ann.session["superuser"]) == ("ann", False)
    assert rows(ann, "select name from topics") == [["orders"]]
    assert ann.call("user.list")[0]["denied"]
    assert ann.call("records", {"topic": "wages"})[0]["denied"]


def test_a_typo_in_produce_creates_no_topic(shop):
    """auto_create = "loopback" must not cover users on other machines."""
    (line,) = shop.boss.call(
        "produce", {"topic": "ordres", "records": [{"value": "v"}]})
    assert "does not exist" in line["error"]


def test_a_wrong_password_is_refused_and_audited(shop):
    answers = [shop.team.post("login", {"user": user, "password": "guess"})
               for user in ("ann", "stranger")]
    assert {(a.status, a.text, a.headers["Set-Cookie"]) for a in answers} == {
        (401, b'{"error":"wrong user name or password"}\n', None)}
    assert rows(shop.boss, "select client_id, address from audit where event = "
                "'login_failed' and principal = 'User:stranger'") == [
                    ["console", "127.0.0.1"]]
    for body in b"", b"[]", b"{", {"user": "ann"}, {"token": 1}:
        assert shop.team.post("login", body).status == 400
    assert shop.team.post("login", bytes(20000)).status == 413


def test_hanging_up_avoids_no_delay_and_delays_no_stop(start_broker):
    broker = start_broker()
    link, _ = calls.ask(f"{broker.dir()}/admin.sock", {"verb": "console.link"})
    site = Site(urllib.parse.urlsplit(link["url"]).port)
    guess = json.dumps({"user": "ann", "password": "guess"})

    def is_refused():
        for body in [guess[:5]] + 20 * [guess]:
            with contextlib.closing(site.connect()) as connection:
                connection.request("POST", "/api/login", body, {
                    "Content-Type": "application/json",
                    "Content-Length": str(len(guess))})
        return site.post("login", guess.encode()).status == 429

    until(is_refused, 60)
    broker.stop()
    broker.assert_clean()


def test_a_call_needs_both_secrets_of_one_login_at_its_listener(shop):
    ann, other = shop.team.as_user("ann"), shop.team.as_user("ann")
    for name, value in other.secrets.items():
        assert ann.post("help", headers={name: None}).status == 401
        assert ann.post("help", headers={name: value}).status == 401
        assert ann.post("logout", headers={name: None}).status == 401
    moved = ann.secrets["Cookie"].replace(
        f"_{ann.port}=", f"_{shop.viewers.port}=")
    assert shop.viewers.post(
        "help", headers={**ann.secrets, "Cookie": moved}).status == 401
    both = f"a=b; {other.secrets['Cookie']}; {ann.secrets['Cookie']}"
    assert ann.post("help", headers={"Cookie": both}).status == 200


def test_other_sites_and_ports_are_refused(shop):
    ann = shop.viewers.as_user("ann")
    own = f"127.0.0.1:{ann.port}"
    assert ann.post("help", headers={"Origin": f"http://{own}"}).status == 200
    for status, headers in (
            (403, {"Origin": f"http://127.0.0.1:{shop.monitoring.port}"}),
            (403, {"Origin": f"https://{own}"}),
            (403, {"Origin": "http://other.example"}),
            (403, {"Origin": "null"}),
            (403, {"Sec-Fetch-Site": "same-site"}),
            (403, {"Host": "other.example", "Origin": "http://other.example"}),
            (415, {"Content-Type": "text/plain"}),
            (415, {"Content-Type": None})):
        for verb in "help", "login":
            assert ann.post(verb, headers=headers).status == status, headers
    assert ann.get("/api/logout", ann.secrets).status == 405
    assert ann.get("/", {"Host": "other.example"}).status == 403


def test_behind_a_proxy_its_name_is_the_own_one(shop):
    for host in "kafka.example", None:  # the proxy may replace the field
        headers = {"Host": host, "Origin": "https://kafka.example"}
        ann = shop.proxied.as_user("ann", headers)
        assert ann.cookie.endswith("; Secure")
        assert ann.post("help", headers=headers).status == 200
        headers["Origin"] += ":8443"
        assert ann.post("help", headers=headers).status == 403


def test_only_declared_verbs_are_served_and_read_only_changes_nothing(shop):
    viewer = shop.viewers.as_user(BOSS)
    kinds = {row["verb"]: row["console"] for row in viewer.call("help")[:-1]}
    assert viewer.session["read_only"]
    assert {kinds[verb] for verb in (
        "connect", "backup.key", "backup.read", "meta.read", "log.files",
        "log.render", "console.link", "security.change", "apply")} == {None}
    assert {kinds[verb] for verb in (
        "produce", "dlq.replay", "group.reset", "group.undo", "group.delete",
        "transaction.abort")} == {"changes"}
    for verb, kind in kinds.items():
        if kind != "reads":
            assert viewer.post(verb).status == (403 if kind else 404), verb
    assert shop.boss.post("backup.key").status == 404
    for body in (b'{"verb":"backup.key"}', b'{"\\u0076erb":"backup.key"}',
                 b'{}\n{"verb":"backup.key"}'):
        (line,) = viewer.call("help", body)
        assert "expected a JSON object" in line["error"]
    assert viewer.post("help", b"[]").status == 400


def test_content_has_one_length_and_is_never_taken_for_a_request(shop):
    head = "POST /api/help HTTP/1.1\r\nHost: localhost\r\n"
    inner = "GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n"
    length = f"Content-Length: {len(inner)}\r\n"
    for status, fields in (
            (411, ""), (411, "Transfer-Encoding: chunked\r\n"),
            (400, length + "Transfer-Encoding: chunked\r\n"),
            (400, length + "Content-Length: 0\r\n"),
            (400, length + "Origin: a\r\nOrigin: b\r\n"),
            (401, length + "Content-Type: application/json\r\n")):
        answer = shop.viewers.send_raw(f"{head}{fields}\r\n{inner}")
        assert re.findall(rb"HTTP/1.1 (\d+)", answer) == [b"%d" % status]


def test_large_calls_and_answers_share_a_connection(shop):
    query = ("with recursive n(i) as (select 1 union all select i + 1 from n "
             "where i < 3000) select i, printf('%.1000c', 'x') from n")
    with contextlib.closing(shop.boss.connect()) as connection:
        answer = shop.boss.send(
            connection, "help", b"{" + b"\n" * 3000000 + b"}")
        first = connection.sock
        assert json.loads(answer.read().splitlines()[-1]) == DONE
        lines = shop.boss.send(connection, "sql", {"query": query}).read()
        assert connection.sock is first
    assert [line["row"] for line in map(json.loads, lines.splitlines())
            if "row" in line] == [[i, "x" * 1000] for i in range(1, 3001)]
    assert shop.boss.post("help", b"", {
        "Content-Length": str((4 << 20) + 1)}).status == 413


def test_a_browser_that_leaves_ends_its_job(shop):
    pid = shop.broker.pid()
    with shop.boss.tail("orders"):
        until(lambda: jobs(pid))
    until(lambda: not jobs(pid))


@pytest.mark.parametrize("end", ["logout", "passwd", "delete"])
def test_a_login_ends_with_its_open_calls(shop, end):
    shop.add_user(end, "--read", "orders")
    user = shop.team.as_user(end)
    with user.tail("orders") as answer:
        if end == "logout":
            assert "Max-Age=0" in user.post("logout").headers["Set-Cookie"]
        else:
            shop.run("user", end, end, *(["--yes"] if end == "delete" else []))
        assert b"the login has ended" in answer.read().splitlines()[-1]
    assert user.post("help").status == 401


def test_a_repeated_query_is_audited_once(shop):
    ann = shop.team.as_user("ann")
    for query in "select 41", "select 41", "select 42", "select 41":
        rows(ann, query)
    assert rows(shop.boss, "select reason, sum(count) from audit where event = "
                "'query' and principal = 'User:ann' and reason like "
                "'select 4_' group by 1 order by 1") == [
                    ["select 41", 1], ["select 42", 1]]


def test_files_come_packed_with_a_policy_and_an_etag(shop):
    site = shop.viewers
    page = site.get("/")
    source = clients.ROOT / "core/server/console/web/index.html"
    assert page.text == source.read_bytes()
    policy = page.headers["Content-Security-Policy"]
    assert policy.startswith("default-src 'self'; frame-ancestors 'none'")
    assert "unsafe" not in policy
    packed = site.get("/", {"Accept-Encoding": "br, gzip"})
    assert gzip.decompress(packed.text) == page.text
    etag = {"If-None-Match": packed.headers["ETag"]}
    assert site.get("/", etag).status == 304
    script = site.get("/lib/chart.js", etag)
    assert script.status == 200
    assert script.headers["Content-Type"].startswith("text/javascript")
    licences = site.get("/licences.txt").text.lower()
    assert b"chart.js" in licences and b"codemirror" in licences
    for path in "/libraries.txt", "/../Makefile", "/pages", "/api":
        assert site.get(path).status == 404


def test_metrics_need_a_password_beyond_loopback(shop):
    def status(user, password=PASSWORD):
        basic = "Basic " + b64(f"{user}:{password}".encode())
        return shop.team.get("/metrics", {"Authorization": basic}).status

    assert shop.team.get("/metrics").headers["WWW-Authenticate"]
    assert status(BOSS) == 200
    assert (status(BOSS, "guess"), status("ann")) == (401, 403)
    assert shop.team.get("/health").status == 200
    assert b"tidemark_" in shop.viewers.get("/metrics").text


def test_a_listener_for_monitoring_has_no_console(shop):
    assert shop.monitoring.get("/").status == 404
    assert shop.monitoring.post("login").status == 405


@pytest.mark.parametrize("keys, said", [
    (["bind=127.0.0.1:0", "console=true"], "with http = true"),
    (["bind=0.0.0.0:0", "http=true", "console=true"], "has no TLS"),
    (["bind=127.0.0.1:0", "http=true", "console=yes"], '"read-only"')])
def test_an_unsafe_or_wrong_declaration_is_refused(tmp_path, keys, said):
    done = subprocess.run(
        [clients.PROGRAM, "config", "check",
         *(f"--set=listeners.1.{key}" for key in keys)],
        cwd=tmp_path, text=True, capture_output=True, timeout=60)
    assert done.returncode == 1 and said in done.stderr, done.stderr
