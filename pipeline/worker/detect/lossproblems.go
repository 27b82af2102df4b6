package detect

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/spec"
)

// This file reports the records that are missing from results as problems, topic by topic. Their severity depends on
// their share among the recent rows of their own topic, so that neither a long healthy past nor many healthy topics
// can hide them.

// recentSpan is how often the count of recent rows moves on. They are the rows of the last one to two such spans.
const recentSpan = time.Minute

const lossReasons = len(engine.Losses{})

// lossKinds has the code of each reason, and a title where that of the code is not specific enough.
var lossKinds = [lossReasons]struct {
	code  finding.Code
	title string
}{
	engine.Late:        {code: finding.LateRecords},
	engine.Future:      {code: finding.FutureRecords},
	engine.Grouping:    {code: finding.TooManyGroups},
	engine.Unusable:    {code: finding.BadRecords},
	engine.Idle:        {code: finding.LateAfterIdle},
	engine.Revisable:   {finding.LateRecords, "Late records are being added to revised results"},
	engine.Unrevisable: {finding.RevisionSkipped, "Late records belong to windows that cannot be revised"},
}

// episodes sums up the losses of each reason since its problem appeared.
type episodes struct {
	engine.Losses
	last   [lossReasons]time.Time
	topics [lossReasons][]string // those that have had the losses
}

func (e *episodes) add(topic string, more *engine.Losses, now time.Time) {
	for why := range more {
		if now.Sub(e.last[why]) >= problems.Linger {
			e.Losses[why] = engine.Loss{}
			e.topics[why] = nil
		}
		if more[why].Records > 0 {
			e.last[why] = now
			e.topics[why] = withTopics(e.topics[why], topic)
		}
	}
	e.Add(more)
}

// tally counts what has been read and lost of one topic.
type tally struct {
	records, rows         int64
	lostRecords, lostRows [lossReasons]int64
}

// topicLosses tracks the losses of one topic in one window size.
type topicLosses struct {
	episodes *episodes // nil until something is lost
	// The recent records are those between older and total. newer will replace older.
	older, newer, total tally
}

// Check takes what each topic has lost in a window size since the last call, and returns a finding for each topic and
// reason.
func (l *Losses) Check(size *engine.Size, fresh map[string]*engine.Losses, now time.Time) (found []finding.Finding) {
	if now.Sub(l.movedOn) >= recentSpan {
		l.moveOn(now)
	}
	l.count(size, fresh, now)
	for why := range engine.Reason(lossReasons) {
		if l.episodes.last[why].Equal(now) && l.tells(why) {
			found = append(found, l.judge(size, why, fresh, now)...)
		}
	}
	return found
}

func (l *Losses) moveOn(now time.Time) {
	l.movedOn = now
	for _, t := range l.topics {
		t.older = t.newer
		t.newer = t.total
	}
}

// count brings the tallies and the episodes up to date. fresh has the new losses of each topic.
func (l *Losses) count(size *engine.Size, fresh map[string]*engine.Losses, now time.Time) {
	for _, t := range l.topics {
		t.total.records = 0
		t.total.rows = 0
	}
	for _, counts := range []countsByPartition{l.counts, size.Totals()} {
		for id, c := range counts {
			t := l.topic(id.Topic)
			t.total.records += withValue(c)
			t.total.rows += c.Rows().Sum()
		}
	}
	for name, lost := range fresh {
		t := l.topic(name)
		if t.episodes == nil {
			t.episodes = &episodes{}
		}
		t.episodes.add(name, lost, now)
		l.episodes.add(name, lost, now)
		l.noteUnrepaired(lost)
		for why := range lost {
			t.total.lostRecords[why] += lost[why].Records
			t.total.lostRows[why] += lost[why].Rows
		}
	}
}

func (l *Losses) topic(name string) *topicLosses {
	if l.topics[name] == nil {
		l.topics[name] = &topicLosses{}
	}
	return l.topics[name]
}

// topicsWith returns the topics that have lost records for a reason in this run.
func (l *Losses) topicsWith(why engine.Reason) (names []string) {
	for name, t := range l.topics {
		if t.total.lostRecords[why] > 0 {
			names = append(names, name)
		}
	}
	return names
}

// recent returns how many rows were recently lost for a reason, and their share of the rows that were read.
func (t *topicLosses) recent(why engine.Reason) (rows int64, share float64) {
	rows = t.total.lostRows[why] - t.older.lostRows[why]
	return rows, float64(rows) / float64(max(t.total.rows-t.older.rows, rows, 1))
}

