package bench

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/aggrun/aggrun/internal/benchmark/nexmark"
	"github.com/aggrun/aggrun/spec"
)

// Work is a load, and a pipeline that aggregates it. Text is a spec with one
// pipeline, whose source is replaced by the bench's topics.
type Work struct {
	Name string
	Doc  string
	Goal float64 // the ratio to the floor that aggrun must reach on two cores; 0: none
	Load Load
	Text string
}

// standard is the load on which the works are based.
var standard = Load{Records: 3_000_000, Fields: 10, Partitions: 4, Topics: 1, Rate: 1000}

// Works returns the named works. The first one is measured by default.
func Works() []Work { return append(ownWorks(), nexmarkWorks()...) }

// allNexmark is the name that selects all of Nexmark's queries.
const allNexmark = "nexmark"

func nexmarkWorks() (works []Work) {
	load := Load{Records: standard.Records, Nexmark: true, Partitions: 4, Topics: 1, Rate: nexmark.Rate}
	for _, q := range nexmark.Queries() {
		works = append(works, Work{Name: allNexmark + "-" + q.Name, Doc: q.Doc, Load: load, Text: q.Spec("bench", "results")})
	}
	return works
}

// ownWorks returns the works that each show the cost of one feature.
func ownWorks() []Work {
	return []Work{
		{"first", "count, min, max, mean and stdev of 10 fields at 1 kHz, in 1 s windows", 0.90, standard,
			text(`source: {topics: [bench], fields: ["value*"]}`, seconds, basic)},
		{"quartiles", "all seven kafka-aggregator operations, including exact quartiles", 0.60, standard,
			text(`source: {topics: [bench], fields: ["value*"]}`, seconds, seven)},
		telemetry("telemetry", 10, 10, standard.Records),
		telemetry("telemetry-100", 100, 10, 500_000),
		telemetry("telemetry-50hz", 100, 50, 500_000),
		{"groups", "the same as `first`, but at 10 kHz and grouped by 100 keys", 0.75, standard.with(func(l *Load) { l.Keys, l.Rate = 100, 10_000 }),
			text(`source: {topics: [bench], fields: ["value*"]}`, "group_by: [salIndex]", seconds, basic)},
		{"topics", "the same as `first`, but spread over 100 topics that match a glob", 0.80, standard.with(func(l *Load) { l.Topics = 100 }),
			text(`source: {topics: [bench], fields: ["value*"]}`, seconds, basic)},
		{"batches", "the same as `first`, but with only 10 records per batch", 0.80, standard.with(func(l *Load) { l.Batch = 10 }),
			text(`source: {topics: [bench], fields: ["value*"]}`, seconds, basic)},
		{"hopping", "the same as `first`, but in 10 s windows that advance by 1 s", 0.75, standard,
			text(`source: {topics: [bench], fields: ["value*"]}`, "window: {size: 10s, advance: 1s, grace: 1s}", basic)},
		{"mixed", "the same as `first`, but using 3 of 50 fields of mixed types", 0.80, standard.with(func(l *Load) { l.Fields, l.Mixed = 50, true }),
			text("source: {topics: [bench], fields: [double3, nullable25, long46]}", seconds, basic)},
		{"expressions", "the same as `first`, plus a filter that keeps 90%, a derived field and an aggregate expression", 0.75, standard,
			text(`source: {topics: [bench], fields: ["value*"], where: value0 > -0.8, derive: {product: value1 * value2}}`,
				seconds, basic, "aggregates: {swing: max(product) - min(value0)}")},
		{"small", "the same as `first`, but at 10 Hz, which gives 10 records per result", 0.45, standard.with(func(l *Load) { l.Rate = 10 }),
			text(`source: {topics: [bench], fields: ["value*"]}`, seconds, basic)},
		{"small-groups", "the same as `small`, but with 100 keys at 10 Hz each", 0.45, standard.with(func(l *Load) { l.Keys, l.Rate = 100, 1000 }),
			text(`source: {topics: [bench], fields: ["value*"]}`, "group_by: [salIndex]", seconds, basic)},
		{"counters", "increase and rate of 10 counters at 10 kHz, grouped by 100 keys", 0.45, standard.with(func(l *Load) { l.Keys, l.Rate, l.Counters = 100, 10_000, true }),
			text(`source: {topics: [bench], fields: ["value*"]}`, "group_by: [salIndex]", seconds, "operations: [increase, rate]")},
		{"unique", "the same as `first`, plus deduplication that remembers 600,000 ids and finds no duplicates", 0.50, standard.with(func(l *Load) { l.Keys = 100 }),
			text(`source: {topics: [bench], fields: ["value*"], unique: time}`, seconds, basic)},
		manyKeys("keys", "100,000", 100_000, standard.Records),
		manyKeys("million-keys", "1,000,000", 1_000_000, 9_000_000),
		{"wide", "the same as `small`, but with 1,000 fields", 0, standard.with(func(l *Load) { l.Records, l.Fields, l.Rate = 50_000, 1000, 10 }),
			text(`source: {topics: [bench], fields: ["value*"]}`, seconds, basic)},
		{"small-json", "the same as `small`, but writing plain JSON", 0, standard.with(func(l *Load) { l.Rate = 10 }),
			text(`source: {topics: [bench], fields: ["value*"]}`, seconds, basic, "sink: {format: json}")},
		{"json", "the same as `first`, but reading and writing plain JSON", 0.55, standard,
			text(`source: {topics: [bench], format: json, fields: ["value*"]}`, seconds, basic, "sink: {format: json}")},
		{"protobuf", "the same as `first`, but reading Protobuf with a schema registry", 0.75, standard.with(func(l *Load) { l.Format = spec.FormatProtobuf }),
			text(`source: {topics: [bench], fields: ["value*"]}`, seconds, basic)},
		{"influx", "the same as `first`, but reading and writing line protocol", 0.45, standard,
			text("source: {topics: [bench], format: influx}", seconds, basic, "sink: {format: influx}")},
		{"otlp", "the same as `first`, but reading OTLP with one gauge per field, and writing plain JSON", 0, standard.with(func(l *Load) { l.Records /= 10 }),
			text("source: {topics: [bench], format: otlp}", seconds, basic)},
		{"collector", "the same as `otlp`, but batched by a collector, with 2,000 data points from 500 series per record", 0, standard.with(func(l *Load) { l.Records, l.Rate, l.Collected = 3000, 10, true }),
			text("source: {topics: [bench], format: otlp}", seconds, basic)},
		{"access-log", "requests, errors and bytes by route, from an nginx access log as plain text", 0,
			standard.with(func(l *Load) { l.Records /= 3 }), accessLogSpec()},
		{"syslog", "messages and errors by host, from syslog as plain text", 0,
			standard.with(func(l *Load) { l.Records, l.Syslog = l.Records/3, true }), syslogSpec()},
	}
}

