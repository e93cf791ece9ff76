"""/sql over HTTP: its logins, parameters, statuses and long answers."""
import contextlib
import csv
import http.client
import io
import json
import os
import re
import select
import socket
import subprocess
import time
import uuid

import pytest

import calls
import clients
import txn
from http_clients import Pages, Site, basic
from keys import Key, issue, oauth_settings
from launcher import Process, jobs
from pages import Reader, blocks, section
from records import batch
from secure import BOSS, PASSWORD, running
from waiting import until

pytestmark = pytest.mark.ours

ANN = basic("ann")
KEY = Key("one")
LISTENERS = {"tls": {"console": "read-only", "tls": "auto"},
             "plain": {"console": "true"}}
COUNT = "with recursive n(i) as (select 1 union all select i + 1 from n) "
ENDLESS = COUNT + "select count(*) from n"
FLOOD = COUNT + "select i, printf('%.999c', 'x') as text from n"
# Both come after 3 MB of rows.
LATE_ERROR = COUNT + """select printf('%.999c', 'x') as text,
    iif(i = 3000, json('{' || i), 0) as v from n limit 3000"""
LATE_WARNING = COUNT + """select printf('%.999c', 'x') as text,
    iif(i = 3000, ago(i || 'M'), 0) as v from n limit 3000"""
NODE = """const answer = await fetch(process.argv[1], {
    method: "POST", body: process.argv[2],
    headers: {Authorization: process.argv[3]}});
console.log((await answer.json()).length);"""


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    """A secure broker with LISTENERS as its attributes. ann reads orders."""
    keys = tmp_path_factory.mktemp("oauth") / "keys.json"
    keys.write_text(json.dumps({"keys": [KEY.jwk()]}))
    settings = {
        f"listeners.{number}.{key}": value
        for number, (name, keys) in enumerate(LISTENERS.items(), 2)
        for key, value in {"name": name, "http": "true",
                           "bind": "127.0.0.1:0", **keys}.items()}
    with running(**settings, **oauth_settings(keys)) as secure:
        tls, plain = map(int, re.findall(r":(\d+)", re.search(
            r"HTTP at (.*), data in", secure.broker.log())[1]))
        secure.tls, secure.plain = Site(tls, secure.ca), Site(plain)
        secure.url = f"https://127.0.0.1:{tls}/sql"
        secure.pid = secure.broker.pid()
        secure.add_user("ann", "--read", "orders", "--group", "billing")
        with secure.connect(BOSS) as boss:
            for topic in "orders", "wages":
                calls.create(boss, topic, **{"retention.ms": "-1"})
                calls.append(boss, topic, batch(
                    [b"=1+1", "Köln, \"a\"\n".encode(), b""],
                    key=[b"a\0b", b"o'x", None], timestamp=1768464000000))
                assert calls.commit(boss, "billing", topic, 1) == 0
        yield secure
        # Neither a held answer nor an unread one delays a stop.
        with secure.plain.querying(ENDLESS, ANN), \
                secure.tls.querying(FLOOD, ANN):
            until(lambda: len(jobs(secure.pid)) == 2)
            secure.broker.stop()
        secure.broker.assert_clean()


def rows(shop, query, login=ANN, **options):
    status, found = shop.plain.sql(query, login, **options)
    assert status == 200, found
    return found


def refusal(shop, status, query, login=ANN, **options):
    found = shop.plain.sql(query, login, **options)
    assert found[0] == status, found
    return found[1]


def audit(shop, columns, condition):
    return [tuple(row.values()) for row in map(json.loads, shop.run(
        "sql", "--json", f"select {columns} from audit where {condition}"
    ).splitlines())]


def curl(shop, *args, url="", code=0):
    done = subprocess.run(
        ["curl", "-sS", "--noproxy", "*", "--cacert", shop.ca, "-u",
         f"ann:{PASSWORD}", shop.url + url, *args],
        capture_output=True, timeout=100, check=False)
    assert done.returncode == code, done.stderr
    return done.stdout.decode()


