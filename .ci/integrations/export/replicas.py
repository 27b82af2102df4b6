"""Exports sinks that have two replicas in different racks, while their brokers fail.

The check adds two brokers to its Kafka, so no other check may use that Kafka at the same time. These brokers have only the
sinks, and an unclean election between them loses nothing else. All cases share that election, because brokers start slowly.
"""

import json
import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack

import harness
import postgres
import servers
import tables
import workers
from confluent_kafka.admin import ConfigResource, NewTopic, ResourceType
from harness import ADMIN, PATIENCE, ROOT, WORK, Object, expect
from job import Job, new_job, remaining


class Broker:
    """A broker in a rack of its own, which logs every request."""

    def __init__(self, node: int, stack: ExitStack) -> None:
        self.node = node
        self.stack = stack
        self.rack = f"rack-{node}"
        self.name = f"broker-{node}"
        [first] = ADMIN.describe_configs([ConfigResource(ResourceType.BROKER, "1")]).values()
        self.config = WORK / f"{self.name}.properties"
        self.config.write_text(f"""
            process.roles=broker
            node.id={node}
            controller.quorum.voters={first.result()["controller.quorum.voters"].value}
            controller.listener.names=CONTROLLER
            listeners=PLAINTEXT://127.0.0.1:{servers.free_port()}
            log.dirs={WORK / self.name}
            log.cleaner.dedupe.buffer.size=2000000
            auto.create.topics.enable=false
            broker.rack={self.rack}
            replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector
            """)
        logging = WORK / "log4j2.properties"
        requests = "logger.requests.name = kafka.request.logger\nlogger.requests.level = debug\n"
        logging.write_text((ROOT / ".ci/harness/log4j2.properties").read_text() + requests)
        self.java = ["java", "-Xmx384m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", f"-Dlog4j2.configurationFile={logging}"]
        self.java += ["-cp", f"{ROOT}/.kafka/jars/kafka/lib/*"]
        cluster = str(ADMIN.list_topics(timeout=PATIENCE).cluster_id)
        subprocess.run([*self.java, "kafka.tools.StorageTool", "format", "-t", cluster, "-c", str(self.config)], check=True, stdout=subprocess.DEVNULL)

    def start(self) -> None:
        self.process = self.stack.enter_context(servers.running(self.name, [*self.java, "kafka.Kafka", self.config]))

    def stop(self) -> None:
        self.process.stop(timeout=PATIENCE)

    def sent(self) -> int:
        """Returns how many bytes of records the broker has sent to workers."""
        total = 0
        for text in re.findall(r'Completed request: ?(\{.*"FETCH".*\}) \(', (WORK / f"{self.name}.log").read_text()):
            logged = json.loads(text)
            if logged["requestHeader"]["clientId"] == "aggrun":
                total += sum(p["recordsSizeInBytes"] for topic in logged["response"]["responses"] for p in topic["partitions"])
        return total


class Export:
    """A job, together with the rows that its table should have."""

    def __init__(self, job: Job) -> None:
        self.job = job
        self.days = 0
        self.want: list[Object] = []
        # A first run creates the other topics, including Kafka's own, while there is only the broker that never fails.
        export = job.pipeline.pop("export")
        self.send(1)
        job.run()
        job.pipeline["export"] = export
        harness.delete_topics({job.sink})
        self.want.clear()

    def start(self, leader: Broker, follower: Broker) -> None:
        config = harness.FOR_EVER | {"unclean.leader.election.enable": "true"}
        sink = NewTopic(self.job.sink, 1, replica_assignment=[[leader.node, follower.node]], config=config)
        ADMIN.create_topics([sink])[self.job.sink].result()
        self.await_leader(leader)
        self.job.worker_flags = ["--rack", follower.rack]
        self.job.start()

    def await_leader(self, broker: Broker) -> None:
        def leads() -> bool:
            partitions = ADMIN.list_topics(self.job.sink, timeout=PATIENCE).topics[self.job.sink].partitions
            return bool(partitions) and partitions[0].leader == broker.node

        harness.until(f"{broker.name} to lead {self.job.sink}", leads)

    def await_in_sync(self) -> None:
        sink = self.job.sink
        harness.until("both replicas", lambda: len(ADMIN.list_topics(sink, timeout=PATIENCE).topics[sink].partitions[0].isrs) == 2)

    def send(self, customers: int) -> None:
        self.want += tables.send(self.job, [{f"c{n}": n for n in range(customers)}], first=self.days)
        self.days += 1

    def advance(self, customers: int) -> None:
        self.send(customers)
        self.job.await_rows(self.want)

    def expect_no_gap(self) -> None:
        gaps = self.job.database.sql("SELECT count(missing_to) FROM aggrun_offsets")
        expect(gaps == "0", f"{self.job.name} has recorded a gap although Kafka has lost nothing")


