"""`tidemark backup` and `restore` are killed, lose the power or fill the disk
at their n-th call, for every n."""
import itertools
import json
import shutil

import pytest

import calls
import power
from backups import backup, contents, restored, run, write
from node import Node


def faults(*kinds):
    """Each kind at every n; for the gate, the first kind at every 11th."""
    return pytest.mark.parametrize("how,step", [(kinds[0], 11), *(
        pytest.param(kind, 1, marks=pytest.mark.slow) for kind in kinds)])


class Disk(power.Disk):
    """A rename between folders is safe in each folder by itself."""

    def play_rename(self, source, target):
        folder, old = self.place(source)
        other, new = self.place(target)
        if folder is other:
            super().play_rename(source, target)
        else:
            other.change({new: folder.seen[old]})
            folder.change({old: None})


@pytest.fixture
def changed(tmp_path):
    """A broker, and its contents at the backup in tmp_path/first."""
    with Node() as node, node.start().connect() as connection:
        for topic in ("grows", "again", "deleted"):
            calls.create(connection, topic)
            write(node, topic, b"a", b"b")
        backup(node, tmp_path / "first")
        before = contents(node)
        calls.delete(connection, "again")
        calls.delete(connection, "deleted")
        for topic in ("again", "new"):
            calls.create(connection, topic)
        for topic in ("grows", "again", "new"):
            write(node, topic, b"c")
        yield node, before


def held(folder, *options):
    with restored(folder, *options) as copy:
        return contents(copy)


@faults("power", "torn", "enospc")
def test_a_backup_is_the_old_or_the_new_one(changed, tmp_path, how, step):
    node, before = changed
    after = contents(node)
    first = "--as-of", json.loads(run(
        "restore", tmp_path / "first", "--list", "--json").stdout)["began_at"]
    folder, journal = tmp_path / "backup", tmp_path / "journal"
    for n in itertools.count(1, step):
        shutil.rmtree(folder, ignore_errors=True)
        shutil.copytree(tmp_path / "first", folder)
        journal.unlink(missing_ok=True)
        disk = Disk(folder)
        done = run("backup", folder, "--data", node.data, status=None,
                   FAULT_PATHS=str(folder), FAULT_AT=n, FAULT_TIMES=1000,
                   FAULT_HOW="kill" if how == "power" else how,
                   POWER_ROOT=disk.root, POWER_JOURNAL=journal)
        if how == "power":
            disk.play(journal)
            power.write_tree(folder, disk.left("nothing"))
        assert held(folder, *first) == before, n
        if done.returncode == 0:
            assert n > 1 and held(folder) == after
            return
        assert held(folder) in (before, after), n
        backup(node, folder, "--quick")
        assert held(folder) == after, n
        assert held(folder, *first) == before, n


@faults("kill", "enospc")
def test_no_broker_starts_in_an_unfinished_restore(changed, tmp_path, how,
                                                   step):
    _, before = changed
    for n in itertools.count(1, step):
        with Node() as node:
            node.log.touch()
            args = "restore", tmp_path / "first", "--data", node.data
            done = run(*args, status=None, FAULT_PATHS=str(node.data),
                       FAULT_AT=n, FAULT_TIMES=1000, FAULT_HOW=how)
            node.spawn()
            if not node.serves():
                assert done.returncode != 0
                assert "tidemark restore" in node.told(), n
                run(*args)
                node.start()
            assert contents(node) == before, n
            if done.returncode == 0:
                assert n > 1
                return


@pytest.mark.parametrize("verb", ["backup", "restore"])
@pytest.mark.parametrize("file", ["0.log", "/meta.db"])
def test_a_write_that_fails_only_at_close_fails_the_command(changed, tmp_path,
                                                            verb, file):
    node, _ = changed
    target, log = tmp_path / "target", tmp_path / "calls"
    args = ((target, "--data", node.data) if verb == "backup" else
            (tmp_path / "first", "--data", target))

    def attempt(n, status):
        shutil.rmtree(target, ignore_errors=True)
        return run(verb, *args, status=status, FAULT_PATHS=file, FAULT_AT=n,
                   FAULT_CALLS="write", FAULT_HOW="late", FAULT_LOG=log)

    attempt(0, 0)
    writes = [line.split()[2] for line in log.read_text().splitlines()
              if " write " in line and line.endswith(file)]
    for n in writes[0], writes[-1]:
        said = attempt(n, 1).stderr
        assert str(target) in said and str(node.data) not in said


def test_a_full_backup_volume_is_not_blamed_on_the_broker(changed, tmp_path):
    node, _ = changed
    said = run("backup", tmp_path / "full", "--data", node.data, status=1,
               FAULT_PATHS="/new/meta.db", FAULT_AT=1, FAULT_TIMES=1000,
               FAULT_HOW="enospc").stderr
    assert str(tmp_path / "full") in said and str(node.data) not in said
