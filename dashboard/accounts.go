package dashboard

import (
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
)

// accounts returns the metrics of records and of rows. In both, the fates add up to a total that is
// counted in another place.
func accounts() []metric {
	byFate := append(slices.Clone(perPartition), "fate")
	return []metric{
		{"aggrun_records_total", "offsets", counter, sum, byFate,
			"Committed offsets, by record outcome. Each offset is counted once, when it is committed, regardless of how many objects " +
				"its record contains. The fate label is aggregated, late, dead_letter, skipped, filtered, duplicate, deleted, outside, " +
				"tombstone or control_or_aborted. A late record counts as late even if it is sent to the dead-letter topic.",
			func(p *status.Pipeline, _ time.Time, out *values) {
				counted(out, p.Counts, func(id stream.Partition, c engine.Counts) {
					records := c.Records()
					out.fates(id, records)
					out.partition(id, reading{x: float64(records.Tombstones)}, "tombstone")
					out.partition(id, reading{x: float64(records.Other)}, "control_or_aborted")
				})
			}},
		{"aggrun_offsets_committed_total", "offsets", counter, sum, perPartition,
			"How far this process has advanced the committed offsets. The value equals aggrun_records_total summed over the fate " +
				"label, but it is counted independently as a cross-check.",
			func(p *status.Pipeline, _ time.Time, out *values) {
				counted(out, p.Offsets, func(id stream.Partition, n int64) { out.partition(id, reading{x: float64(n)}, "") })
			}},
		{"aggrun_records_late_partial_total", "records", counter, sum, perPartition,
			"Records that were late for only some of their windows, or in which only some objects were late. aggrun_records_total " +
				"counts them as aggregated.",
			func(p *status.Pipeline, _ time.Time, out *values) {
				counted(out, p.Counts, func(id stream.Partition, c engine.Counts) {
					out.partition(id, reading{x: float64(c.Records().LatePartial)}, "")
				})
			}},
		{"aggrun_spans_total", "records", counter, nil, []string{"fate"},
			"Records that this process has read from the window.from topic. Every worker reads the entire topic. The fate label is " +
				"`counted` for an accepted span, or `repeated` if an identical span was already counted. Any other value explains why the " +
				"span produced no result: unusable, backwards (it does not end after it starts), overdue or ahead (by more than the " +
				"window.wait period), overlapping, or late (later spans were written before it arrived).",
			func(p *status.Pipeline, _ time.Time, out *values) {
				for _, s := range p.Spans {
					out.add(float64(s.Records), s.Fate)
				}
			}},
		{"aggrun_rows_total", "rows", counter, sum, byFate,
			"Rows in committed records, by outcome. A record with several objects produces one row per object, and any other record " +
				"with a value produces a single row. The fate label is aggregated, late, dead_letter, skipped, filtered, duplicate, " +
				"deleted or outside, as in aggrun_records_total.",
			func(p *status.Pipeline, _ time.Time, out *values) {
				counted(out, p.Counts, func(id stream.Partition, c engine.Counts) { out.fates(id, c.Rows()) })
			}},
		{"aggrun_rows_committed_total", "rows", counter, sum, perPartition,
			"Rows in the records that this process has committed. The value equals aggrun_rows_total summed over the fate label, but " +
				"it is counted independently as a cross-check.",
			func(p *status.Pipeline, _ time.Time, out *values) {
				counted(out, p.Counts, func(id stream.Partition, c engine.Counts) {
					out.partition(id, reading{x: float64(p.Offsets[id] - c.Other + c.Further)}, "")
				})
			}},
	}
}

// fates adds the fates that both records and rows can have.
func (v *values) fates(id stream.Partition, all engine.Outcomes) {
	for _, f := range []struct {
		fate string
		n    int64
	}{
		{"aggregated", all.Aggregated}, {"late", all.Late}, {"dead_letter", all.Bad},
		{"skipped", all.Skipped}, {"filtered", all.Filtered}, {"deleted", all.Deleted},
	} {
		v.partition(id, reading{x: float64(f.n)}, f.fate)
	}
	if all.Duplicate > 0 {
		v.partition(id, reading{x: float64(all.Duplicate)}, "duplicate")
	}
	if all.Outside > 0 {
		v.partition(id, reading{x: float64(all.Outside)}, "outside")
	}
}
