"""Rights in lists and sessions, changes on open connections, the modes, and the
requests about ACLs. test_rights_table.py has the right of each request."""
import re
import uuid

import pytest

import acls
import calls
import clients
import records
from acls import (ALL, ALTER, ALTER_CONFIGS, CREATE, DELETE, DENY, DESCRIBE,
                  DESCRIBE_CONFIGS, GROUP, LITERAL, MATCH, PREFIXED, READ,
                  TOPIC, WRITE, acl, errors, found, make)
from http_clients import LISTENER, Pages, value
from kafka_tools import tool
from secure import (BOSS, PASSWORD, ask_verb, java_settings,  # noqa: F401
                    properties, secure, start_secure, upsertion)
from waiting import until

pytestmark = pytest.mark.ours
# ruff: noqa: F811

ONE = records.batch([b"one"])


@pytest.fixture(scope="module")
def boss(secure):
    with secure.connect(BOSS) as connection:
        yield connection


@pytest.fixture
def me(boss):
    """The name of a new user, and the prefix of this test's resources."""
    name = f"u{uuid.uuid4().hex[:8]}"
    acls.add_users(boss, name)
    return name


@pytest.fixture
def user(secure, me):
    with secure.connect(me) as connection:
        yield connection


@pytest.fixture
def pair(boss, me):
    """Two topics with a record each; the group `me` has offsets in both."""
    return make(boss, f"{me}-open", me), make(boss, f"{me}-shut", me)


def bits(*operations):
    return sum(1 << operation for operation in operations)


def fetch_all(topics, **fields):
    return {"ReplicaId": -1, "MaxBytes": 1 << 20, **fields, "Topics": [
        {"Topic": topic, "Partitions": [{"PartitionMaxBytes": 1 << 20}]}
        for topic in topics]}


def fetched(answer):
    """{topic: its error, or its offsets}"""
    return {t["Topic"]: p["ErrorCode"] or calls.offsets(p)
            for t in answer["Responses"] for p in t["Partitions"]}


def test_the_items_of_a_request_are_allowed_one_by_one(boss, me, user, pair):
    mine, other = (n.topic for n in pair)
    acls.create(boss, acl(me, ALL, f"{me}*"), acl(me, ALL, me, GROUP),
                acl(me, ALL, other, permission=DENY))
    answer = user.call("Produce", 9, Acks=-1, TimeoutMs=10000, TopicData=[
        {"Name": t, "PartitionData": [{"Records": ONE}]}
        for t in (other, mine)])
    assert {t["Name"]: errors(t) for t in answer["Responses"]} == {
        mine: set(), other: {29}}
    assert fetched(user.call("Fetch", 11, **fetch_all([other, mine]))) == {
        mine: [0, 1], other: 29}
    answer = user.call("OffsetCommit", 7, GroupId=me, Topics=[
        {"Name": t, "Partitions": [{"CommittedOffset": 2}]}
        for t in (other, mine)])
    assert {t["Name"]: errors(t) for t in answer["Topics"]} == {
        mine: set(), other: {29}}
    assert calls.committed(boss, me) == {(mine, 0): 2, (other, 0): 1}
    answer = user.call("OffsetFetch", 7, GroupId=me, Topics=[
        {"Name": other, "PartitionIndexes": [0]}])
    assert (errors(answer), found(answer, "CommittedOffset")) == ({29}, [-1])
    answer = user.call("OffsetDelete", 0, GroupId=me, Topics=[
        {"Name": t, "Partitions": [{}]} for t in (other, mine)])
    assert calls.committed(boss, me) == {(other, 0): 1}
    answer = user.call("DeleteGroups", 2, GroupsNames=[f"{me}-not", me])
    assert {g["GroupId"]: g["ErrorCode"] for g in answer["Results"]} == {
        f"{me}-not": 30, me: 0}


def test_lists_have_only_what_the_user_may_describe(boss, me, user, pair):
    mine = pair[0].topic
    assert calls.commit(boss, f"{me}-other", mine, 1) == 0
    acls.create(boss, acl(me, WRITE, mine), acl(me, READ, me, GROUP))
    assert found(user.call("Metadata", 12, Topics=None), "Name") == [mine]
    assert found(user.call("DescribeTopicPartitions", 0, Cursor=None),
                 "Name") == [mine]
    assert calls.committed(user, me) == {(mine, 0): 1}
    assert found(user.call("ListGroups", 4), "GroupId") == [me]
    acls.create(boss, acl(me, DESCRIBE))
    assert f"{me}-other" in found(user.call("ListGroups", 4), "GroupId")


