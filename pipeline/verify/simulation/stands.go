package simulation

import (
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// stands checks that the status which a worker reports is consistent.
func (j *judge) stands(s *session, worker *engine.Worker) {
	is, cells := worker.Status(), 0
	for i := range is.Shards {
		sh := &is.Shards[i]
		cells += sh.Cells
		replaying := false
		for k := range sh.Partitions {
			p := &sh.Partitions[k]
			replaying = replaying || p.Committed != stream.None && p.Applied < p.Committed
			done := p.Stop != stream.None && p.Applied >= p.Stop // the records came in spite of the pause
			if p.Replay > p.Applied || p.Idle && p.Paused && !done {
				j.violate("status: %s: %+v", s, *p)
			}
		}
		if replaying != sh.Replaying || sh.CommittedThrough > sh.ClosedThrough || sh.Due != stream.None && sh.Due <= sh.CommittedThrough || len(sh.Partitions) > sh.Owned && sh.SplitSince == stream.None && is.Joined {
			j.violate("status: %s: %+v", s, *sh)
		}
	}
	if cells != is.Cells || cells != worker.Held() {
		j.violate("status: %s: %d cells, should be %d", s, cells, worker.Held())
	}
}
