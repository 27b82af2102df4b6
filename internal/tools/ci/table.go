//go:build unix

package main

import "slices"

// checks are all checks. They start in this order, as far as their pace allows, so the long ones of a pace come first.
// Variables such as N, ONLY and OLD come from the user: `make check NAME=simulate N=500`.
var checks = slices.Concat(ofTests, onKafka, ofCode)

// ofTests are tests on the embedded broker.
var ofTests = []check{
	{
		name: "test", doc: "the README's test command, in which no test process may need more than 1.5 GB", pace: alone,
		small: `go run ./internal/tools/testmemory "$GO" test ./...`,
		full:  `go run ./internal/tools/testmemory "$GO" test ./...`,
	},
	{
		name: "test-long", doc: "every random case and every slow test; small: fewer random cases, and a third of the tests that no other check runs in full, chosen by the commit", pace: alone, ownParts: 1,
		small: `AGGRUN_TEST_CAPPED=1 go run ./internal/tools/longtests -part "$(sample 3)" -skip '` + playedElsewhere + `|` + ofExhaustiveMode + `'`,
		full:  `AGGRUN_TEST_LONG=1 go test -timeout "$TIMEOUT" ./...`,
	},
	{
		name: "race", doc: "the race detector on the packages that have goroutines", pace: alone, ownParts: 1,
		// One package at a time: each runs eight tests at once, and the detector slows them so much that requests time out.
		full:     `AGGRUN_TEST_LONG=1 go test -race -p 1 -timeout "$TIMEOUT" ` + withGoroutines,
		onlyFull: "it compiles everything a second time, for which the checks of a commit have no time left",
	},
	{
		name: "faults", doc: "N seeds of the real client on an embedded broker that fails", pace: alone, ownParts: 1,
		small: `AGGRUN_TEST_LONG=1 AGGRUN_SEEDS=${N:-50} go test -count=1 -v -run TestFaults -timeout 30m ./pipeline/kafka/faults`,
		full:  `AGGRUN_TEST_LONG=1 AGGRUN_SEEDS=${N:-100} go test -count=1 -v -run TestFaults -timeout "$TIMEOUT" ./pipeline/kafka/faults`,
	},
	{
		name: "repairs", doc: "N random schedules of revisions and backfills on an embedded broker, with changed specs and lost records", pace: alone, ownParts: 1,
		small: `AGGRUN_TEST_LONG=1 AGGRUN_SEEDS=${N:-40} go test -count=1 -run 'TestRandomRepairs|TestRandomQueries' ./pipeline/worker/backfill`,
		full:  `AGGRUN_TEST_LONG=1 AGGRUN_SEEDS=${N:-2000} go test -count=1 -run 'TestRandomRepairs|TestRandomQueries' -timeout "$TIMEOUT" ./pipeline/worker/backfill`,
	},
	{
		name: "error-codes", doc: "each error code of brokers and registries at each request; small: at the request that commits", pace: alone,
		small: `AGGRUN_TEST_LONG=1 AGGRUN_ALL_CODES=1 go test -count=1 -run 'TestEveryBrokerError/^EndTxn$' ./pipeline/worker/supervisor`,
		full:  `AGGRUN_TEST_LONG=1 AGGRUN_ALL_CODES=1 go test -count=1 -v -run 'TestEvery.*Error' -timeout "$TIMEOUT" ./pipeline/worker/supervisor`,
	},
	{
		name: "e2e-2.8", doc: "the end-to-end tests, on an embedded broker that speaks as Kafka 2.8 did", pace: alone,
		full:     `AGGRUN_TEST_LONG=1 AGGRUN_TEST_EMBEDDED_VERSION=2.8 go test -count=1 -run TestEndToEnd ./cmd/aggrun ./pipeline/command/{audit,plan,reset}`,
		onlyFull: "e2e-real runs the same tests at each commit, and only a change of the Kafka client is likely to break them here",
	},
	sameSizes(check{name: "page", doc: "the page in a headless browser; PICTURES=DIR keeps pictures of it", pace: alone, needs: forPython},
		`.ci/integrations/page/run "${PICTURES:-}"`),
	{
		name: "private-status", doc: "a client in another network namespace gets the metrics and health checks, and no value from a record", pace: waiting, needs: forPython,
		full: `.ci/harness/need ip:iproute2 curl:curl promtool:prometheus
			python .ci/integrations/private_status.py`,
		onlyFull: "it needs root for a network namespace; `test` asks every route from a pretended address",
	},
}