def test_an_answer_does_not_link_a_forbidden_id_to_a_name(boss, me, user, pair):
    both = [{"Name": pair[1].topic}, {"Name": None, "TopicId": pair[1].id}]
    for name, version, field in (("Metadata", 12, "Topics"),
                                 ("DeleteTopics", 6, "Responses")):
        items = user.call(name, version, Topics=both)[field]
        assert [item["ErrorCode"] for item in items] == [29, 29]
        assert all((item["Name"] is None) == (item["TopicId"] == pair[1].id)
                   for item in items)
    acls.create(boss, acl(me, DELETE))
    item, = user.call("DeleteTopics", 6, TimeoutMs=10000,
                      Topics=both[1:])["Responses"]
    assert (item["ErrorCode"], item["Name"]) == (0, None)


def test_deleting_by_name_also_needs_describe(boss, me, user, pair):
    def delete(**topic):
        return errors(user.call("DeleteTopics", 6, TimeoutMs=10000,
                                Topics=[topic]))

    acls.create(boss, acl(me, ALL, f"{me}-*"),
                acl(me, DESCRIBE, f"{me}-*", permission=DENY))
    assert delete(Name=pair[0].topic) == delete(Name=f"{me}-missing") == {29}
    assert delete(Name=None, TopicId=pair[0].id) == set()
    assert "describe" in repr(ask_verb(
        user, {"verb": "topic.delete", "topic": pair[1].topic}))
    acls.create(boss, acl(me, DELETE))
    assert delete(Name=pair[1].topic) == set()


def test_a_refused_deletion_by_id_names_a_visible_topic(boss, me, user, pair):
    acls.create(boss, acl(me, DESCRIBE, pair[0].topic))
    item, = user.call("DeleteTopics", 6, Topics=[
        {"Name": None, "TopicId": pair[0].id}])["Responses"]
    assert (item["ErrorCode"], item["Name"]) == (29, pair[0].topic)


def test_a_missing_topic_has_authorized_operations(boss, me, user):
    acls.create(boss, acl(me, READ, f"{me}*"))
    answer = user.call(
        "Metadata", 12, Topics=[{"Name": n} for n in (me, f"{me} x", "hidden")],
        AllowAutoTopicCreation=False, IncludeTopicAuthorizedOperations=True)
    assert [(t["ErrorCode"], t["TopicAuthorizedOperations"])
            for t in answer["Topics"]] == [
        (3, bits(READ, DESCRIBE)), (17, bits(READ, DESCRIBE)), (29, -2**31)]


def test_a_refused_name_does_not_reveal_the_topic_that_it_collides_with(
        boss, me, user):
    calls.create(boss, f"{me}.a")
    acls.create(boss, acl(me, CREATE, f"{me}_*"))
    answer = user.call("CreateTopics", 7, Topics=[
        {"Name": f"{me}_a", "NumPartitions": 1, "ReplicationFactor": 1}])
    assert errors(answer) == {17} and f"{me}.a" not in repr(answer)


def test_answers_tell_the_operations_that_the_user_may_do(boss, me, user, pair):
    mine = pair[0].topic
    acls.create(boss, acl(me, WRITE, mine), acl(me, ALTER_CONFIGS, "*"),
                acl(me, READ, me, GROUP), acl(me, CREATE))
    of_topic = [bits(WRITE, DESCRIBE, ALTER_CONFIGS, DESCRIBE_CONFIGS)]
    answer = user.call("Metadata", 10, Topics=[{"Name": mine}],
                       IncludeTopicAuthorizedOperations=True,
                       IncludeClusterAuthorizedOperations=True)
    assert found(answer, "TopicAuthorizedOperations") == of_topic
    assert answer["ClusterAuthorizedOperations"] == 0
    assert found(user.call("DescribeTopicPartitions", 0, Cursor=None),
                 "TopicAuthorizedOperations") == of_topic
    assert found(user.call("DescribeGroups", 5, Groups=[me],
                           IncludeAuthorizedOperations=True),
                 "AuthorizedOperations") == [bits(READ, DESCRIBE)]
    acls.create(boss, acl(me, ALTER))
    answer = user.call("DescribeCluster", 1,
                       IncludeClusterAuthorizedOperations=True)
    assert answer["ClusterAuthorizedOperations"] == bits(
        CREATE, ALTER, DESCRIBE)


