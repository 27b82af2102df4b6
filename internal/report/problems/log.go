package problems

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
)

// This file writes the log and the history of a Board.

const (
	// newsEvery is the least time between two lines about a problem that is spreading or changing.
	newsEvery = time.Minute
	// figuresEvery is the same for a problem of which only the figures or the example have changed.
	figuresEvery = time.Hour
	// A new subject does not wait for that if the problem has had no more than fewSubjects, because a second case may well
	// have another cause than the first.
	fewSubjects = 2
)

var levels = [...]slog.Level{finding.Note: slog.LevelInfo, finding.Warning: slog.LevelWarn, finding.Error: slog.LevelError}

// line is a line of the log that waits for the board to be unlocked.
type line struct {
	level   slog.Level
	message string
	attrs   []any
}

func (b *Board) write(level slog.Level, message string, attrs ...any) {
	b.lines = append(b.lines, line{level, message, attrs})
}

// unlock releases the board before it logs, so that a log that blocks cannot hold up metrics and health checks.
func (b *Board) unlock() {
	log := b.log
	lines := b.lines
	b.lines = nil
	b.mu.Unlock()
	for _, l := range lines {
		log.Log(context.Background(), l.level, l.message, l.attrs...)
	}
}

// Info logs a routine fact, such as a rebalance, and lists it among the events. The page shows the message without the
// attributes, so it should be one short sentence that has the facts in it.
func (b *Board) Info(message string, attrs ...any) {
	b.mu.Lock()
	defer b.unlock()
	b.write(slog.LevelInfo, message, attrs...)
	b.remember(Event{Level: slog.LevelInfo, Title: message}, false)
}

// InfoUnder is like Info for a fact that each reload repeats with other figures. All facts with the same title share one
// event, which has the latest message as its detail.
func (b *Board) InfoUnder(title, message string, attrs ...any) {
	b.mu.Lock()
	defer b.unlock()
	b.write(slog.LevelInfo, message, attrs...)
	b.remember(Event{Level: slog.LevelInfo, Title: title, Detail: message}, true)
}

// Events returns the recent history, with the newest event first.
func (b *Board) Events() []Event {
	b.mu.Lock()
	defer b.unlock()
	return slices.Clone(b.events)
}

// logNews logs each problem that is new, has spread, has got worse or needs another command. Growing figures alone
// are logged only rarely, or if final is set.
func (b *Board) logNews(final bool) {
	for _, e := range b.entries {
		isSecondCase := len(e.unlogged) > 0 && e.added <= fewSubjects
		if final || isSecondCase || time.Since(e.loggedAt) >= newsEvery {
			b.logEntry(e, final)
		}
	}
}

func (b *Board) logEntry(e *entry, final bool) {
	news := e.unlogged
	if e.mode == raised { // A condition that has already ended is no longer news.
		news = slices.DeleteFunc(news, e.hasEnded)
		e.unlogged = news
	}
	if len(e.examples) > 0 && len(news) == 0 {
		first := e.examples[0]
		changed := repairOf(first) != repairOf(e.logged) || first.Severity > e.logged.Severity
		hasNewFigures := e.mode != raised && first.Key == "" && first.Message != e.logged.Message
		figuresAreDue := final || time.Since(e.loggedAt) >= figuresEvery
		if changed || figuresAreDue && hasNewFigures {
			news = e.examples[:1]
		}
	}
	if len(news) == 0 {
		return
	}
	e.unlogged = nil
	e.markLogged()

	var others []string
	for _, f := range news {
		other := cmp.Or(f.Subject(), "the whole pipeline")
		if f.Subject() != news[0].Subject() && !slices.Contains(others, other) {
			others = append(others, other)
		}
	}
	// Several findings about the same subject are different facts, such as two misspelled fields, so each gets a line.
	for _, f := range news {
		if f.Subject() == news[0].Subject() {
			b.logFinding(e, f, others)
		}
	}
}

