"""An operator's view of tiered storage: the status, damaged objects, plans."""
import os
import pathlib
import signal
import subprocess
import time

import pytest

import calls
import clients
import tiering
from applying import DAY_MS, MASK, Site, losses, objects, rows
from http_clients import LISTENER, Pages, value
from records import batch
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

ON = "['remote.storage.enable'] = true"
TIERED = f"{ON}, ['local.retention.ms'] = 1, ['retention.ms'] = -1"
CONFIRMED = "['remote.log.delete.on.disable'] = true"
STORAGE_ERROR = 56


@pytest.fixture
def site(tmp_path, start_broker):
    made = Site(tmp_path, start_broker(
        **tiering.folder_store(tmp_path / "store"), **LISTENER))
    made.store = tmp_path / "store"
    made.data = pathlib.Path(made.broker.dir())
    return made


def declare(site, config, more=""):
    site.declare(f"{{ t = {{ config = {{ {config} }}, {more} }} }}")


def offload(site, *ages, config=TIERED):
    """Creates t with an object of ten records for each age in days."""
    declare(site, config)
    site.apply()
    for number, days in enumerate(ages):
        at = int(time.time() * 1000 - days * DAY_MS)
        calls.append(site.raw, "t", batch([b"v" * 100] * 10, timestamp=at))
        tiering.await_offloaded(site.data, "t", 10 * number + 10)
    return [site.store / name for name in tiering.object_names(site.data, "t")]


def run(site, *words, code=0):
    done = subprocess.run(
        [clients.PROGRAM, *words, "--data", site.data], text=True, timeout=100,
        capture_output=True, stdin=subprocess.DEVNULL, cwd=site.path)
    assert code in (None, done.returncode), done
    return done.stdout + done.stderr


def problems(site):
    return {row["cause"]: row for row in calls.ask(
        site.data / "admin.sock", {"verb": "live.problems"})
        if row.get("problem") == "store"}


def accept(site, first, last):
    return calls.ask(site.data / "admin.sock", {
        "verb": "cluster.accept_lost_objects", "topic": "t", "partition": 0,
        "first_offset": first, "last_offset": last})[-1]


def warnings(site):
    out, err = site.run("plan", code=2)
    return " ".join((out + err).split())


def test_a_correct_store_is_shown_without_a_warning(site):
    offload(site, 1)
    line = f"store {site.store}: owned, 1 object, 0"
    assert line in run(site, "cluster", "status")
    assert line in run(site, "doctor")
    assert not problems(site)
    assert "intact" in run(site, "cluster", "verify")
    metrics = Pages(site.broker).metrics()
    assert value(metrics, "tier_info", address=str(site.store),
                 standing="owned", code="") == 1
    assert value(metrics, "tier_objects") == 1
    assert value(metrics, "tier_requests_total", operation="put") >= 2
    (shown,) = site.raw.call("DescribeConfigs", 4, Resources=[{
        "ResourceType": 4, "ResourceName": "1", "ConfigurationKeys": [
            "remote.log.storage.system.enable"]}])["Results"][0]["Configs"]
    assert shown["Value"] == "true"


def test_each_state_of_owner_has_its_remedy(site):
    offload(site, 1)
    owner = site.store / "owner"
    store_id, cluster_id = owner.read_text().splitlines()
    other = "A" * 21 + "Q"
    with tiering.away(site.store):
        calls.append(site.raw, "t", batch([b"v" * 2000], timestamp=1))
        assert "share" in until(lambda: problems(site).get("missing"))["remedy"]
        until(lambda: value(Pages(site.broker).metrics(),
                            "tier_waiting_bytes") > 2000)
        assert value(Pages(site.broker).metrics(), "problems",
                     kind="store") == 1
        told = run(site, "cluster", "status")
        assert "tier claim" in told and told.endswith("are in sync.\n")
        run(site, "health")
        told = run(site, "cluster", "verify", code=3)
        assert "could not read the store" in told and "lost" not in told
    for text, cause, remedy in [
            ("nonsense", "away", f"ReadWritePaths={site.store}"),
            (f"tidemark_store_id={other}\n{cluster_id}\n", "foreign",
             "restore --from-tier"),
            (f"{store_id}\ncluster_id={other}\n", "read-only", "tier claim")]:
        owner.write_text(text)
        until(lambda cause=cause: cause in problems(site))
        assert remedy in run(site, "doctor", code=1)
    owner.write_text(f"{store_id}\n{cluster_id}\n")
    until(lambda: not problems(site))


