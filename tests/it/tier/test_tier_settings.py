"""The table `tier` of config.lua. No test here sends a request to a store."""
import pathlib

import pytest

from commands import run
from launcher import serving
from s3_mock import S3Mock
from store_calls import without_aws

pytestmark = pytest.mark.ours

KEYS = 'access_key = secret("env:ID"), secret_key = secret("file:s3.key")'
BUCKET = 'url = "https://s3.example/b", region = "r"'
STS = 'role = "web-identity", role_url = '


def check(folder, tier, *args, **env):
    (folder / "s3.key").write_text("hush-hush\n")
    (folder / "config.lua").write_text(f"\ntier = {{ {tier} }}\n")
    done = run(folder, "config", "check", "--data", "data", *args,
               **{"ID": "hush", **env})
    assert "hush" not in done.stdout + done.stderr
    return done


def with_url(url):
    return f'url = "{url}", region = "r", {KEYS}'


@pytest.mark.parametrize("tier", [
    'folder = ".", cache = "1MiB", keep_deleted = "1s", metadata_every = "1s"',
    f"{BUCKET}, {KEYS}, role = false",
    with_url("https://b.s3.example"),
    with_url("http://localhost:9000/b/"),
    with_url("http://s3.example/b") + ", allow_insecure = true",
    f'{BUCKET}, role = "instance", role_url = "http://keys.example"'])
def test_a_good_table_gets_no_warning(tmp_path, tier):
    done = check(tmp_path, tier)
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.parametrize("tier,key,remedy", [
    ('cache = "1GiB"', "", "add folder"),
    ('foldr = "x"', "", 'did you mean "folder"'),
    (f'folder = ".", {BUCKET}, {KEYS}', ".folder", "remove folder or url"),
    ('folder = "data"', ".folder", "inside the data folder"),
    ('folder = "x/../data/./tier/"', ".folder", "inside the data folder"),
    ('folder = "link/log"', ".folder", "inside the data folder"),
    ('folder = ".", region = "r"', ".region", "remove it"),
    ('folder = ".", secret_key = "hush"', ".secret_key", "remove it"),
    ('folder = ".", keep_deleted = "500ms"', ".keep_deleted", "1s"),
    ('folder = ".", keep_deleted = "6M"', ".keep_deleted", "180d"),
    (with_url("s3://b/p"), ".url", "https://ENDPOINT/BUCKET"),
    (with_url("https://me:hush@s3.example/b"), ".url", "remove them"),
    (with_url("http://s3.example/b"), ".url", "allow_insecure"),
    (with_url("http://127.0.0.1:9000"), ".url", "add /BUCKET"),
    (f'url = "https://s3.example/b", {KEYS}', ".region", "us-east-1"),
    (f'url = "https://s3.example/b", region = "a b", {KEYS}', ".region",
     "a name"),
    (f'{BUCKET}, access_key = secret("env:ID")', ".secret_key", "give a role"),
    (f'{BUCKET}, secret_key = secret("env:ID")', ".access_key", "give a role"),
    (f"{BUCKET}, {KEYS}".replace("env:ID", "env:NO"), ".access_key", "set it"),
    (f"{BUCKET}, {KEYS}".replace("s3.key", "no"), ".secret_key", "the path"),
    (f'{BUCKET}, access_key = 7, secret_key = secret("env:ID")', ".access_key",
     "expected secret("),
    (f'{BUCKET}, {KEYS}, ca = "no.crt"', ".ca", "the path"),
    (f'{BUCKET}, {KEYS}, role_url = "https://x.example"', ".role_url",
     "role ="),
    (f'{BUCKET}, role = "machine"', ".role", '"instance"'),
    (f'{BUCKET}, role = "instance"', ".role_url", "no default"),
    (f'{BUCKET}, role = "instance", role_url = "x"', ".role_url", "https://"),
    (f'{BUCKET}, {STS}"http://sts.example"', ".role_url", "use https://"),
    (f'{BUCKET}, {STS}"https://sts.example", access_key = "hush"',
     ".access_key", "replaces the keys")])
def test_a_mistake_has_its_place_and_remedy(tmp_path, tier, key, remedy):
    (tmp_path / "data/log").mkdir(parents=True)
    (tmp_path / "link").symlink_to("data")
    done = check(tmp_path, tier, AWS_ROLE_ARN="role",
                 AWS_WEB_IDENTITY_TOKEN_FILE="token")
    line, count = done.stderr.splitlines()
    assert (done.returncode, count[:7]) == (1, "1 error")
    assert line.startswith(f"config.lua:2: tier{key}: ")
    assert remedy in line


def test_web_identity_needs_its_variables(tmp_path):
    done = check(tmp_path, f'{BUCKET}, {STS}"https://sts.example"')
    assert "AWS_ROLE_ARN" in done.stderr
    assert "AWS_WEB_IDENTITY_TOKEN_FILE" in done.stderr


@pytest.mark.parametrize("tier,warning", [
    ('folder = "away"', "mount or create it"),
    (f'{BUCKET}, access_key = "hush", secret_key = "hush"', "plain text")])
def test_a_doubtful_table_gets_a_warning(tmp_path, tier, warning):
    done = check(tmp_path, tier)
    assert done.returncode == 0
    assert warning in done.stderr


def test_a_check_names_the_package_of_libcurl(tmp_path):
    (tmp_path / "libcurl.so.4").write_text("broken")
    path = {"LD_LIBRARY_PATH": str(tmp_path)}
    assert check(tmp_path, 'folder = "."', **path).returncode == 0
    done = check(tmp_path, f"{BUCKET}, {KEYS}", **path)
    assert done.returncode == 1
    assert "install the package libcurl4" in done.stderr


def test_a_broker_shows_its_store_but_no_key(tmp_path):
    with S3Mock() as s3:
        settings = s3.settings() | {"tier.access_key": s3.access_key,
                                    "tier.secret_key": s3.secret_key}
        sets = [f"{name}={value}" for name, value in settings.items()]
        with serving(tmp_path, *sets, env=without_aws()) as (broker, _):
            told = broker.said
            for words in (["sql", "--json", "select * from settings"],
                          ["export"], ["doctor"], ["cluster", "status"]):
                done = run(tmp_path, *words, "--data", tmp_path)
                told += done.stdout + done.stderr
    assert settings["tier.url"] in told
    assert told.count("[hidden]") >= 2
    assert s3.access_key not in told
    assert s3.secret_key not in told


def test_a_broker_without_a_url_has_no_libcurl(tmp_path):
    with serving(tmp_path / "data", f"tier.folder={tmp_path}") as (broker, _):
        maps = pathlib.Path(f"/proc/{broker.pid}/maps").read_text()
    assert "libcurl" not in maps
