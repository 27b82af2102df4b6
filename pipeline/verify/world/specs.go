package world

import (
	"fmt"
)

// This file has the specs that the tests of several packages use.

// SalesSums adds up each number of the topic sales by the minute.
const SalesSums = "pipelines: {p: {source: {topics: sales, format: json}, window: 1m, operations: sum, sink: out}}"

// WarnedDays is a spec with daily windows. Its verbs take further settings of the source, and of the pipeline.
const WarnedDays = `pipelines: {p: {source: {topics: "t*", format: json%s}, window: 1d, min_sample_size: 1,
  aggregates: {v: "sum(x)"}, sink: {topic: out, partitions: 1, time: start}%s}}`

// PlainSums adds up each number of the JSON topic mount by the second. Its verb takes further settings of the source.
const PlainSums = `
pipelines:
  p:
    source: {topics: [mount], format: json%s}
    window: 1s
    operations: [sum]
    min_sample_size: 1
`

// WithFields takes the maximum of some fields of the topics tel-*. Its verb takes source.fields.
const WithFields = `pipelines: {t: {source: {topics: "tel-*", fields: %s}, window: 1s, operations: max, sink: "out-{topic}"}}`

// SeriesSpec takes a topic, more of its source, and more of its pipeline.
const SeriesSpec = "pipelines: {%s: {source: {topics: %[1]s, %s}, window: 10s, operations: [sum], %s}}"

// Monthly adds up each number of all topics by the month. Its verb takes further settings of the sink.
const Monthly = "pipelines: {m: {source: {topics: ['*'], format: json}, window: 1mo, operations: [sum], min_sample_size: 1, sink: {topic: months, %s}}}"

// StateSpec takes what decides whether the pipeline needs its state topic.
const (
	StateSpec = "pipelines: {m: {source: {topics: [meters], format: json}, min_sample_size: 1, idle: 'off', %s, sink: {topic: out}}}"
	ItsState  = "aggrun-state.g.m"

	Counter     = "window: 1h, operations: [increase]"
	Month       = "window: 1mo, operations: [sum]" // over a source that keeps two days
	Hour        = "window: 1h, operations: [sum]"
	FiveMinutes = "window: 5m, operations: [sum]"
)

// These are the first rows of the table of a program.PricedDays, and a setting that groups by one of its columns.
const (
	FirstPrices = "a,2026-01-01,basic,2\nb,2026-01-01,pro,3\n"
	ByPlan      = "group_by: c.plan"
)

// MeansOf averages each number of the topic mount by the second. Its verb takes further settings of the source.
const MeansOf = `
pipelines:
  p:
    source: {topics: [mount]%s}
    window: 1s
    operations: [mean]
    min_sample_size: 1
`

// Meters is a pipeline of hours. A glob would match its updates topic too.
const Meters = `pipelines: {p: {source: {topics: "meter*", format: json}, group_by: id, window: 1h, aggregates: {kwh: sum(x)}, sink: {topic: meter-hours, partitions: 1}, %s}}`

// Grouped returns a spec with a group_by, a window and further fields.
func Grouped(groupBy, window, more string) string {
	return fmt.Sprintf(`pipelines: {p: {source: {topics: t1, format: json}, group_by: %s, window: %s,
  aggregates: {v: "sum(x)"}, sink: {topic: out, partitions: 1}%s}}`, groupBy, window, more)
}
