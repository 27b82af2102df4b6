package localrun

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file revises windows after late records. In place of a backfill, another worker gets all records of the
// shard at once, so that none is late for it.

// revising is what a stage keeps for that, in place of the broker.
type revising struct {
	history  []*kgo.Record              // that it has read
	versions map[stream.ResultID]uint64 // the digests of the last ones in its updates topics
	nextPass int64
}

// revises reports whether the stage keeps its records. A backlog may be of any size.
func (s *Stage) revises() bool { return s.Plan.Spec.Updates.Revise > 0 && !s.rig.Backlog }

func (s *Stage) keepForRevisions(all []*kgo.Record) {
	for _, r := range all {
		if s.revises() && s.Topics[r.Topic] > 0 {
			s.history = append(s.history, records.Clone(r))
		}
	}
}

func (s *Stage) noteVersion(u *stream.Result) {
	if s.revises() {
		s.versions[u.ID()] = u.Digest
	}
}

// nextRevision returns when a round of passes is due, or math.MaxInt64.
func (s *Stage) nextRevision() int64 {
	if !s.revises() || len(s.driver.Worker.Unrevised()) == 0 {
		return math.MaxInt64
	}
	return s.nextPass
}

// revise runs a round of passes, if one is due by a time.
func (s *Stage) revise(by int64) error {
	if s.nextRevision() > by {
		return nil
	}
	s.nextPass = s.rig.now + engine.RevisionInterval
	for _, id := range s.driver.Worker.Unrevised() {
		r, _ := s.driver.Worker.BeginRevision(id)
		if err := s.pass(r); err != nil {
			return err
		}
		s.driver.Worker.EndRevision(id)
	}
	return nil
}

func (s *Stage) pass(r engine.Revision) error {
	plan := *s.Plan.Alone()[r.Size]
	plan.Spec.OnError = spec.OnErrorSkip
	batches, err := decodeAll(s.ctx, s.Serde, slices.DeleteFunc(slices.Clone(s.history), func(of *kgo.Record) bool {
		return plan.Shard(stream.Partition{Topic: of.Topic, ID: of.Partition}) != r.Name
	}), nil)
	if err != nil {
		return err
	}
	var revised []stream.Result
	if _, err = drive(&plan, s.rig.now, batches, func(c *engine.Commit) {
		for _, u := range c.Updates {
			if u.Status == stream.Final && u.End > r.After && u.End <= r.Through && s.versions[u.ID()] != u.Digest {
				u.Status = stream.Revised
				revised = append(revised, u.Clone())
			}
		}
	}); err != nil {
		return err
	}
	return s.update(revised)
}
