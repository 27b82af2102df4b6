package main

// This file lists the workloads.

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/aggrun/aggrun/internal/benchmark/bench"
	"github.com/aggrun/aggrun/internal/logformat"
	"github.com/aggrun/aggrun/internal/tools/bench/nexmark"
	"github.com/aggrun/aggrun/spec"
)

// work is a bench.Work with the text of its spec, which has one pipeline.
type work struct {
	name string
	doc  string
	goal float64
	load bench.Load
	text string
}

// standard is the load on which the works are based.
var standard = bench.Standard()

// with returns a variation on the standard load.
func with(change func(*bench.Load)) bench.Load {
	l := standard
	change(&l)
	return l
}

// allWorks returns the named works. The first one is measured by default.
func allWorks() []work { return append(ownWorks(), nexmarkWorks()...) }

// allNexmark is the name that selects all of Nexmark's queries.
const allNexmark = "nexmark"

func nexmarkWorks() (works []work) {
	load := bench.Load{
		Records: standard.Records, Partitions: 4, Topics: 1, Rate: nexmark.Rate,
		Values: nexmarkEvents, What: "Nexmark events", Daily: true,
	}
	for _, q := range nexmark.Queries() {
		works = append(works, work{name: allNexmark + "-" + q.Name, doc: q.Doc, load: load, text: q.Spec("bench", "results")})
	}
	return works
}

// ownWorks returns the works that each show the cost of one feature.
func ownWorks() []work {
	return []work{
		{"first", "count, min, max, mean and stdev of 10 fields at 1 kHz, in 1 s windows", 0.90, standard,
			text(`source: {topics: [bench], fields: ["value*"]}`, seconds, basic)},
		{"quartiles", "all seven kafka-aggregator operations, including exact quartiles", 0.60, standard,
			text(`source: {topics: [bench], fields: ["value*"]}`, seconds, seven)},
		telemetry("telemetry", 10, 10, standard.Records),
		telemetry("telemetry-100", 100, 10, 500_000),
		telemetry("telemetry-50hz", 100, 50, 500_000),
		{"groups", "the same as `first`, but at 10 kHz and grouped by 100 keys", 0.75, with(func(l *bench.Load) { l.Keys, l.Rate = 100, 10_000 }),
			text(`source: {topics: [bench], fields: ["value*"]}`, "group_by: [salIndex]", seconds, basic)},
		{"topics", "the same as `first`, but spread over 100 topics that match a glob", 0.80, with(func(l *bench.Load) { l.Topics = 100 }),
			text(`source: {topics: [bench], fields: ["value*"]}`, seconds, basic)},
		{"batches", "the same as `first`, but with only 10 records per batch", 0.80, with(func(l *bench.Load) { l.Batch = 10 }),
			text(`source: {topics: [bench], fields: ["value*"]}`, seconds, basic)},
		{"hopping", "the same as `first`, but in 10 s windows that advance by 1 s", 0.75, standard,
			text(`source: {topics: [bench], fields: ["value*"]}`, "window: {size: 10s, advance: 1s, grace: 1s}", basic)},
		{"mixed", "the same as `first`, but using 3 of 50 fields of mixed types", 0.80, with(func(l *bench.Load) { l.Fields, l.Mixed = 50, true }),
			text("source: {topics: [bench], fields: [double3, nullable25, long46]}", seconds, basic)},
		{"expressions", "the same as `first`, plus a filter that keeps 90%, a derived field and an aggregate expression", 0.75, standard,
			text(`source: {topics: [bench], fields: ["value*"], where: value0 > -0.8, derive: {product: value1 * value2}}`,
				seconds, basic, "aggregates: {swing: max(product) - min(value0)}")},
		{"small", "the same as `first`, but at 10 Hz, which gives 10 records per result", 0.45, with(func(l *bench.Load) { l.Rate = 10 }),
			text(`source: {topics: [bench], fields: ["value*"]}`, seconds, basic)},
		{"small-groups", "the same as `small`, but with 100 keys at 10 Hz each", 0.45, with(func(l *bench.Load) { l.Keys, l.Rate = 100, 1000 }),
			text(`source: {topics: [bench], fields: ["value*"]}`, "group_by: [salIndex]", seconds, basic)},
		{"counters", "increase and rate of 10 counters at 10 kHz, grouped by 100 keys", 0.45, with(func(l *bench.Load) { l.Keys, l.Rate, l.Values = 100, 10_000, counters }),
			text(`source: {topics: [bench], fields: ["value*"]}`, "group_by: [salIndex]", seconds, "operations: [increase, rate]")},
		{"unique", "the same as `first`, plus deduplication that remembers 600,000 ids and finds no duplicates", 0.50, with(func(l *bench.Load) { l.Keys = 100 }),
			text(`source: {topics: [bench], fields: ["value*"], unique: time}`, seconds, basic)},
		manyKeys("keys", "100,000", 100_000, standard.Records),
		manyKeys("million-keys", "1,000,000", 1_000_000, 9_000_000),
		{"wide", "the same as `small`, but with 1,000 fields", 0, with(func(l *bench.Load) { l.Records, l.Fields, l.Rate = 50_000, 1000, 10 }),
			text(`source: {topics: [bench], fields: ["value*"]}`, seconds, basic)},
		{"small-json", "the same as `small`, but writing plain JSON", 0, with(func(l *bench.Load) { l.Rate = 10 }),
			text(`source: {topics: [bench], fields: ["value*"]}`, seconds, basic, "sink: {format: json}")},
		{"json", "the same as `first`, but reading and writing plain JSON", 0.55, standard,
			text(`source: {topics: [bench], format: json, fields: ["value*"]}`, seconds, basic, "sink: {format: json}")},
		{"protobuf", "the same as `first`, but reading Protobuf with a schema registry", 0.75, with(func(l *bench.Load) { l.Format = spec.FormatProtobuf }),
			text(`source: {topics: [bench], fields: ["value*"]}`, seconds, basic)},
		{"influx", "the same as `first`, but reading and writing line protocol", 0.45, standard,
			text("source: {topics: [bench], format: influx}", seconds, basic, "sink: {format: influx}")},
		{"otlp", "the same as `first`, but reading OTLP with one gauge per field, and writing plain JSON", 0, with(func(l *bench.Load) { l.Records /= 10 }),
			text("source: {topics: [bench], format: otlp}", seconds, basic)},
		{"collector", "the same as `otlp`, but batched by a collector, with 2,000 data points from 500 series per record", 0, with(func(l *bench.Load) { l.Records, l.Rate, l.Values = 3000, 10, collectedBatches }),
			text("source: {topics: [bench], format: otlp}", seconds, basic)},
		{"access-log", "requests, errors and bytes by route, from an nginx access log as plain text", 0,
			with(func(l *bench.Load) { l.Records /= 3 }), accessLogSpec()},
		{"syslog", "messages and errors by host, from syslog as plain text", 0,
			with(func(l *bench.Load) { l.Records, l.Values = l.Records/3, syslogLines }), syslogSpec()},
	}
}

