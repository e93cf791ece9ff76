"""`make run` and its scripts, in a copy of the tree with a tiny program.

No test changes the machine or uses the network: apt is either a mock, or the
real one with its sources, keys and state in the test's folder. Only
`setup-libraft` downloads a file, once."""
import contextlib
import email.utils
import fcntl
import functools
import hashlib
import http.server
import os
import re
import shutil
import subprocess
import threading

import pytest

from clients import ROOT

pytestmark = pytest.mark.ours

MAIN = """#include <lauxlib.h>
#include <raft.h>
#include <stdio.h>
#include <zlib.h>
int main(void)
{
    return !luaL_newstate() || !zlibVersion() || !raft_strerror(1) ||
           puts("serving") < 0;
}
"""
# The tiny program needs none of the generated sources.
GENERATED = ("build/gen/base/errors.h", "build/gen/wire.mk",
             "build/gen/metadata/model/row_kinds.h",
             "build/gen/tools/sql/live_tables.h")


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


class Tree:
    def __init__(self, root):
        self.root = root
        self.bin = root / "bin"
        self.bin.mkdir()
        self.env = {"PATH": f"{self.bin}:{os.environ['PATH']}", "HOME": root,
                    "LIBRAFT_SOURCE": root / "absent.tar.gz"}
        shutil.copytree(ROOT / "scripts", root / "scripts")

    def run(self, *args, code=0, **env):
        done = subprocess.run(
            args, cwd=self.root, env={**self.env, **env}, text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120)
        assert done.returncode == code, done.stdout
        return done.stdout

    def mock(self, path, script):
        (self.root / path).unlink(missing_ok=True)
        write(self.root / path, f"#!/bin/sh\n{script}\n")
        (self.root / path).chmod(0o755)

    def allow_only(self, *programs):
        self.env["PATH"] = str(self.bin)
        for name in "sh", "dirname", *programs:
            (self.bin / name).symlink_to(shutil.which(name, path=os.defpath))

    def libraries(self):
        return set(re.findall(r"Shared library: \[lib(.*)\.so", self.run(
            "readelf", "-d", "build/tidemark")))


@pytest.fixture
def tree(tmp_path):
    return Tree(tmp_path)


@pytest.fixture
def project(tree):
    shutil.copy(ROOT / "Makefile", tree.root)
    write(tree.root / "core/FLOORS", "folder io | | loop\n")
    write(tree.root / "core/main.c", MAIN)
    for name in GENERATED:
        write(tree.root / name, "")
    raft = tree.root / "build/deps/raft/usr"
    write(raft / "include/raft.h", "const char *raft_strerror(int error);\n")
    (raft / "lib").mkdir()
    make_libraft(tree, "first")
    tree.mock("scripts/deps", "true")
    return tree


def make_libraft(tree, text):
    """With an old date, as dpkg leaves it."""
    archive = tree.root / "build/deps/raft/usr/lib/libraft.a"
    write(tree.root / "raft.c",
          f'const char *raft_strerror(int error) {{ return "{text}"; }}')
    tree.run("gcc", "-c", "-fPIC", "raft.c")
    tree.run("ar", "rcs", archive, "raft.o")
    os.utime(archive, (1e9, 1e9))


def test_libraries_are_shared_unless_static_is_set(project):
    for args, shared in ((), {"z"}), (("STATIC=1",), set()), (
            ("STATIC=0",), {"z"}):
        project.run("make", *args)
        assert project.libraries() - {"c", "m"} == shared


def test_an_updated_archive_is_linked_again(project):
    project.run("make")
    project.run("make", "-q")
    make_libraft(project, "the update")
    assert project.run("make") == "ld build/tidemark\n"
    assert b"the update" in (project.root / "build/tidemark").read_bytes()


PRINTS_COMMIT = """#include <stdio.h>
extern const char version_commit[];
int main(void) { return printf("%s", version_commit) < 0; }
"""


def commit_all(tree):
    """Returns the commit, as the program names it."""
    shutil.copy(ROOT / ".gitattributes", tree.root)
    write(tree.root / ".gitignore", "/build/\n")
    tree.run("sh", "-ec", "git init -q; git add .; git -c user.name=a "
             "-c user.email=a@example.com commit -q --allow-empty -m change")
    return tree.run("git", "rev-parse", "HEAD")[:12]


