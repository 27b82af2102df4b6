package kafka

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file builds the backfill command that repairs windows which were written while a partition was idle, and which
// therefore lack that partition's records.

// outageOver is how long after its last late record an outage counts as over. A later outage gets a command of its own.
// One command for both would also recompute the windows between them, whose records retention may have removed.
const outageOver = time.Hour

// outage is the range of windows that the most recent outage has left incomplete.
type outage struct {
	engine.Gap
	last time.Time // the clock time at which late records were last added to the outage
}

func (o *outage) add(g engine.Gap, now time.Time) {
	if g == (engine.Gap{}) {
		return
	}
	if now.Sub(o.last) > outageOver {
		o.Gap = engine.Gap{}
	}
	o.Gap, o.last = o.With(g), now
}

// repair returns the suggested repair for records that were lost for the reason engine.Idle.
func (r *run) repair(o *outage, size *engine.Size, l *engine.Loss) *status.Repair {
	o.add(engine.TakeGap(size), time.Now())
	from, to := time.Unix(0, o.From).UTC(), time.Unix(0, o.To).UTC()
	flags := r.cfg.Flags
	if flags == nil {
		flags = []string{"-f", "SPEC"}
	}
	return &status.Repair{Idle: status.IdleFor(l), From: from, To: to, Command: shellLine(slices.Concat([]string{"aggrun", "backfill"}, flags,
		[]string{"--only", r.plan.Spec.Name, "--from", from.Format(time.RFC3339Nano), "--to", to.Format(time.RFC3339Nano), "--overwrite"}))}
}

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// shellLine joins words so that a POSIX shell reads the same words.
func shellLine(words []string) string {
	for i, word := range words {
		if !plainWord.MatchString(word) {
			words[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}
