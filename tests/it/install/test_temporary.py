"""`tidemark serve --temporary`."""
import concurrent.futures
import os
import signal
import subprocess
import urllib.request

import pytest

from clients import PROGRAM
from pages import blocks, page
from waiting import until

pytestmark = pytest.mark.ours


@pytest.fixture
def base(tmp_path):
    """$TMPDIR, with a name that a shell would split."""
    (tmp_path / "a $b 'c").mkdir()
    return tmp_path / "a $b 'c"


@pytest.fixture
def serve(base):
    processes = []

    def start(*options, before=()):
        processes.append(subprocess.Popen(
            [*before, PROGRAM, "serve", "--temporary", *options], text=True,
            cwd=base.parent, env={**os.environ, "TMPDIR": str(base)},
            stdout=subprocess.PIPE, stderr=subprocess.PIPE,
            start_new_session=True))
        return processes[-1], processes[-1].stdout.readline().strip()

    yield start
    for process in processes:
        with process:
            process.kill()


def run(address, *arguments):
    return subprocess.check_output([PROGRAM, *arguments, "--server", address],
                                   text=True, timeout=60)


def setting(address, name):
    return run(address, "sql", "--csv", "select value from settings "
               f"where name = '{name}'").split()[1]


def test_it_prints_its_address_and_removes_its_folder(serve, base):
    process, address = serve()
    run(address, "produce", "a", "hello")
    assert run(address, "consume", "a", "--to", "end") == "hello\n"
    assert run(address, "health", "--json") == '{"status":"ok"}\n'
    assert setting(address, "coordinator.initial_rebalance_delay") == "0"
    assert len(list(base.glob("*/meta.db"))) == 1
    process.stdout.close()
    process.terminate()
    assert process.wait(60) == 0
    assert list(base.parent.rglob("*")) == [base]


@pytest.mark.parametrize("number", (signal.SIGKILL, signal.SIGINT))
def test_a_signal_to_its_group_leaves_nothing(serve, base, number):
    process, _ = serve()
    os.killpg(process.pid, number)
    process.communicate(timeout=60)
    assert list(base.iterdir()) == []


def test_it_ends_with_its_parent_but_not_with_a_thread(serve, base):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        _, address = pool.submit(serve).result()
    parent, other = serve(before=("sh", "-c", '"$@"; exit', "sh"))
    assert other != address
    parent.kill()
    assert "the parent process has ended" in parent.communicate(timeout=60)[1]
    assert len(list(base.iterdir())) == 1
    assert run(address, "health") == "ok\n"


def test_it_does_not_start_after_the_end_of_its_parent(serve, base):
    parent, _ = serve(before=("sh", "-c", """echo
        (while kill -0 $$; do sleep 0.01; done; exec "$@") &""", "sh"))
    parent.wait()
    assert "has already ended" in parent.communicate(timeout=60)[1]
    assert list(base.iterdir()) == []


def test_it_never_takes_the_ports_data_or_cluster_of_a_config(serve, base):
    (base.parent / "config.lua").write_text("""
        node = { data_dir = "real" }
        listeners = { { bind = "127.0.0.1:1", tls = "auto", sasl = true } }
        cluster = { peers = { "127.0.0.1:2", "127.0.0.1:3" },
                    id = "q1Sh-9_ISia_zwGINzRvyQ", secret = secret("file:no") }
        topics = { orders = { partitioner = "murmur2" } }""")
    process, address = serve("--set", "group.initial.rebalance.delay.ms=7")
    assert "murmur2" in run(address, "plugin", "list")
    assert setting(address, "coordinator.initial_rebalance_delay") == "7"
    assert "ignores the tables listeners and" in process.stderr.readline()
    assert "enforce" not in run(address, "apply", "--yes", "--config",
                                base.parent / "config.lua")
    run(address, "produce", "orders", "hello")
    assert not (base.parent / "real").exists()


def test_it_serves_the_registry_of_a_config_on_a_free_port(serve, base):
    (base.parent / "config.lua").write_text("""
        listeners = { { bind = "127.0.0.1:1", http = true, registry = true } }
        topics = { a = { serializers = { "schema" } } }""")
    process, address = serve()
    url = process.stdout.readline().strip()
    assert url.startswith("http://127.0.0.1:") and not url.endswith(":1")
    with urllib.request.urlopen(f"{url}/subjects", timeout=60) as answer:
        assert answer.read() == b"[]"
    config = base.parent / "config.lua"
    config.write_text(config.read_text().replace("{ a =", "{ b ="))
    plan = run(address, "apply", "--yes", "--config", config)
    assert "b serializers" in plan and "listener" not in plan


@pytest.mark.parametrize("options", (("--data", "mine"),
                                     ("--set", "node.data_dir=mine")))
def test_a_named_folder_stays(serve, base, options):
    process, _ = serve(*options)
    process.terminate()
    assert "the data is in mine" in process.communicate(timeout=60)[0]
    assert (base.parent / "mine/meta.db").exists()


def test_a_failed_start_prints_no_address_and_leaves_nothing(serve, base):
    _, taken = serve("--data", "mine")
    for text, reason in (("limits.loops=x", "limits.loops"),
                         (f"listeners.1.bind={taken}", "the port is taken")):
        process, address = serve("--set", text)
        assert reason in process.communicate(timeout=60)[1]
        assert (address, process.returncode) == ("", 1)
    base.rmdir()
    assert "name another with TMPDIR" in serve()[0].stderr.read()


def test_the_java_of_the_guide(base):
    code, = blocks(page("core/docs/testing.md"), "java")
    source = base.parent / "Try.java"
    source.write_text(
        "class Try { public static void main(String[] a) throws Exception {"
        f"{code} System.out.print(bootstrapServers); }} }}")
    assert subprocess.check_output(["java", source], text=True, env={
        "PATH": f"{os.path.dirname(PROGRAM)}:{os.environ['PATH']}",
        "TMPDIR": str(base)}).startswith("127.0.0.1:")
    until(lambda: not any(base.iterdir()), 120)