def test_a_new_commit_compiles_only_its_own_file(project):
    write(project.root / "core/main.c", PRINTS_COMMIT)
    assert project.run("make", "run").endswith("\nunknown")
    for _ in range(2):
        commit = commit_all(project)
        assert project.run("make") == (
            "cc build/gen/commit.c\nld build/tidemark\n")
        assert project.run("make", "run") == commit
    write(project.root / "plugins/new.lua", "")
    assert project.run("make", "run").endswith(f"\n{commit}-modified")


def test_an_archive_keeps_its_commit_inside_another_repository(tree):
    commit = commit_all(tree)
    tree.run("sh", "-ec", "git archive --prefix=old/ HEAD | tar x")
    assert commit_all(tree) != commit
    assert tree.run("old/scripts/make/commit") == f"{commit}\n"


@pytest.mark.parametrize("has_git, reason", (
    (True, "new.lua\nrelease: these changes are in no commit"),
    (False, "the commit of these sources is unknown")))
def test_a_release_needs_a_commit(has_git, reason, tree):
    tree.mock("scripts/deps", "exit 9")
    if has_git:
        commit_all(tree)
    write(tree.root / "new.lua", "")
    assert reason in tree.run("scripts/package/release", code=1)


def test_a_clone_on_windows_has_the_same_bytes(tree):
    """Its scripts build the image. Some inputs of the fuzzers have CRLF."""
    shutil.copytree(ROOT / "tests/fuzz", tree.root / "tests/fuzz")
    tree.run("git", "config", "--global", "core.autocrlf", "true")
    commit_all(tree)
    tree.run("git", "clone", "-q", ".", "clone")
    for folder in "scripts", "tests":
        tree.run("diff", "-rq", folder, f"clone/{folder}")


def test_exceptions_need_no_symbol_of_glibc_2_35(tree):
    write(tree.root / "a.cc", "int main() { try { throw 7; } "
                              "catch (int code) { return code; } }")
    tree.run("gcc", "-D_GNU_SOURCE", "-c", "scripts/make/find_object.c")
    tree.run("g++", "-static-libgcc", "-static-libstdc++", "a.cc",
             "find_object.o")
    tree.run("./a.out", code=7)
    assert "_dl_find_object" not in tree.run("nm", "-D", "a.out")


def test_the_console_is_built_in_only_with_its_libraries(project):
    library = project.root / "library.js"
    web = project.root / "core/server/console/web"
    write(project.root / "core/FLOORS", "folder server | | console\n")
    write(web / "libraries.txt", f"a.js {library}\n")
    write(web / "pages/b.css", "a {}")
    write(web / "main.css", "a {}")
    write(web / "main.js", "ours")
    packed = project.root / "build/gen/server/console/packed.c"

    def make():
        return project.run("make", packed.relative_to(project.root))

    assert f"no web console: {library} is missing" in make()
    assert "main.js" not in packed.read_text()
    for text in "first", "update":  # with an old date, as dpkg leaves it
        before = packed.read_text()
        write(library, text)
        os.utime(library, (1e9, 1e9))
        assert make() == ""
        assert packed.read_text() != before
    for url in "a.js", "main.js", "pages/b.css":
        assert f'"{url}"' in before


def test_make_run_shows_progress_in_a_few_lines_and_errors_in_full(project):
    for i in range(10):
        write(project.root / f"core/io/loop/{i}.c", f"int number_{i};\n")
    lines = project.run("make", "run").splitlines()
    assert len(lines) <= 6 and lines[-2:] == ["build: 100%", "serving"]
    assert project.run("make", "run") == "serving\n"
    write(project.root / "core/io/loop/0.c", "int number = unknown;\n")
    said = project.run("make", "run", code=2)
    assert "int number = unknown;" in said and "serving" not in said
    assert "gcc -std=c2" in project.run("make", "run", "V=1", code=2)


def test_an_error_in_a_unit_names_its_file_and_line(project):
    write(project.root / "core/io/loop/a.c", "int fine;\n")
    write(project.root / "core/io/loop/b.c", "\nint number = unknown;\n")
    assert "core/io/loop/b.c:2:14: error" in project.run("make", code=2)