def rack(export: Export, follower: Broker) -> str:
    """On a slow machine, the export may rightly turn to the leader for a while, so results are sent until it comes back."""
    before = follower.sent()

    def reads_follower() -> bool:
        export.advance(3)
        return follower.sent() > before

    harness.until("the follower to send results to the export", reads_follower, every=2)
    return "results come from the replica in the worker's rack"


def frozen_follower(export: Export, follower: Broker) -> str:
    follower.process.send_signal(signal.SIGSTOP)
    try:
        rewind = f"UPDATE aggrun_offsets SET next_offset = -1, moved_offset = -1 WHERE sink = '{export.job.sink}'"
        export.job.database.sql(f"DELETE FROM usage; {rewind}")
        export.job.await_rows(export.want)
    finally:
        follower.process.send_signal(signal.SIGCONT)
    export.expect_no_gap()
    return "a rewind loads the table from the leader while the follower does not answer"


def clean_election(exports: list[Export]) -> str:
    for export in exports:
        export.advance(20)
        export.expect_no_gap()
    return "an ordinary change of leader is no gap"


def shorter_log(export: Export) -> str:
    export.advance(3)
    export.job.await_problem("export-gap")
    export.advance(40)
    export.job.stop()
    export.job.start()
    export.job.await_problem("export-gap")
    return "results below the former offset are exported, and the report outlasts the log's growth and a restart"


def regrown_log(export: Export, former_end: int) -> str:
    export.send(40)
    export.job.until("the log to pass its former end", lambda: any((m.offset() or 0) > former_end for m in remaining(export.job.sink)))
    export.job.database.set_open(True)
    export.job.await_rows(export.want)
    export.job.await_problem("export-gap")
    return "a truncation is found although the log has grown past the export's offset"


def restarted_worker(export: Export) -> str:
    export.job.start()
    export.advance(3)
    export.job.await_problem("export-gap")
    return "a worker that knows no leader epoch loads a shorter log again"


def main() -> None:
    failed = []

    def case(name: str, check: Callable[[], str]) -> None:
        began = time.monotonic()
        try:
            outcome = check()
            print(f"ok  {name} ({time.monotonic() - began:.0f} s): {outcome}")
        except SystemExit as failure:
            print(f"FAIL {name}: {str(failure).removeprefix('FAIL ')}")
            failed.append(name)

    with postgres.server() as server, ExitStack() as brokers, ExitStack() as jobs:
        exports = [Export(jobs.enter_context(new_job(server, name))) for name in ("shorter", "regrown", "restarted")]
        shorter, regrown, restarted = exports
        far = Broker(2, brokers)
        near = Broker(3, brokers)
        far.start()
        near.start()
        harness.until("three brokers", lambda: len(ADMIN.list_topics(timeout=PATIENCE).brokers) == 3)
        for export in exports:
            export.start(far, near)
        for export in exports:
            export.advance(3)
        case("rack", lambda: rack(shorter, near))
        case("frozen-follower", lambda: frozen_follower(shorter, near))

        for export in exports:
            export.advance(1)  # By then, the follower has either woken up or is listed as out of sync.
            export.await_in_sync()
        far.stop()
        case("clean-election", lambda: clean_election(exports))

        # Only the near broker has the results of the last case, so they are lost when the far one takes its place.
        former_end = workers.ends(regrown.job.sink)[0]
        regrown.job.database.set_open(False)
        restarted.job.stop()
        near.stop()
        far.start()
        for export in exports:
            export.await_leader(far)
        expect(workers.ends(regrown.job.sink)[0] < former_end, "the election has not truncated the log")
        case("shorter-log", lambda: shorter_log(shorter))
        case("regrown-log", lambda: regrown_log(regrown, former_end))
        case("restarted-worker", lambda: restarted_worker(restarted))
    if failed:
        sys.exit(f"FAIL {' '.join(failed)}")


if __name__ == "__main__":
    main()
