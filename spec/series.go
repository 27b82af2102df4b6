package spec

import (
	"regexp"
	"slices"

	"github.com/aggrun/aggrun/internal/files/zones"
)

// This file has the rules for line protocol and OTLP. In these formats, each row belongs to a time series and has a
// timestamp of its own.

// Measurement is the name under which a spec refers to the measurement of a line in InfluxDB's line protocol.
const Measurement = "$measurement"

// Series returns the default of group_by for a source in this format, which keeps unrelated time series apart. It
// returns nil for formats other than line protocol and OTLP.
func (f Format) Series() []string { return slices.Clone(formats[f].series) }

// HasOwn reports whether name is a built-in field that rows in this format have. Line protocol has [OwnTime] and
// [Measurement], and OTLP has OwnTime.
func (f Format) HasOwn(name string) bool {
	return name == OwnTime && formats[f].unit != "" || name == Measurement && slices.Contains(formats[f].series, name)
}

// These fields of an OTLP row describe the data point, and are not measured values.
const (
	// StartTimeField holds the time from which a sum counts, in nanoseconds since the epoch.
	StartTimeField = "start_time"
	// MonotonicField says whether a sum can only grow.
	MonotonicField = "monotonic"
)

// HasExtra reports whether f is OTLP and name is [StartTimeField] or [MonotonicField]. Operations are computed for such
// a field only if source.fields lists it.
func (f Format) HasExtra(name string) bool {
	return f == FormatOTLP && (name == StartTimeField || name == MonotonicField)
}

// sourceTime returns the event time field of a source in format f, or nil if the record's Kafka timestamp is used.
func (d decoder) sourceTime(f Format) *TimeField {
	t := &TimeField{Field: OwnTime, Unit: defaultUnit}
	d.into(&t.Field, "time", "field")
	if f.HasOwn(t.Field) {
		t.Unit = formats[f].unit
	} else if given := lookup(d.v, "time"); !given.Exists() {
		return nil
	} else if at := d.path + ".time"; !d.r.seen[at] && !lookup(d.v, "time", "field").Exists() {
		d.r.add(d.at.at[at], at+".field", "is missing; expected the name of a field")
	}
	d.into(&t.Unit, "time", "unit")
	parsed(d, &t.Timezone, zones.Parse, "time", "timezone")
	return t
}

// groups returns group_by. If the spec has none and a source's format has time series, it returns the format's default,
// so that unrelated series are not aggregated together.
func (d decoder) groups(sources []Source) (names []string) {
	withSeries := slices.IndexFunc(sources, func(s Source) bool { return s.Format.Series() != nil })
	if d.into(&names, "group_by"); withSeries < 0 {
		return names
	}
	if lookup(d.v, "group_by").Exists() {
		for i, name := range names {
			names[i] = quotedEntry.ReplaceAllString(name, "$1.$2")
		}
		return names
	}
	f := sources[withSeries].Format
	if slices.ContainsFunc(sources, func(s Source) bool { return s.Format != f }) {
		d.r.add(d.at.at[d.path], d.path+".group_by", "is required here, because the %s format is grouped by series by "+
			"default and the other sources do not have its series fields. List fields that all sources have, or write "+
			"`group_by: []` for a single group", f)
	}
	return f.Series()
}

// series decodes the names in the field series, spelled as in group_by.
func (d decoder) series() []string { return d.groupNames("series") }

// groupNames decodes the list of names at steps, and spells them as group_by does. For example, attributes["a.b"]
// becomes attributes.a.b.
func (d decoder) groupNames(steps ...string) (names []string) {
	d.into(&names, steps...)
	for i, name := range names {
		names[i] = quotedEntry.ReplaceAllString(name, "$1.$2")
	}
	return names
}

// quotedEntry matches attributes["a.b"], as expressions write the path attributes.a.b.
var quotedEntry = regexp.MustCompile(`^(\w+)\[["']([^"'\[\]]+)["']\]$`)
