package status

import (
	"fmt"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/spec"
)

// This file advises on records that are late because their partition was idle.

// Repair says what to do about windows that were written while a partition was idle.
type Repair struct {
	Idle     time.Duration // with which they would have been whole; 0: off
	From, To time.Time     // the windows that lack records lie in this span
	Command  string        // writes them again
}

// IdleFor returns an idle that outlasts the silences of a loss; 0 is off.
func IdleFor(l *engine.Loss) time.Duration {
	silence, _ := l.Silence()
	if silence >= engine.EmptySilence {
		return 0
	}
	idle, unit := time.Duration(silence)*3/2, time.Second // the next pause may be a little longer
	if idle > time.Minute {
		unit = time.Minute
	}
	return (idle + unit).Truncate(unit)
}

func idleAdvice(l *engine.Loss, s *spec.Pipeline) string {
	silence, _ := l.Silence()
	if idle := IdleFor(l); idle > 0 && (s.Idle == 0 || time.Duration(silence) < s.Idle) {
		return "An earlier run or version of the pipeline did not wait for the partition, but the current idle setting " +
			"is long enough."
	}
	cause, idle, flags := idleCause(l)
	return fmt.Sprintf("%s. To wait for such records, write %s%s.", cause, s.Advise(idle), flags)
}

// idleCause says why windows did not wait for a partition, and with which setting and flags they would have.
func idleCause(l *engine.Loss) (cause string, idle advice.Edit, flags string) {
	switch silence, _ := l.Silence(); silence {
	case engine.UnknownSilence:
		return "An earlier run closed the windows when it had run out of records", advice.Set("idle", "off"), ", and run without --close-open"
	case engine.EmptySilence:
		return "The partition was still empty, so it was immediately considered idle", advice.Set("idle", "off"), ""
	default:
		return fmt.Sprintf("The partition was considered idle during a pause of %v", time.Duration(silence).Round(time.Second/10)), advice.Set("idle", words.Duration(IdleFor(l))), ""
	}
}
