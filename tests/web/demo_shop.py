"""The clients of the demo: a shop whose traffic rises and falls."""
import json
import math
import random
import time

from confluent_kafka import Consumer, Producer

import calls
from brokers import BIG, BINARY, HOSTILE
from secure import PASSWORD

NAMES = ["Ada", "Bob", "Chen", "Dara", "Emil", "Femi", "Gus", "Hana", "Ines"]
COUNTRIES = ["DE", "DE", "FR", "NL", "US", "US", "US", "JP", "BR"]
PAGES = ["/", "/search", "/cart", "/checkout", "/products/kettle", "/help"]
TICK_S = 0.5


def customer(n):
    name = NAMES[n % len(NAMES)]
    return {"id": 1000 + n % 400, "name": name,
            "country": COUNTRIES[n % 400 % 9],
            "email": f"{name.lower()}{n % 400}@example.com"}


def order(n):
    return {"id": f"o-{n}", "customer": customer(n), "items": 1 + n % 4,
            "total": round(random.uniform(5, 400), 2)}


def payment(n):
    good = {"order": f"o-{n}", "amount": round(random.uniform(5, 400), 2),
            "currency": "EUR", "method": random.choice(["card", "sepa"])}
    if n % 97 == 0:
        del good["currency"]
    return {**good, "amount": "12,50"} if n % 61 == 0 else good


def page_view(n):
    return {"session": f"s-{n % 900}", "path": random.choice(PAGES),
            "ms": random.randrange(20, 900)}


def shipment(n):
    return {"order": f"o-{n}", "carrier": random.choice(["dhl", "ups"])}


# topic: (the maker of a value, records a second)
TOPICS = {"orders": (order, 24), "payments": (payment, 16),
          "customers": (customer, 2), "page-views": (page_view, 90),
          "shipments": (shipment, 6)}
# group: (topics, members, protocol, records that a member reads in a second)
GROUPS = {"billing": (["orders", "payments"], 2, "classic", 400),
          "fraud-check": (["payments"], 1, "consumer", 15),
          "analytics": (["page-views"], 2, "consumer", 52),
          "warehouse": (["orders.eu", "shipments"], 1, "classic", 400)}


def settings(broker, user, client_id):
    return {"bootstrap.servers": broker.address(), "client.id": client_id,
            "security.protocol": "SASL_PLAINTEXT", "sasl.username": user,
            "sasl.mechanism": "SCRAM-SHA-256", "sasl.password": PASSWORD}


def send(producer, topic, **options):
    n = random.randrange(100_000, 999_999)
    value = TOPICS[topic][0](n)
    producer.produce(
        topic, json.dumps(value, separators=(",", ":")),
        str(value.get("id") or value.get("order") or value["session"]),
        headers={"trace": f"{random.getrandbits(48):012x}"}, **options)


def fill(broker, is_hostile):
    """Adds the users, and the records of the last two minutes."""
    for user, *flags in (["boss"], ["shop"], ["ann"],
                         ["worker", "--role", "services"]):
        broker.add_user(user, *flags)
    producer = Producer({**settings(broker, "shop", "import"),
                         "message.max.bytes": 2 << 20})
    now_ms = int(time.time() * 1000)
    for topic, (_, rate) in TOPICS.items():
        for age_ms in range(120_000, 0, -1000 // rate):
            send(producer, topic, timestamp=now_ms - age_ms)
    producer.produce("thumbnails", BINARY, "kettle.png")
    for text in HOSTILE if is_hostile else ():
        producer.produce("returns", json.dumps({text: text, "id": BIG}), text,
                         headers={text: text})
    assert producer.flush(60) == 0
    with broker.connect("worker") as raw:
        for group in ("archiver", *(HOSTILE if is_hostile else ())):
            calls.commit(raw, group, "orders", 40)
    with broker.connect("ann", client_id="notebook") as raw:
        calls.fetch(raw, "customers")  # is denied


def trade(broker, is_hostile):
    """Produces and consumes until the brokers are removed or expire."""
    deadline = int((broker.handle / "deadline").read_text())
    producer = Producer({**settings(broker, "shop", "storefront"),
                         "enable.idempotence": True, "linger.ms": 50})
    members = []
    for group, (topics, count, protocol, rate) in GROUPS.items():
        for number in range(1, count + 1):
            name = HOSTILE[number - 1] if is_hostile else f"{group}-{number}"
            member = Consumer({
                **settings(broker, "worker", name), "group.id": group,
                "group.protocol": protocol, "auto.offset.reset": "earliest",
                "auto.commit.interval.ms": 2000, "fetch.min.bytes": 1 << 16})
            member.subscribe(topics)
            members.append((member, rate))
    stuck = Producer({**settings(broker, "shop", "ledger-sync"),
                      "transactional.id": "ledger-sync",
                      "transaction.timeout.ms": 900_000})
    stuck.init_transactions(60)
    stuck.begin_transaction()
    stuck.produce("ledger", '{"account":"fees","amount":12.5}')
    while broker.handle.exists() and time.time() < deadline:
        wave = 1 + math.sin(time.time() / 45) / 2 + random.uniform(-0.2, 0.2)
        for topic, (_, rate) in TOPICS.items():
            for _ in range(round(rate * wave * TICK_S)):
                send(producer, topic)
        producer.poll(0)
        for member, rate in members:
            member.consume(round(rate * TICK_S), 0)
        time.sleep(TICK_S)