def test_a_missing_brace_is_blamed_on_its_own_file_alone(project):
    write(project.root / "core/io/loop/a.c", "static void a(void)\n{\n")
    write(project.root / "core/io/loop/b.c", "static void b(void) {}\n")
    said = project.run("make", code=2)
    assert set(re.findall(r"(\w+\.c):[\d:]+ error", said)) == {"a.c"}


def test_a_name_that_two_files_define_is_shown_with_both(project):
    for name in "ab":
        write(project.root / f"core/io/loop/{name}.c", "enum { TWICE };\n")
    said = project.run("make", code=2)
    assert "b.c:1:8: error" in said and "a.c:1:8: note" in said


def test_a_removed_plugin_leaves_the_program(project):
    write(project.root / "core/FLOORS", "folder plugin | | host\n")
    for name in "stays", "goes":
        write(project.root / f"plugins/{name}.lua", "return {}\n")
    shipped = "build/gen/plugin/host/shipped.c"
    project.run("make", shipped)
    assert "goes.lua" in (project.root / shipped).read_text()
    (project.root / "plugins/goes.lua").unlink()
    project.run("make", shipped)
    assert "goes.lua" not in (project.root / shipped).read_text()
    project.run("make", "-q", shipped)


def test_a_macro_ends_with_its_file(project):
    write(project.root / "core/io/loop/a.c",
          "#define SIZE 1\n#define TWICE(n) n + n\nint a = TWICE(SIZE);\n")
    write(project.root / "core/io/loop/b.c", "enum { SIZE, TWICE };\n"
          "#if defined(TWICE)\n#error leaked\n#endif\n")
    project.run("make", "WERROR=1")


def test_a_static_function_cannot_take_the_calls_of_another_file(project):
    write(project.root / "core/io/loop/a.c",
          "static int f(void) { return 1; }\nint (*a)(void) = f;\n")
    write(project.root / "core/io/loop/b.c",
          "int f(void);\nint (*b)(void) = f;\n")
    assert "redundant-decls" in project.run("make", "WERROR=1", code=2)


def test_a_file_that_moves_to_another_folder_is_compiled_there(project):
    io = project.root / "core/io"
    write(project.root / "core/FLOORS", "folder io | | loop net\n")
    for name in "loop/stays", "loop/moves", "net/other":
        write(io / f"{name}.c", f"int {name.split('/')[1]};\n")
    project.run("make")
    (io / "loop/moves.c").rename(io / "net/moves.c")
    project.run("make")
    found = project.run("nm", "-A", "build/obj/io/loop-fast.o",
                        "build/obj/io/net-fast.o")
    assert re.findall(r"(\w+)-fast.* moves", found) == ["net"]
    project.run("make", "-q")


GUARDS = """#include <signal.h>
enum { ERR_NONE, ERR_SMALL, ERR_LARGE };
static void number_refuse(const char *why) { (void)why; }
int check(int n, int err);
int check(int n, int err)
{
    if (err) {
        return err;
    }
    if (n == 0) { /* a comment */
        return 7; /* another */
    }
    if (n == 1) {
        number_refuse("a comment /* or an ERR_CODE ) in a text");
        raise(SIGKILL);
    }
    if (n == 2) {
        number_refuse("two");
        return 7;
    }
    return n < 5 ? ERR_SMALL : ERR_NONE;
}
"""


def test_make_unreached_lists_the_refusals_that_no_test_reached(project):
    write(project.root / "core/io/loop/check.c", GUARDS)
    write(project.root / "core/main.c", "int check(int n, int err);\n"
          "int main(int n, char **words) { (void)words; return check(n, 0); }")
    (project.root / "tests/lib").mkdir(parents=True)
    shutil.copy(ROOT / "tests/lib/unreached.py", project.root / "tests/lib")
    project.mock("tests/it/run", '"$TIDEMARK" "$@"; "$TIDEMARK"; true')

    def unreached(tests):
        said = project.run("make", "unreached", "F=core/io/loop/check.c",
                           f"T={tests}")
        assert said.endswith(" of 4 refusals\n")
        return re.findall(r"^core/io/loop/check.c:(\d+): ", said, re.M)

    assert unreached("it") == ["11", "18", "21"]
    assert unreached("it/subject") == ["11", "21"]
    assert "does not begin with a part" in project.run(
        "make", "unreached", "F=core/io/loop/check.c", "T=groups", code=2)


