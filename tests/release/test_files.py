"""The files of a release. Each program does the README's three jobs."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tarfile
import time
import zipfile

import pytest

from clients import ROOT
from keys import certificate
from pages import FENCE, blocks, page, section
from s3_mock import S3Mock

FILES = pathlib.Path(os.environ["RELEASE_COPY"])
SYSTEMS = FILES.parent
PROCESSORS = {"x86_64": "amd64", "aarch64": "arm64"}
JOBS = ("Write a partitioner in Lua", "Declare a topic",
        "Query offsets with SQL")
INSTALL = re.findall(r"^    (.*)", section(
    "Start without a compiler", "core/docs/installing.md"), re.M)
# Each command names its broker, with the values that are the defaults.
SHELL = """set -eu
tidemark() {
    case $1 in
    serve) exec tidemark "$@" --data ./data ;; # so that kill reaches it
    produce | consume | health) set -- "$@" --server 127.0.0.1:9092 ;;
    *) set -- "$@" --data ./data ;;
    esac
    command tidemark "$@"
}
"""
WAIT = "until tidemark health; do kill -0 $! && sleep 0.1 || exit; done"

both = pytest.mark.parametrize("processor", PROCESSORS)


def call(*command, code=0, **how):
    done = subprocess.run(command, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, **how)
    assert done.returncode == code, done.stdout
    return done.stdout


def released(pattern):
    path, = FILES.glob(pattern)
    return path


def program(processor):
    return released(f"*-linux-{processor}")


def version_and_commit():
    return re.fullmatch(r"tidemark (\S+) \(commit (\w{12})\)\n",
                        call(program("x86_64"), "--version")).groups()


def do_the_jobs(shell, start, **how):
    """Runs the lines `start` and the README's examples in one shell."""
    lines, shown = [SHELL, *start, WAIT], []
    for language, block in FENCE.findall(
            "".join(section(title, "README.md") for title in JOBS)):
        if language == "lua":
            path = re.match(r"-- (\S+\.lua)", block)[1]
            lines.append(f"cat >> {path} <<'END'\n{block}END")
            continue
        for line in block.splitlines():
            if not line.startswith("$ "):
                shown.append(line)
            elif exits := re.fullmatch(r"\$ (.*)# exits with (\d).*", line):
                lines.append(f"{exits[1]} && exit 1 || test $? = {exits[2]}")
            else:
                lines.append(line[2:])
    lines.append("kill %1; wait $!; cat log")
    said = call("unshare", "--net", "--pid", "--kill-child", "--mount-proc",
                "sh", "-c", 'ip link set lo up && exec "$@"', "-",
                *shell, "-c", "\n".join(lines), **how)
    assert shown and "\n".join(shown) in said, said
    assert "tidemark stopped" in said, said
    assert not re.search(r"\b(warn|warning|error)\b", said), said


def do_the_jobs_with(folder, command):
    """`command` is a shell command that takes the program's arguments."""
    path = script(folder, "tidemark", command).parent
    do_the_jobs(["bash"], [f"PATH={path}:$PATH", "mkdir plugins", INSTALL[-1]],
                cwd=folder)


def script(folder, name, command):
    path = folder / "bin" / name
    path.parent.mkdir(exist_ok=True)
    path.write_text(f'#!/bin/sh\nexec {command} "$@"\n')
    path.chmod(0o755)
    return path


def qemu(folder, root):
    """Runs ARM64 programs and their children with the libraries of `root`."""
    return script(folder, "qemu", f"{ROOT}/tests/arm/qemu -L {root} "
                  f"-E ARM_QEMU={folder}/bin/qemu")


def unpack_image(processor, root):
    """Returns its manifest and its config."""
    with tarfile.open(released(f"*-image-{processor}.tar")) as saved:
        manifest, = json.load(saved.extractfile("manifest.json"))
        for layer in manifest["Layers"]:
            with tarfile.open(fileobj=saved.extractfile(layer)) as files:
                files.extractall(root)
        return manifest, json.load(saved.extractfile(manifest["Config"]))


def tier_a_topic(shell, folder, s3, start, more=""):
    """`start` is a line that enters `folder`; `more` has keys of `tier`."""
    (folder / "config.lua").write_text(f"""
        tier = {{ url = "{s3.origin}/{s3.bucket}", region = "{s3.region}",
          access_key = secret "env:ID", secret_key = secret "env:KEY", {more} }}
        storage = {{ retention_check = "200ms" }}
        topics = {{ t = {{ config = {{
          ["remote.storage.enable"] = true, ["local.retention.ms"] = 1 }} }} }}
        """)
    said = call(*shell, "-c", "\n".join([
        SHELL, start, f"export ID={s3.access_key} KEY={s3.secret_key}",
        INSTALL[-1], WAIT, "tidemark produce t old",
        "until tidemark sql 'select local_start from partitions' | grep -qw 1",
        "do kill -0 $! && sleep 0.1 || exit; done",
        "tidemark consume t --to end", "kill %1; wait $!; cat log"]))
    assert "\nold\n" in said and "warn" not in said, said
    assert any(name.startswith("log/t-0/") for name in s3.objects)


def test_the_checksums_cover_all_files():
    said = call("sha256sum", "--check", "SHA256SUMS", cwd=FILES)
    assert sorted(re.findall(r"(\S+): OK", said)) == sorted(
        set(os.listdir(FILES)) - {"SHA256SUMS"})


