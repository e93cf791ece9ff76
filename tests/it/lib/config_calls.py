"""Requests that describe and change configs and quotas."""

TOPIC, BROKER, LOGGER, CLIENT_METRICS, GROUP = 2, 4, 8, 16, 32

PRODUCE, CONSUME = "producer_byte_rate", "consumer_byte_rate"


def describe(raw, name, *keys, kind=TOPIC, version=4, **asked):
    """{name of a config: what is said of it}."""
    answer = raw.call("DescribeConfigs", version, Resources=[{
        "ResourceType": kind, "ResourceName": name,
        "ConfigurationKeys": list(keys) or None}], **asked)
    result = answer["Results"][0]
    assert result["ErrorCode"] == 0, result
    return {c["Name"]: c for c in result["Configs"]}


def alter(raw, topic, name, value):
    answer = raw.call("IncrementalAlterConfigs", 1, Resources=[{
        "ResourceType": 2, "ResourceName": topic, "Configs": [
            {"Name": name, "ConfigOperation": 0, "Value": value}]}])
    assert answer["Responses"][0]["ErrorCode"] == 0, answer


def entity(names):
    return [{"EntityType": t, "EntityName": n} for t, n in names.items()]


def alter_quotas(connection, names, validate=False, **rates):
    """The answer's entry. A rate of None is removed."""
    return connection.call(
        "AlterClientQuotas", 1, ValidateOnly=validate, Entries=[{
            "Entity": entity(names),
            "Ops": [{"Key": key, "Value": rate or 0, "Remove": rate is None}
                    for key, rate in rates.items()]}])["Entries"][0]


def limit(connection, client_id, **rates):
    entry = alter_quotas(connection, {"client-id": client_id}, **rates)
    assert entry["ErrorCode"] == 0
