"""seal.key of a single broker: kills while it is created, its loss, backups and
recoveries. Logins prove that it is the right key."""
import shutil
import stat
import subprocess

import pytest

import secure
from node import Connection, Node, free_port, own_host
from secure import PASSWORD, LoginFailed
from volumes import MadeUp, fill
from waiting import until


def with_login(node, tls=False):
    """Adds a second listener: Node sees a start on the first one."""
    host = own_host()
    while (address := f"{host}:{free_port(host)}") == node.bootstrap:
        pass
    node.secure = address
    node.settings |= {"listeners.2.bind": address, "listeners.2.name": "APPS",
                      "listeners.2.sasl": "true",
                      **({"listeners.2.tls": "auto"} if tls else {})}
    return node


def run(node, *args, status=0):
    done = subprocess.run(
        [node.program, *map(str, args), "--data", node.data], input=PASSWORD,
        cwd=node.folder, capture_output=True, text=True, timeout=60)
    assert done.returncode == status, done
    return done.stdout + done.stderr


def set_password(node, verb="add", status=0):
    return run(node, "user", verb, "shop", "--password-file", "-",
               status=status)


def log_in(node, ca=None):
    with (secure.connect_tls(node.secure, ca) if ca
          else Connection(node.secure)) as connection:
        secure.log_in(connection, "shop")


def test_only_the_key_file_and_the_quorum_hold_the_key(node):
    with_login(node, tls=True).start()
    set_password(node)
    log_in(node, node.data / "ca.crt")
    node.stop()
    key = (node.data / "seal.key").read_bytes()
    holders = [p for p in node.data.rglob("*")
               if p.is_file() and key in p.read_bytes()]
    assert {p.relative_to(node.data).parts[0] for p in holders} == {
        "seal.key", "quorum"}
    for path in (*holders, node.data / "audit.db"):
        assert stat.S_IMODE(path.stat().st_mode) == 0o600, path


@pytest.mark.parametrize("call", [
    "rename", pytest.param("fdatasync", marks=pytest.mark.slow)])
def test_a_kill_while_the_key_is_written(node, call):
    with_login(node).start(FAULT_PATHS="seal.key", FAULT_CALLS=call,
                           FAULT_AT=1, FAULT_HOW="kill")
    set_password(node, status=1)
    node.ended()
    assert not (node.data / "seal.key").exists()
    node.start()
    assert (node.data / "seal.key").exists()
    set_password(node)
    node.kill()
    log_in(node.start())


def test_a_backup_and_a_recovery_keep_logins_and_the_ca(node):
    with_login(node, tls=True).start()
    set_password(node)
    ca = shutil.copy(node.data / "ca.crt", node.folder)
    run(node, "backup", node.folder / "backup")
    node.kill()
    with Node() as restored:
        run(restored, "restore", node.folder / "backup")
        log_in(with_login(restored, tls=True).start(), ca)
    # The quorum's log has all commands, and with them the key.
    for path in (*node.data.glob("meta.db*"), node.data / "seal.key"):
        path.unlink()
    assert "Restart all producers" in run(node, "cluster", "recover", "--yes")
    log_in(node.start(), ca)


def test_without_the_key_logins_fail_until_it_is_back(node):
    with_login(node).start()
    set_password(node)
    assert "has not lost" in run(node, "user", "forget-passwords", status=1)
    path = node.data / "seal.key"
    key = path.read_bytes()
    path.write_bytes(bytes(32))
    assert "the key only until it stops" in run(node, "cluster", "status")
    run(node, "backup", node.folder / "saved")
    assert (node.folder / "saved" / "seal.key").read_bytes() == key
    node.stop()
    with pytest.raises(LoginFailed):
        log_in(node.start())
    assert "belongs to another cluster" in node.told()
    assert "accepts no password" in run(node, "cluster", "status")
    assert "copy seal.key from a backup" in set_password(node, "passwd", 1)
    assert "no password will work" in run(node, "backup", node.folder / "b")
    node.stop()
    path.write_bytes(key)
    log_in(node.start())


def test_after_a_final_loss_the_cluster_starts_over(node):
    with_login(node, tls=True).start()
    set_password(node)
    run(node, "acl", "allow", "User:shop", "read", "--topic", "t")
    node.stop()
    ca = node.data / "ca.crt"
    old = ca.read_text()
    (node.data / "seal.key").unlink()
    node.start()
    until(lambda: "refuse all clients" in node.told())
    run(node, "user", "forget-passwords")
    until(lambda: ca.read_text() != old)
    with pytest.raises(LoginFailed):
        log_in(node, ca)
    set_password(node, "passwd")
    node.kill()
    log_in(node.start(), ca)
    run(node, "acl", "check", "User:shop", "read", "--topic", "t")


def test_rights_can_be_revoked_on_a_full_disk(node):
    volume = MadeUp(node.disk)
    with_login(node).start(**volume.start)
    set_password(node)
    run(node, "acl", "allow", "User:shop", "read", "--topic", "t")
    fill(volume)
    run(node, "acl", "remove", "User:shop")
    run(node, "acl", "check", "User:shop", "read", "--topic", "t", status=1)
    run(node, "user", "delete", "shop")
    with pytest.raises(LoginFailed):
        log_in(node)
    (node.disk / "filler").unlink()
    until(lambda: "remove user" in run(
        node, "sql", "select reason from audit"))