def test_automatic_creation_needs_create(boss, me, user):
    def ask(topic):
        return errors(user.call("Metadata", 12, Topics=[{"Name": topic}],
                                AllowAutoTopicCreation=True))

    acls.create(boss, acl(me, WRITE, f"{me}*"), acl(me, CREATE, f"{me}-a"))
    assert ask(f"{me}-b") == {29}
    until(lambda: not ask(f"{me}-a"))
    assert f"{me}-b" not in repr(boss.call("Metadata", 12, Topics=None))
    acls.create(boss, acl(me, CREATE))
    until(lambda: not ask(f"{me}-b"))
    assert ask("hidden") == {29}


def test_a_right_on_the_cluster_creates_and_deletes_topics(boss, me, user):
    acls.create(boss, acl(me, CREATE), acl(me, DELETE), acl(me, DESCRIBE, me))
    made = calls.create(user, me)
    assert (made["TopicConfigErrorCode"], made["NumPartitions"]) == (29, -1)
    assert not made["Configs"]
    assert errors(user.call("DeleteRecords", 2, Topics=[
        {"Name": me, "Partitions": [{}]}])) == {29}
    calls.delete(user, me)
    acls.create(boss, acl(me, DELETE, permission=DENY))
    assert errors(user.call("DeleteTopics", 5, TopicNames=[me])) == {3}


def test_writing_any_topic_gives_a_producer_id(boss, me, user):
    acls.create(boss, acl(me, WRITE, f"{me}-*"))
    calls.producer_id(user)
    acls.create(boss, acl(me, WRITE, f"{me}*", permission=DENY))
    assert errors(user.call("InitProducerId", 4, TransactionalId=None)) == {31}


def test_an_acl_applies_to_its_host_only(boss, me, user, pair):
    mine = pair[0].topic
    acls.create(boss, acl(me, WRITE, mine, host="10.0.0.0/8"))
    assert calls.produce(user, mine, ONE)["ErrorCode"] == 29
    acls.create(boss, acl(me, WRITE, mine, host="127.0.0.0/8"))
    assert calls.produce(user, mine, ONE)["ErrorCode"] == 0
    acls.create(boss,
                acl("User:*", ALL, mine, permission=DENY, host="127.0.0.1"))
    assert calls.produce(user, mine, ONE)["ErrorCode"] == 29


def test_a_session_checks_its_topics_in_every_fetch(boss, me, user, pair):
    mine, other = (n.topic for n in pair)
    acls.create(boss, acl(me, READ, f"{me}*"))
    answer = user.call("Fetch", 11, **fetch_all([mine, other], SessionEpoch=0))
    assert fetched(answer) == {mine: [0], other: [0]}
    acls.create(boss, acl(me, READ, other, permission=DENY))
    answer = user.call("Fetch", 11, **fetch_all(
        [], SessionId=answer["SessionId"], SessionEpoch=1))
    assert fetched(answer) == {mine: [0], other: 29}


def test_a_session_belongs_to_its_principal(secure, boss, me, pair):
    session = boss.call("Fetch", 11, **fetch_all(
        [pair[1].topic], SessionEpoch=0))["SessionId"]
    for _ in range(2):  # one of them is on the session's loop
        with secure.connect(me) as user:
            answer = user.call("Fetch", 11, **fetch_all(
                [], SessionId=session, SessionEpoch=1))
            assert (answer["ErrorCode"], answer["Responses"]) == (70, [])
            user.call("Fetch", 11, **fetch_all([], SessionId=session,
                                               SessionEpoch=-1))
    assert fetched(boss.call("Fetch", 11, **fetch_all(
        [], SessionId=session, SessionEpoch=1))) == {pair[1].topic: [0]}


def test_a_waiting_fetch_gets_nothing_after_its_right_is_gone(
        secure, boss, me, user, pair):
    mine = pair[0].topic
    acls.create(boss, acl(me, READ, mine))
    user.send("Fetch", 11, **calls.to_fetch(mine, 1, wait=60000, low=1))
    secure.broker.await_running("Fetch", 1)
    acls.revoke(boss, me)
    calls.append(boss, mine, ONE)
    assert fetched(user.receive("Fetch", 11)) == {mine: 29}


def test_a_denied_batch_without_acks_closes_the_connection(boss, user, pair):
    user.send("Produce", 9, **calls.to_produce(pair[0].topic, ONE, acks=0))
    assert user.ended()
    assert calls.look_up(boss, pair[0].topic, -1)[0] == 1