def run_client(shop, *command):
    return subprocess.run(
        command, capture_output=True, text=True, timeout=100, check=False,
        env={"SSL_CERT_FILE": shop.ca, "NODE_EXTRA_CA_CERTS": shop.ca})


def test_effective_configs_need_the_right_to_describe_configs(shop):
    query = ("select topic, value from effective_configs "
             "where topic = 'orders' and name = 'retention.ms'")
    assert rows(shop, query) == []
    assert rows(shop, query, basic(BOSS)) == [
        {"topic": "orders", "value": "-1"}]


def test_the_answer_is_that_of_the_command(shop):
    query = ("select key, value, timestamp, x'ff' as b, 0.5 as n, -1 as n "
             "from records where topic = 'orders'")
    printed = shop.run("sql", "--json", query).splitlines()
    assert len(printed) == 3
    for site in shop.tls, shop.plain:
        assert site.sql(query, ANN) == (200, list(map(json.loads, printed)))
    query = query.replace("x'ff'", "'@x'")
    text = rows(shop, query, format="csv")
    assert text == shop.run("sql", "--csv", query)
    assert ",'=1+1," in text
    text = rows(shop, query, format="raw_csv")
    assert text == shop.run("sql", "--csv", "--raw", query)
    assert ",=1+1," in text
    nothing = "select topic, lag from lag where 0"
    assert rows(shop, nothing) == []
    assert rows(shop, nothing, format="csv") == "topic,lag\n"


def test_curl_sends_any_query_as_it_is(shop, tmp_path):
    query = "select 1+1 as n, 'a&b=%41 100% Köln' as t"
    expected = [{"n": 2, "t": "a&b=%41 100% Köln"}]
    for args in (("-d", query), ("--url-query", f"query={query}"),
                 ("-d", "", "--url-query", f"query={query}"),
                 ("-H", "Content-Type: application/json", "-d", query),
                 ("--expect100-timeout", "600", "-H", "Expect: 100-continue",
                  "-d", query)):
        assert json.loads(curl(shop, *args)) == expected, args
    for encoding in "utf-8-sig", "utf-16":
        (tmp_path / "q").write_bytes(
            f"-- why\r\n{query};\r\n-- end\r\n".encode(encoding))
        assert json.loads(curl(
            shop, "--data-binary", f"@{tmp_path}/q")) == expected
    assert json.loads(curl(shop, "-d", "select :g", "--url-query",
                           'params={"g":"a+b&c"}')) == [{":g": "a+b&c"}]
    assert "200 OK" in curl(shop, "--head", url="?query=select+1")


def test_a_connection_serves_one_query_after_another(shop):
    with contextlib.closing(shop.tls.connect()) as connection:
        for count in 1, 3000, 0, 3000, 2:
            connection.request("POST", "/sql", f"{FLOOD} limit {count}", ANN)
            answer = connection.getresponse()
            assert not answer.will_close
            assert answer.chunked == (count == 3000)
            assert json.load(answer) == [
                {"i": i + 1, "text": "x" * 999} for i in range(count)]


def test_a_parameter_stays_a_value(shop):
    values = ["", "o'x", "'; select * from users --", "*/ /*", ":v0", "\\'",
              "a\0'b", "\0" * 300, "Köln 😀\n", "x'41'", "1", 0, -5, 1.5, -1e-7,
              2**63 - 1, -2**63, None]
    params = {f"v{i}": value for i, value in enumerate(values)}
    assert rows(shop, "select " + ",".join(f":{name}" for name in params),
                params=params) == [
                    {f":{name}": value for name, value in params.items()}]
    assert rows(shop, """select 1-:n, -:n, :n*:n, :t'a', ':n' as "b:n", :huge,
        :yes as yes /* :x */ -- :y""", params={
        "n": -5, "t": "x", "huge": 10**30, "yes": True}) == [{
            "1-:n": 6, "-:n": 5, ":n*:n": 25, "a": "x", "b:n": ":n",
            ":huge": 1e30, "yes": 1}]
    query = "select offset from records where topic = :t and key = :k"
    for offset, key in enumerate(("a\0b", "o'x")):
        assert rows(shop, query, params={"t": "orders", "k": key}) == [
            {"offset": offset}]
    assert rows(shop, """select offset from records
        where topic in (select value from json_each(:topics))
        order by offset * :sign, abs(:sign) limit :n""", params={
        "topics": '["orders"]', "sign": -1, "n": 1}) == [{"offset": 2}]


