package records

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file has what the checks of this package need to report their findings.

// reporter is the part of problems.Board that a serde uses. The checks implement it to collect the findings.
type reporter interface {
	Observe(found ...finding.Finding)
	Mention(found ...finding.Finding)
}

// sinkWatcher is the reporter of a worker, which checks now and then that the registry still has the schemas of its sinks.
// registerAgain registers the schema of the sink once more, and makes later results use the id that it gets.
type sinkWatcher interface {
	Registered(sink string, id int32, schema *format.Schema, registerAgain func(context.Context) error)
}

// logOnly is the default reporter. Nobody calls Tick on its board, so it logs every new finding at once.
type logOnly struct{ board *problems.Board }

// Observe implements reporter.
func (l logOnly) Observe(found ...finding.Finding) { l.Mention(found...) }

// Mention implements reporter.
func (l logOnly) Mention(found ...finding.Finding) {
	l.board.Mention(found...)
	l.board.Flush()
}

// topicHealth is what the checks remember about one source topic. All decoders share it.
type topicHealth struct {
	binaryKeys       atomic.Bool // keys that cannot be decoded have been reported
	shifted, ancient throttle    // for the findings about event times
	rounding         throttle    // for checkRounding
	schemas          usedSchemas
	values           valueTypes
	ids              sync.Map // an idCheck for each subjectID
}

// repeatEvery is how often a lasting problem is observed again, so that it stays active.
const repeatEvery = problems.Linger / 10

// throttle lets one caller pass in each period. It is safe for concurrent use.
type throttle struct {
	next atomic.Int64 // clock time, ns
}

func (t *throttle) passes(now time.Time, period time.Duration) bool {
	next := t.next.Load()
	return now.UnixNano() >= next && t.next.CompareAndSwap(next, now.Add(period).UnixNano())
}

// isDue reports whether passes would return true, but does not begin a new period.
func (t *throttle) isDue(now time.Time) bool { return now.UnixNano() >= t.next.Load() }

// atSource returns f at the place of a source in the spec.
func (s *Serde) atSource(source int, f finding.Finding) finding.Finding {
	return f.At(s.plan.Spec, s.plan.Spec.Sources[source].Path)
}

// fieldList names fields in a sentence, as in "field a" or "fields a, b and 3 more".
func fieldList(paths []string) string {
	return words.Noun(len(paths), "field") + " " + words.List(paths, 20)
}

// aboutField returns f as a finding about a field of a source topic.
func (s *Serde) aboutField(t topicShard, path string, f finding.Finding) finding.Finding {
	return s.atSource(t.source, f).On(t.name).In("field "+path).With("sink", t.sink, "field", path)
}
