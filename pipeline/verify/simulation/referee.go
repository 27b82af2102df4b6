package simulation

import (
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// referee judges the schedules of one kind of windows. judge is that of clock windows, and its methods say what
// each of these does. The others use it for its list of shards, and to report violations.
type referee interface {
	located(s *session, positions []checkpoint.Position)
	commit(s *session, c *engine.Commit) map[stream.Partition]engine.Counts
	sizesOf(s *session) []*judge
	lose()
	makeAnew(topic string)
	drained() string
	openEnd() int64
	finished(p *process)
}

// sizesOf returns the judge of each window size that a session computes, set to the session's spec.
func (j *judge) sizesOf(s *session) []*judge {
	j.s = s.script
	return []*judge{j}
}

// attendant is a referee that also plays what a process does around its worker.
type attendant interface {
	// begin may give a session another plan, before its worker is made.
	begin(s *session)
	// attend is called after each step. It reports whether the process has work of its own left.
	attend(s *session) (busy bool)
}

// reviser is a referee of schedules in which late records revise their windows.
type reviser interface {
	// lacks is told of a record that decided windows lack. It reports whether that is to have no dead letter.
	lacks(j *judge, l *shardModel, b *partitionModel, pane int64, lettered bool) (revised bool)
}

// revised tells a reviser of the record that is being judged, if the referee is one.
func (j *judge) revised(l *shardModel, b *partitionModel, pane int64, lettered bool) bool {
	r, ok := j.w.referee.(reviser)
	return ok && r.lacks(j, l, b, pane, lettered)
}
