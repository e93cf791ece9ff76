"""Secure listeners on a cluster, and changes of its secret."""
import ssl

import calls
import secure
from cluster import until
from secure import PASSWORD, LoginFailed

NEW_SECRET = "the secret that replaces the other one"


def add_secure_listener(node):
    node.secure = node.network.address()
    node.settings |= {"listeners.2.name": "APPS", "listeners.2.sasl": "true",
                      "listeners.2.bind": node.secure,
                      "listeners.2.tls": "auto"}


def start_secure(new_cluster, volume_bytes=None):
    """The brokers start at once, so they race to create the key and the CA."""
    cluster = new_cluster(config='security = { mode = "audit" }')
    for node in cluster:
        add_secure_listener(node)
        node.spawn(**({"FULL_FOLDER": node.disk, "FULL_BYTES": volume_bytes}
                      if volume_bytes else {}))
    cluster.wait_brokers()
    until("the feature level allows a user", lambda: cluster[1].cli(
        "user", "add", "shop", "--password-file", "-", data=PASSWORD,
        status=None).returncode == 0)
    return cluster


def wait_login(node, ca):
    def logs_in():
        try:
            with secure.connect_tls(node.secure, ca) as connection:
                secure.log_in(connection, "shop")
        except (ssl.SSLError, LoginFailed):
            return False
        return True
    until(f"a login at broker {node.id}", logs_in)


def give_secret(node, secret, old=None):
    """Writes these secrets into the broker's files."""
    path = node.folder / "config.lua"
    start = path.read_text().partition("  secret =")[0]
    (node.folder / "secret").write_text(secret)
    (node.folder / "old").write_text(old or "")
    path.write_text(start + '  secret = secret("file:secret"),\n' + (
        '  old_secret = secret("file:old"),\n' if old else "") + "}\n")


def reload_secret(node, secret, old=None):
    before = node.log.read_text().count("partitioners changed")
    give_secret(node, secret, old)
    node.reload()
    until("the reload", lambda:
          node.log.read_text().count("partitioners changed") > before)


def problems(node):
    """Those of all brokers."""
    rows = calls.ask(node.data / "admin.sock", {"verb": "live.problems"})
    return {row["text"] for row in rows if row.get("problem") == "secret"}
