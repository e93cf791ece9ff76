"""The object store below tiered storage: a folder, the mock and SeaweedFS."""
import contextlib
import os
import pathlib
import random
import socket
import time

import pytest

from keys import certificate
from s3_mock import Key, RoleMock, S3Mock
from seaweed import Seaweed
from store_calls import DONE, Store
from waiting import BEFORE_TIMERS, until

pytestmark = pytest.mark.ours

LARGE = random.Random(1).randbytes(3_000_001)
ROLES = ["web-identity", "container", "instance"]


@pytest.fixture
def closing():
    with contextlib.ExitStack() as stack:
        yield stack


@pytest.fixture
def open_store(tmp_path, closing):
    return lambda settings, **env: closing.enter_context(
        contextlib.closing(Store(tmp_path, settings, **env)))


@pytest.fixture
def s3(closing):
    return closing.enter_context(S3Mock())


@pytest.fixture
def store(s3, open_store):
    s3.objects["a"] = LARGE
    return open_store(s3.settings())


@pytest.fixture
def root(tmp_path):
    (tmp_path / "root").mkdir()
    return tmp_path / "root"


def check_failure(result, code, *words, error="DISK"):
    assert result[:2] == (error, code), result
    assert all(word in result.text for word in words), result


def check_operations(store):
    for name, content in [("owner", b"x"), ("log/a.b_c-0/17-F=+ é%41", LARGE)]:
        assert store.get(name).error == "NOT_FOUND"
        assert store.range(name, 0, 1).error == "NOT_FOUND"
        assert store.delete(name) == DONE
        assert store.put(name, b"to be replaced") == DONE
        assert store.put(name, content) == DONE
        assert (store.get(name), store.got == content) == (DONE, True)
        size = len(content)
        for first, end in (0, size), (size - 1, size), (size // 9, size):
            assert store.range(name, first, end - first) == DONE
            assert store.got == content[first:end]
        for first, count in (0, size + 1), (size, 1), (size + 9, 9):
            assert store.range(name, first, count).error == "TORN"
        assert store.call("get", name, "/dev/full").error == "FULL"
        assert store.put(name, LARGE[::-1], 2_000_000).error == "DAMAGED"
        assert (store.get(name), store.got == content) == (DONE, True)
        assert store.delete(name) == DONE
        assert store.get(name).error == "NOT_FOUND"
    assert store.put("empty", b"") == DONE
    assert (store.get("empty"), store.got) == (DONE, b"")
    assert store.range("empty", 0, 1).error == "TORN"
    assert store.delete("empty") == DONE
    assert store.call("crowd", "log/crowd") == DONE
    for name in "", "/a", "a/", "a//b", "../a", "a/./b":
        check_failure(store.delete(name), "InvalidName")


def test_a_folder_has_all_operations_and_keeps_nothing(root, open_store):
    check_operations(open_store({"folder": root}))
    assert [path.name for path in root.rglob("*")] == [".tmp"]


def test_a_folder_loads_no_library(root, open_store):
    store = open_store({"folder": root})
    assert store.put("a", b"x") == DONE
    maps = pathlib.Path(f"/proc/{store.process.pid}/maps").read_text()
    assert "libcurl" not in maps


def test_a_missing_folder_is_not_created_and_loses_no_object(root, open_store):
    store = open_store({"folder": root / "away"})
    for result in (store.put("a/b", b"x"), store.get("a/b"),
                   store.range("a/b", 0, 1), store.delete("a/b")):
        check_failure(result, "NoSuchFolder", f"{root}/away", "mount")
    assert not list(root.iterdir())


def test_a_put_removes_only_old_temporary_files(root, open_store):
    (root / ".tmp").mkdir()
    for name, hours in ("put-old", 25), ("put-new", 23), ("foreign", 25):
        (root / ".tmp" / name).touch()
        os.utime(root / ".tmp" / name, (0, time.time() - hours * 3600))
    assert open_store({"folder": root}).put("a", b"x") == DONE
    assert sorted(os.listdir(root / ".tmp")) == ["foreign", "put-new"]
    assert (root / "a").stat().st_mode & 0o777 == 0o600


def test_a_cancelled_folder_takes_no_object(root, open_store):
    store = open_store({"folder": root})
    store.call("cancel", 1)
    until(lambda: store.delete("a").error == "CANCELLED")
    assert store.put("a", b"x").error == "CANCELLED"
    assert not list(root.iterdir())


@pytest.mark.parametrize("kind", ["plain", "tls", "google"])
def test_s3_has_all_operations(kind, tmp_path, root, closing, open_store):
    pem = certificate(tmp_path, "s3", "127.0.0.1") if kind == "tls" else None
    s3 = closing.enter_context(S3Mock(root if pem else None, pem))
    s3.is_google = kind == "google"
    store = open_store(s3.settings("a=1/b%20c"))
    check_operations(store)
    assert store.put("x", b"x") == DONE
    assert list(s3.objects) == ["a=1/b c/x"]


@pytest.mark.slow
def test_seaweedfs_has_all_operations(tmp_path, closing, open_store):
    weed = closing.enter_context(Seaweed(tmp_path))
    settings = weed.settings("a=1/b%20c")
    store = open_store(settings)
    check_operations(store)
    assert store.put("large", LARGE * 20) == DONE
    for change, code in [
            ({"tier.access_key": "other"}, "InvalidAccessKeyId"),
            ({"tier.secret_key": "other"}, "SignatureDoesNotMatch")]:
        wrong = open_store(settings | change)
        check_failure(wrong.get("large"), code)
        check_failure(wrong.put("large", LARGE), code)
    wrong = open_store(settings | {"tier.url": f"http://{weed.host}/other"})
    check_failure(wrong.get("owner"), "NoSuchBucket")
    weed.stop()
    check_failure(store.get("large"), "NoConnection")
    weed.start()
    until(lambda: store.range("large", len(LARGE) * 7, len(LARGE)) == DONE)
    assert store.got == LARGE


def test_a_client_keeps_its_connection_and_ignores_proxies(s3, closing,
                                                           open_store):
    proxy = closing.enter_context(S3Mock())
    store = open_store(s3.settings(), http_proxy=proxy.origin, no_proxy="",
                       all_proxy=proxy.origin, NO_PROXY="")
    assert store.put("a", LARGE) == store.range("a", 5, 7) == DONE
    assert store.get("b").error == "NOT_FOUND"
    assert store.delete("a") == DONE
    assert (s3.counts["connections"], s3.counts["requests"]) == (1, 4)
    assert not proxy.counts


def test_a_put_is_sent_again_if_the_kept_connection_ends(s3, store):
    assert store.get("a") == DONE
    s3.fail("lost-answer", 1)
    assert store.put("b", LARGE[:500_000]) == DONE
    assert (s3.counts["PUT"], s3.objects["b"]) == (2, LARGE[:500_000])


@pytest.mark.parametrize("fault,code,word", [
    ("away", "ConnectionLost", "tier.url"),
    ("lost-answer", "ConnectionLost", "tier.url"),
    ("slow-down", "SlowDown", "busy"),
    ("error", "InternalError", "fault"),
    ("redirect", "PermanentRedirect", "eu-north-9"),
    ("expired", "ExpiredToken", "expired"),
    ("denied", "AccessDenied", "s3:ListBucket"),
    ("timeout", "RequestTimeout", "slow"),
    ("archived", "InvalidObjectState", "archive class"),
    ("bare-404", "HTTP404", "tier.url")])
def test_a_fault_fails_all_calls_until_it_ends(s3, store, fault, code, word):
    s3.fail(fault)
    for result in (store.put("b", b"x"), store.put("b", LARGE), store.get("a"),
                   store.range("a", 0, 9), store.delete("b")):
        check_failure(result, code, word, f"{s3.origin}/bucket")
    assert s3.counts["requests"] == 5
    s3.heal()
    assert store.put("b", LARGE) == store.range("b", 0, 9) == DONE


def test_a_web_page_confirms_nothing(s3, store):
    s3.fail("web-page")
    for result in store.put("b", b"x"), store.get("a"), store.delete("a"):
        check_failure(result, "HTTP200", "does not answer like S3")


@pytest.mark.parametrize("fault", ["no-range", "wrong-range", "long-range"])
def test_other_bytes_than_the_range_are_refused(s3, store, fault):
    s3.fail(fault, 1)
    check_failure(store.range("a", 10, 1000), "WrongRange")
    assert (store.range("a", 10, 1000), store.got) == (DONE, LARGE[10:1010])


def test_a_cut_or_changed_body_is_not_a_short_object(s3, store):
    s3.fail("cut")
    for result in (store.get("a"), store.range("a", 0, 1000),
                   store.put("b", LARGE)):
        check_failure(result, "ConnectionLost")
    s3.heal()
    s3.fail("corrupt")
    check_failure(store.put("b", LARGE), "BadDigest")
    assert list(s3.objects) == ["a"]


def test_each_wrong_setting_has_its_own_message(s3, tmp_path, closing,
                                                open_store):
    def check(change, code, *words):
        store = open_store(s3.settings() | change)
        for result in store.get("a"), store.put("a", LARGE), store.delete("a"):
            check_failure(result, code, *words)

    unused = closing.enter_context(socket.socket())
    unused.bind(("127.0.0.1", 0))
    port = unused.getsockname()[1]
    check({"tier.url": f"http://127.0.0.1:{port}/b"}, "NoConnection", "port")
    check({"tier.url": f"{s3.origin}/other"}, "NoSuchBucket", "create it")
    check({"tier.region": "x"}, "AuthorizationHeaderMalformed", "tier.region")
    check({"tier.access_key": "x"}, "InvalidAccessKeyId", "tier.access_key")
    check({"tier.secret_key": "x"}, "SignatureDoesNotMatch", "tier.secret_key")
    check({"tier.secret_key": "env:UNSET"}, "NoKeys", "UNSET is not set")
    check({"tier.access_key": f"file:{tmp_path}/no"}, "NoKeys", "not read")
    s3.skew = 16 * 60
    check({}, "RequestTimeTooSkewed", "clock")
    assert not s3.objects


def test_only_a_trusted_server_gets_a_request(tmp_path, closing, open_store):
    pem = certificate(tmp_path, "s3", "127.0.0.1")
    other = certificate(tmp_path, "other", "127.0.0.2")
    s3 = closing.enter_context(S3Mock(pem=pem))
    misnamed = closing.enter_context(S3Mock(pem=other))
    system = {name: value for name, value in s3.settings().items()
              if name != "tier.ca"}
    for settings in system, system | {"tier.ca": other}, misnamed.settings():
        check_failure(open_store(settings).get("a"), "UntrustedCertificate",
                      "tier.ca")
    (tmp_path / "text").write_text("not PEM")
    check_failure(open_store(system | {"tier.ca": tmp_path / "text"}).get("a"),
                  "UnreadableCA", "tier.ca")
    plain = {"tier.url": system["tier.url"].replace("https", "http")}
    check_failure(open_store(system | plain).get("a"), "ConnectionLost",
                  "scheme")
    assert s3.counts["requests"] == misnamed.counts["requests"] == 0


def test_keys_are_read_for_each_request(s3, store):
    assert store.get("a") == DONE
    s3.keys = {s3.access_key: Key("changed")}
    file = pathlib.Path(s3.settings()["tier.secret_key"].removeprefix("file:"))
    file.write_text("changed\r\n", encoding="utf-16")
    assert store.get("a") == DONE
    file.write_text("secret+\r\nHost: other")
    check_failure(store.get("a"), "NoKeys", "one word")


def test_a_missing_libcurl_is_named(s3, tmp_path, open_store):
    (tmp_path / "libcurl.so.4").write_text("broken")
    store = open_store(s3.settings(), LD_LIBRARY_PATH=str(tmp_path))
    check_failure(store.get("a"), "NoLibcurl", "the package libcurl4")


@pytest.mark.parametrize("hanging", ["store", "role"])
def test_a_cancellation_ends_all_calls(hanging, s3, closing, open_store):
    role = closing.enter_context(RoleMock(s3, "instance"))
    (role if hanging == "role" else s3).fail("hang")
    store = open_store(role.settings())
    began = time.monotonic()
    store.call("cancel", 500)
    assert store.call("crowd", "a").error == "CANCELLED"
    assert time.monotonic() - began < BEFORE_TIMERS / 2
    assert store.get("a").error == "CANCELLED"


@pytest.mark.slow
def test_a_call_ends_after_30_seconds_without_progress(s3, store):
    s3.fail("hang", 1)
    check_failure(store.get("a"), "Timeout", "30 s")
    assert store.get("a") == DONE


@pytest.fixture(params=ROLES)
def role(request, s3, closing):
    return closing.enter_context(RoleMock(s3, request.param))


def test_all_threads_share_one_renewal(role, s3, open_store):
    store = open_store(role.settings(), **role.environment)
    role.delay = 0.1
    assert store.call("crowd", "a") == DONE
    assert role.counts["issued"] == 1
    role.change_token()
    role.expire()
    check_failure(store.delete("a"), "ExpiredToken")
    until(lambda: store.call("crowd", "a") == DONE)
    assert role.counts["issued"] == 2


def test_keys_are_renewed_early_and_outlast_the_service(role, s3, open_store):
    role.lifetime = 20
    store = open_store(role.settings(), **role.environment)
    assert store.delete("a") == DONE
    role.fail("error", 1)
    role.lifetime = 3600

    def is_renewed():
        assert store.delete("a") == DONE
        return role.counts["issued"] == 2

    until(is_renewed)
    assert (role.counts["InternalError"], s3.counts["ExpiredToken"]) == (1, 0)


def test_a_denial_renews_the_keys_at_most_once_a_second(role, s3, open_store):
    store = open_store(role.settings(), **role.environment)
    s3.fail("denied")
    began = time.monotonic()
    until(lambda: store.call("crowd", "a") and role.counts["issued"] >= 3)
    assert role.counts["issued"] <= time.monotonic() - began + 1


@pytest.mark.parametrize("fault,code", [
    ("away", "ConnectionLost"), ("denied", "AccessDenied"),
    ("redirect", "PermanentRedirect"), ("web-page", "NoKeys")])
def test_without_keys_the_store_gets_no_request(role, s3, open_store, fault,
                                                code):
    store = open_store(role.settings(), **role.environment)
    role.fail(fault)
    began = time.monotonic()
    check_failure(store.call("crowd", "a"), code, role.origin, "tier.role_url")
    assert role.counts["connections"] <= 2 * (time.monotonic() - began + 1)
    assert not s3.counts
    role.heal()
    until(lambda: store.delete("a") == DONE)


@pytest.mark.parametrize("kind,change,word", [
    ("web-identity", {"AWS_ROLE_ARN": None}, "AWS_ROLE_ARN is not set"),
    ("web-identity", {"AWS_WEB_IDENTITY_TOKEN_FILE": None}, "_FILE is not set"),
    ("container", {"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": "/"}, "not read"),
    ("container", {"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI": "x"}, "slash")])
def test_a_wrong_variable_is_named(s3, closing, open_store, kind, change, word):
    role = closing.enter_context(RoleMock(s3, kind))
    env = {name: value for name, value in (role.environment | change).items()
           if value}
    check_failure(open_store(role.settings(), **env).get("a"), "NoKeys", word)
    assert not role.counts


def test_a_containers_url_may_have_the_path(s3, closing, open_store):
    role = closing.enter_context(RoleMock(s3, "container"))
    store = open_store(
        role.settings() | {"tier.role_url": f"{role.origin}/v2/credentials/7"},
        AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=str(role.token_file))
    assert store.delete("a") == DONE
