package backfill

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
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
	// recordHash is the hash of the stored record if that may be left alone, or else 0 (identical.go).
	recordHash uint64
	// warnings are those in the header aggrun-warnings.
	warnings stream.Warnings
	// addedWarnings are those of them that a backfill has added without computing the result (kept.go).
	addedWarnings stream.Warnings
	// label is that in the header aggrun-rewrite (labels.go).
	label stream.Rewrite
	// isOfOtherShard says that a revision run has read the result, but does not compute its shard (outputs.go).
	isOfOtherShard bool
	// isOfFormerShard says that the result may cover other records than the new one that replaces it (movedkeys.go).
	isOfFormerShard bool
}

// stored returns the provenance of an existing result in the terms of package decision.
func (p provenance) stored() decision.Stored {
	return decision.Stored{
		Exists:          true,
		SpecVersion:     p.SpecVersion,
		Count:           p.Count,
		Changes:         p.Changes,
		Warnings:        p.warnings,
		RewroteWindow:   p.label == stream.RewritesWindow,
		IsOfFormerShard: p.isOfFormerShard,
		IsOfOtherShard:  p.isOfOtherShard,
	}
}

// marker makes the headers that say what a run has computed its results from.
type marker struct {
	plan        *planner.Plan
	specVersion uint32
	windows     *coverage
	inputs      *stageInputs
}

func (j *Job) marker() marker {
	return marker{plan: j.task.Plan, specVersion: j.task.specVersion, windows: j.layout.windows, inputs: &j.found.inputs}
}

// changesOf returns the Changes in the provenance of a computed result.
//
// Three things can change a result without changing its count. One is a source record that replaces another, if the
// source is the sink of another pipeline (stages.go). Another is a late sample in an earlier window, if the plan
// hands the last sample of each series from window to window, as a plan with counters does. The third is a late
// record of another group, which can change the rank.
func (m marker) changesOf(r *stream.Result) uint32 {
	changes := uint32(m.inputs.replacedIn(m.plan, r)) // how many records of the window were replaced, in any group
	if m.plan.Carries {
		changes += hashOfValues(r)
	}
	if m.plan.RankField() != "" {
		changes += hashOfRank(r)
	}
	return changes
}

// hashOfRank returns a hash of the rank of a result, which is its last aggregate. The hash is added to a count, and
// the multiplier keeps a change of one from making up for a change of the other.
func hashOfRank(r *stream.Result) uint32 {
	const multiplier = 0x9E3779B1 // a prime near 2^32 divided by the golden ratio
	rank := r.Aggregates[len(r.Aggregates)-1]
	if math.IsNaN(rank) {
		return 0
	}
	return uint32(rank) * multiplier
}

// hashOfValues returns a hash of the numbers in a result. It is a sum, so that the order of the numbers does not
// matter. r.Aggregates has the values of the named aggregates, and r.Fields and r.Arrays those of the operations.
func hashOfValues(r *stream.Result) uint32 {
	sum := hashOfNumbers(r.Aggregates)
	for _, values := range r.Fields {
		sum += hashOfNumbers(values)
	}
	for _, a := range r.Arrays {
		sum += hashOfNumbers(a.Values)
	}
	return sum
}

// hashOfNumbers adds up the hashes of some numbers. A NaN means no value, and is left out.
func hashOfNumbers(values []float64) (sum uint32) {
	const multiplier = 0x9E3779B97F4A7C15 // 2^64 divided by the golden ratio, as in Fibonacci hashing
	for _, v := range values {
		if !math.IsNaN(v) {
			bits := math.Float64bits(v)
			sum += uint32((bits ^ bits>>32) * multiplier >> 32)
		}
	}
	return sum
}

// Mark implements member.Backfill. It appends the provenance of a result that is about to be written.
func (j *Job) Mark(headers []kgo.RecordHeader, r *stream.Result) []kgo.RecordHeader {
	m := j.marker()
	version := cluster.Version{SpecVersion: m.specVersion, Changes: m.changesOf(r), Count: r.Count}
	headers = append(headers, provenance{Version: version}.header(), m.topicsHeader(r))
	if isForSink := r.Status == 0; isForSink {
		headers = append(headers, records.Written(time.Now().UnixNano()))
		headers = m.withUpdatesTopic(headers, r.Sink)
	}
	if r.Rewrite == stream.RewritesChanges {
		headers = append(headers, kgo.RecordHeader{Key: headerOthers, Value: []byte("unchanged")})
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

// topicsHeader returns the headerTopics of a result. It is empty for a stored one whose shard the run does not have.
func (m marker) topicsHeader(r *stream.Result) kgo.RecordHeader {
	header := kgo.RecordHeader{Key: headerTopics, Value: []byte{}}
	if ranges := m.windows.byOrigin[resultOrigin{sink: sinkOf(m.plan, r), shard: r.Shard}]; len(ranges) == 1 {
		header.Value = ranges[0].topicsHash
	}
	return header
}

// isOfSameTopics reports whether a backfill or a revision run has computed a version of a result from the run's topics.
func (m marker) isOfSameTopics(r *stream.Result, stored *kgo.Record) bool {
	own := m.topicsHeader(r).Value
	isOwn := func(h kgo.RecordHeader) bool { return h.Key == headerTopics && bytes.Equal(h.Value, own) }
	return len(own) > 0 && slices.ContainsFunc(stored.Headers, isOwn)
}

// withUpdatesTopic appends the header that names the updates topic of a sink, if it has one.
func (m marker) withUpdatesTopic(headers []kgo.RecordHeader, sink string) []kgo.RecordHeader {
	updates := m.plan.Spec.Updates
	if !updates.Enabled() {
		return headers
	}
	return append(headers, kgo.RecordHeader{Key: records.HeaderUpdatesTopic, Value: []byte(updates.TopicOf(sink))})
}

// header returns the header aggrun-backfill, such as "5f3a09c1/60", or "5f3a09c1/60/2" if Changes is 2.
func (p provenance) header() kgo.RecordHeader {
	value := fmt.Appendf(nil, "%08x/%d", p.SpecVersion, p.Count)
	if p.Changes > 0 {
		value = fmt.Appendf(value, "/%d", p.Changes)
	}
	return kgo.RecordHeader{Key: records.HeaderBackfill, Value: value}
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