def test_lost_objects_are_found_and_accepted_together(site):
    first, second, third, _ = offload(site, 4, 3, 2, 1)
    whole = first.read_bytes()
    first.write_bytes(whole[:80] + b"?" + whole[81:])  # its trailer is intact
    second.unlink()
    third.unlink()
    until(lambda: calls.fetch(site.raw, "t", wait=500, low=1)["ErrorCode"] ==
          STORAGE_ERROR)
    assert "accept-loss t`" in run(site, "cluster", "status", code=1)
    (lost,) = [row for row in objects(run(
        site, "cluster", "verify", "--json", code=1)) if row["kind"] == "lost"]
    assert (lost["first_offset"], lost["last_offset"]) == (0, 29)
    assert problems(site)["lost"]["text"].startswith("3 objects of t-0")

    first.write_bytes(whole)
    run(site, "cluster", "accept-loss", "t", "--yes")
    until(lambda: len(tiering.object_names(site.data, "t", state="lost")) == 2)
    assert not problems(site)
    for start, found in (0, 0), (10, 30):
        assert until(lambda start=start: calls.offsets(calls.fetch(
            site.raw, "t", start, wait=500, low=1)))[0] == found
    run(site, "cluster", "verify")


def test_accept_loss_looks_for_objects_that_no_reader_has_missed(site):
    offload(site, 1)[0].unlink()
    run(site, "cluster", "accept-loss", "t", "--yes")
    until(lambda: tiering.object_names(site.data, "t", state="lost"))


def test_an_object_with_a_local_copy_is_not_a_loss(site):
    declare(site, f"{ON}, ['segment.bytes'] = {1 << 20}")
    site.apply()
    calls.append(site.raw, "t", *[batch(
        [bytes(600_000)], timestamp=int(time.time() * 1000))] * 2)
    (name,) = until(lambda: tiering.object_names(site.data, "t"))
    (site.store / name).unlink()
    assert "is missing" in run(site, "cluster", "verify", code=1)
    assert list(problems(site)) == ["damaged"]
    assert "No offsets" in run(site, "cluster", "accept-loss", "t", "--yes")
    assert "not lost" in accept(site, 0, 0)["error"]
    assert "no objects" in accept(site, 5, 9)["error"]
    assert "error" in accept(site, -1, 9)


@pytest.mark.parametrize("level,words", [(11, "needs a store"),
                                         (10, "feature level 11")])
def test_a_plan_refuses_what_the_broker_would(tmp_path, start_broker, level,
                                              words):
    site = Site(tmp_path, start_broker(**{"cluster.max_feature_level": level}))
    declare(site, ON)
    assert words in "".join(site.run("plan", code=1))
    declare(site, "")
    site.apply()
    declare(site, ON)
    assert words in "".join(site.run("plan", code=1))


