package backfill

import (
	"context"
	"errors"
	"maps"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
)

// This file decides which results go to the updates topics. An updates topic is the companion of a sink that gets every
// version of a result: partial ones while the window is open, the final one when it closes, and revised ones after
// that. A result is written there as revised if it differs from its last version. Two things describe a version: its
// digest is a hash of its values, and its provenance says from which spec and how many records it was computed
// (provenance.go).
//
// Both backfills and revision runs, which a live worker starts after late records, write to these topics. They have
// different transactional ids, so neither keeps the other out. Say that a backfill scans an hour with 11 records, and
// is slow. A hundred late records arrive, and a revision run writes 111. The backfill must not write its 11 after that,
// so it reads the topics up to their ends before each commit that has revisions. The 111 can still get in between that
// read and the commit. So the backfill reads the topics once more at its end, and if it finds that 11 has followed 111,
// it has been overtaken, and begins again.
//
// One provenance covers another if it is of the same spec, has at least as many records, and nothing else is known to
// have changed. Client.inSink has the results that the sinks had at the start of the run.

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

// versions follows the updates topics of a job, and knows the last version of each result of the job's windows. It
// stays empty if the job has no updates topics.
type versions struct {
	job            *Job
	windowsByTopic map[string]*windowRange // the job's windows, for each updates topic
	last           map[resultID]version
	valueHashes    map[resultID]uint64 // of the complete versions; it stays empty unless the job compares values
	totals         windowTotals        // of the complete versions; it stays empty unless the job compares totals
	offsetsRead    cluster.Ranges      // the offsets of each partition that have been read
	withdrawn      cluster.Withdrawals // the tombstones in these offsets; a withdrawn result has no version

	// overtaken says that, since the first read, a result has replaced a version that had more records.
	overtaken bool
}

// ErrOvertaken says that a run has to scan the source again, since it has written over a newer revision.
var ErrOvertaken = errors.New("late records were revised while these windows were computed, so they are computed again")

// readVersions reads the versions that the updates topics have of the job's windows.
func (j *Job) readVersions(ctx context.Context) (*versions, error) {
	v := &versions{
		job:            j,
		windowsByTopic: map[string]*windowRange{},
		last:           map[resultID]version{},
		valueHashes:    map[resultID]uint64{},
		totals:         windowTotals{},
		offsetsRead:    cluster.Ranges{},
	}
	updates := j.Plan.Spec.Updates
	if !updates.Enabled() {
		return v, nil
	}
	for sink, windows := range j.windowsBySink() {
		v.windowsByTopic[updates.TopicOf(sink)] = windows
	}
	err := v.catchUp(ctx, stepSink)
	// If a revision was written over before this run, this run repairs it, and need not begin again for that.
	v.overtaken = false
	return v, err
}

// catchUp reads the updates topics from where the last call ended up to their present ends. It reports its progress
// under the name step, unless that is "". After an error, v must not be used again, since offsetsRead may have moved.
func (v *versions) catchUp(ctx context.Context, step string) error {
	// Each range goes from the first offset that can hold a result of the windows to the last stable offset, after the
	// open transactions have ended.
	toRead, err := v.job.offsetsOfResults(ctx, v.windowsByTopic, 0)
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
	note := func(r *kgo.Record) error { return v.noteRecord(ctx, r) }
	read := func() error { return v.job.readRanges(ctx, step, toRead, note) }
	return v.withdrawn.Read(read, func() error {
		// This reading also meets the revisions that were written over before this run, which are no reason to begin again.
		wasOvertaken := v.overtaken
		clear(v.last)
		clear(v.valueHashes)
		clear(v.totals)
		err := v.job.readRanges(ctx, step, maps.Clone(v.offsetsRead), note)
		v.overtaken = wasOvertaken
		return err
	})
}

// noteRecord takes a record of an updates topic as the last version of its result, unless it is of another pipeline or
// of another window. It never fails, and has an error result only to suit readRanges.
func (v *versions) noteRecord(ctx context.Context, r *kgo.Record) error {
	windowEnd, isOurs := records.WindowEnd(r, v.job.Plan.Spec.Identity())
	if !isOurs || !v.windowsByTopic[r.Topic].hasWindowEnd(windowEnd) {
		return nil
	}
	if !v.withdrawn.Admit(r) {
		return nil
	}
	id := v.id(r.Topic, string(r.Key), records.ShardOf(r), windowEnd)
	previous, isKnown := v.last[id]
	next := version{digest: records.Digest(r), provenance: v.job.provenanceOfRecord(r)}
	next.isOfOtherShard = v.job.isOfOtherShard(r)
	isNext := true
	if isKnown {
		next, isNext = previous.orLater(next)
	}

	// Only the results of backfills and revision runs have a spec version. If such a result follows one of the same
	// spec with more records, it comes from an older scan of the source.
	isRevision := next.SpecVersion != 0
	if isRevision && previous.covers(next.provenance) && previous.Count > next.Count {
		v.overtaken = true
	}
	v.last[id] = next
	if v.job.comparison != nil && isNext && next.isComplete() {
		v.valueHashes[id] = v.job.comparison.Hash(ctx, r)
	}
	if v.job.comparesTotals() {
		window := v.job.totalsKeyOf(stream.NewResultID(r.Topic, "", windowEnd, 0), records.ShardOf(r))
		v.totals.replace(v.job, window, previous.completeProvenance(), next.completeProvenance())
	}
	return nil
}

