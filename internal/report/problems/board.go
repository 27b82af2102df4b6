package problems

import (
	"cmp"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
)

// Board holds the active problems and the recent events of one pipeline. It is safe for concurrent use.
//
// Report findings about several topics in one call where possible, so that the first line in the log has their count.
type Board struct {
	mu      sync.Mutex
	log     *slog.Logger
	entries []*entry // in the order of their appearance
	events  []Event  // the newest first
	lines   []line
}

// New returns an empty board that writes to log. Its owner should call Tick every few seconds, and Flush at the end.
func New(log *slog.Logger) *Board { return &Board{log: log} }

// Restart prepares the board for a new version of its pipeline, which logs to log. That version checks the raised and
// mentioned findings for itself, so they end. What was observed has still happened, and stays.
func (b *Board) Restart(log *slog.Logger) {
	b.mu.Lock()
	defer b.unlock()
	b.log = log
	b.abandon(func(e *entry) bool { return e.mode != observed })
}

// Abandon ends the raised findings with a code because they are no longer checked, and not because they were repaired.
func (b *Board) Abandon(code finding.Code) {
	b.mu.Lock()
	defer b.unlock()
	b.abandon(func(e *entry) bool { return e.code == code && e.mode == raised })
}

// AbandonTopic is like Abandon for the findings about one topic, or with "" for those about no topic.
func (b *Board) AbandonTopic(code finding.Code, topic string) {
	b.abandonSome(func(e *entry) bool { return e.code == code && e.mode == raised }, func(s subject) bool { return s.topic == topic })
}

// Supersede ends the observed findings with some codes that have the same subject as f, because f explains them better.
func (b *Board) Supersede(f finding.Finding, codes ...finding.Code) {
	b.abandonSome(func(e *entry) bool { return slices.Contains(codes, e.code) && e.mode == observed },
		func(s subject) bool { return s == subjectOf(f) })
}

func (b *Board) abandonSome(chosen func(*entry) bool, gone func(subject) bool) {
	b.mu.Lock()
	defer b.unlock()
	for _, e := range b.entries {
		e.abandoned = chosen(e)
	}
	b.remove(chosen, func(_ *entry, s subject) bool { return gone(s) })
	for _, e := range b.entries {
		e.abandoned = false // The findings that remain may yet be repaired.
	}
}

func (b *Board) abandon(chosen func(*entry) bool) {
	for _, e := range b.entries {
		e.abandoned = chosen(e)
	}
	b.remove(chosen, func(*entry, subject) bool { return true })
}

// Raise reports conditions that last until Clear or Set ends them.
func (b *Board) Raise(found ...finding.Finding) { b.report(raised, found) }

// Observe reports things that have just happened. They stay active until they have not been observed for Linger.
func (b *Board) Observe(found ...finding.Finding) { b.report(observed, found) }

// Mention logs findings and lists them among the events, without making them active. Repeats are ignored until a
// finding has not been mentioned for Linger.
func (b *Board) Mention(found ...finding.Finding) { b.report(mentioned, found) }

// Set makes found the complete list of raised findings with a code, and clears all others with that code.
func (b *Board) Set(code finding.Code, found ...finding.Finding) { b.set(raised, code, found) }

// SetNotes makes found the complete list of notes with a code. A note also ends if it is not set again within Linger.
func (b *Board) SetNotes(code finding.Code, found ...finding.Finding) { b.set(noted, code, found) }

func (b *Board) set(m mode, code finding.Code, found []finding.Finding) {
	b.mu.Lock()
	defer b.unlock()
	type place struct {
		*entry
		subject
	}
	current := make(map[place]bool, len(found))
	for _, f := range found {
		current[place{b.add(m, f), subjectOf(f)}] = true
	}
	b.remove(func(e *entry) bool { return e.code == code && e.mode == m },
		func(e *entry, s subject) bool { return !current[place{e, s}] })
	b.logNews(false)
}

// Clear ends the raised and observed findings with a code. If topics are given, it ends only those about them.
func (b *Board) Clear(code finding.Code, topics ...string) {
	b.mu.Lock()
	defer b.unlock()
	b.remove(func(e *entry) bool { return e.code == code && e.mode != mentioned },
		func(_ *entry, s subject) bool { return len(topics) == 0 || slices.Contains(topics, s.topic) })
}

// ClearObserved ends the observed findings with the code and the subject of f.
func (b *Board) ClearObserved(f finding.Finding) {
	b.mu.Lock()
	defer b.unlock()
	b.remove(func(e *entry) bool { return e.code == f.Code && e.mode == observed }, func(_ *entry, s subject) bool { return s == subjectOf(f) })
}