def test_a_plan_counts_the_records_in_the_store(site):
    offload(site, 30, 20, 1)
    calls.commit(site.raw, "g", "t", 5)
    declare(site, f"{ON}, ['retention.ms'] = '10d'")
    assert losses(site) == {"t": (20, 20, {"g": 15})}
    assert "tier.keep_deleted (3d)" in warnings(site)
    declare(site, f"{ON}, ['retention.bytes'] = 2000")
    assert "up to 20 records, 10 of them at once" in warnings(site)
    declare(site, f"{ON}, ['retention.ms'] = '40d', "
                  "['local.retention.bytes'] = 2000")
    assert "warning" not in warnings(site)
    for words, count in ((["delete", "t"], 30),
                         (["trim", "t", "--before", "15"], 15)):
        told = run(site, "topic", *words, "--dry-run")
        assert f"delete {count} records" in told and "keep_deleted" in told
    declare(site, TIERED, f"serializers = {{ {MASK} }}")
    assert "the trial skips 30 records" in warnings(site)


def test_switching_off_is_a_deletion(site):
    offload(site, 2, 1)
    declare(site, "['remote.storage.enable'] = false")
    assert "delete.on.disable" in "".join(site.run("plan", code=1))
    assert "delete 20 records at once" in run(
        site, "topic", "alter", "t", "--dry-run", "--config",
        "remote.storage.enable=false", "--config",
        "remote.log.delete.on.disable=true")
    site.declare(f"{{ t = {{ config = {{ {CONFIRMED}, ['retention.ms'] = -1 "
                 "} } } strict = true")
    assert losses(site) == {"t": (20, 20, {})}
    site.apply(code=1)
    assert tiering.starts(site.data, "t") == (0, 20, 20)
    site.apply("--allow-delete")
    until(lambda: calls.look_up(site.raw, "t", -2)[0] == 20)


def test_switching_on_needs_no_flag(site):
    declare(site, "")
    site.apply()
    declare(site, ON)
    assert "warnings" not in rows(site)[0]
    assert "warning" not in run(site, "topic", "alter", "t", "--config",
                                "remote.storage.enable=true")


def test_a_brokers_own_file_never_switches_off(tmp_path, start_broker):
    config = tmp_path / "config.lua"
    config.write_text(f"topics = {{ t = {{ config = {{ {TIERED} }} }} }}")
    broker = start_broker(CONFIG=str(config),
                          **tiering.folder_store(tmp_path / "store"))
    with Connection(broker.bootstrap) as raw:
        calls.append(raw, "t", batch([b"v"], timestamp=1))
    calls.ask(f"{broker.dir()}/admin.sock", {"verb": "sync"})
    tiering.await_offloaded(broker.dir(), "t", 1)
    config.write_text(f"topics = {{ t = {{ config = {{ {CONFIRMED}, "
                      "['remote.storage.enable'] = false } } }")
    os.kill(int(broker.pid()), signal.SIGHUP)
    until(lambda: " again: " in broker.log())
    broker.restart()
    assert tiering.starts(broker.dir(), "t") == (0, 1, 1)


def test_a_temporary_broker_has_its_own_store(tmp_path):
    (tmp_path / "real").mkdir()
    (tmp_path / "config.lua").write_text(
        "tier = { folder = 'real' } storage = { retention_check = '200ms' } "
        f"topics = {{ t = {{ config = {{ {TIERED} }} }} }}")
    with subprocess.Popen(
            [clients.PROGRAM, "serve", "--temporary", "--data", "data"],
            cwd=tmp_path, text=True, stdout=subprocess.PIPE) as process:
        try:
            with Connection(process.stdout.readline().strip()) as raw:
                calls.append(raw, "t", batch([b"v"], timestamp=1))
            calls.ask(tmp_path / "data/admin.sock", {"verb": "sync"})
            tiering.await_offloaded(tmp_path / "data", "t", 1)
        finally:
            process.kill()
    assert not list((tmp_path / "real").iterdir())


def test_verify_gives_up_on_an_object_that_hangs(site):
    (path,) = offload(site, 1)
    path.unlink()
    os.mkfifo(path)  # opening it blocks
    told = run(site, "cluster", "verify", code=3)
    assert "does not answer" in told and not problems(site)
    os.close(os.open(path, os.O_RDWR))
    run(site, "health")
