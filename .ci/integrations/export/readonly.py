"""Checks that audit and explain only read. It needs a secured Kafka to itself, which creates topics on demand.

quiet   With the printed ACLs and a role that has only SELECT, both commands print what they print for an administrator.
        Neither changes anything, even with all permissions and a spec whose topics, schemas and table do not exist.
live    They give the same answers beside two workers and a backfill, and disturb neither.
denied  If a permission to read is taken away, the audit names what it could not read, and does not pass.

The end offsets of Kafka's internal topics stand for all groups, commits and transactional ids.
"""

import json
import os
import time
from concurrent.futures import ThreadPoolExecutor

import harness
import postgres
import processes
import servers
import workers
from confluent_kafka.admin import AclBinding, AclBindingFilter
from harness import ADMIN, AGGRUN, PATIENCE, WORK, Object, expect
from job import PRODUCER, UPDATES, day, produce
from table import stamp

OPTIONS = harness.options(("quiet", "live", "denied"), days=8)
CUSTOMERS = 20
HOUR = 3600
PRINCIPAL = "User:plain"  # This login is in secure.properties.
LOGIN = {
    "AGGRUN_BROKERS": os.environ["AGGRUN_TEST_LOGIN"],
    "AGGRUN_TLS_CA": os.environ["AGGRUN_TEST_TLS"] + "/ca.pem",
    "AGGRUN_SASL_MECHANISM": "PLAIN",
    "AGGRUN_SASL_USERNAME": "plain",
    "AGGRUN_SASL_PASSWORD": "plain-secret",
}
ALL_ACLS = AclBindingFilter("ANY", None, "ANY", PRINCIPAL, None, "ANY", "ANY")  # type: ignore[arg-type]
AUDIT = ["audit", "--from", stamp(day(0)), "--to", stamp(day(OPTIONS.days)), "--format", "json"]
EXPLAIN = ["explain", "--at", stamp(day(0)), "--for", "customer=c1", "--format", "json"]


class Site:
    """Four pipelines that need every kind of permission: one with a rollup and an export, two stages, and spans."""

    def __init__(self, name: str, database: postgres.Database) -> None:
        self.name = name
        self.database = database
        self.hours = 0  # This many hours of events have been sent.
        spans = {"from": {"topic": f"{name}-shifts", "format": "json"}, "start": "began", "end": "ended", "wait": "1d"}
        common: Object = {"group_by": "customer", "idle": "off", "aggregates": {"v": "sum(v)"}}
        self.pipelines = {
            "usage": workers.stage(name, name + "-usage-{size}", "6h", rollups=["1d"], updates=UPDATES, export="usage", **common),
            "first": workers.stage(name, f"{name}-first", "2h", updates=UPDATES, **common),
            "second": workers.stage(f"{name}-first", f"{name}-second", "1d", **common),
            "spans": workers.stage(name, f"{name}-spans", spans, **common),
        }
        self.pipelines["usage"]["sink"]["format"] = "avro"
        self.spec = WORK / "readonly.json"
        self.write_spec(self.pipelines)
        os.environ.update(AGGRUN_BROKERS=harness.BROKERS, AGGRUN_SINK_REGISTRY=harness.SINK_REGISTRY, AGGRUN_GROUP=name, DATABASE_URL=database.url())
        self.auditor = LOGIN | {"DATABASE_URL": database.url("auditor", options="sslmode=require")}

    def write_spec(self, pipelines: Object) -> None:
        self.spec.write_text(json.dumps({"databases": {"billing": {"postgres": {"env": "DATABASE_URL"}}}, "pipelines": pipelines}))

    def fill(self) -> None:
        harness.create_topics([self.name], 2, harness.FOR_EVER)
        harness.create_topics([f"{self.name}-shifts"], 1, harness.FOR_EVER)
        # All shifts are declared now, because one with an old date would make a live worker rejoin its group.
        for start in map(day, range(OPTIONS.days + 2)):
            end = start + 8 * HOUR
            produce(f"{self.name}-shifts", json.dumps({"began": stamp(start), "ended": stamp(end)}).encode(), end)
        self.send(24 * (OPTIONS.days + 2))
        self.call("run", "--until-end")
        self.database.sql(f"""
            REVOKE TEMPORARY ON DATABASE {postgres.quoted(self.name)} FROM PUBLIC;
            CREATE ROLE auditor LOGIN PASSWORD '{postgres.PASSWORD}';
            GRANT SELECT ON usage, aggrun_offsets TO auditor""")

    def send(self, hours: int) -> None:
        """Sends an event for each customer and hour."""
        for hour in range(self.hours, self.hours + hours):
            at = day(0) + hour * HOUR
            for customer in range(CUSTOMERS):
                produce(self.name, json.dumps({"customer": f"c{customer}", "v": hour + customer}).encode(), at, customer % 2)
        expect(PRODUCER.flush(PATIENCE) == 0, "records were not sent")
        self.hours += hours

    def attempt(self, *args: str, login: dict[str, str] | None = None, code: int | None = None) -> processes.Ran:
        """Runs a command, by default as Kafka's administrator and the owner of the table."""
        return processes.run([AGGRUN, *args, "-f", self.spec], code, env=os.environ | (login or {}))

    def call(self, *args: str, login: dict[str, str] | None = None) -> tuple[str, str]:
        ran = self.attempt(*args, login=login, code=0)
        return ran.stdout, ran.stderr

    def acls(self, *flags: str) -> list[Object]:
        printed, _ = self.call("acls", "--principal", PRINCIPAL, "--format", "json", *flags)
        return json.loads(printed)["acls"]

    def audit(self, pipeline: str, login: dict[str, str] | None = None) -> tuple[Object, str]:
        report, log = self.call(*AUDIT, "--only", pipeline, login=login)
        summary = json.loads(report)["summary"]
        del summary["began"]  # This is the time of the clock.
        want = {"usage": 5, "first": 12, "second": 1, "spans": 1}[pipeline] * CUSTOMERS * OPTIONS.days
        equal = sum(sink["equal"] for size in summary["sizes"] for sink in size["sinks"])
        expect(equal == want, f"the audit of {pipeline} has {equal} equal results, want {want}: {report}")
        return summary, log

    def explain(self, pipeline: str, login: dict[str, str] | None = None) -> tuple[str, str]:
        size = ["--window", "6h"] if pipeline == "usage" else []
        rows, results = self.call(*EXPLAIN, "--only", pipeline, *size, login=login)
        hours = {"usage": 6, "first": 2, "second": 24, "spans": 8}[pipeline]
        total = sum(row["v"] for row in map(json.loads, rows.splitlines()) if row["$outcome"] == "counted")
        expect(total == sum(hour + 1 for hour in range(hours)), f"the rows of {pipeline} add up to {total}: {rows}")
        return rows, results

    def state(self) -> Object:
        """Returns all that a command could change."""
        found: Object = {f"topic {topic}": workers.ends(topic) for topic in harness.topics()}
        found["groups"] = members()
        subjects = json.loads(servers.ask(f"{harness.SINK_REGISTRY}/subjects"))
        found["subjects"] = {subject: servers.ask(f"{harness.SINK_REGISTRY}/subjects/{subject}/versions") for subject in subjects}
        # A row gets another xmin even if it is written with the same values, and another xmax if it is locked.
        found["rows"] = [self.database.sql(f"SELECT xmin, xmax, * FROM {table} ORDER BY ctid") for table in ("usage", "aggrun_offsets")]
        found["columns"] = self.database.sql("SELECT count(*) FROM pg_attribute")
        return found

    def changes(self, before: Object) -> set[str]:
        after = self.state()
        return {key for key in before | after if before.get(key) != after.get(key)}


