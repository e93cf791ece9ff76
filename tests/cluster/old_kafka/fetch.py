"""Fetches the jars of each VERSION.xml into build/deps/kafka-VERSION."""
import pathlib

import apache_kafka

for pom in sorted(pathlib.Path(__file__).parent.glob("*.xml")):
    apache_kafka.fetch(pom, apache_kafka.HOME.with_name(f"kafka-{pom.stem}"))
