"""Sends made-up users to the topic "users": python producer.py [COUNT]"""
import json
import os
import sys

from faker import Faker
from kafka import KafkaProducer


def to_json(value: object) -> bytes:
    return json.dumps(value).encode()


def make_user(fake: Faker) -> dict[str, object]:
    return {"name": fake.name(), "born": fake.date_of_birth().isoformat(),
            "address": {"street": fake.street_address(),
                        "country": fake.random_element(["DE", "FR", "IT"])}}


count = int(sys.argv[1]) if len(sys.argv) > 1 else 100
fake = Faker()
producer = KafkaProducer(
    bootstrap_servers=os.environ.get("BROKER", "localhost:9092"),
    key_serializer=str.encode,
    value_serializer=to_json)

results = []
for _ in range(count):
    user = make_user(fake)
    results.append(producer.send("users", key=user["name"], value=user,
                                 headers=[("source", b"tutorial")]))
    print("registered", user["name"])
producer.flush()
for result in results:
    result.get()  # raises if the broker did not acknowledge the record
producer.close()
