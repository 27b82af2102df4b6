"""The source topics of the check, their producer, and the faults that can be switched on and off."""

import math
import random
import threading
import time

import avro_records
import harness
import registries
from confluent_kafka.admin import AclBinding, AclBindingFilter, AclOperation, AclPermissionType, ResourcePatternType, ResourceType
from harness import ADMIN, Object

PREFIX = "observatory.summit.telemetry."
PLACES = ["main-telescope", "auxiliary-telescope", "camera-cryostat", "dome-enclosure", "weather-tower", "utility-building"]
SENSORS = ["air-handler", "coolant-loop", "compressor", "heat-exchanger", "power-cabinet"]
TOPICS = [f"{PREFIX}{place}.{sensor}" for place in PLACES for sensor in SENSORS]
PARTITIONS = 2

# Partition 1 of this topic gets a short burst of records every 150 seconds, which must not count as a problem.
QUIET_TOPIC = TOPICS[-1]


def schema(temperature: str) -> Object:
    types = {"timestamp": "double", "temperature": temperature, "pressure": "double"}
    return {"type": "record", "name": "Reading", "fields": [{"name": name, "type": kind} for name, kind in types.items()]}


def deny_writes(topic: str) -> None:
    """Denies Write alone. Once a topic has an ACL, everything else has to be allowed explicitly."""
    for operation, permission in (AclOperation.ALL, AclPermissionType.ALLOW), (AclOperation.WRITE, AclPermissionType.DENY):
        acl = AclBinding(ResourceType.TOPIC, topic, ResourcePatternType.LITERAL, "User:ANONYMOUS", "*", operation, permission)
        ADMIN.create_acls([acl])[acl].result()


def allow_writes(topic: str) -> None:
    for permission in AclPermissionType.DENY, AclPermissionType.ALLOW:
        acls = AclBindingFilter(ResourceType.TOPIC, topic, ResourcePatternType.LITERAL, "User:ANONYMOUS", "*", AclOperation.ANY, permission)
        ADMIN.delete_acls([acls])[acls].result()


class Sensors(threading.Thread):
    """Sends one record per second to each partition. Each fault is the name of the topic that has it, or empty."""

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.wrong_type = ""  # Its temperature is a string.
        self.stopped = ""  # Its partition 1 gets no records.
        self.wrong_clock = ""  # It has a second producer, whose clock is two hours ahead.
        self.done = threading.Event()
        self.registry = registries.client(harness.SOURCE_REGISTRY)
        self.headers: dict[tuple[str, str], bytes] = {}
        harness.create_topics(TOPICS, PARTITIONS)
        self.producer = harness.producer()
        for topic in TOPICS:
            self.register(topic, "double")

    def register(self, topic: str, kind: str) -> None:
        self.headers[topic, kind] = avro_records.register(topic, schema(kind))

    def change_type(self, topic: str) -> None:
        # In Apicurio, NONE on a single subject falls back to the global level. No other check runs on this registry meanwhile.
        self.registry.set_compatibility(level="NONE")
        try:
            self.register(topic, "string")
        finally:
            self.registry.set_compatibility(level="BACKWARD")
        self.wrong_type = topic

    def run(self) -> None:
        while not self.done.wait(1):
            now = time.time()
            for topic in TOPICS:
                self.send(topic, 0, now)
                between_bursts = topic == QUIET_TOPIC and now % 150 > 5
                if topic != self.stopped and not between_bursts:
                    self.send(topic, 1, now)
                if topic == self.wrong_clock:
                    self.send(topic, 0, now + 7200)
            self.producer.flush(harness.PATIENCE)

    def send(self, topic: str, partition: int, at: float) -> None:
        temperature = random.gauss(12 + 3 * math.sin(at / 90 + TOPICS.index(topic)), 0.3)
        record: Object = {"timestamp": at, "temperature": temperature, "pressure": random.gauss(740, 2)}
        kind = "double"
        if topic == self.wrong_type:
            kind = "string"
            record["temperature"] = f"{temperature:.1f} C"
        self.producer.produce(topic, self.headers[topic, kind] + avro_records.encode(schema(kind), record), partition=partition)
