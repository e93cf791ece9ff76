"""A password works, and ends, on every broker."""
import contextlib

import secure
from cluster import until
from wire import Connection

CONFIG = 'security = { mode = "enforce", superusers = { "User:ANONYMOUS" } }'


def test_a_password_is_set_at_one_broker_and_deleted_at_another(new_cluster):
    cluster = new_cluster(config=CONFIG)
    for node in cluster:
        node.settings |= {"listeners.2.name": "APPS",
                          "listeners.2.sasl": "true",
                          "listeners.2.bind": cluster.network.address()}
    cluster.start()

    def connect(node):
        return Connection(node.settings["listeners.2.bind"])

    def logged_in(node):
        connection = stack.enter_context(connect(node))
        with contextlib.suppress(secure.LoginFailed):
            secure.log_in(connection, "shop", mechanism="SCRAM-SHA-512")
            return connection

    def made_up_salt(node):
        with connect(node) as connection:
            secure.handshake(connection, "SCRAM-SHA-256")
            return secure.authenticate(
                connection, b"n,,n=ghost,r=x")["AuthBytes"].split(b",")[1]

    def alter(node, **changes):
        answer = node.call("AlterUserScramCredentials", 0, **changes)
        assert answer["Results"][0]["ErrorCode"] == 0, answer

    first, second = cluster.others(cluster.controller())
    alter(first, Upsertions=[secure.upsertion("shop")])
    with contextlib.ExitStack() as stack:
        shops = [until("the login works", lambda n=node: logged_in(n))
                 for node in cluster]
        assert len({made_up_salt(node) for node in cluster}) == 1
        alter(second, Deletions=[{"Name": "shop", "Mechanism": 2}])
        assert all(shop.ended(60) for shop in shops)
