package eval

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/conversions"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/spec"
)

// This file says which lines are in no result, and why.

// mostNamed is how many lines of one kind are named.
const mostNamed = 10

// lines counts records, and keeps the line numbers of the first ones.
type lines struct {
	n     int64
	first []string
}

func (l *lines) add(line int) {
	if l.n++; len(l.first) < mostNamed {
		if text := strconv.Itoa(line); len(l.first) == 0 || l.first[len(l.first)-1] != text {
			l.first = append(l.first, text)
		}
	}
}

func (l *lines) String() string {
	switch text := strings.Join(l.first, ", "); len(l.first) {
	case 1:
		return "line " + text
	case mostNamed:
		return "lines " + strings.Join(l.first[:mostNamed-1], ", ") + " and others"
	default:
		return "lines " + text
	}
}

// account is what one pipeline has made of the lines, or of the results of another.
type account struct {
	where                                              *planner.Deriver // nil: it has none, or does not read the lines
	bad, late, partial, filtered, duplicate, tombstone lines
	dismissed                                          lines
	latest                                             int64  // event time
	behind                                             int64  // the most by which a late line was before latest, ns
	lostResults                                        int64  // of other pipelines
	lostReason                                         string // of the first of them
	repeated                                           repeatedHour
	conversions                                        *conversions.Check
	hasValue                                           map[string]bool     // the fields that are not null in some printed result
	absent                                             []planner.ReadField // the fields that no line has had a value for so far
	columns                                            []stream.Column     // of the source that reads the lines
}

func newAccount(s *localrun.Stage, topic string) *account {
	a := &account{latest: stream.None, conversions: conversions.New(s.Plan), hasValue: map[string]bool{}}
	if i, _ := s.Plan.SourceOf(topic); s.Topics[topic] > 0 && s.Plan.Sources[i].Where != nil {
		a.where = s.Plan.Sources[i].NewDeriver()
	}
	if i, _ := s.Plan.SourceOf(topic); s.Topics[topic] > 0 {
		a.repeated.source = s.Plan.Sources[i]
		a.absent = s.Plan.ReadFields(i)
		a.columns = s.Plan.NewLayout(i).Columns
	}
	return a
}

// lineOf returns the line of a record in the batch.
func (r *run) lineOf(offset int64) int { return r.lines[offset-r.batch[0].Offset] }

// isUnfitAt reports whether a record in the batch stands for a line that cannot be written as a record.
func (r *run) isUnfitAt(offset int64) bool { return r.isUnfit[offset-r.batch[0].Offset] }

// allDismiss reports whether every pipeline that reads the lines dismisses the record at an offset.
func (r *run) allDismiss(offset int64) bool {
	return !slices.ContainsFunc(r.rig.Stages, func(s *localrun.Stage) bool {
		return s.Topics[r.Topic] > 0 && !s.Plan.Dismisses(stream.Partition{Topic: r.Topic}, offset)
	})
}

// onBatch finds the lines that the engine only counts.
func (r *run) onBatch(s *localrun.Stage, b *stream.Batch, closed int64) {
	r.warnOfConversions(s, b)
	r.accounts[s].conversions.CountLeftOut(b)
	if b.Partition.Topic != r.Topic {
		return
	}
	a, windows := r.accounts[s], s.Plan.Windows
	a.noteValues(b)
	var passes []float64
	if a.where != nil && len(b.Offsets) > 0 {
		a.where.Derive(b)
		passes = a.where.Pass()
	}
	limit := r.now + int64(s.Plan.Spec.MaxFuture) + int64(time.Hour)
	for i, at := range b.Times {
		if passes == nil || passes[i] == 1 {
			a.repeated.add(at, r.lineOf(b.Offsets[i]))
		}
		switch {
		case passes != nil && passes[i] != 1:
			a.filtered.add(r.lineOf(b.Offsets[i]))
		case len(b.DuplicatesIn(i, i+1)) > 0:
			a.duplicate.add(r.lineOf(b.Offsets[i]))
		case s.Plan.Spec.Window.Kind() == spec.KindSessions: // their own partition makes records late
			if at < a.latest {
				a.behind = max(a.behind, a.latest-at)
			}
		case at < closed:
			if a.behind = max(a.behind, a.latest-at); windows.LastEnd(windows.Pane(at)) > closed {
				a.partial.add(r.lineOf(b.Offsets[i]))
			}
		}
		if at <= limit {
			a.latest = max(a.latest, at)
		}
	}
	for _, bad := range b.Bad {
		if bad.LeftOut {
			a.filtered.add(r.lineOf(bad.Offset))
		} else if s.Plan.Dismisses(b.Partition, bad.Offset) {
			a.dismissed.add(r.lineOf(bad.Offset))
		}
	}
	for _, offset := range b.Tombstones {
		a.tombstone.add(r.lineOf(offset))
	}
}

// warnOfConversions shows the first value that each call of number or its like has lost. It does so at once, since the
// input may never end.
func (r *run) warnOfConversions(s *localrun.Stage, b *stream.Batch) {
	for _, c := range r.accounts[s].conversions.Look(b) {
		record := "a result in topic " + b.Partition.Topic
		if b.Partition.Topic == r.Topic {
			record = fmt.Sprint("line ", r.lineOf(c.Offset))
		}
		r.warn(s, c.FindingIn(record))
	}
}

func (r *run) warn(s *localrun.Stage, f finding.Finding) {
	text := fmt.Sprintf("warning: %s: %s [%s]", s.Plan.Spec.Name, f.Message, f.Code)
	if finding.HasMoreRemedies(f.Code) && !slices.Contains(r.explained, f.Code) {
		r.explained = append(r.explained, f.Code)
		text += "\n  " + finding.Pointer(f.Code)
	}
	r.Note(spec.Error{Msg: text})
}