def test_a_parameter_is_checked_like_a_constant(shop):
    query = ("select count(*) as n from records where topic = 'orders' "
             "and timestamp > :t")
    for since, count in (("2026-01-15", 3), ("2026-01-16", 0),
                         ("2026-01-15T08:30:00+01:00", 3), (1768464000000, 0)):
        assert rows(shop, query, params={"t": since}) == [{"n": count}]
    assert "yesterday" in refusal(shop, 400, query, params={"t": "yesterday"})
    assert "* 1000" in refusal(shop, 422, query, params={"t": 1768464000})
    assert 'no topic "orders2"' in refusal(
        shop, 400, "select * from records where topic = :t", basic(BOSS),
        params={"t": "orders2"})


@pytest.mark.parametrize("query,options,words", [
    ("selec 1", {}, "syntax error"),
    ("select * from lags", {}, 'did you mean "lag"'),
    ("select * from records", {}, "topic"),
    ("", {}, "has no query"),
    ("; -- select 1", {}, "has no query"),
    ("select 1; select 2", {}, "several queries"),
    ("select '\0'", {}, "NUL byte"),
    (b"select\n'K\xf6ln'", {}, "line 2 of the query is not UTF-8"),
    ("query=select+1", {}, "not a form"),
    ('{"query":"select 1"', {}, "is not JSON"),
    ('{"query":"select 1"} x', {}, "is not JSON"),
    ('{"query":1}', {}, 'a text as "query"'),
    ('{"params":{}}', {}, 'a text as "query"'),
    ('{"query":"select \\ud800"}', {}, "surrogate"),
    ('{"query":"select 1","query":"select 2"}', {}, '"query" twice'),
    ('{"query":"select 1","format":"csv"}', {}, 'unknown member "format"'),
    ('{"query":"select 1","params":{}}', {"params": {}}, '"params" twice'),
    ('{"query":"select :g","params":[1]}', {}, "not a JSON object"),
    ("select 1", {"format": "xml"}, "json, csv or raw_csv"),
    ("select 1", {"warnings": "no"}, "must be allow"),
    ("select 1", {"g": "billing"}, 'unknown option "g"'),
    ("select :g", {}, ":g has no value"),
    ("select :g, :h", {"params": {"g": 1}}, ":h has no value"),
    ("select ':g'", {"params": {"g": 1}}, 'params has "g"'),
    ("select ?", {}, "as :NAME"),
    ("select @g", {"params": {"g": 1}}, "as :NAME"),
    ("select :g", {"params": "[1]"}, "not a JSON object"),
    ("select :g", {"params": '{"g":1} x'}, "not a JSON object"),
    ("select :g", {"params": '{"g":1,"\\u0067":2}'}, "occurs twice"),
    ("select :g", {"params": {"g": "\ud800"}}, "surrogate"),
    ("select 1 in (:g)", {"params": {"g": [1]}}, "json_each"),
    ("select * from :t", {"params": {"t": "lag"}}, "not for a name"),
    ("select 1, 2 order by :n", {"params": {"n": 2}}, "choose a column"),
    ("select * from (select 1 group by max(1, 2), (+:n) collate nocase)",
     {"params": {"n": 1}}, "choose a column"),
    ("select 1 order by 1, :n desc nulls last limit 1",
     {"params": {"n": "lag"}}, "choose a column"),
    ("select 1 in (" + ":g," * 200 + "1)", {"params": {"g": "x" * 9000}},
     "exceeds 1 MiB"),
], ids=range(36))
def test_a_mistake_gets_400(shop, query, options, words):
    assert words in refusal(shop, 400, query, **options)