def members() -> dict[str, list[str]]:
    names = [group.group_id for group in ADMIN.list_consumer_groups().result().valid]
    return {name: sorted(member.member_id for member in group.result().members) for name, group in ADMIN.describe_consumer_groups(names).items()}


def grant(acls: list[Object]) -> None:
    """Makes some ACLs the only ones of the auditor."""
    bindings = []
    for acl in acls:
        expect(acl["operation"].startswith("Describe") or (acl["resource"], acl["operation"]) == ("topic", "Read"), f"{acl} is not read-only")
        operation = acl["operation"].replace("Configs", "_Configs")
        bindings.append(AclBinding(acl["resource"], acl["name"], "PREFIXED" if acl["prefixed"] else "LITERAL", PRINCIPAL, "*", operation, "ALLOW"))
    ADMIN.delete_acls([ALL_ACLS])[ALL_ACLS].result()
    harness.until("the ACLs to be gone", lambda: not ADMIN.describe_acls(ALL_ACLS).result())
    for created in ADMIN.create_acls(bindings).values():
        created.result()
    harness.until("the ACLs to apply", lambda: set(ADMIN.describe_acls(ALL_ACLS).result()) == set(bindings))


def edits_of(site: Site) -> list[Object]:
    """Returns versions of the pipeline usage for which a worker would create something, or wait for it."""
    usage = site.pipelines["usage"]
    return [
        usage | {"sink": usage["sink"] | {"topic": site.name + "-new-{size}"}},
        usage | {"source": usage["source"] | {"topics": [site.name, f"{site.name}-absent"]}},
        usage | {"updates": UPDATES | {"topic": "{sink}.latest"}},
        usage | {"aggregates": usage["aggregates"] | {"peak": "max(v)"}},
        usage | {"export": "absent"},
        usage | {"id": "never-run"},
    ]


