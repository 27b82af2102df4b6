package planner

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/timestring"
	"github.com/aggrun/aggrun/spec"
)

// This file gives expressions the event time, which is exact in stream.Batch.Times. $time is its seconds,
// except in formats that have a field of that name. hour and its like take $time as the event time in all
// formats, and the source's time field too: so they need not know its unit or its zone.

// timeView is a way in which expressions read the event time.
type timeView uint8

const (
	noTime       timeView = iota
	inSeconds             // rounded to a float64
	restOfTime            // what that loses
	wholeSeconds          // rounded down
	timeViews
)

// of returns the view of a time in ns.
func (v timeView) of(ns int64) float64 {
	if v == wholeSeconds {
		return float64((ns - (ns%1e9+1e9)%1e9) / 1e9)
	}
	seconds, rest := timestring.Seconds(ns, 1e9)
	if v == restOfTime {
		return rest
	}
	return seconds
}

// declaresSpans reports whether the source is window.from. Its records have two times, and no event time.
func (s *Source) declaresSpans() bool { return s.Spec.Path == "window.from" }

// isEventTime reports whether a name is the event time in seconds.
func (s *Source) isEventTime(name string) bool {
	return name == spec.OwnTime && !s.Spec.Format.HasOwn(name) && !s.declaresSpans()
}

// viewOf says how a read of a name inside the source takes the event time.
func (s *Source) viewOf(name string, r expression.Read) timeView {
	switch timed := name == spec.OwnTime || s.Spec.Time != nil && name == s.Spec.Time.Field; {
	case r.Clock && timed && !s.declaresSpans():
		return wholeSeconds
	case !s.isEventTime(name) || r.Type == expression.Float:
		return noTime
	case r.Type == expression.Rest:
		return restOfTime
	}
	return inSeconds
}

// timeSlot returns the column of a view, among those of the event time.
func (s *Source) timeSlot(v timeView) int {
	if !slices.Contains(s.views, v) {
		s.views = append(s.views, v)
	}
	return slices.Index(s.views, v)
}

// readsTime reports whether an expression reads the event time, itself or by derived fields.
func (s *Source) readsTime(e *expression.Checked) (reads bool) {
	s.eachRead(e, func(r expression.Read) { reads = reads || s.viewOf(r.Name, r) != noTime })
	return reads
}

// checkDerivedTime finds what keeps a derived field from being the event time.
func (p *Plan) checkDerivedTime(s *Source) spec.Errors {
	switch i, at := s.TimeIndex(), s.Spec.Path+".time.field"; {
	case i < 0:
	case s.Derived[i].Kind == expression.Boolean:
		return spec.Errors{p.Spec.Errorf(at, "derived field %s is a condition, not a time", s.Spec.Time.Field)}
	case s.readsTime(s.Derived[i].checked):
		return spec.Errors{p.Spec.Errorf(at,
			"derived field %s defines the event time, so it cannot read $time. Compute it from the record's fields",
			s.Spec.Time.Field)}
	case s.Spec.Time.Timezone != nil && s.Derived[i].Kind == expression.Number && len(s.timeLayouts()) > 0:
		return spec.Errors{p.Spec.Errorf(s.Spec.Path+".time.timezone", "derived field %s is a Unix time, to which no time "+
			"zone applies, and epoch reads a time without an offset as UTC. Remove timezone if the layout has %%z. Otherwise "+
			"derive a string that begins with the year, as docs/reference/expressions.md#time-layouts shows", s.Spec.Time.Field)}
	// Other formats have accepted this in a release, so they still do.
	case s.Spec.Format == spec.FormatText && s.Spec.Time.Timezone != nil && s.Derived[i].checked.ReadsStamps(): // only epoch does
		return spec.Errors{p.Spec.Errorf(s.Spec.Path+".time.timezone", "derived field %s is a Unix time, to which no time "+
			"zone applies, and epoch reads a time without an offset as UTC. Derive the string without epoch", s.Spec.Time.Field)}
	}
	return nil
}

// addTimes adds the columns of the event time.
func (r *Deriver) addTimes(times []int64) {
	for i, view := range r.source.views {
		r.times[i] = r.times[i][:0]
		for _, ns := range times[:r.In.Rows] {
			r.times[i] = append(r.times[i], view.of(ns))
		}
		r.In.Numbers = append(r.In.Numbers, r.times[i])
	}
}

// zoneOf returns the name of a window's time zone, or "".
func zoneOf(w spec.Window) string {
	if w.Timezone == nil {
		return ""
	}
	return w.Timezone.String()
}

// DescribeShift words the warning of a source whose time field seems to be in another zone.
func (p *Plan) DescribeShift(s *Source, shift *stream.Shift) string {
	example := p.Spec.Advise(advice.Set(s.Spec.Path+".time.timezone", "Europe/Berlin"))
	return shift.Describe(s.Spec.Time.Field, zoneOf(spec.Window{Timezone: s.Spec.Time.Timezone}), example.String())
}