def test_a_bad_url_or_size_is_refused(shop):
    for url, words in (("query=100%", "%25"), ("query=%zz", "%25"),
                       ("query=%ff", "UTF-8"), ("query=1&query=2", "twice")):
        answer = shop.plain.get(f"/sql?{url}", ANN)
        assert answer.status == 400 and words in answer.text.decode(), url
    assert "only one" in curl(shop, "-d", "select 1", url="?query=select+2")
    longest = "select 1 as n /*".ljust((1 << 20) - 2, "\1") + "*/"
    assert rows(shop, longest) == [{"n": 1}]
    assert "1 MiB" in refusal(shop, 413, longest + " ")


def test_long_parameters_go_into_the_content(shop):
    query = "select count(*) as n, :g as g from json_each(:ids)"
    params = {"ids": json.dumps([str(uuid.uuid4()) for _ in range(500)]),
              "g": "K\u00f6ln"}
    assert "content" in refusal(shop, 413, query, params=params)
    content = json.dumps({"params": params, "query": query}, indent=1)
    assert rows(shop, " " + content) == [{"n": 500, "g": "K\u00f6ln"}]
    assert rows(shop, '{"query":"select \\"a\\"\\n from (select 1 as a)"}',
                format="csv") == "a\n1\n"
    assert rows(shop, '{"query":"select :n as n"}', params={"n": 2}) == [
        {"n": 2}]


def test_the_refusals_of_the_server_are_json_too(shop):
    for line, status in ("PUT /sql", 405), ("POST /sql?format=csv", 411):
        head, body = shop.plain.send_raw(
            f"{line} HTTP/1.1\r\nHost: localhost\r\n\r\n").split(b"\r\n\r\n")
        assert int(head.split()[1]) == status and "error" in json.loads(body)
    answer = shop.plain.get("/sqlite?" + "x" * 20000)
    assert answer.status == 400 and answer.text.startswith(b"The header")


def test_a_query_may_come_in_chunks(shop):
    def post(site, *chunks):
        with contextlib.closing(site.connect()) as connection:
            connection.request("POST", "/sql", iter(chunks), ANN)
            answer = connection.getresponse()
            return answer.status, json.load(answer)

    for site in shop.plain, shop.tls:
        assert post(site, b"select 1", b"2 as n") == (200, [{"n": 12}])
    longest = [b"select 1 as n --", *[b" " * 1024] * 1023, b" " * 1008]
    assert post(shop.plain, *longest) == (200, [{"n": 1}])
    assert post(shop.plain, *longest, b" ") == (
        413, {"error": "the content exceeds 1 MiB"})
    answer = shop.plain.send_raw(
        "POST /sql HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked"
        f"\r\nAuthorization: {ANN['Authorization']}\r\n\r\nzz\r\n")
    assert answer.startswith(b"HTTP/1.1 400") and b"malformed" in answer


def test_a_request_needs_a_login_and_no_web_page(shop):
    for login in ({}, basic("", ""), {"Authorization": "Digest x"},
                  shop.plain.as_user("ann").secrets):
        assert "curl -u" in refusal(shop, 401, "select 1", login)
    refusal(shop, 401, "select 1", basic("guess", "wrong"))
    refusal(shop, 401, "select 1", {"Authorization": "Bearer wrong"})
    assert audit(shop, "client_id, address", "event = 'login_failed' and "
                 "principal = 'User:guess'") == [("sql", "127.0.0.1")]
    for headers in ({"Origin": f"http://127.0.0.1:{shop.plain.port}"},
                    {"Origin": "null"}, {"Sec-Fetch-Site": "cross-site"},
                    {"Sec-Fetch-Site": "same-origin"}):
        assert "web pages" in refusal(shop, 403, "select 1", headers=headers)
    assert rows(shop, "select 1", headers={"Sec-Fetch-Site": "none"})


