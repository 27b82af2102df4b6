package page

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/spec"
)

// This file offers the explain command for a result. The page has no login, so it shows no source records itself.

// endOf returns the end of a result's window in ns, by which an address selects it.
func endOf(r *results.Record) int64 { return r.Middle().Add(r.Size() / 2).UnixNano() }

// explainCommand returns the command that prints the rows behind a result. flags are those of Pages.
func (s *standing) explainCommand(r *results.Record, flags []string) string {
	window := s.Plan.SizeOf(r.Topic).Spec.Window
	// The times of a result are rounded, so its middle is the safest. Only the start tells overlapping windows apart.
	at := r.Middle()
	overlaps := window.Spans != nil && window.Spans.Overlap
	if window.Kind() == spec.KindClock || overlaps {
		at = at.Add(-r.Size() / 2)
	}

	var args []string
	if len(s.Plan.Sizes()) > 1 {
		args = append(args, "--window", window.Length())
	}
	var values []json.RawMessage
	_ = json.Unmarshal([]byte(r.Key), &values) // The key of a result without a group has none.
	names := s.Plan.Spec.Keys()
	for i := range min(len(names), len(values)) {
		args = append(args, "--for", names[i]+"="+typedValue(values[i]))
	}
	if topic := s.ownSourceOf(r.Topic); topic != "" && !slices.Contains(names, "$topic") {
		args = append(args, "--for", "$topic="+topic)
	}
	return advice.Commands{Pipeline: s.Name, Flags: withoutTagValues(flags)}.Explain(at.Format(time.RFC3339Nano), args...)
}

// withoutTagValues leaves the values of -t to the reader, because a spec may get a password that way.
func withoutTagValues(flags []string) []string {
	shown := slices.Clone(flags)
	for i := 1; i < len(flags); i++ {
		if name, _, hasValue := strings.Cut(flags[i], "="); flags[i-1] == "-t" && hasValue {
			shown[i] = name + "=VALUE"
		}
	}
	return shown
}

var quotedWord = regexp.MustCompile(`^"([\w@.:/-]+)"$`)

// typedValue returns a group value for --for. It stays JSON, unless it is a word that can only be a string.
func typedValue(value json.RawMessage) string {
	if word := quotedWord.FindSubmatch(value); word != nil && !json.Valid(word[1]) {
		return string(word[1])
	}
	return string(value)
}

// ownSourceOf returns the source topic of a sink if each topic has a sink of its own, and otherwise "".
func (s *standing) ownSourceOf(sink string) string {
	for i := range s.Worker.Shards {
		shard := &s.Worker.Shards[i]
		if slices.Contains(sinksOf(shard), sink) && s.Plan.Sink("") != shard.Sink && len(shard.Partitions) > 0 {
			return shard.Partitions[0].Topic
		}
	}
	return ""
}

// offerExplain offers the command for the result of a series whose window ends at end, if there is one.
func (v *Plots) offerExplain(s *standing, series []results.Record, end int64, flags []string, now time.Time) {
	i := slices.IndexFunc(series, func(r results.Record) bool { return r.IsResult() && endOf(&r) == end })
	if i >= 0 && len(flags) > 0 { // Without flags, as in the demo, no command could find the spec.
		v.Explain = s.explainCommand(&series[i], flags)
		v.Explained = span(end-int64(series[i].Size()), end, now)
	}
}
