package openwindows

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/spec"
)

// This file names the windows that will carry a warning, whether the commits have it already or the start adds it.
//
// A warning gets a note with its own code. But if another cost has that code and describes the same windows, as
// windows-mixed does at the start that mixes them, that cost only gets one more sentence.

// warnedWindows are the windows of one size, in any number of shards, that will carry one warning.
type warnedWindows struct {
	warned.Affected
	sinks        []string
	atFirstStart bool // none of their shards has commits
}

// code returns the code that results show for the warning.
func (w *warnedWindows) code() finding.Code { return finding.Code(w.Warning.String()) }

// join adds the windows of another shard.
func (w *warnedWindows) join(other warnedWindows) {
	w.Sparse = w.Sparse || other.Sparse || w.From != other.From || w.To != other.To
	w.From = min(w.From, other.From)
	w.To = max(w.To, other.To)
	w.sinks = append(w.sinks, other.sinks...)
	w.atFirstStart = w.atFirstStart && other.atFirstStart
}

// shardWarnings is what the positions of one shard say about its warnings.
type shardWarnings struct {
	outlook    warned.Outlook
	ranges     []warned.Range
	sink       string
	hasCommits bool
}

func (z size) warningsByShard() map[string]*shardWarnings {
	shards := map[string]*shardWarnings{}
	for _, pos := range z.positions {
		name := z.Shard(pos.Partition)
		s := shards[name]
		if s == nil {
			s = &shardWarnings{sink: z.Sink(pos.Topic)}
			s.outlook = warned.Outlook{Windows: z.Windows, Gap: int64(z.Spec.Window.Session), FinalThrough: z.closedOf(pos)}
			shards[name] = s
		}
		ranges, _ := pos.Checkpoint.Warned()
		s.ranges = append(s.ranges, ranges...)
		s.hasCommits = s.hasCommits || pos.Committed
		s.outlook.FinalThrough = max(s.outlook.FinalThrough, pos.Checkpoint.Skipped)
		s.outlook.Present = max(s.outlook.Present, pos.End.Asked, pos.Checkpoint.Largest)
	}
	return shards
}

// warnedWindows returns an entry for each warning of open windows, and one for each warning of upcoming windows.
func (z size) warnedWindows() (all []warnedWindows) {
	shards := z.warningsByShard()
	for _, name := range slices.Sorted(maps.Keys(shards)) {
		s := shards[name]
		for _, affected := range s.outlook.Affected(warned.Union(s.ranges)) {
			next := warnedWindows{Affected: affected, sinks: []string{s.sink}, atFirstStart: !s.hasCommits}
			isSame := func(w warnedWindows) bool { return w.Warning == next.Warning && w.Upcoming == next.Upcoming }
			if i := slices.IndexFunc(all, isSame); i >= 0 {
				all[i].join(next)
			} else {
				all = append(all, next)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b warnedWindows) int { return cmp.Compare(a.code(), b.code()) })
	return all
}

// addWarnings adds what there is to say about the warnings of this size to the other costs of a start.
func (z size) addWarnings(all []Cost) []Cost {
	for _, w := range z.warnedWindows() {
		i := slices.IndexFunc(all, func(c Cost) bool { return z.explains(c, &w) })
		if i < 0 {
			all = append(all, z.warningNote(&w))
			continue
		}
		c := &all[i]
		c.NamesWarning = true
		if z.hasSameWindows(c, &w) {
			c.Text += fmt.Sprintf(". The results will carry the warning %s", w.code())
		} else {
			c.Text += fmt.Sprintf(". The results of %s will carry the warning %s", z.nameWarned(&w), w.code())
			c.Sinks = sorted(slices.Concat(c.Sinks, w.sinks))
		}
	}
	return all
}

// explains reports whether a cost gives the reason for the warning of some windows.
func (z size) explains(c Cost, w *warnedWindows) bool {
	if c.Code != w.code() || w.Warning != w.Warning.Shown() || w.Upcoming {
		return false
	}
	if c.Code == finding.RepeatsMissed { // A loss at this start is one cost for all sizes, which is not a note.
		return c.Severity != finding.Note
	}
	sharesSink := slices.ContainsFunc(c.Sinks, func(sink string) bool { return slices.Contains(w.sinks, sink) })
	return c.Size == z.Plan && c.windows.exist() && sharesSink
}

func (z size) hasSameWindows(c *Cost, w *warnedWindows) bool {
	return c.windows.exist() && z.name(c.windows) == z.nameWarned(w) && slices.Equal(c.Sinks, sorted(w.sinks))
}

// warningNote returns the cost of a warning that no other cost explains.
func (z size) warningNote(w *warnedWindows) Cost {
	text := fmt.Sprintf("the results of %s will carry the warning %s, because %s",
		z.nameWarned(w), w.code(), w.Warning.Cause())
	if w.Warning == stream.StartEstimated {
		text += ". If you know from when the source has all its records, pass that time with --complete-from "
		if w.atFirstStart {
			text += "at the first start, or later "
		}
		text += "to the backfill command, together with --overwrite"
	}
	return Cost{
		Code:         w.code(),
		Severity:     finding.Note,
		Size:         z.Plan,
		Text:         text,
		Sinks:        sorted(w.sinks),
		NamesWarning: true,
	}
}

// nameWarned returns "the 1mo window from 2026-02-01 to 2026-03-01 UTC", or "the sessions that overlap ...".
func (z size) nameWarned(w *warnedWindows) string {
	name := z.Spec.Window.Length() + " windows"
	dates := "from"
	switch z.Spec.Window.Kind() {
	case spec.KindSessions:
		name = "sessions"
		dates = "that overlap the time from"
	case spec.KindSpans:
		name = "spans"
		dates = "that overlap the time from"
	default:
		if w.From == z.StartOf(w.To) {
			name = z.Spec.Window.Length() + " window"
		}
	}
	switch {
	case w.From != stream.None:
		dates += " " + z.between(w.From, w.To)
	case z.Spec.Window.Kind() == spec.KindClock:
		dates = "up to " + z.moment(w.To)
	default:
		dates = "that overlap the time before " + z.moment(w.To)
	}
	if w.Upcoming {
		name = "future " + name
	}
	if w.Sparse {
		return "some " + name + " " + dates
	}
	return "the " + name + " " + dates
}