// telemetry returns a work with the job of kafka-aggregator, in which each window has only a few records.
func telemetry(name string, fields int, hertz float64, records int64) Work {
	return Work{name, fmt.Sprintf("the same seven operations of %d fields at %g Hz, in four topics of one partition", fields, hertz), 0,
		Load{Records: records, Fields: fields, Partitions: 1, Topics: 4, Rate: hertz},
		text(`source: {topics: [bench], fields: ["value*"]}`, seconds, seven)}
}

// manyKeys returns a work that shows the memory of groups. Each has 3 records in a window.
func manyKeys(name, written string, keys int, records int64) Work {
	return Work{name, "the same as `first`, but with " + written + " keys at 3 Hz each", 0,
		standard.with(func(l *Load) { l.Records, l.Keys, l.Rate = records, keys, 3*float64(keys) }),
		text(`source: {topics: [bench], fields: ["value*"]}`, "group_by: [salIndex]", fmt.Sprint("max_groups: ", keys), seconds, basic)}
}

// ShareOf returns how many records a load gets if the standard one gets n. A load that has fewer by default,
// because its records cost more, gets fewer in proportion.
func (l Load) ShareOf(n int64) int64 {
	share, least := min(float64(l.Records)/float64(standard.Records), 1), int64(1000)
	if l.Collected {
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

// Lookup returns the works that a name selects, or nil if the name is unknown.
func Lookup(name string) []Work {
	if name == allNexmark {
		return nexmarkWorks()
	}
	for _, w := range Works() {
		if w.Name == name {
			return []Work{w}
		}
	}
	return nil
}

// List prints the works with their goals.
func List(w io.Writer) {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "WORK\tGOAL\tWHAT")
	for _, work := range Works() {
		goal := "-"
		if work.Goal > 0 {
			goal = fmt.Sprintf("%.2f", work.Goal)
		}
		fmt.Fprintf(t, "%s\t%s\t%s\n", work.Name, goal, work.Doc)
	}
	_ = t.Flush() // an error could not be reported anywhere
}