WARNS = "static int unused;\n"


@pytest.mark.parametrize("goal", ("all", "run", "static"))
def test_a_warning_does_not_fail_the_build_of_a_user(goal, project):
    write(project.root / "core/io/loop/new.c", WARNS)
    assert "[-Wunused-variable]" in project.run("make", goal)


@pytest.mark.parametrize("check", ("test-tools", "WERROR=1"))
def test_a_check_compiles_again_only_the_files_that_warned(check, project):
    source = project.root / "core/io/loop/new.c"
    write(source, WARNS)
    project.run("make")
    project.run("make", "-q")
    for _ in range(2):
        said = project.run("make", check, code=2)
        assert "[-Werror=unused-variable]" in said and "main.c" not in said
    project.run("make", "test-tools", "WERROR=0")
    write(source, "int used;\n")
    project.run("make")
    project.run("make", "-q", check)


# As C23 has them, and glibc from 2.43 on.
KEEPS_CONST = """#include <stdlib.h>
#include <string.h>
#define KEEP(in, type, call) \\
    _Generic(0 ? (in) : (void *)1, const void *: (const type *)(call), \\
             default: call)
#define bsearch(key, in, ...) KEEP(in, void, bsearch(key, in, __VA_ARGS__))
#define memchr(in, ...) KEEP(in, void, memchr(in, __VA_ARGS__))
""" + "".join(f"#define {name}(in, x) KEEP(in, char, {name}(in, x))\n"
              for name in ("strchr", "strrchr", "strpbrk", "strstr"))


@pytest.mark.slow
@pytest.mark.timeout(1800)
def test_no_search_in_a_string_drops_const(tree):
    write(tree.root / "const.h", KEEPS_CONST)
    calls = re.compile(r"\b(bsearch|memchr|strr?chr|strpbrk|strstr)\(")
    paths = [p for p in ROOT.glob("core/**/*.c") if calls.search(p.read_text())]
    assert paths
    for path in paths:
        tree.run("gcc", "-std=c2x", "-D_GNU_SOURCE", "-fsyntax-only",
                 "-Werror=discarded-qualifiers", "-include", "const.h",
                 f"-I{ROOT}/core", f"-I{ROOT}/build/gen",
                 "-I/usr/include/lua5.4",
                 f"-I{ROOT}/build/deps/raft/usr/include", path)


@pytest.fixture
def mock_apt(tree):
    """A user with sudo, and an apt that prints 200 lines."""
    tree.allow_only("mktemp", "rm", "tail", "cat", "seq", "date")
    tree.mock("bin/id", "echo 1000")
    tree.mock("bin/sudo", 'unset DEBIAN_FRONTEND; exec "$@"')
    tree.mock("bin/apt-cache", "true")
    tree.mock("bin/dpkg-query", "cat installed")
    tree.mock("bin/apt-get", """
        [ "$DEBIAN_FRONTEND" = noninteractive ] || exit 1
        for i in $(seq 0 99); do
            echo "Unpacking $i"
            echo "pmstatus:libc6:amd64:$i.5:Installing libc6 (amd64)" >&3
        done
        [ -z "$BROKEN" ] || { echo "E: the disk is full" >&2; exit 100; }
        echo debhelper=installed > installed""")
    return tree


def test_apt_shows_progress_in_a_few_lines(mock_apt):
    assert mock_apt.run("scripts/deps", "package").splitlines() == [
        "deps: installing debhelper", "deps:  25%", "deps:  50%", "deps:  75%",
        "deps: 100%"]
    assert mock_apt.run("scripts/deps", "package") == ""


def test_only_a_prometheus_that_apt_has_added_is_disabled(mock_apt):
    mock_apt.mock("bin/systemctl", 'echo "$@" >> services')
    mock_apt.run("scripts/deps", "test-more", code=1)  # the mock adds nothing
    mock_apt.mock("bin/prometheus", "true")
    mock_apt.run("scripts/deps", "test-more", code=1)
    assert (mock_apt.root / "services").read_text() == (
        "disable --now prometheus\n")


