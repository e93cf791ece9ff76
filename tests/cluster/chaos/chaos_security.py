"""The security of `make chaos`: ACLs for all clients, and TLS with SCRAM for
the producers that use confluent-kafka and for the standby's mirror."""
import shutil

from secure import PASSWORD

CONFIG = """
security = { mode = "enforce", superusers = { "User:keeper" }, acls = {} }
local names = { "*" } -- dead letters need their exact names
for name in pairs(topics) do table.insert(names, name .. ".dlq") end
for name in pairs(pipelines) do table.insert(names, name .. ".dlq") end
for _, acl in ipairs({ { topic = names }, { group = "*" }, { cluster = true },
                       { transactional_id = "*" } }) do
  acl.principal, acl.allow = { "User:ANONYMOUS", "User:shop" }, { "all" }
  table.insert(security.acls, acl)
end
for _, acl in ipairs({
    { topic = "*", allow = { "read", "describe_configs" } },
    { topic = { table.unpack(names, 2) }, allow = { "read" } },
    { group = "*", allow = { "describe" } } }) do
  acl.principal = "User:mirror"
  table.insert(security.acls, acl)
end
"""


def add_listener(node):
    host, _ = node.bootstrap.split(":")
    _, port = node.network.address().split(":")
    node.settings |= {"listeners.2.name": "APPS", "listeners.2.sasl": "true",
                      "listeners.2.bind": f"{host}:{port}",
                      "listeners.2.tls": "auto"}


def add_users(cluster):
    password = cluster.folder / "password"
    password.touch(0o600)
    password.write_text(PASSWORD)
    for user in "shop", "keeper", "mirror":
        cluster[1].cli("user", "add", user, "--password-file", password)
    shutil.copy(cluster[1].data / "ca.crt", cluster.folder)


def servers(cluster):
    return ",".join(node.settings["listeners.2.bind"] for node in cluster)


def mirror_login(cluster):
    return (f'tls = {{ ca = "{cluster.folder}/ca.crt" }}, user = "mirror", '
            f'password = secret("file:{cluster.folder}/password")')


def login(cluster):
    return {"bootstrap.servers": servers(cluster),
            "security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-256",
            "ssl.ca.location": str(cluster.folder / "ca.crt"),
            "sasl.username": "shop", "sasl.password": PASSWORD}