// onKafka need a real Kafka.
var onKafka = []check{
	sameSizes(check{name: "e2e-secure", doc: "TLS, each kind of login, and the permissions of `aggrun acls`", pace: alone, kafka: secureKafka},
		`.ci/integrations/e2e -tags secure -run TestEndToEndSecure`),
	{
		name: "e2e-3.9", doc: "the end-to-end tests on Kafka 3.9", pace: alone, kafka: olderKafka, part: "programs",
		full:     `.ci/integrations/e2e -run TestEndToEnd -skip TestEndToEndSecure`,
		onlyFull: "it downloads a second Kafka, and e2e-real runs the same tests at each commit",
	},
	sameSizes(check{name: "e2e-real", doc: "the end-to-end tests", pace: alone, kafka: oneBroker},
		`.ci/integrations/e2e -run TestEndToEnd -skip TestEndToEndSecure`),
	{
		name: "documents", doc: "what the documents say, typed on a real Kafka; full: in a fresh clone, and Telegraf reads the results", pace: alone, kafka: oneBroker, part: "programs",
		small: `.ci/integrations/documents`,
		full:  `.ci/integrations/documents telegraf`,
	},
	{
		name: "trial-costs", doc: "CPU, memory and delay, beside another aggrun if OLD=PATH (ONLY=live-* N=5); needs Linux", pace: alone, kafka: oneBroker, needs: forTrials, ownParts: 1,
		small: `trial costs --only start-200 --runs 1`,
		full:  `trial costs --old "${OLD:-}" --only "${ONLY:-*}" --runs "${N:-5}"`,
	},
	{
		name: "memory", doc: "every command stays within 1 GiB on backlogs, large records and bad records, and a backlog hardly delays a live pipeline; SCALE=10 takes ten times as many, and CHECKS=crowd one part", pace: alone, kafka: oneBroker, needs: forPython, part: "measurements",
		full:     `python .ci/faults/memory.py --scale "${SCALE:-1}" ${CHECKS:-}`,
		onlyFull: "it writes and reads several GB; the tests of broker/memory, broker/cluster, the engine and the worker check each limit",
	},
	{
		name: "mirror", doc: "a worker of a real MirrorMaker 2 is killed, between two clusters", pace: alone, needs: forPython, part: "programs",
		full:     `.ci/integrations/mirror/run`,
		onlyFull: "it runs five JVMs for four minutes, most of which are MirrorMaker's own pauses",
	},

	script("examples", ".ci/results/examples_on_kafka.py", "each example's input gives its expected results, also with kills, and audit and explain confirm them", "--stride 9", "").on(withAuthorizer),
	trial("denied", "a sink and the dead-letter topic lose their permissions for a while", "--topics 2 --rate 400 --held 10s", "").on(withAuthorizer),
	{
		name: "problems", doc: "five faults reach the page, the log and the alerts, and HEALTHY=600 seconds with a deploy raise none; PICTURES=DIR keeps the evidence", pace: waiting, kafka: withAuthorizer, needs: forPython, part: "alerts",
		full:     `.ci/harness/need promtool:prometheus; PROMTOOL=promtool python .ci/faults/problems/check.py --healthy "${HEALTHY:-600}"`,
		onlyFull: "it takes over 20 minutes, since problems and alerts need several minutes to appear and to clear",
	},
	{
		name: "calm", doc: "seven faults that cause no error reach the page, the metrics and a real Prometheus, messy traffic raises nothing, and the dashboard shows dead workers", pace: waiting, kafka: oneBroker, needs: forPython, part: "alerts",
		full:     `.ci/harness/need prometheus:prometheus; python .ci/faults/problems/calm.py`,
		onlyFull: "it takes ten minutes, since problems have to outlast five quiet ones; worker/supervisor tests each of them in virtual time",
	},
	{
		name: "everyday", doc: "18 everyday problems are each told once and briefly, with a first step; PICTURES=DIR keeps the messages", pace: waiting, kafka: oneBroker, needs: forPython, part: "alerts",
		full:     `python .ci/faults/problems/everyday.py`,
		onlyFull: "it runs 18 workers for over two minutes; the tests of the page and of package problems check the same rules",
	},

	// verify wants the registries empty, so it is the first on its Kafka.
	{
		name: "verify", doc: "every value of a run against Python's statistics, with and without a grace period", pace: waiting, kafka: threeBrokers, needs: forPython,
		small: `.ci/results/verify/run 2 1000`,
		full:  `.ci/results/verify/run 10 6000`,
	},
	trial("brokers", "one of three brokers is killed and started again", "--kills 1", "--kills 3").on(threeBrokers),
	{
		// In the full size, 100 topics keep three brokers so busy that requests time out if other checks run beside them.
		name: "release-day", doc: "topics that all differ get new schemas or are recreated, a broker, a worker and the registries fail, and single topics are repaired, against Python", pace: waiting, kafka: threeBrokers, needs: forPython, ownParts: 1,
		small: `python .ci/faults/release/check.py --topics 16 --releases 1`,
		full:  `python .ci/faults/release/check.py`,
	},

	{
		name: "trial-kills", doc: "workers are killed at every point of the protocol; full: also on JSON, and beside the last release", pace: waiting, kafka: oneBroker,
		needs: withOlder(forTrials),
		small: `trial kills --kills 20`,
		full:  `trial kills --kills 20; trial kills --kills 20 --format json --seed 2; trial kills --kills 20 --old "$OLD"`,
	},
	trial("registry", "registries are down, slow or wrong while topics appear", "--rate 20", ""),
	trial("rebalances", "workers come and go faster than their group settles", "--changes 10", "--restarts"),
	trial("frozen", "workers sleep for longer than their group waits, and wake", "--freezes 1 --topics 2 --rate 400", ""),
	{
		name: "trial-rollups", doc: "several window sizes, under kills", pace: waiting, kafka: oneBroker, needs: forTrials,
		small: `trial rollups --counters`, // with fewer kills, it might end before the longest size has two windows
		full:  `trial rollups --counters --kills 30; trial rollups --kills 30`,
	},
	trial("changed", "a spec is changed under traffic", "--changes 1 --topics 2 --rate 200", "--changes 5"),
	{
		name: "trial-releases", doc: "workers of the last release, or of OLD=PATH, and new ones take over from each other", pace: waiting, kafka: oneBroker,
		needs: withOlder(forTrials),
		small: `trial releases --old "$OLD" --turns 3 --topics 2 --rate 400 --least 4s`,
		full:  `trial releases --old "$OLD"; trial releases --old "$OLD" --grace ''`,
	},
	// Each of the two workers needs a topic, because an idle one would never reach the point at which it is to be killed.
	trial("arrays", "kills, on records that hold arrays of readings", "--kills 2 --topics 2", ""),
	trial("lone", "a lone worker is killed and restarted", "--kills 2 --topics 2 --rate 400 --least 1s --most 3s --steer 2", ""),
	trial("silence", "all sources are silent, and then deliver everything at once", "--lead 8s --held 2m --topics 1", ""),
	trial("deadletter", "the dead-letter topic goes missing", "--bad 3", ""),
	trial("backfill", "a backfill beside the live pipeline is killed twice", "--records 400000", ""),
	trial("retention", "records are removed that open windows need", "", ""),
	trial("expired", "the offsets of a group are gone", "", ""),

	script("sessions", ".ci/results/sessions.py", "session windows with kills, a resume from the sink and a backfill, against Python", "--keys 300 --kills 2 --live 10", ""),
	{
		name: "counters", doc: "counters with glitches and wraps, and integrals, through kills, a backfill, an upgrade and a rollback", pace: waiting, kafka: oneBroker,
		needs: withOlder(forPython),
		small: `python .ci/results/counters/check.py --hosts 5 --kills 3`,
		full:  `python .ci/results/counters/check.py`,
	},
	script("unique", ".ci/results/unique.py", "records that are sent again, with kills and a backfill, against Python; full: also the memory of hours and months", "--records 20000 --kills 2 sums", ""),
	{
		name: "arrays", doc: "arrays from each format to each sink and PostgreSQL against Python, source.missing, arrays past the limits, and rollbacks to the last release; full: also through Telegraf", pace: waiting, kafka: oneBroker,
		needs: withOlder(forPython),
		small: `python .ci/results/arrays/check.py --records 600 --refused 12 formats columns missing limits rollback`,
		full:  `python .ci/results/arrays/check.py`,
	},
	script("explain", ".ci/results/explain.py", "DuckDB reproduces the results of random specs from the CSV of explain alone", "--specs 10", ""),
	script("billing", ".ci/results/billing.py", "a month of bills with edits of dated tables, retries, late events, kills and reloads, against Python", "--events 400 --stride 4", ""),
	{
		name: "metering", doc: "a month with five faults is closed by the metering guide, against Decimal, and an open month of the last release continues", pace: waiting, kafka: oneBroker,
		needs: withOlder(forPython),
		small: `python .ci/integrations/metering/check.py --events 300 --kills 2 month upgrade`,
		full:  `python .ci/integrations/metering/check.py`,
	},
	script("audit-healthy", ".ci/results/audit/healthy.py", "random healthy pipelines pass the audit, with as many equal results as Python computes", "--seed 20 --cases 20", "").withLastRelease(),
	script("audit-planted", ".ci/results/audit/planted.py", "the audit names exactly the results that a planted fault affects, and passes after its repairs", "--cases 18", "").withLastRelease(),
	{
		name: "audit-histories", doc: "after edits, renamed and compacted sinks, corrected rows and lost schemas and topics, also in chains of stages and with changes after the audit, the repairs that need no review do no harm and still correct late records, and no audit passes a wrong result", pace: waiting, kafka: oneBroker,
		needs: withOlder(forPython),
		small: `python .ci/results/audit/histories.py --cases 16; python .ci/results/audit/chains.py --cases 16`,
		full:  `python .ci/results/audit/histories.py; python .ci/results/audit/chains.py`,
	},
	{
		name: "audit-operations", doc: "the audit waits for open transactions, and takes an edit during a rollback for a change", pace: waiting, kafka: oneBroker,
		needs: withOlder(forPython),
		small: `python .ci/results/audit/operations.py --period 5`,
		full:  `python .ci/results/audit/operations.py`,
	},
	{
		name: "updates", doc: "partial and revised results of two workers with kills, against a backfill and Python", pace: waiting, kafka: oneBroker, needs: forPython,
		full:     `python .ci/results/updates.py`,
		onlyFull: "it takes a minute even with two kills; the simulator and the tests of worker/supervisor cover the same rules",
	},
	{
		name: "export", doc: "the export to PostgreSQL under faults, restores, upgrades and second writers, with odd values and few privileges, against Python; CHECKS='versions/grow*' takes some cases", pace: waiting, kafka: oneBroker,
		needs: withOlder(forPython), ownParts: 1,
		small: `set -f; python .ci/integrations/export/judge.py --faults 4 --restores 5 --customers 10 --parallel 5 ${CHECKS:-` + someExportCases + `}`,
		full:  `set -f; python .ci/integrations/export/judge.py --parallel 4 ${CHECKS:-}`,
	},
	script("latest", ".ci/results/latest.py", "after revisions, backfills, withdrawals and added partitions, tail, the page, the audit and the table all equal Python", "--histories 4", ""),
	{
		name: "export-replicas", doc: "the export reads from its rack, and skips nothing after an unclean leader election", pace: waiting, kafka: growingKafka, needs: forPython,
		full:     `python .ci/integrations/export/replicas.py`,
		onlyFull: "it starts and kills three brokers; the export's Go tests play the same cases on a fake cluster",
	},
	{
		name: "clusters", doc: "unusual defaults for new topics with the permissions of the last release, too few brokers, consumer quotas and an outage: results are exact, or the cause is named", pace: waiting, kafka: growingKafka, needs: withOlder(forPython), part: "alerts",
		full:     `python .ci/faults/clusters.py ${CHECKS:-}`,
		onlyFull: "it starts Kafka six times, and waits minutes for problems to appear; worker/supervisor tests each case in virtual time",
	},
	{
		name: "durability", doc: "on brokers with Kafka's own defaults, new sinks are as durable as their sources, and still have old results after retention has run", pace: waiting, kafka: defaultKafka, needs: forPython, part: "alerts",
		full:     `python .ci/faults/durability.py`,
		onlyFull: "it needs three brokers of its own; startup/preflight tests the same rules on the embedded broker",
	},
	sameSizes(check{name: "export-privileges", doc: "on a real PostgreSQL, the statements that `aggrun plan` recommends are all that an export needs", pace: waiting},
		onPostgres(390, `-run TestSurvey ./pipeline/export/postgres`)),
	sameSizes(check{name: "export-released", doc: "on a real PostgreSQL, the tables that releases have exported continue from their offsets", pace: computing},
		onPostgres(391, `-run TestReleasedExport ./cmd/aggrun`)),
	{
		name: "export-speed", doc: "the export of a million results against plain upserts and the last release, its memory, and the delay of live results and early alerts; needs Linux", pace: alone, kafka: oneBroker, needs: withOlder(forPython), byChance: true,
		full:     `go build -o "$WORK/" ./internal/tools/upserts; export UPSERTS=$WORK/upserts; set -f; python .ci/integrations/export/speed.py ${CHECKS:-}`,
		onlyFull: "its verdict depends on what else the machine is doing",
	},
	script("readonly", ".ci/integrations/export/readonly.py", "audit and explain need only the printed ACLs and SELECT, change nothing, and work beside workers and backfills; full: also without each permission", "--days 1 quiet live", "").on(watchedKafka),
	{
		name: "audit-speed", doc: "the CPU time of an audit of 10 million records against a backfill, and the memory of audit and explain (N=3 runs); needs Linux", pace: alone, kafka: oneBroker, needs: forPython, byChance: true,
		full:     `python .ci/speed/audit.py --runs "${N:-3}"`,
		onlyFull: "its verdict depends on what else the machine is doing",
	},
	{
		name: "quartiles", doc: "the seven statistics of 1 to 300 values equal Python's, also across the last release's snapshots, and no script repairs its results", pace: waiting, kafka: oneBroker, needs: withOlder(forPython),
		small: `python .ci/results/quartiles.py --groups 20`,
		full:  `python .ci/results/quartiles.py`,
	},
	{
		name: "observatory", doc: "one short spec summarises every number, array and boolean of 395 live topics, with kills, against Python; SHAPES=FILE replaces the generated topics; needs Linux", pace: waiting, kafka: oneBroker, needs: forPython,
		small: `python .ci/results/observatory/check.py --topics 16 --seconds 16 --kills 2`,
		full:  `python .ci/results/observatory/check.py --shapes "${SHAPES:-}"`,
	},
	{
		name: "waiting-upgrade", doc: "a month, sessions and spans without grace go back and forth between 0.9.0 and today's build; needs Linux", pace: waiting, kafka: oneBroker, needs: forPython, ownParts: 1,
		full:     `export OLD; ` + withRelease(shortWait, `python .ci/results/waiting/check.py upgrade`),
		onlyFull: "it builds release 0.9.0; `test` continues that release's recordings",
	},
	{
		name: "waiting", doc: "with the default grace and idle, 395 live topics lose nothing to pauses and fit their memory, unsorted history is counted, and open windows of 0.9.0 continue; CHECKS=pauses takes one part, and SHAPES=FILE replaces the generated topics; needs Linux", pace: alone, kafka: oneBroker, needs: forPython, byChance: true,
		full:     `export OLD; ` + withRelease(shortWait, `python .ci/results/waiting/check.py --shapes "${SHAPES:-}" ${CHECKS:-}`),
		onlyFull: "it sits out the default wait several times; the tests of the engine and the simulator play the same delays in virtual time",
	},
	{
		name: "live-speed", doc: "what 395 live topics, a start and a backlog cost with the seven statistics, against the last release (N=3 runs); SHAPES=FILE replaces the generated topics; needs Linux", pace: alone, kafka: oneBroker, needs: withOlder(forPython), byChance: true,
		full:     `python .ci/speed/live.py --runs "${N:-3}" --shapes "${SHAPES:-}"`,
		onlyFull: "its verdict depends on what else the machine is doing",
	},
	{
		name: "stages", doc: "two stages on 16 uneven partitions, with three workers and 20 kills, against Python; full: also a worker that stays away", pace: waiting, kafka: oneBroker, needs: forPython,
		small: `python .ci/results/stages.py --rate 4 kills`,
		full:  `python .ci/results/stages.py`,
	},
	{
		name: "stages-delay", doc: "a live second stage closes its windows by the commits of the first, and how soon; full: windows of a minute", pace: waiting, kafka: oneBroker, needs: forPython,
		small: `python .ci/speed/stages_delay.py --window 4 --windows 2`,
		full:  `python .ci/speed/stages_delay.py`,
	},
	{
		name: "stages-memory", doc: "the memory of a second stage that is added to 3 and to 30 days of results; needs Linux", pace: alone, kafka: oneBroker, needs: forPython, part: "measurements",
		full:     `python .ci/speed/stages_memory.py`,
		onlyFull: "open windows stand out from the fetch buffers only with millions of results, which take minutes",
	},
	{
		name: "scaling", doc: "the CPU time of the busiest of 1, 2 and 4 workers, for the table in the benchmarks; needs Linux", pace: alone, kafka: oneBroker, needs: forPython, part: "measurements",
		full:     `python .ci/speed/scaling.py`,
		onlyFull: "it sends over 100 million records, and only measures",
	},
	{
		name: "topics-cost", doc: "the CPU time, memory and registry requests of commands with 100 and 1,000 schemas, against the last release (N=3 runs); needs Linux", pace: alone, kafka: oneBroker, needs: withOlder(forPython), byChance: true,
		full:     `python .ci/speed/topics.py --runs "${N:-3}"`,
		onlyFull: "it creates over 3,000 topics and subjects, and its CPU times depend on what else the machine is doing; the tests of worker/supervisor count the requests for fewer",
	},
	script("spans", ".ci/results/spans.py", "window.from with kills, against Python; full: also how soon live results follow", "--kills 3 --exposures 5 history", ""),
	{
		name: "snapshots", doc: "a month over a source that keeps two days, lost state, and turns with the last release; CHECKS=restart takes one part", pace: waiting, kafka: oneBroker,
		needs: withOlder(forPython),
		small: `python .ci/faults/snapshots.py --kills 2 ${CHECKS:-month lost releases}`,
		full:  `python .ci/faults/snapshots.py ${CHECKS:-}`,
	},
	{
		name: "memory-limit", doc: "under 512 MB, a pipeline that groups by a random id stops and its neighbour loses nothing; full: also other kinds of state", pace: alone, kafka: oneBroker, part: "measurements",
		needs: forPython,
		small: `python .ci/faults/memory_limit.py groups growth`,
		full:  `python .ci/faults/memory_limit.py`,
	},
	{
		name: "paused", doc: "a batch that is too large or damaged, a damaged header and max_samples, pause one topic of a pattern, and the advised step costs only that batch; CHECKS=checksum takes one part", pace: waiting, kafka: oneBroker, needs: forPython, part: "alerts",
		full:     `python .ci/faults/paused.py ${CHECKS:-}`,
		onlyFull: "the checks of a commit have no time left; worker/supervisor tests each case in virtual time",
	},
	{
		name: "month", doc: "a month on a source of two days goes through an upgrade, six changes of the spec, a new partition and a kill", pace: waiting, kafka: oneBroker,
		needs: withOlder(forPython),
		small: `python .ci/faults/month.py --meters 10`,
		full:  `python .ci/faults/month.py`,
	},
	{
		name: "warnings", doc: "results are exact or carry a warning: cut logs, a new time field, a month with kills and an unknown customer, a repair, and an upgrade", pace: waiting, kafka: oneBroker,
		needs: withOlder(forPython),
		small: `python .ci/faults/result_warnings.py --customers 20 upload rollup time mirror usage repair upgrade`,
		full:  `python .ci/faults/result_warnings.py`,
	},
	{
		name: "queries", doc: "Nexmark's q5, q7 and q8 and the Yahoo Streaming Benchmark, on three workers with kills, against SQLite", pace: waiting, kafka: oneBroker,
		needs: []*need{failpoints, python},
		small: `AGGRUN=$FAILPOINTS python .ci/results/queries/check.py --events 200000 --rate 500 --rounds 8`,
		full:  `AGGRUN=$FAILPOINTS python .ci/results/queries/check.py`,
	},
	{
		name: "language", doc: "rankings, lists and rounding with kills, snapshots and rollups, and the recipes that come with SQL, against DuckDB; messy access logs and syslog", pace: waiting, kafka: oneBroker, needs: forPython,
		small: `python .ci/results/language/rankings.py --records 10000 --kills 2; python .ci/results/language/recipes.py; python .ci/results/language/logs.py --lines 5000`,
		full:  `for seed in 1 2 3; do for part in rankings recipes logs; do python .ci/results/language/$part.py --seed $seed; done; done`,
	},
	{
		name: "rounding", doc: "random bills with refunds and tax, most of them at or next to a half cent, against Python's Decimal", pace: waiting, kafka: oneBroker, needs: forPython,
		small: `python .ci/results/language/bills.py --bills 10000`,
		full:  `python .ci/results/language/bills.py`,
	},
	script("schemas", ".ci/integrations/schemas.py", "Protobuf and JSON Schema, as Confluent's Python client writes them, and unknown ids in one of several live topics", "--records 1000 formats unknown-ids", ""),
	script("serializers", ".ci/integrations/serializers/check.py", "each format and way of carrying a schema id, by Confluent's Python client; full: also by Apicurio's Java serializers", "confluent", ""),
	script("compacted", ".ci/faults/compacted.py", "exposures and readings in compacted topics, after the cleaner has run, against Python; also outliers, a raised lag and emptied segments", "", ""),
	script("compressed", ".ci/results/compressed.py", "a live worker on all four codecs, with text groups and unique, against Python; full: also zstd at Java's highest levels", "--minutes 6 live", ""),
	script("telemetry", ".ci/integrations/telemetry/check.py", "OTLP as the collector's marshalers and an SDK write it; full: also line protocol, for which Telegraf is built", "otlp sdk observed", ""),
	{
		name: "peer", doc: "aggrun and Telegraf on one backlog of line protocol, for the table in the benchmarks; needs Linux", pace: alone, kafka: oneBroker, needs: forPython, part: "programs",
		full:     `python .ci/speed/peer.py`,
		onlyFull: "it builds Telegraf, and only measures",
	},
	{
		name: "nexmark", doc: "aggrun and Flink SQL give equal results for Nexmark's aggregations, and their CPU times (N=5 ONLY=q5,q16); the published figures have EVENTS=30000000", pace: alone, kafka: oneBroker, needs: []*need{aggrun}, part: "measurements",
		full:     `flink=$(.ci/speed/nexmark/classpath); go run ./internal/tools/nexmark --flink "$flink" --runs "${N:-1}" --queries "${ONLY:-}" --events "${EVENTS:-3000000}"`,
		onlyFull: "it downloads Flink, and starts it twice for each query",
	},
	{
		name: "databases", doc: "the snippets of the guides, with Telegraf and real databases; CHECKS=downsampling takes one part", pace: waiting, kafka: oneBroker, needs: forPython, part: "programs",
		full:     `python .ci/integrations/databases/check.py ${CHECKS:-}`,
		onlyFull: "it builds Telegraf, and installs database servers",
	},
	{
		name: "connect", doc: "the manual's recipe for Kafka Connect, through a clock change and an outage of PostgreSQL, against Python", pace: waiting, kafka: oneBroker, needs: forPython, part: "programs",
		full:     `python .ci/integrations/connect.py`,
		onlyFull: "it downloads Kafka Connect with two plugins, and starts several connectors",
	},

	{
		name: "metrics", doc: "promtool on the alerts, the dashboard's queries and the metrics of a demo; small: Debian's promtool", pace: waiting, needs: forPython,
		small: `.ci/harness/need promtool:prometheus; PROMTOOL=promtool .ci/integrations/promtool`,
		full:  `.ci/integrations/promtool`,
	},
	{
		name: "workloads", doc: "the command of the page on benchmarks runs each workload through the program", pace: waiting, kafka: oneBroker, needs: []*need{aggrun},
		full:     `go run ./internal/tools/bench --work all --records 2000 --runs 1 --warm-up 0`,
		onlyFull: "the tool's own test runs the workloads at each commit, with its binary in place of aggrun",
	},
	{
		name: "deploy", doc: "what people install: a release, go install, the image, the systemd unit, the chart, docker-compose.yaml", pace: alone, needs: []*need{python}, part: "platforms",
		full:     `.ci/integrations/deploy/check`,
		onlyFull: "it builds aggrun for six platforms, and Helm, crane and Compose; `test` checks the packing, the templates and the commands",
	},
	{
		name: "kubernetes", doc: "Helm 3 and 4 install, upgrade and roll back the chart on a real control plane, with real workers; CHECKS=rollouts takes one case", pace: alone, kafka: oneBroker, needs: withOlder(forPython), ownParts: 1,
		full: `.ci/harness/checkout ` + lastRelease + ` "$WORK"
			OLD_CHART=$WORK/deploy/helm/aggrun python .ci/integrations/kubernetes/check.py ${CHECKS:-}`,
		onlyFull: "it installs Kubernetes and Helm with micromamba, and waits for dozens of rollouts",
	},
}