// telemetry returns a work with the job of kafka-aggregator, in which each window has only a few records.
func telemetry(name string, fields int, hertz float64, records int64) work {
	return work{name, fmt.Sprintf("the same seven operations of %d fields at %g Hz, in four topics of one partition", fields, hertz), 0,
		bench.Load{Records: records, Fields: fields, Partitions: 1, Topics: 4, Rate: hertz},
		text(`source: {topics: [bench], fields: ["value*"]}`, seconds, seven)}
}

// manyKeys returns a work that shows the memory of groups. Each has 3 records in a window.
func manyKeys(name, written string, keys int, records int64) work {
	return work{name, "the same as `first`, but with " + written + " keys at 3 Hz each", 0,
		with(func(l *bench.Load) { l.Records, l.Keys, l.Rate = records, keys, 3*float64(keys) }),
		text(`source: {topics: [bench], fields: ["value*"]}`, "group_by: [salIndex]", fmt.Sprint("max_groups: ", keys), seconds, basic)}
}

// shareOf returns how many records a work gets if the standard one gets n. A work that has fewer by default,
// because its records cost more, gets fewer in proportion.
func (w work) shareOf(n int64) int64 {
	share, least := min(float64(w.load.Records)/float64(standard.Records), 1), int64(1000)
	if w.name == "collector" {
		least = 20
	}
	return max(int64(float64(n)*share), min(n, least))
}

const (
	basic = "operations: [count, min, max, mean, stdev]"
	seven = "operations: [min, q1, mean, median, stdev, q3, max]"
	// seconds sets a grace period, because without one the run would scan its records first, which a live run does not.
	seconds = "window: {size: 1s, grace: 1s}"
)

// text returns a spec with one pipeline. It sets idle, so that measurements of different releases can be compared.
func text(lines ...string) string {
	return "pipelines:\n  bench:\n    idle: 10s\n    " + strings.Join(lines, "\n    ") + "\n"
}

// accessLogSpec and syslogSpec return the specs of the examples access-log and syslog, with shorter windows.
func accessLogSpec() string {
	return logSpec(logformat.AccessLog.Fields, "route", "{errors: count_if(status >= 500), bytes_sent: sum(bytes)}")
}

func syslogSpec() string {
	isUnused := func(f logformat.Field) bool { return f.Name == "program" }
	return logSpec(slices.DeleteFunc(slices.Clone(logformat.Syslog.Fields), isUnused), "host", "{errors: count_if(severity <= 3)}")
}

func logSpec(fields []logformat.Field, group, aggregates string) string {
	lines := []string{"source:", "  topics: [bench]", "  format: text", "  time: " + logformat.Time, "  derive:"}
	for _, f := range fields {
		lines = append(lines, "    "+f.Name+": "+f.YAML())
	}
	return text(append(lines, "group_by: "+group, seconds, "aggregates: "+aggregates)...)
}

// lookup returns the works that a name selects, or nil if the name is unknown.
func lookup(name string) []work {
	if name == allNexmark {
		return nexmarkWorks()
	}
	for _, w := range allWorks() {
		if w.name == name {
			return []work{w}
		}
	}
	return nil
}

// list prints the works with their goals.
func list(out io.Writer) {
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "WORK\tGOAL\tWHAT")
	for _, w := range allWorks() {
		goal := "-"
		if w.goal > 0 {
			goal = fmt.Sprintf("%.2f", w.goal)
		}
		fmt.Fprintf(t, "%s\t%s\t%s\n", w.name, goal, w.doc)
	}
	_ = t.Flush() // an error could not be reported anywhere
}
