"""`security` in the config.lua of three brokers."""
import contextlib

import secure
from cluster import until
from node import free_port
from wire import Closed, Connection

ACLS = "select resource from acls order by 1"


def config(folder, topics=("a", "b"), mode="audit"):
    listed = ", ".join(f'"{topic}"' for topic in topics)
    return f"""security = {{
      mode = "{mode}",
      users = {{ shop = {{ password = secret("file:{folder}/shop.pw") }} }},
      acls = {{ {{ principal = "User:shop", topic = {{ {listed} }},
                  allow = "read" }} }} }}"""


def add_logins(cluster, folder):
    """Gives each broker a second listener, with SASL."""
    (folder / "shop.pw").write_text(secure.PASSWORD)
    for node in cluster:
        host = node.bootstrap.rpartition(":")[0]
        node.login = f"{host}:{free_port(host)}"
        node.settings |= {"listeners.2.bind": node.login,
                          "listeners.2.name": "LOGIN",
                          "listeners.2.sasl": "true"}


def logs_in(node, password=secure.PASSWORD):
    with (contextlib.suppress(secure.LoginFailed, Closed),
          Connection(node.login) as raw):
        secure.log_in(raw, "shop", password)
        return True
    return False


def reload(node):
    before = node.log.read_text().count(" again: ")
    node.reload()
    until("the reload", lambda: node.log.read_text().count(" again: ") > before)


def test_an_old_file_undoes_no_apply(new_cluster, tmp_path):
    cluster = new_cluster(config=config(tmp_path))
    add_logins(cluster, tmp_path)
    cluster.start()
    until("all log in", lambda: all(map(logs_in, cluster)))
    assert " error " not in cluster.told()
    assert cluster[2].sql(ACLS) == [("a",), ("b",)]

    newer = tmp_path / "newer"
    newer.mkdir()
    (newer / "shop.pw").write_text("another password")
    (newer / "config.lua").write_text(config(newer, ["a"], "enforce"))
    assert "Applied 3 changes" in cluster[2].cli(
        "apply", "--yes", "--config", newer / "config.lua", "--data",
        cluster[2].data).stdout

    def assert_applied(node, acls):
        assert node.sql(ACLS) == acls
        assert logs_in(node, "another password")
        assert 'mode = "enforce"' in node.cli("export").stdout

    reload(cluster[1])
    assert_applied(cluster[1], [("a",)])

    # A start in a cluster does not carry out even a new edit, but SIGHUP does.
    cluster[3].stop()
    cluster.configure(config(tmp_path, ["a", "b", "c"]))
    cluster[3].start()
    cluster[3].wait_says('topic "c" (not applied)')
    assert_applied(cluster[3], [("a",)])
    reload(cluster[3])
    assert_applied(cluster[3], [("a",), ("c",)])


def test_logins_wait_for_the_feature_level(new_cluster, tmp_path):
    cluster = new_cluster(config=config(tmp_path))
    add_logins(cluster, tmp_path)
    cluster[3].settings["cluster.max_feature_level"] = 7
    cluster.start()
    cluster[1].wait_says("listeners with a login let nobody in")
    assert not logs_in(cluster[1])

    # Broker 3 comes back without security, so the running brokers store it.
    cluster[3].stop()
    cluster.configure()
    cluster[3].settings = {
        name: value for name, value in cluster[3].settings.items()
        if not name.startswith(("listeners.2", "cluster.max"))}
    cluster.start()
    until("they log in", lambda: logs_in(cluster[1]) and logs_in(cluster[2]))
    assert cluster[3].sql(ACLS) == [("a",), ("b",)]