def test_other_listeners_say_what_is_missing(start_broker):
    broker = start_broker(**{"listeners.2.name": "ADMIN", "listeners.2.http":
                             "true", "listeners.2.bind": "127.0.0.1:0"})
    status, text = Pages(broker).get("/sql?query=select+1")
    assert status == 404 and "console = true" in text
    url = subprocess.check_output(
        [clients.PROGRAM, "console", "--json", "--data", broker.dir()])
    status, text = Site(int(re.search(rb":(\d+)/", url)[1])).sql("select 1", {})
    assert status == 404 and "declared listener" in text


def test_a_user_has_its_rights_of_this_moment(shop):
    shop.add_user("bob", "--read", "orders", "--group", "billing")
    bob = basic("bob")
    wages = "select offset from records where topic = 'wages'"
    assert rows(shop, "select topic, lag from lag", bob) == [
        {"topic": "orders", "lag": 2}]
    assert "wages" in refusal(shop, 403, wages, bob)
    refusal(shop, 403, "select * from audit", bob)
    refusal(shop, 403, "delete from offsets", basic(BOSS))
    assert audit(shop, "resource", "event = 'denied' and resource_type = "
                 "'topic' and principal = 'User:bob'") == [("wages",)]
    shop.run("acl", "allow", "User:bob", "read", "--topic", "wages")
    assert len(rows(shop, wages, bob)) == 3
    shop.run("acl", "deny", "User:bob", "read", "--topic", "wages")
    refusal(shop, 403, wages, bob)


def test_a_token_has_the_rights_of_its_user(shop):
    token = {"Authorization": f"Bearer {KEY.token('ann')}"}
    assert rows(shop, "select name from topics", token) == [{"name": "orders"}]
    soon = KEY.token("ann", exp=int(time.time()) + 5)
    assert "token has ended" in refusal(
        shop, 401, ENDLESS, {"Authorization": f"Bearer {soon}"})


def test_a_new_password_ends_the_logins_and_queries_of_the_old_one(shop):
    shop.add_user("cy")
    with shop.plain.querying(ENDLESS, basic("cy")) as held, \
            shop.plain.querying(FLOOD, basic("cy")) as long:
        answer = long.getresponse()
        shop.run("user", "passwd", "cy", "--password-file",
                 shop.write("another password"))
        assert held.getresponse().status == 401
        with pytest.raises(http.client.IncompleteRead) as cut:
            answer.read()
        assert b"password or token has ended" in cut.value.partial[-200:]
    refusal(shop, 401, "select 1", basic("cy"))
    assert rows(shop, "select 1", basic("cy", "another password"))
    shop.run("user", "delete", "cy", "--yes")
    refusal(shop, 401, "select 1", basic("cy", "another password"))


def test_the_audit_gets_a_repeated_query_once(shop):
    for user in "dee", "eve":
        shop.add_user(user)
        for n in 1, 1, 2, 1:
            rows(shop, "select :n", basic(user), params={"n": n})
        assert sorted(audit(shop, "event, client_id, reason, count",
                            f"principal = 'User:{user}'"), key=str) == [
            ("login", "sql", None, 1),
            ("query", None, 'select :n\n-- params: {"n": 1}', 1),
            ("query", None, 'select :n\n-- params: {"n": 2}', 1)]