// ClearExcept ends the observed findings with a code, except those with the same headline and subject as one in current.
// It is for a new version of the pipeline that has checked them again.
func (b *Board) ClearExcept(code finding.Code, current ...finding.Finding) {
	b.mu.Lock()
	defer b.unlock()
	b.remove(func(e *entry) bool { return e.code == code && e.mode == observed }, func(e *entry, s subject) bool {
		return !slices.ContainsFunc(current, func(f finding.Finding) bool { return f.Headline() == e.title && subjectOf(f) == s })
	})
}

// Tick clears the observed problems that have stopped recurring, and logs news that had to wait.
func (b *Board) Tick() {
	b.mu.Lock()
	defer b.unlock()
	b.logNews(false)
	now := time.Now()
	b.remove(func(e *entry) bool { return e.mode != raised },
		func(e *entry, s subject) bool { return now.Sub(e.subjects[s].last) >= Linger })
}

// Flush logs the final figures of the problems that have changed since they were logged.
func (b *Board) Flush() {
	b.mu.Lock()
	defer b.unlock()
	b.logNews(true)
}

// Active returns the active problems. The most severe come first, and among equals the oldest.
func (b *Board) Active() []Problem { return b.list(nil, raised, observed) }

// ActiveExcept is like Board.Active, but leaves out the problems of which all examples are hidden.
func (b *Board) ActiveExcept(hidden func(finding.Finding) bool) []Problem {
	return b.list(hidden, raised, observed)
}

// Has reports whether an active problem has an example that matches.
func (b *Board) Has(matches func(finding.Finding) bool) bool {
	b.mu.Lock()
	defer b.unlock()
	return slices.ContainsFunc(b.entries, func(e *entry) bool {
		return (e.mode == raised || e.mode == observed) && slices.ContainsFunc(e.examples, matches)
	})
}

// Notes returns what SetNotes has set.
func (b *Board) Notes() []Problem { return b.list(nil, noted) }

func (b *Board) list(hidden func(finding.Finding) bool, modes ...mode) []Problem {
	b.mu.Lock()
	defer b.unlock()
	var all []Problem
	for _, e := range b.entries {
		isHidden := hidden != nil && !slices.ContainsFunc(e.examples, func(f finding.Finding) bool { return !hidden(f) })
		if slices.Contains(modes, e.mode) && !isHidden {
			all = append(all, e.problem())
		}
	}
	slices.SortStableFunc(all, func(a, b Problem) int { return cmp.Compare(b.Severity, a.Severity) })
	return all
}

func (b *Board) report(m mode, found []finding.Finding) {
	b.mu.Lock()
	defer b.unlock()
	for _, f := range found {
		b.add(m, f)
	}
	b.logNews(false)
}

// add merges a finding into its entry, and returns that entry.
func (b *Board) add(m mode, f finding.Finding) *entry {
	if f.Severity == finding.Note && m != noted {
		m = mentioned // A note is worth knowing, but it is not a problem.
	}
	e := b.entryFor(m, f.Code, f.Headline())
	isNew := e.add(f)
	switch {
	case isNew && f.Itemized:
		e.markLogged()
		b.logFinding(e, f, nil)
	case isNew && len(e.subjects) > 1 && len(e.subjects) < MaxCount:
		b.write(slog.LevelDebug, f.Message, attributes(f)...)
	}
	return e
}

func (b *Board) entryFor(m mode, code finding.Code, title string) *entry {
	for _, e := range b.entries {
		sameProblem := e.title == title || len(b.entries) >= maxTitles
		if e.code == code && e.mode == m && sameProblem {
			return e
		}
	}
	e := &entry{mode: m, code: code, title: title, since: time.Now(), subjects: map[subject]sighting{}}
	b.entries = append(b.entries, e)
	return e
}

// remove drops the subjects that are gone from the chosen entries, and clears each entry that has none left.
func (b *Board) remove(chosen func(*entry) bool, gone func(*entry, subject) bool) {
	var kept []*entry
	for _, e := range b.entries {
		var ended []subject
		if chosen(e) {
			ended = e.subjectsWhere(func(s subject) bool { return gone(e, s) })
		}
		if len(ended) == len(e.subjects) {
			b.logCleared(e)
			continue
		}
		e.drop(ended)
		kept = append(kept, e)
	}
	b.entries = kept
}
