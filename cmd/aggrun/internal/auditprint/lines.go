package auditprint

import (
	"cmp"
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/command/audit"
)

const (
	mostFields   = 4  // in the line of a result
	longestValue = 60 // in characters
)

// lineOf describes a result. table is "" if none was compared.
func lineOf(r *audit.Result, table string, zone *time.Location) string {
	parts := []string{periodText(r.Start, r.End, zone)}
	var group []string
	for _, v := range r.Group {
		text := v.JSON
		_ = json.Unmarshal([]byte(v.JSON), &text) // Anything but a string stays as it is.
		group = append(group, shortened(cmp.Or(text, `""`)))
	}
	if len(group) > 0 {
		parts = append(parts, strings.Join(group, ", "))
	}
	return strings.Join(append(parts, findingOf(r, table)), "  ")
}

// periodText names a whole month or day, or else gives both bounds.
func periodText(start, end time.Time, zone *time.Location) string {
	start = start.In(zone)
	end = end.In(zone)
	switch {
	case !audit.BeginsDay(start) || !audit.BeginsDay(end):
		return start.Format(time.RFC3339Nano) + " to " + end.Format(time.RFC3339Nano)
	case start.AddDate(0, 0, 1).Equal(end):
		return start.Format(time.DateOnly)
	case start.Day() == 1 && start.AddDate(0, 1, 0).Equal(end):
		return start.Format("2006-01")
	}
	return start.Format(time.DateOnly) + " to " + end.Format(time.DateOnly)
}

// trustedText completes "the results".
func trustedText(t audit.Trusted, zone *time.Location) string {
	place := "in " + t.Topic
	switch {
	case t.From.IsZero() && t.To.IsZero():
		return place
	case t.From.IsZero():
		return place + " before " + audit.TimeText(t.To.In(zone))
	case t.To.IsZero():
		return place + " from " + audit.TimeText(t.From.In(zone)) + " on"
	}
	return place + " of " + periodText(t.From, t.To, zone)
}

// side is one of the three places that may have a result.
type side struct {
	name   string
	values map[string]string // as in audit.ByPath; nil if there is no result
}

func findingOf(r *audit.Result, table string) string {
	sides := []side{{"from the source", audit.ByPath(r.Source)}, {"in Kafka", audit.ByPath(r.Kafka)}}
	if table != "" {
		sides = append(sides, side{"in the table " + table, audit.ByPath(r.Table)})
	}
	fields := r.Fields
	switch {
	case r.Verdict == audit.Equal:
		return "equal, with warnings: " + strings.Join(r.Warnings, ", ")
	case r.Group == nil:
		return string(r.Verdict)
	case len(fields) == 0:
		fields = []string{"count"}
	}
	var differences []string
	for _, field := range fields[:min(len(fields), mostFields)] {
		differences = append(differences, strings.TrimPrefix(field, "$")+": "+valuesText(field, sides))
	}
	if len(fields) > mostFields {
		differences = append(differences, words.More(len(fields)-mostFields))
	}
	if r.Verdict == audit.Different && len(r.Fields) > 0 {
		return strings.Join(differences, "; ")
	}
	return string(r.Verdict) + ", " + strings.Join(differences, "; ")
}

// valuesText says what each side has in a field, as in "41 from the source, 40 in Kafka and in the table usage".
func valuesText(field string, sides []side) string {
	var parts []string
	previous := ""
	for _, s := range sides {
		value, conjunction := "none", " and "
		if s.values == nil {
			value, conjunction = "no result", " or "
		} else if text, hasField := s.values[field]; hasField {
			value = text
		}
		if value == previous {
			parts[len(parts)-1] += conjunction + s.name
			continue
		}
		previous = value
		if whole, err := strconv.ParseInt(value, 10, 64); err == nil && whole > 0 {
			value = words.Number(whole)
		}
		parts = append(parts, shortened(value)+" "+s.name)
	}
	return strings.Join(parts, ", ")
}

func shortened(text string) string {
	if letters := []rune(text); len(letters) > longestValue {
		return string(letters[:longestValue]) + "…"
	}
	return text
}