def test_a_warning_gets_422_unless_it_is_allowed(shop):
    query = "select count(*) as n from lag having sum(lag) < '1'"
    assert "warnings=query in" in refusal(shop, 422, query)
    assert rows(shop, query, warnings="allow") == [{"n": 1}]
    two = "select count(*) from lag_history where at < ago('600M')"
    assert re.search("minutes.*Also: lag_history", refusal(shop, 422, two))
    for query in two, f"{FLOOD} where ago('6M') limit 3000":
        text = curl(shop, "-i", "-d", query, url="?warnings=allow")
        assert len(re.findall("^Tidemark-Warning: .*minutes", text, re.M)) == 1
    for count in 400, 3000:
        query = COUNT + f"""select printf('%.999c', 'x'),
            (select count(*) from lag_history where at > ago('1d')),
            iif(i = 300, ago(i || 'M'), 0) from n limit {count}"""
        text = curl(shop, "-i", "-d", query, url="?warnings=allow")
        told = "".join(re.findall("^Tidemark-Warning: .*", text, re.M))
        assert len(re.findall("lag_history (begins|has no)", told)) == 1, told
        assert len(re.findall("300M", told)) >= 1, told
    # The warning is known before the first MiB is full.
    refusal(shop, 422, f"{FLOOD} where ago('6M') limit 3000")
    assert len(rows(shop, LATE_WARNING, warnings="allow")) == 3000


def kinds_of(shop, query, **options):
    """The kinds of the warnings that came with status 200."""
    with shop.plain.querying(query, basic(BOSS), **options) as connection:
        answer = connection.getresponse()
        assert answer.status == 200, answer.read()
    kinds = answer.headers.get_all("Tidemark-Warning-Kind", [])
    assert len(answer.headers.get_all("Tidemark-Warning", [])) == len(kinds)
    return kinds


@pytest.mark.parametrize("table", ["lag_history", "history"])
def test_a_history_that_is_younger_than_the_period_passes(shop, table):
    query = f"select count(*) from {table} where at > ago('6h')"
    assert kinds_of(shop, query) == ["period"]
    # No row for a period before the history would look like no lag.
    before = f"{query} and at < ago('5h')"
    assert "warnings=gap in" in refusal(shop, 422, before, basic(BOSS))
    assert kinds_of(shop, before, warnings="gap") == ["gap"]


def test_the_note_about_lag_passes(shop):
    with shop.connect(BOSS) as boss, txn.Producer(
            shop.bootstrap, "id", connect=lambda _: shop.connect(BOSS)) as p:
        calls.create(boss, "marked")
        p.init().send("marked", *[b"x"] * 50).abort().await_markers()
        calls.append(boss, "marked", batch([b"x"]))
        assert calls.commit(boss, "marked", "marked", 0) == 0
        assert kinds_of(shop, "select sum(lag) from lag") == ["markers"]
        calls.delete(boss, "marked")


def test_a_request_accepts_one_kind_and_fails_on_the_others(shop):
    two = "select count(*) from lag_history where at < ago('600M')"
    error = refusal(shop, 422, two, warnings="gap")
    assert "warnings=query,gap in" in error and "lag_history" not in error
    assert "minutes" not in refusal(shop, 422, two, warnings="query,leader")
    assert kinds_of(shop, two, warnings="gap,query") == ["query", "gap"]
    future = "select count(*) from lag_history where at > now() + 3600000"
    assert "future" in refusal(shop, 422, future, warnings="gap")
    assert "list of the kinds" in refusal(shop, 400, two, warnings="gap,gaps")
    shop.add_user("blind")
    query = "select * from lag"
    assert "warnings=rights" in refusal(shop, 422, query, basic("blind"))
    assert rows(shop, query, basic("blind"), warnings="rights") == []


@pytest.mark.parametrize("query,words", [
    (LATE_ERROR, "malformed JSON"), (LATE_WARNING, "warnings=query")],
    ids=["error", "warning"])
def test_a_late_failure_breaks_the_connection(shop, query, words):
    early = query.replace("3000", "900")
    assert words in refusal(shop, 400 if query is LATE_ERROR else 422, early)
    text = curl(shop, "-d", query, code=18)
    assert words in json.loads(text.splitlines()[-1])["error"]
    text = curl(shop, "-d", query, url="?format=csv", code=18)
    (last,) = list(csv.reader(io.StringIO(text)))[-1]
    assert words in last