// judge describes each topic that has fresh losses for a reason. The advice and the command cover all those of the
// episode, because the operator sees only a few of them.
func (l *Losses) judge(size *engine.Size, why engine.Reason, fresh map[string]*engine.Losses, now time.Time) (found []finding.Finding) {
	steps := map[bool]lossStep{} // by whether a topic has the results of a first stage
	for _, topic := range slices.Sorted(maps.Keys(fresh)) {
		if fresh[topic][why].Records == 0 {
			continue
		}
		isResult := l.adviser.isLateResult(why, topic)
		if _, known := steps[isResult]; !known {
			steps[isResult] = l.stepFor(size, why, &l.episodes.Losses[why], l.episodes.topics[why], topic, now)
		}
		f := steps[isResult].addTo(l.describe(topic, why))
		level := problems.JudgeLoss(l.topics[topic].recent(why))
		switch {
		case why == engine.Revisable:
			f.Severity = finding.Note
		case level == problems.GraveLoss:
			f.Severity = finding.Error
		}
		found = append(found, f)
	}
	return found
}

// describe words the losses of a topic for one reason.
func (l *Losses) describe(topic string, why engine.Reason) finding.Finding {
	t := l.topics[topic]
	lost := &t.episodes.Losses[why]
	attrs := []any{"records", t.total.lostRecords[why] - t.older.lostRecords[why], "of", t.total.records - t.older.records}
	recentRows, share := t.recent(why)
	n, unit := lost.Records, "record"
	if t.total.rows > t.total.records {
		n, unit = lost.Rows, "row"
		attrs = append(attrs, "rows", recentRows, "rows_read", t.total.rows-t.older.rows)
	}
	what := fmt.Sprintf("%s from topic %s %s, and %s.", words.Plural(n, unit), topic, status.LossPhraseIn(why, &l.plan.Spec), l.outcome(why, n))
	what += delayOf(&l.episodes.Losses[why]) // The next step is about all topics, so its evidence is too.
	what += l.senderOf(lost, n)
	example := lost.Example
	rest := fmt.Sprintf("An example is at offset %d of partition %d.", example.Offset, example.Partition.ID)
	if why == engine.Unusable || why == engine.Grouping {
		rest = fmt.Sprintf("For example, at %s: %s", planner.PositionOf(example.Partition, example.Offset), words.Stop(example.Reason))
	}
	if l.rollup != "" {
		what = "In the " + l.rollup + " rollup, " + what
		rest += " Other window sizes may have counted these records."
	}
	past := fmt.Sprintf("%s This last happened at %s. %s", what, toTheSecond(t.episodes.last[why].UnixNano()), rest)
	f := finding.Problem(lossKinds[why].code, "%s This affects %s of the topic's recent %ss. %s", what, percent(share), unit, rest).
		Afterwards(past).Titled(lossKinds[why].title).On(topic).With(attrs...).
		With("topic", topic, "partition", example.Partition.ID, "offset", example.Offset, "reason", example.Reason)
	if l.rollup != "" {
		f = f.Titled(f.Headline() + " (" + l.rollup + " rollup)")
	}
	return f
}

// delayOf returns the sentence that says how late some lost records were, or "" if that is not known.
func delayOf(lost *engine.Loss) string {
	delay := time.Duration(lost.LongestDelay)
	precision := time.Millisecond
	for _, unit := range []time.Duration{time.Second, time.Minute, time.Hour, 24 * time.Hour} {
		if delay >= 10*unit {
			precision = unit
		}
	}
	if delay < precision {
		return ""
	}
	return fmt.Sprintf(words.Choose(lost.Rows, " It was %s late.", " The longest delay in this pipeline was %s."), words.Duration(delay.Round(precision)))
}

// senderOf returns the sentence that names the group or key with the most of n late records, or "" if none stands out.
func (l *Losses) senderOf(lost *engine.Loss, n int64) string {
	name, hasAll := lost.MainSender()
	if name == "" {
		return ""
	}
	sender := "the key " + strconv.Quote(name)
	if len(l.plan.Spec.GroupBy) > 0 {
		sender = "the group " + words.Escaped(name)
	}
	sender = strings.ReplaceAll(sender, "`", `\x60`) // Text between backquotes would be shown as a command.
	if hasAll {
		return words.Choose(n, " It belongs to ", " They belong to ") + sender + "."
	}
	return " The largest share belongs to " + sender + "."
}

// outcome says what has become of n lost records.
func (l *Losses) outcome(why engine.Reason, n int64) string {
	isDeadLetter := l.plan.Spec.OnError == spec.OnErrorDeadLetter
	if why.IsLateness() {
		isDeadLetter = l.plan.Spec.Late == spec.LateDeadLetter
	}
	window := l.plan.Spec.Window
	mayBePartlyLate := why.IsLateness() && window.Advance > 0 && window.Advance < window.Size
	switch {
	case why == engine.Revisable:
		return "will be counted in revised results"
	case mayBePartlyLate:
		return words.Choose(n, "is", "are") + " missing from the windows that were already written"
	case isDeadLetter:
		return words.Choose(n, "was", "were") + " sent to the dead-letter topic " + l.plan.DeadLetter()
	}
	return words.Choose(n, "was", "were") + " dropped"
}

// percent writes a share without rounding it to nothing or to everything.
func percent(share float64) string {
	switch {
	case share == 1:
		return "all"
	case share > 0.99:
		return "more than 99%"
	case share < 0.01:
		return "less than 1%"
	}
	return fmt.Sprintf("%.0f%%", 100*share)
}
