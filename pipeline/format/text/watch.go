package text

import (
	"bytes"
	"fmt"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file warns of a producer that packs several events into one record, of which only the first would be counted. The
// lines of such a record begin alike, whereas the second line of a stack trace does not begin like the first:
//
//	Dec 24 18:00:00 web1 sshd: ...     a 9 9:9:9
//	Dec 24 18:00:01 db2 cron: ...      a 9 9:9:9
//	    at Main.run(Main.java:7)       " a a.a(a."

// watcher implements format.Watcher.
type watcher struct{ hasWarned bool }

// NewWatcher implements format.Watched.
func (Records) NewWatcher(_, _ []stream.Column, _ []stream.GroupInput) (format.Watcher, error) {
	return &watcher{}, nil
}

// Look implements format.Watcher.
func (w *watcher) Look(body []byte, _ string, _ format.RowTest) []format.Warning {
	if w.hasWarned || !hasSeveralEvents(body) {
		return nil
	}
	w.hasWarned = true
	lines := bytes.Count(body, []byte("\n")) + 1
	return []format.Warning{{
		Code:    finding.LinesBatched,
		Message: fmt.Sprintf("a record has %d lines that look like separate events, but `format: text` counts it as one.", lines),
		Action:  "Make the producer write each line as a record of its own.",
		Attrs:   []any{"lines", lines},
	}}
}

func hasSeveralEvents(body []byte) bool {
	first, rest, hasSeveral := bytes.Cut(body, []byte("\n"))
	if !hasSeveral {
		return false
	}
	second, _, _ := bytes.Cut(rest, []byte("\n"))
	if format.IsPlain(scalarIn(first).Class, false) && format.IsPlain(scalarIn(second).Class, false) {
		return true
	}
	// Two lines of prose also begin alike, but an event has a time or an address near its beginning.
	outline := outlineOf(first)
	return bytes.IndexByte(outline, '9') >= 0 && bytes.Equal(outline, outlineOf(second))
}

// outlineOf returns the beginning of a line, with a for each word, 9 for each number, and one space for several.
func outlineOf(line []byte) (outline []byte) {
	const length = 8
	for _, c := range bytes.TrimSuffix(line, []byte("\r")) {
		switch {
		case '0' <= c && c <= '9':
			c = '9'
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', c >= 0x80:
			c = 'a'
		}
		if !bytes.HasSuffix(outline, []byte{c}) {
			outline = append(outline, c)
		}
		if len(outline) == length {
			break
		}
	}
	return outline
}