def test_a_cut_answer_of_http_1_0_ends_with_a_reset(shop):
    """nginx asks that way, and would take a plain close for the end."""
    def post(query):
        return shop.plain.send_raw(
            f"POST /sql?format=csv HTTP/1.0\r\nContent-Length: {len(query)}\r\n"
            f"Authorization: {ANN['Authorization']}\r\n\r\n{query}")

    assert post(f"{FLOOD} limit 3000").endswith(b"\n3000," + b"x" * 999 + b"\n")
    with pytest.raises(ConnectionResetError):
        post(LATE_ERROR)


def test_a_slow_client_of_http_1_0_gets_the_end_of_a_whole_answer(shop):
    query = f"{FLOOD} limit 1200"
    with socket.socket() as raw:
        raw.settimeout(60)
        raw.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        raw.connect(("127.0.0.1", shop.plain.port))
        raw.sendall(
            f"POST /sql?format=csv HTTP/1.0\r\nContent-Length: {len(query)}\r\n"
            f"Authorization: {ANN['Authorization']}\r\n\r\n{query}".encode())
        with raw.makefile("rb") as answer:
            answer.read(1170000)
            time.sleep(3)  # the broker closes, with the rest still unsent
            assert answer.read().endswith(b"\n1200," + b"x" * 999 + b"\n")


def test_the_death_of_the_broker_resets_an_answer_of_http_1_0():
    keys = {"name": "web", "http": "true", "bind": "127.0.0.1:0",
            "console": "true"}
    with running(**{f"listeners.2.{k}": v for k, v in keys.items()}) as secure:
        port = Pages(secure.broker).port
        query = f"{FLOOD} limit 100000"
        with socket.create_connection(("127.0.0.1", port), 60) as raw:
            raw.sendall(
                f"POST /sql?format=csv HTTP/1.0\r\nContent-Length: {len(query)}"
                f"\r\nAuthorization: {basic(BOSS)['Authorization']}\r\n\r\n"
                f"{query}".encode())
            with raw.makefile("rb") as answer:
                assert answer.readline().split()[1] == b"200"
                secure.broker.kill()
                with pytest.raises(ConnectionResetError):
                    answer.read()


def test_node_and_pandas_read_a_whole_answer_and_no_cut_one(shop):
    node = [clients.BUILD / "node/node", "--input-type=module", "-e", NODE,
            shop.url]
    whole = f"{FLOOD} limit 3000"
    assert run_client(
        shop, *node, whole, ANN["Authorization"]).stdout == "3000\n"
    assert "terminated" in run_client(
        shop, *node, LATE_ERROR, ANN["Authorization"]).stderr
    done = run_client(shop, clients.BUILD / "pandas/bin/python", "-c", f"""
import http.client, urllib.parse, pandas
for query in {whole!r}, {LATE_ERROR!r}:
    for form in "json", "csv":
        url = "{shop.url}?" + urllib.parse.urlencode(
            dict(query=query, format=form))
        try:
            print(len(getattr(pandas, "read_" + form)(
                url, storage_options={ANN!r})))
        except http.client.IncompleteRead:
            print("cut")
""")
    assert done.stdout.split() == ["3000", "3000", "cut", "cut"], done.stderr


def test_a_query_ends_when_its_client_leaves(shop):
    """The job's own limit would end it too, so its CPU time is compared."""
    def spent_s():
        with open(f"/proc/{shop.pid}/stat", encoding="ascii") as stat:
            fields = stat.read().rpartition(") ")[2].split()
        return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")

    for site in shop.tls, shop.plain:
        until(lambda: not jobs(shop.pid))
        before = spent_s()
        with site.querying(ENDLESS, ANN):
            until(lambda: jobs(shop.pid))
        until(lambda: not jobs(shop.pid))
        assert spent_s() - before < 2