// totalOf returns the total of the complete versions in the window of a result, which is addressed to a sink.
func (v *versions) totalOf(r *stream.Result) windowTotal {
	if len(v.totals) == 0 {
		return windowTotal{}
	}
	topic := v.job.Plan.Spec.Updates.TopicOf(r.Sink)
	return v.totals[v.job.totalsKeyOf(stream.NewResultID(topic, "", r.End, 0), r.Shard)]
}

// id returns the id of a result in an updates topic. windowEnd is in nanoseconds since the epoch. The length of the
// window is left out, because the digest includes it: a window with another length is a version that differs.
func (v *versions) id(topic, key, shard string, windowEnd int64) resultID {
	return v.job.idOf(stream.NewResultID(topic, key, windowEnd, 0), shard)
}

// lastOf returns the last version of a result, or the zero version if there is none. r is addressed to a sink, and is
// looked up in the updates topic of that sink.
func (v *versions) lastOf(r *stream.Result) version {
	if len(v.last) == 0 {
		return version{}
	}
	topic := v.job.Plan.Spec.Updates.TopicOf(r.Sink)
	last, hasOwn := v.last[v.id(topic, r.Key, r.Shard, r.End)]
	if !planner.Open(v.job.Plan).ShardsByKey() {
		return last
	}
	former, hasFormer := v.last[v.id(topic, r.Key, "", r.End)] // See movedkeys.go.
	if !hasOwn {
		return former
	}
	if hasFormer {
		last, _ = last.orLater(former)
	}
	return last
}

// CheckOvertaken returns ErrOvertaken if a revision that was committed has replaced a newer one. It is called when the
// worker has finished. A run that has written no revision cannot have replaced one, so it reads nothing.
func (c *Client) CheckOvertaken() error {
	if !c.hasRevised {
		return nil
	}
	if err := c.versions.catchUp(c.ctx, ""); err != nil {
		return err
	}
	if c.versions.overtaken {
		return ErrOvertaken
	}
	return nil
}

// chooseRevisions sets c.forUpdates to the results of a commit that the updates topics need. commit.Updates is empty if
// the job has no updates topics. Otherwise it has a copy of each of commit.Results at the same index, which is
// addressed to the updates topic and has a digest. mayWrite rejects the results that were not asked for, or whose count
// shows that the source has lost records.
func (c *Client) chooseRevisions(commit *engine.Commit) {
	c.forUpdates = c.forUpdates[:0]
	for i, update := range commit.Updates {
		r := &commit.Results[i]
		if c.mayWrite(commit, i) && c.mayRevise(r) && c.updatesTopicNeeds(r, update) {
			update.Status = stream.Revised
			c.forUpdates = append(c.forUpdates, update)
		}
	}
}

// mayRevise reports whether the request is about a result, and the run can be trusted with it. A request for missing
// results is only about those that it writes to the sink. The run cannot be trusted with a result that it withholds
// from the sink because retention may have removed earlier samples of a counter (lookback.go).
func (c *Client) mayRevise(r *stream.Result) bool {
	if c.job.request.Mode == OnlyMissing {
		return c.writesToSink(r)
	}
	isInSink := c.inSink.has(c.job.sinkID(r))
	return !c.job.withholds(r, isInSink)
}

// updatesTopicNeeds reports whether a result should replace its last version. update is its copy with a digest.
func (c *Client) updatesTopicNeeds(r *stream.Result, update stream.Result) bool {
	if len(c.hasOtherValues) > 0 && c.hasOtherValues[c.updateID(&update)] {
		return true
	}
	last := c.versions.lastOf(r)
	if c.job.replacesFormer(last.provenance) {
		return true
	}
	hasSameValues := last.digest == withWarnings(update, last.warnings).Digest
	if hasSameValues && !ChangesWarnings(last.warnings, update.Warnings.Shown()) {
		return false
	}
	// A revision of the same spec with at least as many records stays. If it has more, its run has scanned the source
	// later than this one.
	return !c.job.isCoveredBy(r, last.provenance)
}
