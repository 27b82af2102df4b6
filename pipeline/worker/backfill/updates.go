package backfill

import (
	"context"
	"errors"
	"maps"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file follows the updates topics. An updates topic is the companion of a sink that gets every version of a result:
// partial ones while the window is open, the final one when it closes, and revised ones after that. Two things describe
// a version: its digest is a hash of its values, and its provenance says from which spec and how many records it was
// computed (provenance.go).
//
// Both backfills and revision runs, which a live worker starts after late records, write to these topics. They have
// different transactional ids, so neither keeps the other out. Say that a backfill scans an hour with 11 records, and
// is slow. A hundred late records arrive, and a revision run writes 111. The backfill must not write its 11 after that,
// so it reads the topics up to their ends before each commit that has revisions. The 111 can still get in between that
// read and the commit. So the backfill reads the topics once more at its end, and if it finds that 11 has followed 111,
// it has been overtaken, and begins again.

// version describes the last record of a result in an updates topic. It is zero if there is no such record.
type version struct {
	digest uint64 // 0 for a partial result
	provenance
}

// isComplete reports whether there is a version, and it is final or revised.
func (v version) isComplete() bool { return v.digest != 0 }

// completeProvenance returns the provenance of a complete version, and the zero value for any other.
func (v version) completeProvenance() provenance {
	if !v.isComplete() {
		return provenance{}
	}
	return v.provenance
}

// orLater is lastVersion for two versions in an updates topic.
func (v version) orLater(next version) (last version, isNext bool) {
	last.provenance, isNext = lastVersion(v.provenance, next.provenance)
	last.digest = v.digest
	if isNext {
		last.digest = next.digest
	}
	return last, isNext
}

// versions follows the updates topics of a run, and knows the last version of each result of the run's windows. It
// stays empty if the run has no updates topics.
type versions struct {
	out            *outputs
	plan           *planner.Plan
	topicOfSink    map[string]string       // the names of the updates topics, which would otherwise be built for each result
	windowsByTopic map[string]*windowRange // the run's windows, for each updates topic
	last           map[resultID]version
	valueHashes    map[resultID]uint64 // of the complete versions; it stays empty unless the run compares values
	totals         windowTotals        // of the complete versions; it stays empty unless the run compares totals
	offsetsRead    cluster.Ranges      // the offsets of each partition that have been read
	withdrawn      cluster.Withdrawals // the tombstones in these offsets; a withdrawn result has no version

	// overtaken says that, since the first read, a result has replaced a version that had more records.
	overtaken bool
}

// ErrOvertaken says that a run has to scan the source again, since it has written over a newer revision.
var ErrOvertaken = errors.New("late records were revised while these windows were computed, so they are computed again")

// readVersions reads the versions that the updates topics have of the run's windows.
func readVersions(ctx context.Context, out *outputs) (*versions, error) {
	v := &versions{
		out:            out,
		plan:           out.task.Plan,
		topicOfSink:    map[string]string{},
		windowsByTopic: map[string]*windowRange{},
		last:           map[resultID]version{},
		valueHashes:    map[resultID]uint64{},
		totals:         windowTotals{},
		offsetsRead:    cluster.Ranges{},
	}
	updates := v.plan.Spec.Updates
	if !updates.Enabled() {
		return v, nil
	}
	for sink, windows := range out.windows.bySink() {
		topic := updates.TopicOf(sink)
		v.topicOfSink[sink] = topic
		v.windowsByTopic[topic] = windows
	}
	err := v.catchUp(ctx, stepSink)
	// If a revision was written over before this run, this run repairs it, and need not begin again for that.
	v.overtaken = false
	return v, err
}

// catchUp reads the updates topics from where the last call ended up to their present ends. It reports its progress
// under the name step, unless that is noProgress. After an error, v must not be used again, since offsetsRead may have moved.
func (v *versions) catchUp(ctx context.Context, step string) error {
	// Each range goes from the first offset that can hold a result of the windows to the last stable offset, after the
	// open transactions have ended.
	toRead, err := v.out.offsetsOfResults(ctx, v.windowsByTopic, 0)
	if err != nil {
		return err
	}
	for id, offsets := range toRead {
		whole := offsets
		if earlier, ok := v.offsetsRead[id]; ok {
			whole.From = min(offsets.From, earlier.From)
			offsets.From = max(offsets.From, earlier.To)
		}
		v.offsetsRead[id] = whole
		if offsets.From < offsets.To {
			toRead[id] = offsets
		} else {
			delete(toRead, id)
		}
	}
	note := func(r *kgo.Record) error {
		v.noteRecord(ctx, r)
		return nil
	}
	read := func() error { return v.out.task.readRanges(ctx, step, toRead, note) }
	// Read calls this only if read has met a new tombstone. The version that the tombstone withdraws came before it, and
	// may have been noted already, so everything is forgotten and read again without the withdrawn versions.
	readAgain := func() error {
		// This reading also meets the revisions that were written over before this run, which are no reason to begin again.
		wasOvertaken := v.overtaken
		clear(v.last)
		clear(v.valueHashes)
		clear(v.totals)
		err := v.out.task.readRanges(ctx, step, maps.Clone(v.offsetsRead), note)
		v.overtaken = wasOvertaken
		return err
	}
	return v.withdrawn.Read(read, readAgain)
}

// noteRecord takes a record of an updates topic as the last version of its result, unless it is of another pipeline or
// of another window.
func (v *versions) noteRecord(ctx context.Context, r *kgo.Record) {
	windowEnd, isOurs := records.WindowEnd(r, v.plan.Spec.Identity())
	if !isOurs || !v.windowsByTopic[r.Topic].hasWindowEnd(windowEnd) {
		return
	}
	if !v.withdrawn.Admit(r) {
		return
	}
	id := v.out.ids.idInUpdates(r.Topic, string(r.Key), records.ShardOf(r), windowEnd)
	previous, isKnown := v.last[id]
	next := version{digest: records.Digest(r), provenance: v.out.provenanceOf(r)}
	isNext := true
	if isKnown {
		next, isNext = previous.orLater(next)
	}

	// Only the results of backfills and revision runs have a spec version. If such a result follows one of the same
	// spec with more records, it comes from an older scan of the source.
	isRevision := next.SpecVersion != 0
	if isRevision && previous.Count > next.Count && decision.Includes(previous.stored(), next.stored()) {
		v.overtaken = true
	}
	v.last[id] = next
	if v.out.comparison != nil && isNext && next.isComplete() {
		v.valueHashes[id] = v.out.comparison.Hash(ctx, r)
	}
	if v.out.task.comparesTotals() {
		window := v.out.ids.totalsKeyOf(stream.NewResultID(r.Topic, "", windowEnd, 0), records.ShardOf(r))
		v.totals.replace(v.out.task.specVersion, window, previous.completeProvenance(), next.completeProvenance())
	}
}

// totalOf returns the total of the complete versions in the window of a result, which is addressed to a sink.
func (v *versions) totalOf(r *stream.Result) windowTotal {
	if len(v.totals) == 0 {
		return windowTotal{}
	}
	topic := v.topicOfSink[r.Sink]
	return v.totals[v.out.ids.totalsKeyOf(stream.NewResultID(topic, "", r.End, 0), r.Shard)]
}

// lastOf returns the last version of a result, or the zero version if there is none. r is addressed to a sink, and is
// looked up in the updates topic of that sink.
func (v *versions) lastOf(r *stream.Result) version {
	if len(v.last) == 0 {
		return version{}
	}
	topic := v.topicOfSink[r.Sink]
	last, hasOwn := v.last[v.out.ids.idInUpdates(topic, r.Key, r.Shard, r.End)]
	if !v.plan.ShardsByKey() {
		return last
	}
	former, hasFormer := v.last[v.out.ids.idInUpdates(topic, r.Key, "", r.End)] // See movedkeys.go.
	if !hasOwn {
		return former
	}
	if hasFormer {
		last, _ = last.orLater(former)
	}
	return last
}