func (r *run) onLoss(s *localrun.Stage, d stream.DeadLetter) error {
	a := r.accounts[s]
	switch {
	case d.Partition.Topic != r.Topic && !d.Late && s.Plan.Spec.OnError == spec.OnErrorFail:
		return fmt.Errorf("pipeline %s stopped at a result in topic %s that it cannot process: %s (on_error: fail)",
			s.Plan.Spec.Name, d.Partition.Topic, d.Reason)
	case d.Partition.Topic != r.Topic:
		if a.lostResults++; a.lostResults == 1 {
			a.lostReason = d.Reason
		}
	case r.isUnfitAt(d.Offset):
		// The line was reported when it was read.
	case d.Late:
		a.late.add(r.lineOf(d.Offset))
	default:
		return r.bad(s, &a.bad, r.lineOf(d.Offset), d.Reason)
	}
	return nil
}

// bad names a bad line at once, since the input may never end.
func (r *run) bad(s *localrun.Stage, of *lines, line int, reason string) error {
	if s.Plan.Spec.OnError == spec.OnErrorFail {
		return r.errorAt(line, "%s; pipeline %s stops here (on_error: fail)", reason, s.Plan.Spec.Name)
	}
	if of.add(line); of.n <= mostNamed {
		r.Note(r.at(line, "pipeline %s cannot process this record: %s", s.Plan.Spec.Name, reason))
	}
	return nil
}

// conclude says what has become of the lines, unless all of them are in results.
func (r *run) conclude() error {
	if r.read == 0 {
		return errNoRecords
	}
	useless := true
	for _, s := range r.rig.Stages {
		a, fates := r.accounts[s], s.Outcomes(r.Topic)
		if s.Topics[r.Topic] > 0 {
			r.explain(s, a, fates)
			if warning := a.repeated.warning(); warning != "" {
				r.Note(spec.Error{Msg: fmt.Sprintf("warning: %s: %s", s.Plan.Spec.Name, warning)})
			}
			useless = useless && fates.Aggregated == 0 && a.bad.n+r.unfit.n > 0
		}
		if n := s.LeftOut.Results; n > 0 {
			r.Note(spec.Error{Msg: fmt.Sprintf("%s: %s left out by having or top", s.Plan.Spec.Name, words.Plural(n, "result"))})
		}
		for _, f := range slices.Concat(s.Symptoms(), engine.UnusableNameWarnings(s.Plan, s.LeftOut), a.constants(s.Plan, r.Topic), a.alwaysNull(s)) {
			r.warn(s, f)
		}
		for _, f := range slices.Concat(a.conversions.LeftOutNotes(), r.cutArrays(s)) {
			r.Note(spec.Error{Msg: fmt.Sprintf("note: %s: %s [%s]", s.Plan.Spec.Name, f.Message, f.Code)})
		}
		if u := s.Unchecked(); u.Rows > 0 {
			what, advice := status.ExplainUnchecked(u)
			r.Note(spec.Error{Msg: fmt.Sprintf("warning: %s: %s (%s). %s",
				s.Plan.Spec.Name, what, words.Plural(u.Rows, "row"), advice)})
		}
		if a.lostResults > 0 {
			r.Note(spec.Error{Msg: fmt.Sprintf("%s: %s from upstream pipelines could not be used. The first reason was: %s",
				s.Plan.Spec.Name, words.Plural(a.lostResults, "result"), a.lostReason)})
		}
	}
	if useless {
		return fmt.Errorf("none of the records in %s could be used%s", r.Name, r.textAdvice())
	}
	return nil
}

// alwaysNull warns of fields without a value, unless that could be in a result that was left out, or come from a source
// that has had no records.
func (a *account) alwaysNull(s *localrun.Stage) []finding.Finding {
	used := map[int]bool{}
	for topic := range s.Topics {
		if source, _ := s.Plan.SourceOf(topic); s.Outcomes(topic).Aggregated > 0 {
			used[source] = true
		}
	}
	if len(a.hasValue) == 0 || s.LeftOut.Results > 0 || len(used) < len(s.Plan.Spec.Sources) {
		return nil
	}
	return localrun.NullWarnings(s.Plan, a.hasValue, a.absent, "With this input")
}

func (r *run) explain(s *localrun.Stage, a *account, fates engine.Outcomes) {
	grace := (time.Duration(a.behind) + time.Second).Truncate(time.Second)
	inTime := "; sort the input by time, or " + status.AdviseGrace(&s.Plan.Spec, grace)
	if s.Plan.Spec.Updates.Revise > 0 {
		inTime += ". Unlike a running pipeline, eval does not revise windows"
	}
	if clocks := advice.CheckClocks(grace); clocks != "" {
		inTime += ". " + clocks
	}
	var text []string
	for _, kind := range []struct {
		*lines
		what, advice string
	}{
		{&r.unfit, "bad", ""},
		{&a.bad, "bad", ""},
		{&a.dismissed, "dismissed", ""},
		{&a.late, "late", inTime},
		{&a.partial, "late for some of their windows", inTime},
		{&a.filtered, "filtered by where or within", ""},
		{&a.duplicate, "duplicate", ""},
		{&a.tombstone, "null", ""},
	} {
		if kind.n > 0 {
			text = append(text, fmt.Sprintf("\n  %d %s: %v%s", kind.n, kind.what, kind.lines, kind.advice))
		}
	}
	if fates.Outside > 0 {
		text = append(text, fmt.Sprintf("\n  %d outside every span", fates.Outside))
	}
	if len(text) > 0 {
		r.Note(spec.Error{Msg: fmt.Sprintf("%s: %d of %d records used%s", s.Plan.Spec.Name, fates.Aggregated, r.read, strings.Join(text, ""))})
	}
}
