package nexmark

import (
	"embed"
	"strings"
)

// Each query is written twice: as a spec, and in Flink SQL. docs/reference/benchmarks.md explains how they differ
// from the published queries. The specs set max_groups so that they also work with earlier releases and longer runs.
// They set on_error so that a run which rejects records fails, instead of giving a misleading measurement.
//
//go:embed queries
var files embed.FS

// Query is one of Nexmark's aggregations.
type Query struct {
	Name string // as published, such as q5
	Doc  string
}

// Queries returns all queries in the published order.
func Queries() []Query {
	return []Query{
		{"q5", "bids per auction in hopping windows"},
		{"q7", "the highest bid in each 10 s window"},
		{"q11", "bids per bidder in session windows"},
		{"q12", "bids per bidder in 10 s windows"},
		{"q15", "four counts and eight distinct counts per day"},
		{"q16", "four counts and eight distinct counts per channel and day"},
		{"q17", "price statistics per auction and day"},
	}
}

// Spec returns the query as a spec that reads and writes the given topics.
func (q Query) Spec(source, sink string) string {
	return strings.NewReplacer("nexmark-events", source, "nexmark-results", sink).Replace(file(q.Name + ".yaml"))
}

// SQL returns the query as a SELECT statement in Flink SQL, which reads from a view called bids.
func (q Query) SQL() string { return file(q.Name + ".sql") }

func file(name string) string {
	text, err := files.ReadFile("queries/" + name)
	if err != nil {
		panic(err) // every query has both files
	}
	return string(text)
}
