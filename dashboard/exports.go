package dashboard

import (
	"time"

	"github.com/aggrun/aggrun/pipeline/status"
)

// perExport are the labels of an exported sink. With {topic} in the spec there may be hundreds of sinks and tables, so
// they are combined like partitions and shards.
var perExport = []string{"table", "sink"}

// exports returns the metrics of pipelines that export their results to a database.
func exports() []metric {
	ofSinks := func(value func(e status.Export, now time.Time) float64) func(*status.Pipeline, time.Time, *values) {
		return func(p *status.Pipeline, now time.Time, out *values) {
			for _, e := range p.Exports {
				out.export(e, reading{x: value(e, now)})
			}
		}
	}
	ofPipeline := func(value func(p *status.Pipeline) int64) func(*status.Pipeline, time.Time, *values) {
		return func(p *status.Pipeline, _ time.Time, out *values) {
			if p.Exported.Enabled {
				out.add(float64(value(p)))
			}
		}
	}
	return []metric{
		{"aggrun_export_sinks", "sinks", gauge, nil, nil,
			"The number of sinks that this worker exports to a database. A worker can export sinks even if it has no shards. " +
				"The export metrics are reported only for pipelines that use the export setting.",
			ofPipeline(func(p *status.Pipeline) int64 { return int64(len(p.Exports)) })},
		{"aggrun_export_lag_records", "offsets", gauge, sum, perExport,
			"The number of offsets in a sink and its updates topic that are not in the table yet, including transaction markers.",
			ofSinks(func(e status.Export, _ time.Time) float64 { return float64(e.Lag) })},
		{"aggrun_export_behind_seconds", "seconds", gauge, largest, perExport,
			"How long ago the table last had all the results of a sink, or 0 if it is up to date. When a worker takes an export " +
				"over, the time is measured from that moment.",
			ofSinks(func(e status.Export, now time.Time) float64 { return e.Behind(now).Seconds() })},
		{"aggrun_export_blocked", "0 or 1", gauge, ifAny, perExport,
			"1 while the results of a sink cannot be written to their table. The problem export-blocked gives the reason.",
			ofSinks(func(e status.Export, _ time.Time) float64 { return zeroOrOne(e.Blocked) })},
		{"aggrun_export_rows_total", "rows", counter, nil, nil,
			"Results sent to tables. Each version of a result counts, so this can exceed the number of rows in the tables.",
			ofPipeline(func(p *status.Pipeline) int64 { return p.Exported.Rows })},
		{"aggrun_export_withdrawals_total", "rows", counter, nil, nil,
			"Withdrawals sent to tables. Each one deletes the row of a result that a backfill or a revision has taken back.",
			ofPipeline(func(p *status.Pipeline) int64 { return p.Exported.Withdrawn })},
	}
}
