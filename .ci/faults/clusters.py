"""Runs aggrun on clusters that are set up as other people's are. Each part starts the check's Kafka anew,
so no other check may use that Kafka at the same time.

defaults  With unusual defaults for new topics, a pipeline with updates, state and dead letters equals Python, or plan
          names the setting. Both have only the permissions that the release in $OLD prints.
replicas  A single broker wants three replicas for transactions or for offsets. plan and the worker name the settings.
quota     A quota slows the reading of a backlog down, and keeps a snapshot from being loaded. The worker names the quota.
outage    Two of three brokers are killed under a pipeline with an export. One problem names them, and no result is lost.
"""

import json
import os
import random
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import harness
import postgres
import processes
import servers
import workers
from confluent_kafka.admin import (
    AclBinding,
    AclBindingFilter,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    ResourceType,
    ScramCredentialInfo,
    ScramMechanism,
    UserScramCredentialUpsertion,
)
from harness import ADMIN, AGGRUN, BROKERS, PATIENCE, ROOT, WORK, Object, expect

OPTIONS = harness.options(["defaults", "replicas", "quota", "outage"])
PORT = int(os.environ["AGGRUN_KAFKA_PORT"])
HOUR = 3600
FIRST_HOUR = (int(time.time()) // HOUR - 12) * HOUR

# The check itself is a superuser. A worker logs in on the port that a schema registry would have, and may do only what
# the ACLs allow.
WITH_LOGIN = f"""
listeners=PLAINTEXT://127.0.0.1:{PORT},CONTROLLER://127.0.0.1:{PORT + 1},LOGIN://127.0.0.1:{PORT + 2}
advertised.listeners=PLAINTEXT://127.0.0.1:{PORT},LOGIN://127.0.0.1:{PORT + 2}
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,LOGIN:SASL_PLAINTEXT
listener.name.login.sasl.enabled.mechanisms=SCRAM-SHA-256
listener.name.login.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
"""
LOGIN = {"AGGRUN_BROKERS": f"127.0.0.1:{PORT + 2}", "AGGRUN_SASL_MECHANISM": "SCRAM-SHA-256", "AGGRUN_SASL_USERNAME": "worker", "AGGRUN_SASL_PASSWORD": "secret"}
PRINCIPAL = "User:worker"

UNUSUAL = {
    "compaction": {"log.cleanup.policy": "compact"},
    "append-time": {"log.message.timestamp.type": "LogAppendTime"},
    "timestamp-limits": {"log.message.timestamp.before.max.ms": "600000", "log.message.timestamp.after.max.ms": "60000"},
    "short-retention": {"log.retention.ms": "1800000"},
    "small-messages": {"message.max.bytes": "10000"},
}
# The sources belong to somebody else, who has chosen their settings.
SOURCE = harness.FOR_EVER | {
    "cleanup.policy": "delete", "message.timestamp.type": "CreateTime", "message.timestamp.before.max.ms": str(2**63 - 1), "max.message.bytes": "1048588",
}


def stack(*args: str, brokers: int = 1, settings: str = "") -> None:
    (more := WORK / "more.properties").write_text(settings)
    env = {"AGGRUN_BROKERS": str(brokers), "AGGRUN_KAFKA_MORE": str(more), "AGGRUN_RETENTION_CHECK_MS": "1000"}
    processes.run([ROOT / ".ci/harness/stack", *args], env=os.environ | env)


def start_kafka(brokers: int = 1, settings: str = "") -> None:
    stack("down")
    stack("up", brokers=brokers, settings=settings)


def start_kafka_with_login(settings: str = "") -> None:
    start_kafka(settings=WITH_LOGIN + settings)
    user = UserScramCredentialUpsertion("worker", ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096), b"secret")
    ADMIN.alter_user_scram_credentials([user])["worker"].result()


