// Package invariants lets the simulators assert the invariants of the packages engine and checkpoint: those of a worker
// after each step, of each position that it is assigned, and of each checkpoint that it tries to commit.
//
// A broken invariant does not end a schedule. The schedule is played on, so that the judge can say whether users would
// have seen a wrong result, and the invariant is reported after the judge's verdict. The checks change nothing, so a
// schedule goes the same way with them and without them.
//
// AGGRUN_JUDGES_ONLY=1 turns the checks off. The mutants run that way, because they are there to test the judges. If a
// broken invariant counted as catching a mutant, nobody would notice that a judge no longer sees its wrong results.
package invariants

import (
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
)

// judgesOnly reads the environment only once, because the exhaustive mode plays millions of schedules.
var judgesOnly = sync.OnceValue(func() bool { return os.Getenv("AGGRUN_JUDGES_ONLY") != "" })

// Monitor checks the invariants during one schedule, and remembers the first one that is broken. Later ones are mostly
// its consequences, so it stops checking then.
type Monitor struct {
	trace   io.Writer
	enabled bool
	earlier engine.EarlierState
	broken  error
}

// NewMonitor returns the monitor of a schedule. Unless trace is nil, it gets a line when an invariant breaks.
func NewMonitor(trace io.Writer) *Monitor {
	return &Monitor{trace: trace, enabled: !judgesOnly()}
}

// Err returns the first invariant that was broken, or nil.
func (m *Monitor) Err() error { return m.broken }

// CheckWorker checks a worker whose Step has just returned nil.
func (m *Monitor) CheckWorker(w *engine.Worker) {
	m.check(func() error { return w.CheckInvariants(&m.earlier) })
}

// CheckPositions checks the positions that were located for a worker.
func (m *Monitor) CheckPositions(positions []checkpoint.Position) {
	for i := range positions {
		m.check(func() error { return positions[i].CheckPosition() })
	}
}

// CheckCommit checks the checkpoints of a commit that a worker tries.
func (m *Monitor) CheckCommit(c *engine.Commit) {
	for _, offset := range c.Offsets {
		m.check(func() error {
			if err := checkpoint.CheckCommit(offset.Metadata, offset.At); err != nil {
				return fmt.Errorf("the commit of %v: %w", offset.Partition, err)
			}
			return nil
		})
	}
}

func (m *Monitor) check(invariants func() error) {
	if !m.enabled || m.broken != nil {
		return
	}
	m.broken = invariants()
	if m.broken != nil && m.trace != nil {
		fmt.Fprintf(m.trace, "VIOLATION %v\n", m.broken)
	}
}
