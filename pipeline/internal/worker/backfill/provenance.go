package backfill

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
)

// This file writes the header aggrun-backfill, which says what a result was computed from (see cluster.VersionOf). With
// it, a later run can tell whether an existing result is outdated, without decoding the values. A backfill with
// --overwrite also compares the values of those that seem current (values.go).

// provenance says what a backfill or a revision run has computed a result from. As long as logs only grow, two versions
// of a result with the same provenance are equal. The results of live workers have no such header, so only their
// count and warnings are known.
type provenance struct {
	// Version has the fields of that header, and for an existing result also where its record is.
	cluster.Version
	// warnings are those in the header aggrun-warnings.
	warnings stream.Warnings
	// addedWarnings are those of them that a backfill has added without computing the result (kept.go).
	addedWarnings stream.Warnings
	// isOfOtherShard says that a revision run has read the result, but does not compute its shard (revisegroups.go).
	isOfOtherShard bool
	// isOfFormerShard says that the result may cover other records than the new one that replaces it (movedkeys.go).
	isOfFormerShard bool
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
	version := cluster.Version{SpecVersion: j.specVersion, Changes: changes, Count: r.Count}
	return provenance{Version: version, warnings: r.Warnings.Shown()}
}

// hashOfValues returns a hash of the numbers in a result. It is a sum, so that the order of the numbers does not
// matter. A NaN means no value, and is left out. r.Aggregates has the values of the named aggregates, and r.Fields
// and r.Arrays those of the operations.
func hashOfValues(r *stream.Result) uint32 {
	const multiplier = 0x9E3779B97F4A7C15 // 2^64 divided by the golden ratio, as in Fibonacci hashing
	var sum uint32
	lists := append([][]float64{r.Aggregates}, r.Fields...)
	for _, a := range r.Arrays {
		lists = append(lists, a.Values)
	}
	for _, values := range lists {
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
	return p.SpecVersion == other.SpecVersion && p.Changes == other.Changes && p.Count >= other.Count
}

// isCoveredBy reports whether an existing version has everything that a newly computed result has.
//
// With counters, a version with more records usually has other values, and so other changes. It is still the better
// one, unless source records were replaced, since only that can rightly lower a count under the same spec.
func (j *Job) isCoveredBy(r *stream.Result, existing provenance) bool {
	hasMoreRecords := existing.SpecVersion == j.specVersion && existing.Count > r.Count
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
	headers = append(headers, j.provenanceFor(r).header(), j.topicsHeader(r))
	if isForSink := r.Status == 0; isForSink {
		headers = append(headers, records.Written(time.Now().UnixNano()))
		headers = j.withUpdatesTopic(headers, r.Sink)
	}
	return headers
}

// headerTopics has a hash of the source topics of a result, which the version of its spec leaves out. It tells an audit
// that a window was computed from another topic, even from one that had the same name.
const headerTopics = "aggrun-topics"

// hashOfTopics returns the value of headerTopics for a shard.
func hashOfTopics(names []string, marks map[string]checkpoint.TopicMark) []byte {
	var text []byte
	for _, name := range slices.Sorted(slices.Values(names)) {
		text = fmt.Appendf(text, "%s/%d ", name, marks[name])
	}
	return fmt.Appendf(nil, "%08x", crc32.ChecksumIEEE(text))
}

// topicsHeader returns the headerTopics of a result. It is empty for a stored one whose shard the job does not have.
func (j *Job) topicsHeader(r *stream.Result) kgo.RecordHeader {
	header := kgo.RecordHeader{Key: headerTopics, Value: []byte{}}
	if ranges := j.rangesByOrigin[resultOrigin{sink: j.sinkOf(r), shard: r.Shard}]; len(ranges) == 1 {
		header.Value = ranges[0].topicsHash
	}
	return header
}

// isOfSameTopics reports whether a backfill or a revision run has computed a version of a result from the job's topics.
func (j *Job) isOfSameTopics(r *stream.Result, stored *kgo.Record) bool {
	own := j.topicsHeader(r).Value
	isOwn := func(h kgo.RecordHeader) bool { return h.Key == headerTopics && bytes.Equal(h.Value, own) }
	return len(own) > 0 && slices.ContainsFunc(stored.Headers, isOwn)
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
	value := fmt.Appendf(nil, "%08x/%d", p.SpecVersion, p.Count)
	if p.Changes > 0 {
		value = fmt.Appendf(value, "/%d", p.Changes)
	}
	return kgo.RecordHeader{Key: records.HeaderBackfill, Value: value}
}

// provenanceOfRecord returns the provenance of a result in a topic.
func (j *Job) provenanceOfRecord(r *kgo.Record) provenance {
	return provenance{
		Version:       cluster.VersionOf(r, j.partitionCounts[r.Topic]),
		warnings:      cluster.WarningsOf(r),
		addedWarnings: addedWarningsOf(r),

		isOfFormerShard: j.isFormerShard(records.ShardOf(r)),
	}
}

// noPartition is the partition of the last version if it is undecided which one that is.
const noPartition = -1

// lastVersion returns the provenance of the last version of a result in a sink or an updates topic. previous is that of
// the last one so far, and next is that of the record which has just been read. isNext says that it is the latter.
//
// If their order is undecided, the provenance has no version of the spec. That makes --overwrite write the result again,
// which settles the question.
func lastVersion(previous, next provenance) (last provenance, isNext bool) {
	isNext, isDecided := next.After(previous.Version)
	last = previous
	if isNext {
		last = next
	}
	if !isDecided {
		last.SpecVersion = 0
		last.Partition = noPartition
	}
	return last, isNext
}
