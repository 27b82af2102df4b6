package localrun

import (
	"math"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file writes the updates topics of a stage.

// nextUpdates returns when a stage has updates to write unless records come before, or math.MaxInt64.
func (r *Rig) nextUpdates() int64 {
	next := int64(math.MaxInt64)
	for _, s := range r.Stages {
		next = min(next, s.driver.Worker.NextPartials(), s.nextRevision())
	}
	return next
}

// update writes results to their updates topics.
func (s *Stage) update(all []stream.Result) error {
	if len(all) == 0 {
		return nil
	}
	if err := s.Serde.Encode(s.ctx, all, &s.out); err != nil {
		return err
	}
	for i, record := range s.out.All {
		u, clock := &all[i], int64(math.MaxInt64)
		if u.Status == stream.Partial {
			clock = s.rig.now
		}
		record.Timestamp = time.Unix(0, records.PartialTimestamp(u, clock)).Truncate(time.Millisecond) // the encoder has the real clock
		s.noteVersion(u)
		if s.rig.pass(record); s.rig.OnUpdate == nil {
			continue
		}
		if err := s.rig.OnUpdate(s, u, record); err != nil {
			return err
		}
	}
	return nil
}
