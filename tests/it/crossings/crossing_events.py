"""The axis "event". It strikes while each reader has unread records."""
import shutil

from mirrors import setting
from waiting import until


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


def promote(world):
    """A planned failover. The standby needs its views and its topics with
    keep_order before the promotion. It gets the other config afterwards."""
    old = world.main
    new = world.start("standby", setting(old.bootstrap))
    world.each(lambda case: until(
        lambda: new.has_copied(old, case.name), pause=0.1))
    new.declare("".join(
        line for case in world.cases
        for line in case.topic.declare().splitlines(keepends=True)
        if line.startswith("views") or "keep_order" in line))

    def is_promoted():
        done = new.attempt("mirror", "promote", "old", "--yes")
        return done.returncode == 0 and done.stdout + done.stderr

    said = until(is_promoted, 120, pause=0.5)
    for case in world.cases:
        case.outcome.said += case.own_lines(said)
    old.broker.kill()
    world.main = world.upstream = new
    world.apply()


def expire(world):
    """An operator lowers the retention until all records are deleted."""
    def await_deletion(case):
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


EVENTS = {"none": lambda _: None, "restart": restart, "restore": restore,
          "promotion": promote, "retention": expire}