def test_invalid_acls_fail_one_by_one_and_a_double_is_stored_once(boss, me):
    good = acl(me, READ, me)
    wrong = [{"ResourceName": ""}, {"Principal": "shop"}, {"ResourceType": 4}]
    answer = boss.call("CreateAcls", 1, Creations=[
        good, *({**good, **change} for change in wrong), good])
    assert found(answer, "ErrorCode") == [0, 42, 42, 42, 0]
    assert acls.describe(boss, PrincipalFilter=f"User:{me}") == [good]


def test_unknown_numbers_are_invalid(boss, me):
    answer = boss.call("CreateAcls", 3, Creations=[
        {**acl(me, READ, me), field: number} for number in (-1, 0, 1, 99)
        for field in ("ResourceType", "ResourcePatternType", "Operation",
                      "PermissionType")])
    assert found(answer, "ErrorCode") == [42] * 16
    for field in ("ResourceTypeFilter", "PatternTypeFilter", "Operation",
                  "PermissionType"):
        for number in -1, 0, 99:
            wrong = acls.matching(**{field: number})
            assert errors(boss.call("DescribeAcls", 3, **wrong)) == {42}
            assert errors(boss.call("DeleteAcls", 3, Filters=[wrong])) == {42}


def test_filters_describe_and_delete_acls(boss, me):
    made = [acl(me, READ, "ab"), acl(me, WRITE, "ab", host="10.0.0.1"),
            acl(me, ALL, "a*", permission=DENY), acl(me, READ, "ab*"),
            acl(me, READ, "*"), acl(me, READ, "abc"),
            acl(me, READ, "ab", GROUP)]
    acls.create(boss, *made)

    def matched(**fields):
        return sorted(map(made.index, acls.describe(
            boss, 1, PrincipalFilter=f"User:{me}", **fields)))

    name = {"ResourceTypeFilter": TOPIC, "ResourceNameFilter": "ab"}
    assert matched() == list(range(7))
    assert matched(**name) == [0, 1, 3]
    assert matched(**name, PatternTypeFilter=LITERAL) == [0, 1]
    assert matched(**name, PatternTypeFilter=PREFIXED) == [3]
    assert matched(**name, PatternTypeFilter=MATCH) == [0, 1, 2, 3, 4]
    assert matched(HostFilter="10.0.0.1") == [1]
    assert matched(Operation=ALL) == matched(PermissionType=DENY) == [2]
    answer = boss.call("DeleteAcls", 1, Filters=[
        acls.matching(PrincipalFilter=f"User:{me}", **fields) for fields in (
            name, {"Operation": WRITE}, {"ResourceNameFilter": "none"})])
    assert not errors(answer)
    assert list(map(len, found(answer, "MatchingAcls"))) == [3, 1, 0]
    assert matched() == [2, 4, 5, 6]


@pytest.mark.slow
def test_a_request_has_at_most_ten_thousand_acls(start_secure):
    many = [acl("shop", READ, f"t{i}") for i in range(10001)]
    with start_secure().connect(BOSS) as boss:
        assert errors(boss.call("CreateAcls", 3, Creations=many)) == {44}
        acls.create(boss, *many[1:])
        acls.create(boss, many[0])
        for filters in ([acls.matching()],
                        [acls.matching(HostFilter="none")] * 1000):
            assert errors(boss.call("DeleteAcls", 3, Filters=filters)) == {42}
        assert not errors(boss.call("DeleteAcls", 3, Filters=[
            acls.matching(ResourceTypeFilter=TOPIC, PatternTypeFilter=LITERAL,
                          ResourceNameFilter=one["ResourceName"])
            for one in many[1:]]))
        assert acls.describe(boss) == many[:1]


@pytest.mark.slow
def test_a_user_with_more_acls_than_one_request_holds_is_deleted(start_secure):
    site = start_secure()
    site.add_user("shop")
    with site.connect(BOSS) as boss:
        for part in "abc":
            acls.create(boss, *(acl("shop", READ, f"{part}{i:0240}")
                                for i in range(10000)))
        site.run("user", "delete", "shop")
        assert acls.describe(boss) == []


def kafka_acls(site, *args):
    settings = site.write(properties(
        java_settings(site, BOSS, PASSWORD, "SCRAM-SHA-512")))
    return tool("AclCommand", "--bootstrap-server", site.bootstrap,
                "--command-config", settings, *args)


def test_kafka_acls_adds_the_rights_of_a_producer(secure, boss, me):
    kafka_acls(secure, "--add", "--allow-principal", f"User:{me}", "--producer",
               "--topic", me)
    assert acls.describe(boss, ResourceNameFilter=me) == [
        acl(me, operation, me) for operation in (WRITE, CREATE, DESCRIBE)]