def test_apt_shows_everything_after_an_error_or_on_request(mock_apt):
    said = mock_apt.run("scripts/deps", "package", BROKEN="1", code=1)
    assert "Unpacking 99\nE: the disk is full" in said
    assert "Unpacking 99" in mock_apt.run("scripts/deps", "package", V="1")


APT_LOCKS = ("var/lib/apt/lists/lock", "var/cache/apt/archives/lock",
             "var/lib/dpkg/lock-frontend", "var/lib/dpkg/lock")


@contextlib.contextmanager
def locked(path):
    """Holds the lock as apt does."""
    write(path, "")
    with path.open("w") as file:
        fcntl.lockf(file, fcntl.LOCK_EX)
        yield


@pytest.fixture
def real_apt(tree):
    """The real apt, with an archive that offers debhelper, and a mock dpkg."""
    root = tree.root
    write(root / "archive/p.deb", "x")
    write(root / "archive/Packages",
          "Package: debhelper\nVersion: 1\nArchitecture: all\nSize: 1\n"
          f"Filename: p.deb\nSHA256: {hashlib.sha256(b'x').hexdigest()}\n")
    write(root / "etc/apt/sources.list",
          f"deb [trusted=yes] copy:{root}/archive ./\n")
    write(root / "var/lib/dpkg/status", "")
    for folder in "lib/apt/lists", "cache/apt/archives", "log/apt":
        (root / "var" / folder / "partial").mkdir(parents=True)
    write(root / "apt.conf", f"""Dir "{root}";
        Dir::State::status "{root}/var/lib/dpkg/status";
        Dir::Bin::dpkg "{root}/bin/dpkg";""")
    tree.env.update(APT_CONFIG=root / "apt.conf", LANGUAGE="de", LANG="C.UTF-8")
    tree.mock("bin/id", "echo 0")
    tree.mock("bin/dpkg", f"""case $* in *--unpack*)
        echo debhelper=installed > {root}/installed ;; esac""")
    tree.mock("bin/dpkg-query", "cat installed")
    return tree


@pytest.mark.parametrize("lock", APT_LOCKS)
def test_deps_waits_for_another_apt(real_apt, lock):
    with contextlib.ExitStack() as held:
        held.enter_context(locked(real_apt.root / lock))
        with subprocess.Popen(
                ["timeout", "120", "scripts/deps", "package"], text=True,
                cwd=real_apt.root, env=real_apt.env, stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT) as deps:
            said = ""
            for line in deps.stdout:
                said += line
                if "waiting for another package manager" in line:
                    held.close()
    assert deps.returncode == 0, said
    assert said.count("waiting") == 1 and "trying again" not in said
    assert f"{lock}. It is held by process {os.getpid()}" in said


def test_deps_does_not_wait_for_ever(real_apt):
    """Each look at the clock moves it by ten minutes."""
    write(real_apt.root / "now", "0")
    real_apt.mock("bin/date", "n=$(cat now); echo $((n + 600)) | tee now")
    real_apt.mock("bin/sleep", "true")
    with locked(real_apt.root / "var/lib/dpkg/lock-frontend"):
        said = real_apt.run("scripts/deps", "package", code=1)
    assert said.count("waiting for") == 1
    assert "E: Could not get lock" in said and "could not install" in said


def test_without_apt_pkg_config_names_the_missing_libraries(tree):
    """Lua has the names that Fedora gives it."""
    tree.allow_only("gcc", "make", "pkg-config", "rm", "mkdir", "cp")
    tree.mock("bin/lua", "echo Lua 5.4.6")
    tree.env.update(PKG_CONFIG_LIBDIR=tree.bin, PKG_CONFIG_PATH=tree.root)

    def install(version, *names):
        for name in names:
            write(tree.root / f"{name}.pc", pc_file(name, version))

    install("5.4.6", "lua", "libuv", "sqlite3", "libssl", "zlib", "liblz4",
            "jansson", "cjose", "libedit")
    install("10.42", "libpcre2-8")
    install("0.15.0", "raft")
    said = tree.run("scripts/deps", code=1)
    assert re.findall(r"the (?:library|program) (\w+)", said) == [
        "libzstd", "snappy", "libcurl"]
    install("1.5", "snappy", "libzstd")
    install("7.88.1", "libcurl")
    said = tree.run("scripts/deps", code=1)
    assert "no version >= 0.22.1" in said and "building 0.22.1" in said
    install("0.22.1", "raft")
    assert tree.run("scripts/deps") == ""


