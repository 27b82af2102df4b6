package backfill

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
)

// This file writes and reads the header aggrun-backfill, which says what a result was computed from. With it, a later
// run can tell whether an existing result is outdated, without decoding the values. A backfill with --overwrite also
// compares the values of those that seem current (values.go).
//
// The header "5f3a09c1/60" means a spec with the hash 5f3a09c1, and 60 records. In "5f3a09c1/60/2", the field changes
// is 2. The hash is hexadecimal, and the other numbers are decimal.

// provenance says what a backfill or a revision run has computed a result from. As long as logs only grow, two versions
// of a result with the same provenance are equal. The results of live workers have no such header, so only their
// count and warnings are known.
type provenance struct {
	// specVersion is a hash of everything in the spec that changes a result. It is 0 if the result has no header.
	specVersion uint32
	// changes stands for whatever can change a result and leave its count the same; see provenanceFor. It is only
	// compared for equality, and is 0 for most pipelines.
	changes uint32
	// count is the number of records in the result.
	count int64
	// warnings are those in the header aggrun-warnings.
	warnings stream.Warnings
	// addedWarnings are those of them that a backfill has added without computing the result (kept.go).
	addedWarnings stream.Warnings
	// partition is where the record of an existing result is (partitions.go).
	partition int32
	// isOfOtherShard says that a revision run has read the result, but does not compute its shard (revisegroups.go).
	isOfOtherShard bool
}

// provenanceFor returns the provenance of a result that this job has computed.
//
// Three things can change a result without changing its count. One is a source record that replaces another, if the
// source is the sink of another pipeline (stages.go). Another is a late sample in an earlier window, if the plan
// hands the last sample of each series from window to window, as a plan with counters does. The third is a late
// record of another group, which can change the rank.
func (j *Job) provenanceFor(r *stream.Result) provenance {
	changes := uint32(j.replacedRecordsIn(r)) // how many records of the window were replaced, in any group
	if planner.Open(j.Plan).Carries {
		changes += hashOfValues(r)
	}
	if j.writesRanks() {
		changes += hashOfRank(r)
	}
	return provenance{specVersion: j.specVersion, changes: changes, count: r.Count, warnings: r.Warnings.Shown()}
}

// hashOfValues returns a hash of the numbers in a result. It is a sum, so that the order of the numbers does not
// matter. A NaN means no value, and is left out. r.Aggregates has the values of the named aggregates, and r.Fields
// those of the operations, for each source.
func hashOfValues(r *stream.Result) uint32 {
	const multiplier = 0x9E3779B97F4A7C15 // 2^64 divided by the golden ratio, as in Fibonacci hashing
	var sum uint32
	for _, values := range append([][]float64{r.Aggregates}, r.Fields...) {
		for _, v := range values {
			if !math.IsNaN(v) {
				bits := math.Float64bits(v)
				sum += uint32((bits ^ bits>>32) * multiplier >> 32)
			}
		}
	}
	return sum
}

// covers reports whether a result with the provenance p has everything that one with the other provenance has, so that
// the other must not replace it. p can have more records if the other's scan of the source was earlier, or was cut
// short by --max-lateness.
func (p provenance) covers(other provenance) bool {
	return p.specVersion == other.specVersion && p.changes == other.changes && p.count >= other.count
}

// isCoveredBy reports whether an existing version has everything that a newly computed result has.
//
// With counters, a version with more records usually has other values, and so other changes. It is still the better
// one, unless source records were replaced, since only that can rightly lower a count under the same spec.
func (j *Job) isCoveredBy(r *stream.Result, existing provenance) bool {
	hasMoreRecords := existing.specVersion == j.specVersion && existing.count > r.Count
	if hasMoreRecords && j.replacedRecordsIn(r) == 0 {
		return true
	}
	computed := j.provenanceFor(r)
	return existing.covers(computed) && !ChangesWarnings(existing.warnings, computed.warnings)
}

// OfLostRecords are the warnings that a result gets because the source no longer has its earlier records.
const OfLostRecords = stream.StartEstimated | stream.RepeatsMissed

// ChangesWarnings reports whether a result has to be written again for its warnings, if all else is the same. A log that
// has lost records since does not make the existing result less certain, so the warnings about that are never added in
// this way.
func ChangesWarnings(existing, computed stream.Warnings) bool {
	cleared := existing &^ computed
	added := computed &^ existing &^ OfLostRecords
	return cleared != 0 || added != 0
}

// Mark implements member.Backfill. It appends the provenance of a result that is about to be written.
func (j *Job) Mark(headers []kgo.RecordHeader, r *stream.Result) []kgo.RecordHeader {
	headers = append(headers, j.provenanceFor(r).header())
	if isForSink := r.Status == 0; isForSink {
		headers = append(headers, records.Written(time.Now().UnixNano()))
		headers = j.withUpdatesTopic(headers, r.Sink)
	}
	return headers
}

// withUpdatesTopic appends the header that names the updates topic of a sink, if it has one.
func (j *Job) withUpdatesTopic(headers []kgo.RecordHeader, sink string) []kgo.RecordHeader {
	updates := j.Plan.Spec.Updates
	if !updates.Enabled() {
		return headers
	}
	return append(headers, kgo.RecordHeader{Key: records.HeaderUpdatesTopic, Value: []byte(updates.TopicOf(sink))})
}

func (p provenance) header() kgo.RecordHeader {
	value := fmt.Appendf(nil, "%08x/%d", p.specVersion, p.count)
	if p.changes > 0 {
		value = fmt.Appendf(value, "/%d", p.changes)
	}
	return kgo.RecordHeader{Key: records.HeaderBackfill, Value: value}
}

// provenanceOfRecord returns the provenance of a result in a topic. If the record has no header with one, as those of
// live workers do not, it has no specVersion, and the count is read from the record's value.
func provenanceOfRecord(r *kgo.Record) provenance {
	warnings := cluster.WarningsOf(r)
	versionText, rest, hasHeader := strings.Cut(string(records.BackfillMark(r)), "/")
	if !hasHeader {
		return provenance{count: cluster.CountOf(r), warnings: warnings, partition: r.Partition}
	}
	countText, changesText, _ := strings.Cut(rest, "/")

	// The errors need no handling. A part that is missing or is no number gives 0. That is right for changes, which is
	// left out when it is 0, and a version of 0 matches no spec.
	specVersion, _ := strconv.ParseUint(versionText, 16, 32)
	count, _ := strconv.ParseInt(countText, 10, 64)
	changes, _ := strconv.ParseUint(changesText, 10, 32)
	return provenance{
		specVersion:   uint32(specVersion),
		changes:       uint32(changes),
		count:         count,
		warnings:      warnings,
		addedWarnings: addedWarningsOf(r),
		partition:     r.Partition,
	}
}