@pytest.mark.slow
def test_kafka_acls_lists_and_removes(secure, boss, me):
    acls.create(boss, acl(me, WRITE, me))
    assert f"principal=User:{me}, host=*, operation=WRITE" in kafka_acls(
        secure, "--list", "--topic", me)
    kafka_acls(secure, "--remove", "--force", "--topic", me)
    assert acls.describe(boss, ResourceNameFilter=me) == []


def authorizer(connection):
    answer = connection.call("DescribeConfigs", 4, Resources=[{
        "ResourceType": 4, "ResourceName": "1", "ConfigurationKeys": None}])
    return {c["Name"]: c["Value"] for c in answer["Results"][0]["Configs"]}


def test_tools_can_read_that_security_is_on(boss):
    shown = authorizer(boss)
    assert shown["authorizer.class.name"].endswith(".StandardAuthorizer")
    assert shown["sasl.enabled.mechanisms"] == (
        "SCRAM-SHA-256,SCRAM-SHA-512,PLAIN")
    assert shown["listener.security.protocol.map"].endswith(":SASL_SSL")


def test_without_security_the_requests_about_acls_are_disabled(raw):
    assert authorizer(raw)["authorizer.class.name"] == ""
    for version in 1, 2, 3:
        assert found(raw.call("DescribeAcls", version, **acls.matching()),
                     "ErrorCode") == [54]
        assert found(raw.call("CreateAcls", version,
                              Creations=[acl("a", ALL)] * 2),
                     "ErrorCode") == [54, 54]
        assert found(raw.call("DeleteAcls", version, Filters=[acls.matching()]),
                     "ErrorCode") == [54]


@pytest.mark.slow
def test_with_the_mode_off_a_user_cannot_take_over_a_superuser(start_secure):
    def set_password(caller):
        with site.connect(caller) as connection:
            return found(connection.call(
                "AlterUserScramCredentials", 0, Upsertions=[upsertion(BOSS)]),
                "ErrorCode")

    site = start_secure(**{"security.mode": "off"})
    site.add_user("shop")
    assert set_password("shop") == set_password(BOSS) == [54]


def test_a_repeated_denial_is_logged_once(secure, me, user, pair):
    for _ in range(20):
        part = calls.produce(user, pair[0].topic, ONE)
    assert part["ErrorMessage"] == (
        f'access denied: User:{me} needs write on topic "{me}-open"')
    line = (rf"denied Produce of User:{me} from 127.0.0.1:\d+: "
            f'no ACL allows write on topic "{me}-open"')
    until(lambda: calls.produce(user, pair[0].topic, ONE) and
          re.search(line, secure.broker.log()))
    calls.produce(user, pair[0].topic, ONE)
    assert len(re.findall(line, secure.broker.log())) == 1


def test_the_audit_mode_allows_all_but_changes_of_security(start_secure):
    site = start_secure(**{"security.mode": "audit", **LISTENER})
    with site.connect(BOSS) as boss:
        acls.add_users(boss, "shop")
        calls.create(boss, "wages")
    with site.connect("shop") as shop:
        assert found(shop.call("Metadata", 12, Topics=None),
                     "Name") == ["wages"]
        calls.append(shop, "wages", ONE, ONE)
        assert errors(shop.call(
            "CreateAcls", 3, Creations=[acl("shop", ALL)])) == {31}
        assert errors(shop.call("DescribeAcls", 3, **acls.matching())) == {31}
        assert errors(shop.call(
            "DescribeUserScramCredentials", 0, Users=None)) == {31}
    site.await_log("audit mode: would deny Produce of User:shop")
    metrics = Pages(site.broker).metrics()
    assert value(metrics, "access_would_deny_total") == 2
    assert value(metrics, "access_denied_total") == 3


@pytest.mark.parametrize("client", [clients.CONFLUENT], ids=lambda c: c.name)
def test_a_real_client_needs_only_write_and_read(secure, boss, me, client):
    calls.create(boss, me)
    acls.create(boss, acl(me, WRITE, me), acl(me, READ, me),
                acl(me, READ, "*", GROUP))
    mine = secure.client(client, me, mechanism="SCRAM-SHA-256")
    sent = clients.plain_records(me, 3)
    mine.produce(secure.bootstrap, me, sent)
    assert [r.record for r in mine.consume(secure.bootstrap, me, 3)] == sent