// logFinding writes one line. others names some further subjects that get no line of their own.
func (b *Board) logFinding(e *entry, f finding.Finding, others []string) {
	if len(others) > 0 {
		f.Message += fmt.Sprintf(" There are %s like this, including %s.", words.Plural(len(e.subjects), "case"), others[0])
		f = f.With("affected", len(e.subjects), "also", others)
	}
	b.write(levels[f.Severity], f.Message, attributes(f)...)
	if e.mode == mentioned {
		b.remember(Event{Level: levels[f.Severity], Code: e.code, Title: e.title, Detail: e.detail(f), repair: repairOf(f)}, isPlainNote(f))
	}
}

// isPlainNote reports whether a finding shares one event with all others of its kind. Each reload repeats such notes with
// new figures, and they would crowd out what has happened. A note with a command keeps its own event, for copying.
func isPlainNote(f finding.Finding) bool { return f.Severity == finding.Note && f.Command == "" }

// detail returns the text of a finding's event. That of a plain note includes the other current notes on its subject.
func (e *entry) detail(f finding.Finding) string {
	text := f.Text()
	for _, other := range e.examples {
		sharesEvent := isPlainNote(f) && isPlainNote(other) && other.Subject() == f.Subject()
		if sharesEvent && other.Key != f.Key {
			text += " " + other.Text()
		}
	}
	return text
}

// logCleared logs the end of a problem, together with its final figures.
func (b *Board) logCleared(e *entry) {
	if len(e.unlogged) > 0 || e.mode == mentioned {
		b.logEntry(e, true)
	}
	if e.mode == mentioned {
		return
	}
	last := e.described()[0]
	last.Message = e.message(last)
	title := "Cleared: " + e.title
	attrs := []any{"code", string(e.code), "lasted", time.Since(e.since).Round(time.Second).String()}
	if last.Topic != "" {
		attrs = append(attrs, "topic", last.Topic)
	}
	if e.mode == observed {
		// Whatever was lost stays lost, so the problem is not called cleared, and its repair is repeated.
		title = "No longer happening: " + e.title
		attrs = append(attrs, "last", last.Message)
		if repairOf(last) != "" {
			attrs = append(attrs, "advice", last.Action, "repair", last.Command)
		}
	}
	if e.abandoned {
		title = "No longer tracked: " + e.title
	}
	b.write(slog.LevelInfo, title+".", attrs...)
	b.remember(Event{Level: slog.LevelInfo, Code: e.code, Title: title, Detail: last.Text(), repair: repairOf(last)}, isPlainNote(last))
}

// repairOf returns the command of a finding, unless it repairs nothing. The log repeats a problem whenever its repair
// changes, which is not worth doing for a command that only looks.
func repairOf(f finding.Finding) string {
	if f.Inspects {
		return ""
	}
	return f.Command
}

// attributes returns the attributes of a finding's line in the log. Those of the finding itself take precedence.
func attributes(f finding.Finding) []any {
	attrs := append([]any{"code", string(f.Code)}, f.Attrs...)
	taken := map[any]bool{}
	for pair := range slices.Chunk(f.Attrs, 2) {
		taken[pair[0]] = true
	}
	action := f.Action
	if f.Inspects {
		action = Example{Action: f.Action, Command: f.Command}.Text()
	}
	help := ""
	if finding.HasMoreRemedies(f.Code) {
		help = advice.Help(string(f.Code))
	}
	for _, usual := range [][2]string{{"topic", f.Topic}, {"advice", action}, {"repair", repairOf(f)}, {"help", help}} {
		if key, value := usual[0], usual[1]; value != "" && !taken[key] {
			attrs = append(attrs, key, value)
		}
	}
	return attrs
}

// remember adds an event to the history, in place of an earlier one with the same text. If anyDetail is set, the
// same title and level are enough.
func (b *Board) remember(event Event, anyDetail bool) {
	event.Time = time.Now()
	event.Times = 1
	isRepeat := func(earlier Event) bool {
		isSameNote := anyDetail && earlier.Level == event.Level
		return earlier.Title == event.Title && (isSameNote || earlier.Detail == event.Detail)
	}
	if i := slices.IndexFunc(b.events, isRepeat); i >= 0 {
		event.Times += b.events[i].Times
		b.events = slices.Delete(b.events, i, i+1)
	}
	b.events = slices.Insert(b.events[:min(len(b.events), maxEvents-1)], 0, event)
}