def test_a_user_without_root_in_a_minimal_debian(record_property):
    root = SYSTEMS / "minimal"
    call("chroot", root, "sh", "-c", "for p in cc make python3 kcat sudo; do "
         "! command -v $p || exit; done; useradd -m ada")
    for path in program("x86_64"), FILES / "SHA256SUMS":
        shutil.copyfile(path, root / "home/ada" / path.name)  # as a download
    began = time.monotonic()
    do_the_jobs(["unshare", f"--root={root}", "--mount-proc", "setpriv",
                 "--reuid=ada", "--regid=ada", "--clear-groups", "--reset-env",
                 "bash"], ["cd; test $UID != 0", *INSTALL])
    record_property("told", "from the released program to the three jobs: "
                    f"{time.monotonic() - began:.1f} s")


def test_the_arm64_program(tmp_path):
    command = qemu(tmp_path, SYSTEMS / "arm64"), program("aarch64")
    assert call(*command, "--version") == call(program("x86_64"), "--version")
    do_the_jobs_with(tmp_path, "{} {}".format(*command))


@both
def test_with_the_oldest_glibc(processor, tmp_path):
    root = SYSTEMS / f"glibc/{processor}-conda-linux-gnu/sysroot"
    if processor == "aarch64":
        old = qemu(tmp_path, root)
    else:
        old = script(tmp_path, "old", f"""unshare --mount sh -c '
            mount --bind /dev/null /etc/ld.so.cache &&
            mount --bind {root}/lib64 /lib64 && exec "$@"' -""")
        assert "version 2.34" in call(old, "/lib64/libc.so.6")
    do_the_jobs_with(tmp_path, f"{old} {program(processor)}")


@both
def test_pip_takes_the_wheel_for_glibc_2_34(processor, tmp_path):
    wheel = released(f"*_{processor}.whl")
    call(sys.executable, "-m", "pip", "install", "--no-index", "--no-deps",
         f"--platform=manylinux_2_34_{processor}", "--target", tmp_path, wheel)
    assert (tmp_path / "tidemark/bin/tidemark").read_bytes() == (
        program(processor).read_bytes())
    with zipfile.ZipFile(wheel) as files:
        metadata = files.read(
            f"tidemark-{version_and_commit()[0]}.dist-info/METADATA")
    assert b"LicenseRef" not in metadata, "add it to LICENCES in backend.py"


def test_the_wheel_passes_the_example_of_the_guide(tmp_path):
    call(sys.executable, "-m", "pip", "install", "--no-index", "--target",
         tmp_path / "site", released("*_x86_64.whl"))
    (tmp_path / "test_orders.py").write_text(
        blocks(page("core/docs/testing.md"), "python")[0])
    assert "1 passed" in call(
        sys.executable, "-m", "pytest", "test_orders.py", cwd=tmp_path,
        env={"PYTHONPATH": "site", "TMPDIR": str(tmp_path)})


@both
def test_the_licences_name_the_libraries(processor):
    notice = released(f"*-linux-{processor}.copyright").read_text()
    assert {"openssl", "sqlite3", "raft", "snappy"} <= set(
        re.findall(r"^==== (\S+) \(= \d", notice, re.M))


def test_the_arm64_package_with_only_its_dependencies(tmp_path):
    deb, root = released("*_arm64.deb"), SYSTEMS / "arm64-deb"
    call("lintian", "--allow-root", "--fail-on", "error", deb)
    call("dpkg-deb", "-x", deb, tmp_path / "files")
    # The package has a config for the service, which these jobs must not read.
    shutil.copy(tmp_path / "files/usr/bin/tidemark", tmp_path)
    do_the_jobs_with(tmp_path, f"{qemu(tmp_path, root)} {tmp_path}/tidemark")


@both
def test_the_image_has_the_program_and_its_libraries(processor, tmp_path):
    version, commit = version_and_commit()
    root = tmp_path / "root"
    manifest, config = unpack_image(processor, root)
    assert f"localhost/tidemark:{version}" in manifest["RepoTags"]
    assert config["architecture"] == PROCESSORS[processor]
    assert config["config"]["Labels"][
        "org.opencontainers.image.revision"] == commit
    assert (root / "usr/bin/tidemark").read_bytes() == (
        program(processor).read_bytes())
    # tests/containers starts the other image.
    if processor == "aarch64":
        run = qemu(tmp_path, root)
        assert call(run, root / "usr/bin/busybox", "arch") == "aarch64\n"
        assert "aarch64" in call(run, root / "usr/bin/bash", "--version")
        do_the_jobs_with(tmp_path, f"{run} {root}/usr/bin/tidemark")


def test_the_program_tiers_with_the_libcurl_of_the_machine(tmp_path):
    path = script(tmp_path, "tidemark", program("x86_64")).parent
    with S3Mock(pem=certificate(tmp_path, "s3", "127.0.0.1")) as s3:
        tier_a_topic(["bash"], tmp_path, s3,
                     f"cd {tmp_path}; PATH={path}:$PATH", 'ca = "s3.pem"')


@both
def test_the_image_tiers_with_its_libcurl_and_its_cas(processor, tmp_path):
    root, pem = tmp_path / "root", certificate(tmp_path, "s3", "127.0.0.1")
    unpack_image(processor, root)
    with (root / "usr/lib/ssl/cert.pem").open("a") as trusted:
        trusted.write(pem.read_text())
    if processor == "aarch64":
        path = script(tmp_path, "tidemark",
                      f"{qemu(tmp_path, root)} {root}/usr/bin/tidemark").parent
        shell, start = ["bash"], f"cd {root}/tmp; PATH={path}:$PATH"
    else:
        shell, start = ["unshare", "--mount", "sh", "-c", f"""
            for f in dev proc; do mkdir {root}/$f; mount -R /$f {root}/$f; done
            exec chroot {root} /bin/bash "$@" """, "-"], "cd /tmp"
    with S3Mock(pem=pem) as s3:
        tier_a_topic(shell, root / "tmp", s3, start)