class Meters:
    """A source of readings with ids, and the sums that Python computes from them."""

    def __init__(self, name: str, count: int) -> None:
        self.name = harness.unique(name)
        self.count = count
        self.dice = random.Random(1)
        self.producer = harness.producer({"batch.size": 50_000})
        self.totals = Counter[tuple[str, int]]()  # by meter and start of the hour
        self.sink: Object = {"topic": f"{self.name}-out", "format": "json"}
        self.log = WORK / f"{self.name}.log"
        harness.create_topics([self.name], 3, SOURCE)

    def send(self, hour: int, minute: int) -> None:
        """Sends a reading of each meter twice, as a producer does that retries."""
        start = FIRST_HOUR + hour * HOUR
        for n in range(self.count):
            reading = {"id": self.dice.randbytes(16).hex(), "meter": f"m{n}", "wh": self.dice.randrange(1000)}
            self.totals[f"m{n}", start] += int(str(reading["wh"]))
            for _ in range(2):
                self.producer.produce(self.name, json.dumps(reading), f"m{n}", partition=n % 3, timestamp=(start + minute * 60) * 1000)
        expect(self.producer.flush(PATIENCE) == 0, "records were not sent")

    def pipeline(self, **more: object) -> Object:
        source = {"topics": self.name, "format": "json", "unique": "id"}
        return {"source": source, "sink": self.sink, "window": "1h", "idle": "off", "group_by": "meter", "aggregates": {"wh": "sum(wh)"}} | more

    def spec(self, **more: object) -> Path:
        return harness.write_spec(self.name, {self.name: self.pipeline(**more)})

    def written(self, suffix: str) -> list[tuple[tuple[str, int], int]]:
        return [((r["meter"], round(r["time"]) - HOUR // 2), r["wh"]) for r in harness.results(self.name + suffix)]

    def expect_sink(self, want: dict[tuple[str, int], int]) -> None:
        got = self.written("-out")
        expect(sorted(got) == sorted(want.items()), f"{self.name} has {len(got)} results for {len(want)}, such as {sorted(set(got) ^ set(want.items()))[:5]}")


class Worker:
    """A live worker, and what it says about itself."""

    def __init__(self, spec: Path, log: Path, *flags: str, env: dict[str, str] | None = None) -> None:
        self.address = f"127.0.0.1:{servers.free_port()}"
        self.process = harness.start(spec, log, "--listen", self.address, *flags, env=os.environ | (env or {}))
        servers.await_port("the worker", self.process, int(self.address.split(":")[1]))

    def problems(self) -> list[str]:
        """Returns the code of each problem in the metrics."""
        self.process.expect_running()
        lines = servers.ask(f"http://{self.address}/metrics").splitlines()
        return [line.split('code="')[1].split('"')[0] for line in lines if line.startswith("aggrun_problems{") and not line.endswith(" 0")]

    def status(self) -> str:
        return processes.run([AGGRUN, "status", self.address], code=None, log=WORK / "status.log").output

    def await_status(self, *texts: str) -> None:
        def has_all() -> bool:
            self.process.expect_running()
            shown = " ".join(self.status().split())
            return all(text in shown for text in texts)

        harness.until(f"the status to name {texts}", has_all, every=2)


@contextmanager
def broker_defaults(settings: dict[str, str]) -> Iterator[None]:
    def alter(operation: AlterConfigOpType, is_set: bool) -> None:
        entries = [ConfigEntry(name, value, incremental_operation=operation) for name, value in settings.items()]
        [altered] = ADMIN.incremental_alter_configs([ConfigResource(ResourceType.BROKER, "1", incremental_configs=entries)]).values()
        altered.result()

        def applies() -> bool:
            [described] = ADMIN.describe_configs([ConfigResource(ResourceType.BROKER, "1")]).values()
            return all((described.result()[name].value == value) == is_set for name, value in settings.items())

        harness.until(f"the broker to change {settings}", applies)

    alter(AlterConfigOpType.SET, True)
    yield
    alter(AlterConfigOpType.DELETE, False)


def grant_old_permissions(spec: Path, *flags: str) -> None:
    """Makes the ACLs that the old release prints the only ones."""
    printed = processes.run([os.environ["OLD"], "acls", "-f", spec, "--principal", PRINCIPAL, "--format", "json", *flags]).stdout
    bindings = []
    for acl in json.loads(printed)["acls"]:
        resource, operation = acl["resource"].replace("-", "_"), acl["operation"].replace("Configs", "_Configs")
        bindings.append(AclBinding(resource, acl["name"], "PREFIXED" if acl["prefixed"] else "LITERAL", PRINCIPAL, "*", operation, "ALLOW"))
    every = AclBindingFilter("ANY", None, "ANY", PRINCIPAL, None, "ANY", "ANY")  # type: ignore[arg-type]
    ADMIN.delete_acls([every])[every].result()
    for created in ADMIN.create_acls(bindings).values():
        created.result()
    harness.until("the ACLs to apply", lambda: set(ADMIN.describe_acls(every).result()) == set(bindings))


def play_defaults(name: str) -> None:
    meters = Meters(name, 300)
    updates = {"every": "1s", "revise": "1d"}
    spec = meters.spec(updates=updates)

    def call(*args: str) -> None:
        processes.run([AGGRUN, *args, "-f", spec], log=meters.log, env=os.environ | LOGIN)

    for hour in range(4):
        meters.send(hour, 10)
    grant_old_permissions(spec, "--for", "plan")
    meters.spec(updates=updates, max_replay=1000)  # This limit makes the first run take snapshots.
    call("plan", "--strict")
    grant_old_permissions(spec)
    bad = [b"no JSON", b"{" + meters.dice.randbytes(15_000).hex().encode()]  # They have no key, and one is not small.
    for value in bad:
        meters.producer.produce(meters.name, value, partition=0, timestamp=(FIRST_HOUR + 3 * HOUR) * 1000)
    meters.send(3, 20)
    call("run", "--until-end")

    meters.spec(updates=updates)
    final = dict(meters.totals)
    meters.send(1, 30)  # This hour is closed, so only the updates topic gets its new sums.
    meters.send(3, 30)
    final |= {key: total for key, total in meters.totals.items() if key[1] == FIRST_HOUR + 3 * HOUR}
    with processes.Process([AGGRUN, "run", "-f", spec], meters.log, env=os.environ | LOGIN) as worker:
        harness.until("partial and revised results", lambda: dict(meters.written("-out-updates")) == meters.totals, every=1)
        expect(worker.stop() == 0, f"the worker has failed, see {meters.log}")
    expect("restored open windows from snapshots" in meters.log.read_text(), "the state topic is not used")
    call("run", "--until-end", "--close-open")

    meters.expect_sink(final)
    expect(dict(meters.written("-out-updates")) == meters.totals, "the last versions are not what the meters have sent")
    letters = [m.value() or b"" for m in harness.messages(f"{meters.name}-dead-letter")]
    expect(all(sum(letter[:100] == value[:100] for letter in letters) == 1 for value in bad), "a bad record is not among the dead letters once")
    created = [ConfigResource(ResourceType.TOPIC, topic) for topic in harness.topics() if meters.name in topic]
    for topic, described in ADMIN.describe_configs(created).items():
        expect(described.result()["cleanup.policy"].value == "delete", f"{topic.name} is compacted")
    print(f"ok  {name}: {len(final)} results, their updates and {len(letters)} dead letters")


def defaults() -> None:
    start_kafka_with_login()
    together = {name: value for settings in UNUSUAL.values() for name, value in settings.items()}
    for name, settings in (UNUSUAL | {"together": together}).items():
        with broker_defaults(settings):
            play_defaults(name)


def replicas() -> None:
    transactions = {"transaction.state.log.replication.factor": 3, "transaction.state.log.min.isr": 2}
    for settings in (transactions, {"offsets.topic.replication.factor": 3}):
        start_kafka_with_login("".join(f"{name}={value}\n" for name, value in settings.items()))
        meters = Meters("replicas", 3)
        meters.send(0, 0)
        spec = meters.spec()
        planned = processes.run(harness.command("plan", spec, "--strict"), code=None, log=meters.log, timeout=PATIENCE)
        expect(planned.returncode != 0 and all(name in planned.output for name in settings), f"plan does not name {settings}: {planned.output}")
        grant_old_permissions(spec)  # They do not allow reading the settings of the broker.
        worker = Worker(spec, meters.log, "--brokers", LOGIN["AGGRUN_BROKERS"], env=LOGIN)
        with worker.process:
            worker.await_status(*settings)
        print(f"ok  plan and the worker name {', '.join(settings)}")


def limit_consumers(bytes_per_second: int) -> None:
    java = ["java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-cp", f"{ROOT}/.kafka/jars/kafka/lib/*", "org.apache.kafka.tools.ConfigCommand"]
    client = ["--entity-type", "clients", "--entity-name", "limited"]
    processes.run([*java, "--bootstrap-server", BROKERS, "--alter", *client, "--add-config", f"consumer_byte_rate={bytes_per_second}"])


def quota() -> None:
    start_kafka()
    backlog = Meters("backlog", 1000)
    for minute in range(60):
        backlog.send(0, minute)
    limit_consumers(100_000)
    worker = Worker(backlog.spec(), backlog.log, "--client-id", "limited")
    with worker.process:
        worker.await_status("consumer_byte_rate")
        expect("Adding a worker" not in worker.status(), "the status advises another worker")
    print("ok  the status names the quota that slows a backlog down")

    meters = Meters("snapshot", 20_000)
    for minute in range(4):
        meters.send(0, minute)
    harness.run_to_end(meters.spec(max_replay=10_000), close_open=False)  # This limit makes it take snapshots.
    spec = meters.spec()
    size = sum(len(m.value() or b"") for m in harness.messages(f"aggrun-state.aggrun.{meters.name}"))
    expect(size > 2_300_000, f"the state has only {size} bytes")
    meters.send(0, 59)
    limit_consumers(30_000)
    worker = Worker(spec, meters.log, "--client-id", "limited")
    with worker.process:
        harness.until("the snapshot to fail", lambda: "cannot read the state topic" in meters.log.read_text())
        failures = [line for line in meters.log.read_text().splitlines() if "cannot read the state topic" in line]
        expect(all("consumer_byte_rate" in line for line in failures), f"the log does not name the quota: {failures}")
        worker.await_status("consumer_byte_rate")
        limit_consumers(100_000_000)
        workers.await_read(meters.name, meters.name)
        expect(worker.process.stop() == 0, f"the worker has failed, see {meters.log}")
    harness.run_to_end(spec)
    meters.expect_sink(meters.totals)
    print(f"ok  the worker names the quota that holds back {size} bytes of state, and continues when it is raised")


def outage() -> None:
    start_kafka(brokers=3)
    meters = Meters("outage", 30)
    with postgres.server() as server:
        database = postgres.Database(server, "outage", history=False)
        pipelines = {meters.name: meters.pipeline(export="hours")}
        (spec := WORK / "outage.json").write_text(json.dumps({"databases": {"db": {"postgres": {"env": "DATABASE_URL"}}}, "pipelines": pipelines}))
        worker = Worker(spec, meters.log, env={"DATABASE_URL": database.url()})

        def close_hour(hour: int) -> None:
            want = dict(meters.totals)
            meters.send(hour + 1, 30)
            harness.until("the table to have all results", lambda: len(database.rows("hours")) == len(want), every=1)
            meters.expect_sink(want)

        with worker.process:
            meters.send(0, 0)
            close_hour(0)
            for node in ("kafka-2", "kafka-3"):
                stack("kill", node, brokers=3)
            worker.await_status("brokers-down", f"127.0.0.1:{PORT + 10}", f"127.0.0.1:{PORT + 20}")  # The first symptoms name addresses too.
            end = time.monotonic() + 100  # Other problems would appear after up to a minute.
            while time.monotonic() < end:
                shown = worker.status()
                pipeline = json.loads(servers.ask(f"http://{worker.address}/status.json"))["pipelines"][0]
                expect([p["code"] for p in pipeline["problems"]] == ["brokers-down"] and "still arrive" not in shown, shown)
                measured = worker.problems()
                expect("brokers-down" in measured and "export-blocked" not in measured, f"the metrics have the problems {measured}")
                time.sleep(5)
            expect("cannot be written to table" not in meters.log.read_text(), f"{meters.log} blames the table")
            stack("start", "kafka-2", brokers=3)
            stack("start", "kafka-3", brokers=3)
            harness.until("the problem to clear", lambda: "brokers-down" not in worker.problems(), every=1)
            close_hour(1)
    print("ok  one problem names the two brokers, and the results are exact when they are back")


if __name__ == "__main__":
    try:
        for part in OPTIONS.parts:
            {"defaults": defaults, "replicas": replicas, "quota": quota, "outage": outage}[part]()
    finally:
        start_kafka()  # The next check on this Kafka expects the usual one.
