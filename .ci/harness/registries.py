"""Confluent's client of a schema registry. This module needs no Kafka, so checks that bring their own can use it too."""

from confluent_kafka.schema_registry import SchemaRegistryClient as Client  # noqa: TID251

TIMEOUT = 30  # seconds for each of the client's four attempts


def client(url: str) -> Client:
    """Returns a new client that repeats a request if it gets no answer. By default, it would wait for ever.

    On a busy machine, Apicurio 3.3 now and then accepts a request and never answers it, while it serves the others.
    """
    return Client({"url": url, "timeout": TIMEOUT})
