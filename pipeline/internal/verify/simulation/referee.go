package simulation

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// referee judges the schedules of one kind of windows. judge is that of clock windows, and its methods say what
// each of these does. The others use it for its list of shards, and to report violations.
type referee interface {
	located(s *session, positions []checkpoint.Position)
	commit(s *session, c *engine.Commit) map[stream.Partition]engine.Counts
	lose()
	drained() string
	openEnd() int64
	finished(p *process)
}
