"""Sends a good payment, and a payment without a currency: python pay.py"""
import os

from kafka import KafkaProducer
from kafka.errors import KafkaError


def main() -> None:
    producer = KafkaProducer(
        bootstrap_servers=os.environ.get("BROKER", "localhost:9092"))
    for payment in ('{"amount": 5, "currency": "USD"}', '{"amount": 7}'):
        try:
            producer.send("payments", payment.encode()).get()
            print("sent", payment)
        except KafkaError as error:
            print("refused", payment, error)
    producer.close()


if __name__ == "__main__":
    main()
