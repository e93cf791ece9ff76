"""The security of `make chaos`: ACLs for all clients, and TLS with SCRAM for
the producers that use confluent-kafka."""
import shutil

from secure import PASSWORD

CONFIG = """
security = { mode = "enforce", superusers = { "User:keeper" }, acls = {} }
local names = { "*" } -- dead letters need their exact names
for name in pairs(topics) do table.insert(names, name .. ".dlq") end
for _, acl in ipairs({ { topic = names }, { group = "*" }, { cluster = true },
                       { transactional_id = "*" } }) do
  acl.principal, acl.allow = { "User:ANONYMOUS", "User:shop" }, { "all" }
  table.insert(security.acls, acl)
end
"""


def add_listener(node):
    host, _ = node.bootstrap.split(":")
    _, port = node.network.address().split(":")
    node.settings |= {"listeners.2.name": "APPS", "listeners.2.sasl": "true",
                      "listeners.2.bind": f"{host}:{port}",
                      "listeners.2.tls": "auto"}


def add_user(cluster):
    cluster[1].cli("user", "add", "shop", "--password-file", "-", data=PASSWORD)
    shutil.copy(cluster[1].data / "ca.crt", cluster.folder)


def login(cluster):
    return {"bootstrap.servers": ",".join(
                node.settings["listeners.2.bind"] for node in cluster),
            "security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-256",
            "ssl.ca.location": str(cluster.folder / "ca.crt"),
            "sasl.username": "shop", "sasl.password": PASSWORD}
