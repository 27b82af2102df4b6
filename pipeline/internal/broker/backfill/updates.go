package backfill

import (
	"context"
	"errors"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file writes the results of a backfill to the updates topics, as revised, if they differ from what is there.

// PlanOf returns the plan that a backfill runs in place of a live one of one window size. Its engine lists final
// results only, and a trial has no updates topics.
func PlanOf(live *planner.Plan, mode Mode) *planner.Plan {
	plan := *live
	if plan.Spec.Late = spec.LateDrop; plan.Spec.OnError == spec.OnErrorSkip || mode == revising {
		plan.Spec.OnError = spec.OnErrorDeadLetter // these are counted as bad, and not written either
	}
	if plan.Spec.Updates = (spec.Updates{}); mode != Elsewhere {
		plan.Spec.Updates.Topic = live.Spec.Updates.Topic
	}
	return &plan
}

// version is what the last record of a result in an updates topic says about its values.
type version struct {
	digest uint64 // 0 for a partial result
	provenance
}

// isComplete reports whether there is a version, and it is final or revised.
func (v version) isComplete() bool { return v.digest != 0 }

// versions follows the updates topics of a job, and knows the last version of each of its results.
//
// Backfills and revision runs write to these topics under different transactional ids, so neither keeps the other out.
// Say that a backfill scans an hour with 11 records, and is slow. A hundred late records arrive, and a revision run
// writes 111. The backfill must not write its 11 after that, so it reads the topics up to their ends before each
// commit. The 111 can still get in between that read and the commit. So it reads them once more at its end, and if it
// finds that 11 has followed 111, it begins again.
type versions struct {
	job            *Job
	windowsByTopic map[string]*windowRange // by updates topic
	last           map[resultID]version
	nextOffsets    map[stream.Partition]int64 // the first offset that has not been read

	overtaken bool // since the first read, a result has replaced a version with more records
}

// ErrOvertaken says that a run has to scan the source again, since it has written over a newer revision.
var ErrOvertaken = errors.New("late records were revised while these windows were computed, so they are computed again")

// readVersions reads the versions that the updates topics have of the job's windows.
func (j *Job) readVersions(ctx context.Context) (*versions, error) {
	v := &versions{job: j, windowsByTopic: map[string]*windowRange{}, last: map[resultID]version{}, nextOffsets: map[stream.Partition]int64{}}
	updates := j.Plan.Spec.Updates
	if !updates.Enabled() {
		return v, nil
	}
	for sink, s := range j.windowsBySink() {
		v.windowsByTopic[updates.TopicOf(sink)] = s
	}
	err := v.catchUp(ctx, stepSink)
	v.overtaken = false // what has happened before this run is repaired by it
	return v, err
}

// catchUp reads the updates topics up to their ends. step names that in the progress, unless it is "".
func (v *versions) catchUp(ctx context.Context, step string) error {
	unread, err := v.job.offsetsOfResults(ctx, v.windowsByTopic)
	if err != nil {
		return err
	}
	for id, r := range unread {
		r.From = max(r.From, v.nextOffsets[id])
		v.nextOffsets[id] = r.To
		unread[id] = r
		if r.From >= r.To {
			delete(unread, id)
		}
	}
	return v.job.readRanges(ctx, step, unread, v.noteRecord)
}

func (v *versions) noteRecord(r *kgo.Record) error {
	end, ours := records.WindowEnd(r, v.job.Plan.Spec.Identity())
	if !ours || !v.windowsByTopic[r.Topic].hasWindowEnd(end) {
		return nil
	}
	id := v.id(r.Topic, string(r.Key), end)
	before, next := v.last[id], version{records.Digest(r), provenanceOfRecord(r)}
	if next.specVersion != 0 && before.covers(next.provenance) && before.count > next.count {
		v.overtaken = true
	}
	v.last[id] = next
	return nil
}

// id leaves out the length of the window, which the digest has.
func (v *versions) id(topic, key string, end int64) resultID {
	return v.job.idOf(stream.NewResultID(topic, key, end, 0))
}

// lastOf returns the last version of a result for a sink. It is zero if there is none.
func (v *versions) lastOf(r *stream.Result) version {
	if len(v.last) == 0 {
		return version{}
	}
	return v.last[v.id(v.job.Plan.Spec.Updates.TopicOf(r.Sink), r.Key, r.End)]
}

// CheckOvertaken returns ErrOvertaken if a revision that was committed has replaced a newer one. It is called when
// the worker has finished.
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

// chooseRevisions finds the results of a commit that the updates topics need.
func (c *Client) chooseRevisions(commit *engine.Commit) {
	c.forUpdates = c.forUpdates[:0]
	for i, u := range commit.Updates {
		r := &commit.Results[i]
		if c.mayWrite(commit, i) && c.mayRevise(r) && c.updatesTopicNeeds(r, u.Digest) {
			u.Status = stream.Revised
			c.forUpdates = append(c.forUpdates, u)
		}
	}
}

// mayRevise reports whether the request is about a result, and the backfill can be trusted with it.
func (c *Client) mayRevise(r *stream.Result) bool {
	if c.job.request.Mode == OnlyMissing {
		return c.writesToSink(r)
	}
	_, present := c.inSink[c.job.idOf(stream.IDOf(r))]
	return !c.job.withholds(r, present)
}

// updatesTopicNeeds reports whether a result, whose values have a digest, differs from its last version. It must not replace a
// revision that has more records: that one has scanned the source later than this backfill.
func (c *Client) updatesTopicNeeds(r *stream.Result, digest uint64) bool {
	last := c.versions.lastOf(r)
	return last.digest != digest && !last.covers(c.job.provenanceFor(r))
}