def quiet(site: Site) -> None:
    harness.until("all members to leave", lambda: not any(members().values()))
    before = site.state()
    for pipeline in site.pipelines:
        for command in (site.audit, site.explain):
            grant(site.acls("--for", command.__name__, "--only", pipeline))
            got = command(pipeline, site.auditor)
            want = command(pipeline)
            expect(got == want, f"{command.__name__} of {pipeline} prints\n{got}\nbut for an administrator\n{want}")
    for edited in edits_of(site):
        site.write_spec({"usage": edited})
        site.call("vet")
        for args in (AUDIT, EXPLAIN):
            ran = site.attempt(*args, "--window", "6h")
            expect("panic" not in ran.stderr, ran.stderr)
    site.write_spec(site.pipelines)

    # Kafka creates topics in the background. Once this one exists, so does any that a command has asked for.
    probe = f"{site.name}-probe"
    PRODUCER.list_topics(probe, timeout=PATIENCE)
    harness.until("Kafka to create a topic on demand", lambda: probe in harness.topics())
    changed = site.changes(before) - {f"topic {probe}"}
    expect(not changed, f"the commands have changed {changed}")

    site.call("backfill", "--only", "usage", "--from", stamp(day(0)), "--to", stamp(day(1)), "--sink", site.name + "-trial-{size}")
    site.database.sql("UPDATE usage SET v = v")
    missed = {"topic __consumer_offsets", "topic __transaction_state", "groups", "subjects", "rows"} - site.changes(before)
    expect(not missed, f"the check does not notice changes of {missed}")
    print("ok  both commands work with the printed ACLs and SELECT, and change nothing")


def live(site: Site) -> None:
    grant(site.acls("--for", "audit"))

    def of_workers() -> list[list[str]]:
        found = members()
        return [found[f"{site.name}.{pipeline}"] for pipeline in site.pipelines]

    with workers.Workers(site.spec, 2, "--session-timeout", "60s"), ThreadPoolExecutor() as pool:
        harness.until("both workers to join", lambda: all(len(group) == 2 for group in of_workers()))
        before = of_workers()
        rounds = 0
        # A backfill leaves identical results alone, so this one writes the same values in another format.
        as_json = WORK / "readonly-json.json"
        as_json.write_text(site.spec.read_text().replace('"format": "avro"', '"format": "json"'))
        for n in range(OPTIONS.days):
            flags = ["--only", "usage", "--overwrite", "--from", stamp(day(n)), "--to", stamp(day(n + 1))]
            backfill = pool.submit(processes.run, [AGGRUN, "backfill", "-f", as_json, *flags])
            while not backfill.done():
                answers = [pool.submit(command, pipeline, site.auditor) for pipeline in site.pipelines for command in (site.audit, site.explain)]
                while not all(answer.done() for answer in answers):
                    site.send(1)
                    time.sleep(0.5)
                for answer in answers:
                    answer.result()
                rounds += 1
            report = backfill.result().stdout
            expect(f" {4 * CUSTOMERS} results written" in report, f"the backfill has not replaced its day: {report}")
        site.send(25)
        closed = "SELECT count(*) FROM usage WHERE window_status <> 'partial' AND window_end - window_start = '1 day'"
        harness.until("the workers to export the new days", lambda: int(site.database.sql(closed)) == (site.hours - 2) // 24 * CUSTOMERS, every=0.5)
        site.call(*AUDIT, login=site.auditor)
        expect(of_workers() == before, "a worker has lost its place in a group")
    print(f"ok  {rounds} rounds of both commands on four pipelines, beside two workers and {OPTIONS.days} backfills")


def denied(site: Site) -> None:
    mistakes = []

    def expect_refusal(pipeline: str, name: str) -> None:
        ran = site.attempt(*AUDIT, "--only", pipeline, login=site.auditor)
        if ran.returncode != 1 or name not in ran.stderr:
            mistakes.append(f"without {name}, the audit of {pipeline} ends with {ran.returncode}: {ran.stdout[-1000:]}{ran.stderr}")

    for pipeline in site.pipelines:
        acls = site.acls("--for", "audit", "--only", pipeline)
        # Without Describe, Kafka hides a topic, which must not be taken for one that has no records.
        for name in [acl["name"] for acl in acls if acl["operation"] == "Read"] + [f"{site.name}.{pipeline}"]:
            grant([acl for acl in acls if acl["name"] != name])
            expect_refusal(pipeline, name)
    grant(site.acls("--for", "audit"))
    for table in ("usage", "aggrun_offsets"):
        site.database.sql(f"REVOKE SELECT ON {table} FROM auditor")
        expect_refusal("usage", table)
        site.database.sql(f"GRANT SELECT ON {table} TO auditor")
    expect(not mistakes, "\n".join(mistakes))
    print("ok  an audit that may not read a topic, its group or a table says so, and exits with 1")


def main() -> None:
    name = harness.unique("readonly")
    parts = {"quiet": quiet, "live": live, "denied": denied}
    with postgres.server() as server, harness.cleaning_up(name):
        site = Site(name, postgres.Database(server, name, history=False))
        site.fill()
        for part in OPTIONS.parts:
            parts[part](site)


if __name__ == "__main__":
    main()