@pytest.mark.parametrize("name, old, least", (
    ("sqlite3", "3.37.2", "3.38.0"), ("libssl", "1.1.1w", "3.0.0"),
    ("libuv", "1.24.1", "1.32.0"), ("libpcre2-8", "10.23", "10.30"),
    ("libzstd", "1.3.8", "1.4.0")))
def test_an_old_library_is_named_before_the_compiler_starts(
        name, old, least, project):
    shutil.copy(ROOT / "scripts/deps", project.root / "scripts")
    project.mock("bin/apt-get", "exit 1")
    project.mock("scripts/libraft", "true")
    project.env["PKG_CONFIG_PATH"] = project.root
    write(project.root / f"{name}.pc", pc_file(name, old))
    for goal in "all", "deps", "run", "static":
        said = project.run("make", goal, code=2)
        assert f"{name} {old} is too old: Tidemark needs {least} " in said
        assert "use the static program" in said
    assert not (project.root / "build/obj").exists()
    write(project.root / f"{name}.pc", pc_file(name, least))
    assert project.run("make", "deps") == ""


def pc_file(name, version):
    return f"Name: {name}\nDescription: -\nVersion: {version}\n"


@pytest.fixture(scope="module")
def gpg(tmp_path_factory):
    """Runs gpg with the keys "archive" and "stranger"."""
    home = "--homedir", tmp_path_factory.mktemp("g")

    def run(*args):
        subprocess.run(["gpg", *home, "-q", "--batch", "--passphrase=", *args],
                       check=True, timeout=60)

    try:
        for name in "archive", "stranger":
            run("--quick-generate-key", name, "ed25519", "sign")
        yield run
    finally:
        subprocess.run(["gpgconf", *home, "--kill", "gpg-agent"], check=True)


def publish(tree, gpg, suite, version="0.22.1", signer="archive"):
    """Makes a signed archive that has libraft-dev in the component universe."""
    def describe(path):
        return (hashlib.sha256(path.read_bytes()).hexdigest(),
                path.stat().st_size)

    control = (f"Package: libraft-dev\nVersion: {version}\nArchitecture: all\n"
               "Maintainer: nobody\nDescription: -\n")
    write(tree.root / "deb/DEBIAN/control", control)
    write(tree.root / "deb/usr/lib/any/pkgconfig/raft.pc",
          pc_file("raft", version))
    tree.run("dpkg-deb", "--nocheck", "-Znone", "-b", "deb", "raft.deb")
    dists, index = tree.root / "dists" / suite, "universe/binary-all/Packages"
    write(dists / index, "{}Filename: raft.deb\nSHA256: {}\nSize: {}\n".format(
        control, *describe(tree.root / "raft.deb")))
    write(dists / "Release",
          f"Suite: {suite}\nDate: {email.utils.formatdate(usegmt=True)}\n"
          "Architectures: all\nComponents: main universe\n"
          "SHA256:\n {} {} {}\n".format(*describe(dists / index), index))
    gpg("-u", signer, "-o", dists / "InRelease", "--clearsign",
        dists / "Release")
    gpg("-o", tree.root / "key.gpg", "--export", "archive")


SOURCES = {
    "sources.list": "deb [signed-by={0}/key.gpg] copy:{0} {1} main universe",
    "sources.list.d/own.sources":
        "Types: deb\nURIs: copy:{0}/third-party\nSuites: {1}\n"
        "Components: stable\n\n# The distribution\nTypes: deb deb-src\n"
        "URIs: copy:{0}\nSuites: {1} {1}-updates\nComponents: main universe\n"
        "Signed-By: {0}/key.gpg\n",
}