def test_a_reader_that_stalls_takes_little_memory_and_loses_its_place(shop):
    before = Process(shop.broker).peak_mib()
    with shop.tls.querying(FLOOD, ANN) as first, \
            shop.tls.querying(FLOOD, ANN) as second:
        answers = first.getresponse(), second.getresponse()
        assert [answer.status for answer in answers] == [200, 200]
        until(lambda: shop.plain.sql("select 1", ANN)[0] == 200)
        assert Process(shop.broker).peak_mib() - before < 32
    for answer in answers:
        answer.close()
    until(lambda: not jobs(shop.pid))


def test_the_limit_of_memory_gets_503(shop):
    assert "the limit for other machines" in refusal(
        shop, 503, "select length(randomblob(100000000))")


def test_a_query_beyond_the_places_of_its_user_gets_503(shop):
    with contextlib.ExitStack() as stack:
        connections = {
            connection.sock: connection for connection in (
                stack.enter_context(shop.plain.querying(ENDLESS, ANN))
                for _ in range(17))}
        first = select.select(connections, [], [], 60)[0][0]
        answer = connections[first].getresponse()
        assert answer.status == 503 and b"16 commands" in answer.read()
    until(lambda: shop.plain.sql("select 1", ANN)[0] == 200)
    until(lambda: not jobs(shop.pid))


@pytest.mark.slow
def test_a_busy_broker_and_the_limit_of_time_get_503(shop):
    """A user has two running queries, and the third one waits."""
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(shop.plain.querying(ENDLESS, ANN))
                       for _ in range(3)]
        answers = [connection.getresponse() for connection in connections]
        assert {answer.status for answer in answers} == {503}
        assert {re.search("busy|longer than 10s", json.load(answer)["error"])[0]
                for answer in answers} == {"busy", "longer than 10s"}


def test_the_guide_works_as_printed(tmp_path, start_broker):
    text = section("Over HTTP", "core/docs/sql.md")
    reader = Reader(tmp_path)
    issue(tmp_path, "ca", is_ca=True)
    issue(tmp_path, "web", "ca", names="DNS:localhost")
    (config,) = blocks(text, "lua")
    reader.serve(start_broker, re.sub(r":\d{4}", ":0", config).replace(
        "broker1.example", "localhost"))
    port = re.search(r"HTTP at \S+:(\d+)", reader.broker.log())[1]
    text = text.replace("broker1.example:9645", f"localhost:{port}")
    add, allow, as_json, as_csv = re.findall(
        r"^    ((?:tidemark|curl) .*)", text, re.M)
    (tmp_path / "password").write_text(PASSWORD)
    (tmp_path / "lag.sql").write_text("-- all\nselect topic, lag\nfrom lag;\n")
    reader.warning = "hint: most consumers.*\nwarning: security.mode.*\n"
    reader.run(f"{add} --password-file - < password\n{allow}")
    reader.warning = ""
    reader.run("tidemark produce orders {}\n"
               "tidemark consume orders --group billing --to end\n"
               "tidemark produce orders {} {}")

    def run(*command):
        """Without a terminal, curl reads the password from its input."""
        done = subprocess.run(
            command, cwd=tmp_path, input=f"{PASSWORD}\n", text=True,
            capture_output=True, timeout=100, check=False,
            start_new_session=True, env={
                "PATH": os.environ["PATH"], "PASSWORD": PASSWORD,
                "CURL_CA_BUNDLE": tmp_path / "ca.crt"})
        assert done.returncode == 0, done.stderr
        return done.stdout

    (row,) = json.loads(run("sh", "-c", as_json))
    assert (row["group_id"], row["lag"]) == ("billing", 2)
    assert run("sh", "-c", as_csv) == "topic,lag\norders,2\n"
    when = time.strftime("%F %T", time.gmtime(row["committed_at"] // 1000))
    assert re.search(rf"orders +0 +2 +{when}[.\d]*\+00:00", run(
        clients.BUILD / "pandas/bin/python", "-W", "error", "-c",
        *blocks(text, "python")))
