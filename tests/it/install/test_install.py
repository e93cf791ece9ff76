"""`make install`, and what it makes of the help: man page and completions."""
import os
import pathlib
import re
import shutil
import subprocess

import pytest

import clients
from calls import topics
from clients import ROOT
from tutorial import Program, register
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours


def make(target, **variables):
    """With the program that is tested, which is not built again."""
    done = subprocess.run(
        ["make", "-s", "-o", clients.PROGRAM, target, f"BIN={clients.PROGRAM}",
         *(f"{k}={v}" for k, v in variables.items())],
        cwd=ROOT, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert done.returncode == 0, done.stdout
    return done.stdout


class Tree:
    """What was installed, as a user in an empty folder sees it."""

    def __init__(self, root, prefix):
        self.root = root
        self.share = root / prefix / "share"
        self.program = root / prefix / "bin/tidemark"
        self.config = root / "etc/tidemark/config.lua"
        self.here = root / "empty"
        self.here.mkdir()

    def run(self, *args, given=None):
        return subprocess.run(
            [self.program, *args], text=True, cwd=self.here, input=given,
            capture_output=True, timeout=60)


@pytest.fixture(scope="module")
def staged(tmp_path_factory):
    """As a package is made: DESTDIR. Tests change nothing in it."""
    root = tmp_path_factory.mktemp("staged")
    make("install", DESTDIR=root, PREFIX="/usr")
    return Tree(root, "usr")


def test_the_version_names_the_feature_level(staged, start_broker):
    """And apt takes it for an upgrade of the packages 0.1.0."""
    version = staged.run("--version").stdout.split()[1]
    status = staged.run("cluster", "status", "--json", "--data",
                        start_broker().dir()).stdout
    level = re.search(r'"supported_level":(\d+)', status)[1]
    assert re.fullmatch(rf"0\.{level}\.\d+", version), "see base/version.h"
    assert f"This is version {version}" in (
        ROOT / "core/docs/upgrade.md").read_text()
    subprocess.run(["dpkg", "--compare-versions", f"{version}-20200101.0", "gt",
                    "0.1.0-20990101.0"], check=True)


def test_the_version_has_the_commit_and_is_the_tag_of_the_manifest(staged):
    version = re.fullmatch(
        r"tidemark (\S+) \(commit ([0-9a-f]{12}(-modified)?|unknown)\)\n",
        staged.run("--version").stdout)[1]
    assert f"image: localhost/tidemark:{version} " in (
        ROOT / "scripts/package/kubernetes/tidemark.yaml").read_text()


def test_an_installed_broker_needs_nothing_but_its_tree(staged, start_broker):
    """Its config declares the topic of the tutorial."""
    broker = start_broker(TIDEMARK=str(staged.program))
    with Connection(broker.bootstrap) as raw:
        assert topics(raw)["users"][1] == 4
    done = staged.run("config", "check")
    assert done.stdout == (f"{staged.config}: good: 2 listeners, 1 topic, "
                           "data in /var/lib/tidemark\n")


def test_the_tutorial_works_with_an_installed_broker(staged, start_broker):
    broker = start_broker(TIDEMARK=str(staged.program),
                          **{"coordinator.initial_rebalance_delay": "0"})
    users = register(broker.bootstrap, 100)
    with Program(broker.bootstrap, "consumer.py", "crew") as consumer:
        until(lambda: len(consumer.lines) >= 100, 120)
        consumer.ctrl_c()
    assert sorted(consumer.names()) == sorted(users)
    assert len(consumer.partitions()) == 4
    data = "--data", broker.dir()
    staged.run("group", "reset", "crew", "--to", "first", "--yes", *data)
    done = staged.run("sql", "--csv", "select sum(lag) n from lag", *data)
    assert done.stdout.split() == ["n", "100"], done


def test_the_installed_launcher_finds_the_installed_program(staged):
    launcher = staged.program.with_name("tidemark-broker")
    address, handle = subprocess.check_output(
        [launcher, "start", "1"], text=True, cwd=staged.here,
        env={**os.environ, "TIDEMARK": "", "LIFE": "120"}).split()
    try:
        assert pathlib.Path(handle, "program").read_text() == (
            f"{staged.program}\n")
        assert staged.run("health", "--server", address).stdout == "ok\n"
    finally:
        subprocess.run([launcher, "rm", handle], check=True)


def test_shipped_plugins_are_found_by_name(staged, start_broker, tmp_path):
    done = staged.run("plugin", "run", "murmur2", given="a\n")
    assert done.returncode == 0, done
    done = staged.run("plugin", "test", "murmur2")
    assert done.returncode == 0, done
    config = tmp_path / "config.lua"
    config.write_text("topics = { a = { partitioner = 'crc32' } }")
    broker = start_broker(TIDEMARK=str(staged.program), CONFIG=str(config))
    done = staged.run("plugin", "list", "--data", broker.dir(), "--json")
    assert '"plugin":"crc32"' in done.stdout, done


def test_a_new_plugin_says_where_the_broker_looks(staged, tmp_path):
    told = subprocess.run(
        [staged.program, "plugin", "new", "mine"], cwd=tmp_path, text=True,
        capture_output=True, timeout=60, check=True).stdout
    assert told.endswith(
        f" plugins/mine.lua {staged.config.parent}/plugins/mine.lua\n")


def test_the_unit_names_what_was_installed(staged):
    unit = next(staged.root.rglob("tidemark.service")).read_text()
    assert ("ExecStart=/usr/bin/tidemark serve --config "
            "/etc/tidemark/config.lua\n") in unit
    assert not re.search(r"@\w+@", unit)


def test_a_config_stays_when_the_program_is_installed_again(tmp_path):
    """In a folder of a user's own, who needs no rights for it."""
    text = make("install", PREFIX=tmp_path)
    assert f"installed {tmp_path}/bin/tidemark" in text
    tree = Tree(tmp_path, "")
    assert f"to start it: {tree.program} serve --config {tree.config}\n" in text
    assert f"data in {tmp_path}/var/lib" in tree.run("config", "check").stdout
    tree.config.write_text("topics = { mine = {} }\n")
    make("install", PREFIX=tmp_path)
    assert tree.run("config", "check").stdout.startswith(
        f"{tree.config}: good: 2 listeners, 1 topic")
    (tree.here / "config.lua").write_text("topics = { a = {}, b = {} }")
    assert tree.run("config", "check").stdout.startswith(
        "config.lua: good: 2 listeners, 2 topics")
    make("uninstall", PREFIX=tmp_path)
    left = [p for p in tmp_path.rglob("*") if p.is_file()]
    assert sorted(left) == [tree.here / "config.lua", tree.config]


@pytest.fixture(scope="module")
def commands(staged):
    """What --help says: the options of each command."""
    listed = re.findall(r"^  tidemark (.*?)  ", staged.run("--help").stdout,
                        re.M)
    return {name: re.findall(r"^  (--\S+)", staged.run(
        *name.split(), "--help").stdout, re.M) for name in listed}


ASK = """set -euo pipefail
source "$1"
compopt() { :; } # which is for a real completion alone
while IFS= read -r COMP_LINE; do
    COMP_POINT=${#COMP_LINE}
    _tidemark "${COMP_LINE%% *}"
    (IFS=' ' && echo "${COMPREPLY[*]}")
done
"""


def complete(staged, *lines):
    """What bash offers at the end of each line."""
    script = staged.share / "bash-completion/completions/tidemark"
    done = subprocess.run(
        ["bash", "-c", ASK, "-", script], text=True, cwd=staged.here,
        input="".join(f"{staged.program} {line}\n" for line in lines),
        capture_output=True, timeout=60)
    assert (done.returncode, done.stderr) == (0, ""), done
    return [line.split() for line in done.stdout.splitlines()]


def test_bash_completes_all_commands_and_options(staged, commands):
    offered = complete(staged, *(f"{name} --" for name in commands))
    assert len(commands) > 20
    for (name, options), words in zip(commands.items(), offered, strict=True):
        assert words == [*options, "--help"], name
    first, topic = complete(staged, "", "topic ")
    assert {n.split()[0] for n in commands} <= set(first)
    assert [f"topic {verb}" for verb in topic[:-1]] == [
        n for n in commands if n.startswith("topic ")]


def test_bash_completes_values_files_topics_and_groups(
        staged, start_broker):
    """Bash replaces what follows the last "=" or ":"."""
    broker = start_broker(**{"coordinator.initial_rebalance_delay": "0"})
    for topic in "orders", "users":
        staged.run("topic", "create", topic, "--server", broker.bootstrap)
    for group in "crew", "a:b", "$(touch evil)", "two words":
        done = staged.run("consume", "users", "--group", group, "--to", "end",
                          "--server", broker.bootstrap)
        assert done.returncode == 0, done
    (staged.here / "some.lua").touch()
    at = broker.bootstrap
    assert complete(
        staged, "produce x --acks ", "produce x --acks=a", "serve --config s",
        f"topic describe --server {at} ", f"consume --server={at} u",
        f"group reset --server {at} ", f"group describe --server {at} a:",
    ) == [["0", "1", "all"], ["all"], ["some.lua"], ["orders", "users"],
          ["users"], ["a:b", "crew"], ["b"]]


def test_zsh_completes_all_commands_and_options(staged, commands):
    script = staged.share / "zsh/vendor-completions/_tidemark"
    if shutil.which("zsh"):
        subprocess.run(["zsh", "-n", script], check=True)
    cases = re.findall(r"^    '([^']*)'(?:\\ \*)?\)\n(.*?);;$",
                       script.read_text(), re.M | re.S)
    assert {name: re.findall(r"^ *'\*?(--[\w-]+)", text, re.M)
            for name, text in cases} == {
                n: [*options, "--help"] for n, options in commands.items()}


def test_the_man_page_has_all_commands_and_options(staged, commands):
    page = staged.share / "man/man1/tidemark.1"
    text = re.sub(r"\\f\w|\\(?=-)", "", page.read_text())
    sections = re.split(r"^\.SS ", text.split("\n.SH EXIT")[0], flags=re.M)
    assert {re.match("[a-z -]*[a-z]", section)[0]: re.findall(
        r"^\.TP\n(--\S+)", section, re.M) for section in sections[1:]
    } == commands


@pytest.mark.parametrize("reader", (
    ("man", "--warnings", "-E", "UTF-8", "-l"),
    ("groff", "-man", "-ww", "-z", "-Tutf8"),
    ("mandoc", "-T", "lint", "-W", "warning")), ids=lambda r: r[0])
def test_readers_of_man_pages_have_no_complaint(staged, reader):
    if shutil.which(reader[0]):
        done = subprocess.run(
            [*reader, staged.share / "man/man1/tidemark.1"], text=True,
            capture_output=True, check=True)
        assert done.stderr == ""


def test_nothing_of_this_machine_is_in_what_is_installed(staged):
    for path in staged.share.rglob("*"):
        if path.is_file():
            assert bytes(ROOT) not in path.read_bytes(), path


def assert_pages_are_complete(docs):
    links = [page.parent / target for page in docs.rglob("*.md")
             for target in re.findall(r"\]\(([^):#\s]+)(?:#[^)]*)?\)", re.sub(
                 r"```.*?```|`[^`\n]*`", "", page.read_text(), flags=re.S))]
    assert len(links) > 20
    assert [link for link in links if not link.exists()] == []
    for pattern in "core/docs/**/*.*", "plugins/*.md", "plugins/types/*":
        for path in ROOT.glob(pattern):
            assert (docs / path.relative_to(ROOT)).exists() == (
                path.suffix != ".pyc"), path


def test_the_installed_pages_have_no_dead_link(staged):
    assert_pages_are_complete(staged.share / "doc/tidemark")


def test_the_package_names_its_libraries_and_keeps_the_links(tmp_path):
    make("debhelper", DEB_DIR=tmp_path, SAN="", STATIC="",
         DPKG_DEB_COMPRESSOR_TYPE="none")
    deb, = tmp_path.glob("*.deb")
    fields = dict(re.findall(r"^(\S+): (.*)", subprocess.check_output(
        ["dpkg-deb", "-f", deb], text=True), re.M))
    assert re.fullmatch(r"codemirror-js \(= 5\S+\), lua5.4 \(= 5\S+\), "
                        r"node-chart.js \(= 3\S+\), protobuf \(= \S+\), "
                        r"\S*raft \(= 0.22\S+\)",
                        fields["Static-Built-Using"])
    needed = subprocess.check_output(
        ["ldd", f"{clients.PROGRAM}-without-stubs"], text=True)
    for library in "libc", "libssl", "libsqlite3", "libzstd":
        assert (library in fields["Depends"]) == (f"{library}.so" in needed)
    subprocess.run(["dpkg-deb", "-R", deb, tmp_path / "tree"], check=True)
    assert (tmp_path / "tree/DEBIAN/config").exists()
    licences = (tmp_path / "tree/usr/share/doc/tidemark/copyright").read_text()
    assert "==== node-chart.js" in licences and "==== codemirror-js" in licences
    assert_pages_are_complete(tmp_path / "tree/usr/share/doc/tidemark")


DEBCONF = """Config: answers
Templates: templates

Name: answers
Driver: File
Filename: {0}/answers.dat

Name: templates
Driver: File
Filename: {0}/templates.dat
"""


@pytest.mark.parametrize("answer", ("true", "false", "none", "no debconf"))
def test_a_purge_deletes_the_data_only_after_a_yes(answer, tmp_path):
    """The real script and debconf, with a data folder of the test's own."""
    debian = ROOT / "scripts/package/debian"
    data, postrm = tmp_path / "data", tmp_path / "tidemark.postrm"
    (data / "log").mkdir(parents=True)
    script, count = re.subn(r"(?m)^data=.*", f"data={data}",
                            (debian / "postrm").read_text())
    assert count == 1 and "/var/lib/tidemark" not in script
    if answer == "no debconf":
        script = script.replace("/usr/share/debconf", f"{tmp_path}/absent")
    postrm.write_text(script)
    postrm.chmod(0o755)
    shutil.copy(debian / "templates", tmp_path / "tidemark.templates")
    (tmp_path / "rc").write_text(DEBCONF.format(tmp_path))
    env = {"PATH": os.environ["PATH"], "DEBCONF_SYSTEMRC": tmp_path / "rc",
           "DEBIAN_FRONTEND": "noninteractive"}
    if answer in ("true", "false"):
        subprocess.run(
            ["debconf-set-selections"], env=env, text=True, check=True,
            input=f"tidemark tidemark/delete-data boolean {answer}\n")
    done = subprocess.run([postrm, "purge"], env=env, text=True, check=True,
                          capture_output=True, timeout=60)
    assert (data / "log").exists() == (answer != "true")
    assert (f"stays in {data}" in done.stderr) == (answer != "true")


def test_a_relative_prefix_is_refused():
    done = subprocess.run(
        [ROOT / "scripts/package/install", clients.PROGRAM], text=True,
        env={"PATH": os.environ["PATH"], "PREFIX": "here"},
        capture_output=True)
    assert done.returncode == 1
    assert "PREFIX is not an absolute path: here" in done.stderr
    assert not pathlib.Path(ROOT / "here").exists()
