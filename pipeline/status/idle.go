package status

import (
	"fmt"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/spec"
)

// This file advises on records that are late because their partition was idle.

// Repair says what to do about windows that were written while a partition was idle.
type Repair struct {
	Idle     time.Duration // with which they would have been whole; 0: off
	From, To time.Time     // the windows that lack records lie in this span
	Command  string        // writes them again
}

// IdleFor returns an idle that outlasts the silences of a loss, and is at least the default. It is 0 if no timeout is
// long enough.
func IdleFor(l *engine.Loss) time.Duration {
	silence, _ := l.Silence()
	if silence >= engine.EmptySilence {
		return 0
	}
	idle, unit := time.Duration(silence)*3/2, time.Second // the next pause may be a little longer
	if idle > time.Minute {
		unit = time.Minute
	}
	return max((idle + unit).Truncate(unit), spec.DefaultIdle)
}

func idleAdvice(l *engine.Loss, s *spec.Pipeline) string {
	const repair = " To repair the windows, backfill them."
	switch silence, _ := l.Silence(); {
	case silence == engine.EmptySilence:
		return "The partition's very first records were already too old, so check their producer's clock and time zone. " +
			"If their times are right, backfill the windows."
	case silence == engine.UnknownSilence:
		return "An earlier run closed the windows when it had run out of records. To wait for such records, " + longerIdle(l, s) + "." + repair
	case s.Idle == 0 || time.Duration(silence) < s.Idle:
		return "An earlier run or version of the pipeline did not wait for the partition, but the current idle setting " +
			"is long enough." + repair
	default:
		return fmt.Sprintf("The partition was considered idle during a pause of %v. To wait for such records, %s.%s",
			time.Duration(silence).Round(time.Second/10), longerIdle(l, s), repair)
	}
}

// longerIdle returns the change with which windows would have waited for a partition, as in "write `idle: 5m` in the
// pipeline".
func longerIdle(l *engine.Loss, s *spec.Pipeline) string {
	switch idle := IdleFor(l); {
	case idle == 0:
		return "write " + s.Advise(advice.Set("idle", "off")).String() + ", and run without --close-open"
	case idle == spec.DefaultIdle && !s.HasDefaultIdle():
		return "remove " + s.Advise(advice.Remove("idle")).String()
	default:
		return "write " + s.Advise(advice.Set("idle", words.Duration(idle))).String()
	}
}