// ofCode are the linters, the simulator, mutants and builds.
var ofCode = []check{
	sameSizes(check{name: "vet", doc: "go vet with every build tag, and gofmt changes nothing", pace: computing},
		`go vet ./...
			go vet -tags secure,failpoints,postgres ./cmd/aggrun
			go vet -tags postgres ./pipeline/export/postgres
			go vet -tags purego `+withAssembly+`
			go vet -tags sqlite ./pipeline/verify/sqlcheck
			unformatted=$(files '*.go' | xargs gofmt -l)
			[[ -z $unformatted ]] || { echo "not gofmt-ed: $unformatted"; exit 1; }`),
	sameSizes(check{name: "mutants-apply", doc: "the patch of every mutant applies; run it after moving or renaming code", pace: computing},
		`mutants -apply`),
	sameSizes(check{name: "scripts", doc: "ruff, mypy and shellcheck on all scripts", pace: computing, needs: []*need{python}},
		`.ci/tools/lint`),
	sameSizes(check{name: "harness", doc: "a script repeats a request that a registry never answers, and shows where it hangs when it is stopped", pace: waiting, needs: []*need{python}},
		`python .ci/harness/harness_test.py`),
	sameSizes(check{name: "lint", doc: "golangci-lint", pace: computing},
		`$GOLANGCI run ./...`),
	{
		name: "mutants", doc: "seeded bugs of the protocol, which the simulator has to catch (ONLY=hop-*, PART=2/4)", pace: computing, ownParts: 3,
		full:     `mutants protocol spans unique`,
		onlyFull: mutantsAtNight,
	},
	{
		name: "client-mutants", doc: "seeded bugs of the client, of withdrawals, of the export and of audit, which their tests have to catch", pace: waiting, ownParts: 3,
		full:     `mutants client withdrawals export audit`,
		onlyFull: mutantsAtNight,
	},
	{
		name: "init-streams", doc: "N random streams with retries, of which the spec from aggrun init must lose no event", pace: computing,
		full:     `AGGRUN_SEEDS=${N:-300} go test -count=1 -run TestNoEventIsLost -timeout "$TIMEOUT" ./pipeline/command/initspec`,
		onlyFull: "test-long runs a part of them",
	},
	{
		name: "otlp", doc: "millions of OTLP records, many of them damaged, against OpenTelemetry's own definitions", pace: computing, ownParts: 1,
		full:     `AGGRUN_SEEDS=500000 go test -count=1 -timeout "$TIMEOUT" ./pipeline/format/otlp`,
		onlyFull: "test-long runs a part of them",
	},
	{
		// Each part needs at least 5,000 seeds, because the tests do not demand the rare events of fewer.
		name: "simulate", doc: "N simulated schedules of the protocol, and of each kind of window and of state", pace: computing, ownParts: 4,
		small: `export AGGRUN_TEST_LONG=1 AGGRUN_SEEDS=${N:-100}; ` + simulate,
		full:  `export AGGRUN_TEST_LONG=1; seeds "${N:-20000}"; ` + simulate,
	},
	{
		name: "months", doc: "N simulated schedules of months with an operator; full: also seeded bugs that they have to catch", pace: computing, ownParts: 1,
		small: `export AGGRUN_SEEDS=${N:-500}; ` + months,
		full:  `export AGGRUN_SEEDS=${N:-20000}; ` + months + `; mutants months`,
	},
	{
		name: "chain", doc: "N simulated schedules of two and three stages; full: also seeded bugs that they have to catch", pace: computing, ownParts: 1,
		small: `export AGGRUN_SEEDS=${N:-1000}; ` + chain,
		full:  `export AGGRUN_TEST_LONG=1 AGGRUN_SEEDS=${N:-20000}; ` + chain + `; mutants chain`,
	},
	{
		name: "simulate-expect", doc: "N simulated schedules of months, and of several stages, with source.expect", pace: computing,
		small: `export AGGRUN_SEEDS=${N:-150}; ` + simulateExpect,
		full:  `export AGGRUN_SEEDS=${N:-5000}; ` + simulateExpect,
	},
	{
		name: "fresh-seeds", doc: "N schedules of each kind whose seeds follow the date; it prints the command that repeats a failure", pace: computing, byChance: true,
		full: `export AGGRUN_TEST_LONG=1 AGGRUN_SEEDS=0 AGGRUN_DAILY_SEEDS=${N:-2000}
			go test -count=1 -v -run '` + simulatedTests + `|TestSchedules|TestTroubles|TestOperator' -timeout "$TIMEOUT" ./pipeline/verify/simulation/...`,
		onlyFull: "its verdict depends on the day, and not only on the commit",
	},
	{
		name: "expressions", doc: "N random pipelines against SQLite; full: also seeded bugs that this has to catch", pace: computing,
		small: `export AGGRUN_TEST_LONG=1 AGGRUN_SEEDS=${N:-2500}; ` + expressions,
		full:  `export AGGRUN_TEST_LONG=1 AGGRUN_SEEDS=${N:-20000}; ` + expressions + `; mutants expressions`,
	},
	sameSizes(check{name: "failpoints", doc: "the tests of the build that fails on demand", pace: waiting},
		`AGGRUN_TEST_LONG=1 go test -count=1 -tags failpoints -run 'TestParseFailure|TestFailingClient' ./cmd/aggrun`),
	sameSizes(check{name: "purego", doc: "the tests of the code that replaces assembly on other processors", pace: computing},
		`go test -tags purego `+withAssembly),
	sameSizes(check{name: "library", doc: "the last release's example of the Go packages compiles and runs unchanged, in a module outside the checkout", pace: computing},
		`.ci/integrations/library `+lastRelease),
	sameSizes(check{name: "site", doc: "the manual builds as a site, with no broken link or anchor and with every page in the navigation", pace: computing},
		`.ci/tools/site/run test; .ci/tools/site/run build "$WORK"`),
	sameSizes(check{name: "workflows", doc: "actionlint on the workflows of GitHub", pace: computing},
		`files '*.github/workflows/*.yaml' | xargs $ACTIONLINT`),
	{
		name: "vet-others", doc: "go vet for macOS and Windows; small: only the types", pace: computing, part: "platforms",
		small: `go run ./internal/tools/typecheck darwin/arm64 windows/amd64`,
		full:  `GOOS=darwin GOARCH=arm64 go vet ./...; GOOS=windows GOARCH=amd64 go vet ./...`,
	},
	{
		name: "vulncheck", doc: "known vulnerabilities that the code reaches; VULNDB=file:///DIR uses a copy of the database", pace: computing,
		full:     `.ci/tools/vulncheck $GOVULNCHECK`,
		onlyFull: "its verdict depends on the day, and not only on the commit",
	},
	{
		name: "sizing", doc: "the memory of group states, quantiles, snapshots, lookup tables and spans, for the page on sizing", pace: computing, part: "measurements",
		full:     `go test -run '^$' -bench Memory -benchtime 1x ./pipeline/startup/localrun`,
		onlyFull: "it only measures",
	},
	{
		name: "fuzz", doc: "every fuzz target, for a minute or for T=TIME", pace: alone, byChance: true,
		full:     `.ci/tools/fuzzing "${T:-60s}"`,
		onlyFull: "what it finds depends on chance; `test` runs the stored inputs",
	},
	{
		name: "exhaustive", doc: "every run of small schedules of the protocol, within two faults and with these SWITCHES", pace: computing, ownParts: 1,
		full:     `AGGRUN_TEST_LONG=1 AGGRUN_EXHAUSTIVE=1 AGGRUN_SWITCHES=${SWITCHES:-} go test -count=1 -v -run TestExhaustive -timeout "$TIMEOUT" ./pipeline/verify/simulation`,
		onlyFull: "it takes an hour or more; `test` tries the runs of one schedule with one fault",
	},
}
