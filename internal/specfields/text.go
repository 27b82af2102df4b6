package specfields

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/stabletext"
	"github.com/aggrun/aggrun/spec"
)

// This file has the canonical texts that take more than a line.

// Sequence writes a list as YAML does, or "" for an empty one.
func Sequence(items []string) string {
	if len(items) == 0 {
		return ""
	}
	items = slices.Clone(items)
	for i, item := range items {
		if strings.Contains(item, ", ") {
			items[i] = stabletext.Quote(item)
		}
	}
	return "[" + strings.Join(items, ", ") + "]"
}

// FormatText is the name of a format, also of the default one.
func FormatText(f spec.Format) string { return string(cmp.Or(f, spec.FormatAvro)) }

// TimeText names the field of event time, or is "" for the record's timestamp.
func TimeText(t *spec.TimeField) string {
	if t == nil {
		return ""
	}
	return fmt.Sprintf("%s in %s", t.Field, t.Unit) + ZoneText(*t)
}

// ZoneText follows the text of a time field. It is empty for UTC, and is part of stored hashes.
func ZoneText(t spec.TimeField) string {
	if t.Timezone == nil {
		return ""
	}
	return " timezone " + t.Timezone.String()
}

// UniqueText writes what makes a row a duplicate, or "" if nothing does.
func UniqueText(u *spec.Unique) string {
	if u == nil {
		return ""
	}
	return Sequence(u.By) + " within " + words.Duration(u.Within)
}

// MissingText writes the numbers that stand for no value in a source, or "" if it has none. Their order makes no
// difference. The text is hashed into commits, so it must stay as it is.
func MissingText(s spec.Source) string {
	var entries []string
	for _, key := range slices.Sorted(maps.Keys(s.Missing)) {
		numbers := Sequence(slices.Compact(slices.Sorted(slices.Values(s.Missing[key]))))
		if key == "*" && len(s.Missing) == 1 {
			return numbers
		}
		entries = append(entries, stabletext.Quote(key)+": "+numbers)
	}
	if entries == nil {
		return ""
	}
	return "{" + strings.Join(entries, ", ") + "}"
}

// TopText says which results top keeps and where their rank goes, or is "" without it.
func TopText(t *spec.Top) string {
	if t == nil {
		return ""
	}
	text := fmt.Sprintf("%d by %s", t.N, t.By)
	if len(t.Per) > 0 {
		text += " per " + Sequence(slices.Sorted(slices.Values(t.Per)))
	}
	if t.Ties == spec.TiesBreak {
		text += " with ties broken"
	}
	if t.Rank != "" {
		text += ", rank in " + t.Rank
	}
	return text
}

// StartText writes a start as a spec does, with times in UTC.
func StartText(s spec.Start) string {
	switch s.Kind {
	case spec.StartTime:
		return s.Time.UTC().Format(time.RFC3339Nano)
	case spec.StartAgo:
		return "-" + words.Duration(s.Ago)
	}
	return string(s.Kind)
}

// WindowText says where windows lie. grace, empty, and how window.from is read have rows of their own.
func WindowText(w spec.Window) string {
	switch w.Kind() {
	case spec.KindSessions:
		return "session " + words.Duration(w.Session) + " max " + words.Duration(w.Max)
	case spec.KindSpans:
		return spansText(w.Spans)
	}
	text := w.Length()
	if w.Advance > 0 && w.Advance < w.Size {
		text += " every " + words.Duration(w.Advance)
	}
	if w.Offset > 0 {
		text += " offset " + words.Duration(w.Offset)
	}
	if w.Timezone != nil {
		text += " in " + w.Timezone.String()
	}
	return text
}

func spansText(s *spec.Spans) string {
	bound := func(t spec.TimeField) string {
		if t.Unit == spec.Seconds {
			return t.Field + ZoneText(t)
		}
		return fmt.Sprintf("%s (%s)", t.Field, t.Unit) + ZoneText(t)
	}
	text := fmt.Sprintf("from %s start %s end %s scale %s wait %s", s.Topic(), bound(s.Start), bound(s.End), s.Scale, words.Duration(s.Wait))
	if len(s.Keep) > 0 {
		text += " keep " + Sequence(s.Keep)
	}
	if s.Overlap {
		text += " overlap true"
	}
	return text
}

// rollupsText has the sizes as they are written, since the names of sinks are made of that.
func rollupsText(p spec.Pipeline) string {
	var sizes []string
	for _, r := range p.Rollups {
		text := r.Name
		if length := (spec.Window{Size: r.Size, Unit: r.Unit}).Length(); length != text {
			text += " (" + length + ")"
		}
		sizes = append(sizes, text)
	}
	return Sequence(sizes)
}

// graceText and idleText tell a default from the same value written out, because only a default gives way to limits.
func graceText(p spec.Pipeline) string {
	if p.Window.HasDefaultGrace() {
		return words.Duration(p.Window.Grace) + " (default)"
	}
	return words.Duration(p.Window.Grace)
}

func idleText(p spec.Pipeline) string {
	if p.HasDefaultIdle() {
		return words.Duration(p.Idle) + " (default)"
	}
	return durationOr(p.Idle, "off")
}

func minSampleText(p spec.Pipeline) string {
	if p.HasDefaultMinSample() {
		return fmt.Sprint(p.MinSample, " (default)")
	}
	return fmt.Sprint(p.MinSample)
}

func maxReplayText(p spec.Pipeline) string {
	if !SetsMaxReplay(p) {
		return fmt.Sprint(p.MaxReplay, " (default)")
	}
	return fmt.Sprint(p.MaxReplay)
}

func ofSchema(text func(*spec.SchemaFile) string) func(spec.Source) string {
	return func(s spec.Source) string {
		if s.Schema == nil {
			return ""
		}
		return text(s.Schema)
	}
}

// contentText tells the contents of schema files apart.
func contentText(f *spec.SchemaFile) string {
	sum := sha256.Sum256([]byte(stabletext.Sprintf("%q %q", f.Content, f.Imports))) // maps are printed in order
	return fmt.Sprintf("%x", sum[:8])
}

func durationOr(d time.Duration, zero string) string {
	if d == 0 {
		return zero
	}
	return words.Duration(d)
}

func sortedEntries[T ~string](m map[string]T) (all []spec.Named) {
	for _, key := range slices.Sorted(maps.Keys(m)) {
		all = append(all, spec.Named{Name: key, Text: string(m[key])})
	}
	return all
}

// Dismissed returns the entries of source.dismiss as a spec writes them.
func Dismissed(s spec.Source) (positions []string) {
	for _, p := range s.Dismiss {
		positions = append(positions, p.String())
	}
	return positions
}

// dismissText lists the dismissed records of a source. Their order and repetitions mean nothing.
func dismissText(s spec.Source) string {
	positions := Dismissed(s)
	slices.Sort(positions)
	return Sequence(slices.Compact(positions))
}
