"""The axis "event". It strikes while each reader has unread records."""
import concurrent.futures
import shutil
import threading
import time

from crossing_readers import RefusedError
from mirrors import setting
from tiering import away
from waiting import until

OUTAGE = 3  # seconds; longer than the grace of a join


def restart(world):
    world.main.broker.kill()
    world.main.broker.restart()


def restore(world):
    main, backup = world.main, world.path / "backup"
    main.run("backup", backup)
    main.broker.kill()
    shutil.rmtree(main.data)
    main.run("restore", backup, "--node-id", 1)
    main.broker.restart()
    if world.has_stores:
        main.attempt("tier", "claim", "--yes")


def promote(world):
    """A planned failover. The standby needs its views and its topics with
    a partitioner before the promotion. It gets the other config afterwards."""
    old = world.main
    new = world.start("standby", setting(old.bootstrap))
    world.each(lambda case: until(
        lambda: new.has_copied(old, case.name), pause=0.1))
    new.declare("".join(
        line for case in world.cases
        for line in case.topic.declare().splitlines(keepends=True)
        if line.startswith("views") or "partitioner" in line))

    def is_promoted():
        command = "mirror", "promote", "old", "--yes"
        done = new.attempt(*command)
        told = done.stdout + done.stderr
        reasons = [line for line in done.stderr.splitlines()
                   if line.startswith("  ")]
        if done.returncode and reasons and all("mask" in r for r in reasons):
            done = new.attempt(*command, "--force")  # the rows judge that
        return done.returncode == 0 and told

    said = until(is_promoted, 120, pause=0.5)
    for case in world.cases:
        case.outcome.said += case.own_lines(said)
    old.broker.kill()
    world.main = world.upstream = new
    world.apply()


def expire(world):
    """An operator lowers the retention until all records are deleted, or
    retention waits for their reader."""
    def await_deletion(case):
        if case.reader.has_lasting_report and case.reader.has_position:
            until(lambda: f'retention of "{case.name}-' in " ".join(
                world.main.attempt("doctor").stdout.split()), pause=0.2)
            return
        for site in case.origin, world.main:
            until(lambda site=site: site.is_empty(case.topic.stored), pause=0.1)
        if not case.reader.has_position:
            case.wanted.clear()

    world.is_expiring = True
    world.each(lambda case: case.plan())
    world.apply()
    world.each(await_deletion)
    world.is_expiring = False
    world.apply()


def lose_store(world):
    """All readers go on while the store is away, and it returns while they
    wait."""
    is_back = threading.Event()

    def read(case):
        case.reader.catch_up()
        try:
            case.read()
        except RefusedError:
            if case.reader.waits_for_store:
                raise
            is_back.wait(60)
            until(lambda: case.read() or True, ignore=RefusedError, pause=0.5)

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        with away(world.main.store):
            world.start_readers()
            reading = pool.submit(world.each, read, len(world.cases))
            time.sleep(OUTAGE)
        is_back.set()
        reading.result()
    world.pause()


EVENTS = {"none": lambda _: None, "restart": restart, "restore": restore,
          "promotion": promote, "retention": expire,
          "store_away": lose_store}