def fetch_libraft(tree, codename, sources="sources.list", code=0):
    root = tree.root
    write(root / "etc/apt" / sources, SOURCES[sources].format(root, codename))
    write(root / "apt.conf", f'Dir "{root}";\n')
    write(root / "os-release", f"VERSION_CODENAME={codename}\n")
    return tree.run("scripts/libraft", "raft", code=code,
                    APT_CONFIG=root / "apt.conf", PKG_CONFIG_LIBDIR=tree.bin,
                    OS_RELEASE=root / "os-release")


@pytest.mark.parametrize("sources", SOURCES)
@pytest.mark.parametrize("codename,suite", (
    ("noble", "noble"), ("bookworm", "bookworm-backports")))
def test_libraft_comes_with_the_keys_and_components_of_the_machine(
        codename, suite, sources, tree, gpg):
    publish(tree, gpg, suite)
    fetch_libraft(tree, codename, sources)
    assert (tree.root / "raft/usr/lib/any/pkgconfig/raft.pc").exists()
    assert fetch_libraft(tree, codename, sources) == ""


def test_libraft_needs_no_lock_of_the_machine(tree, gpg):
    publish(tree, gpg, "noble")
    with contextlib.ExitStack() as held:
        for lock in APT_LOCKS:
            held.enter_context(locked(tree.root / lock))
        fetch_libraft(tree, "noble")


@pytest.mark.parametrize("fault,reason", (
    ({"version": "0.18.1"}, "noble has libraft 0.18.1"),
    ({"signer": "stranger"}, "is not signed")))
def test_an_old_or_unsigned_libraft_is_refused(fault, reason, tree, gpg):
    publish(tree, gpg, "noble", **fault)
    said = fetch_libraft(tree, "noble", code=1)
    assert reason in said and "building 0.22.1" in said
    assert not (tree.root / "raft").exists()


@pytest.fixture(scope="module")
def release():
    """Debian's archive of the pinned sources."""
    subprocess.run([ROOT / "tests/it/setup-libraft"], check=True)
    return ROOT / "build/libraft-source/raft_0.22.1.orig.tar.gz"


@pytest.fixture
def site(tree):
    """The URL at which a server offers the files of the tree."""
    handler = functools.partial(http.server.SimpleHTTPRequestHandler,
                                directory=tree.root)
    with http.server.HTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.fixture
def without_libraft(project):
    """A distribution that has all other libraries."""
    shutil.rmtree(project.root / "build/deps/raft")
    project.mock("scripts/deps", "PKG_CONFIG_LIBDIR=bin OS_RELEASE=/dev/null "
                 "scripts/libraft build/deps/raft")
    return project


def test_make_run_builds_the_pinned_libraft(without_libraft, release, site):
    tree = without_libraft
    shutil.copy(release, tree.root / "raft.tar.gz")
    said = tree.run("make", "run", LIBRAFT_SOURCE=f"{site}/raft.tar.gz")
    assert "building 0.22.1" in said and said.endswith("serving\n")
    assert tree.run("make", "run") == "serving\n"
    tree.run("make", "static")
    notice = (tree.root / "build/static/copyright").read_text()
    assert "==== raft (= 0.22.1) ====" in notice and "LGPLv3" in notice


@pytest.mark.parametrize("source, reason", (
    ("{site}/absent.tar.gz", "could not fetch"),
    ("absent.tar.gz", "could not fetch"),
    ("{site}/Makefile", "could not unpack"),
    ("changed.tar.gz", "is not libraft 0.22.1"),
    ("longer.tar.gz", "is not libraft 0.22.1")))
def test_a_failed_or_wrong_download_of_libraft_is_refused(
        source, reason, without_libraft, release, site):
    tree = without_libraft
    for name, file in ("changed", "raft.c"), ("longer", "more.c"):
        tree.run("sh", "-ec", f"""mkdir {name} && cd {name} && tar xf {release}
            echo >> raft-0.22.1/src/{file} && tar czf ../{name}.tar.gz *""")
    said = tree.run("make", "deps", code=2,
                    LIBRAFT_SOURCE=source.format(site=site))
    assert reason in said and "make deps LIBRAFT_SOURCE=FILE" in said
    assert not (tree.root / "build/deps/raft").exists()
