package plan

import (
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file reports fields of results whose types change because of sink.types or sink.timestamps.

// checkSinkTypes compares the types of the next version with those that an old sink gives to the same fields. existed
// reports whether the old results have a field, since a new field has no type that could change.
func (c *change) checkSinkTypes(sinks []string, old spec.Sink, existed func(name string) bool) {
	next := c.next.Spec.Sink
	lost := slices.Concat(slices.Collect(maps.Values(c.lost))...)
	var changes []string
	for _, name := range sorted(slices.Concat(sortedKeys(old.Types), sortedKeys(next.Types))) {
		was := old.Types[name]
		is := next.Types[name]
		switch {
		case was == is, was == "" && !existed(name), is == "" && covered(lost, name):
		case was == "":
			changes = append(changes, fmt.Sprintf("%s will always be a %s", name, is))
		case is == "":
			changes = append(changes, fmt.Sprintf("%s will no longer always be a %s", name, was))
		default:
			changes = append(changes, fmt.Sprintf("%s will be a %s instead of a %s", name, is, was))
		}
	}
	if len(changes) > 0 {
		c.report(finding.New(finding.SchemaChanged, "In %s, %s. Check that the consumers can handle that.",
			list(sinks), list(changes)).Keyed("types"), "sink.types")
	}
	if old.Timestamps != next.Timestamps {
		c.checkBounds(sinks)
	}
}

// checkBounds reports a change of sink.timestamps if the version without them has aggregates of the same names, as
// sessions always do.
func (c *change) checkBounds(sinks []string) {
	withNumbers := c.next
	change := "a timestamp instead of a number of seconds"
	if !c.next.Spec.Sink.Timestamps {
		change = "a number of seconds instead of a timestamp"
	} else if c.base != nil {
		withNumbers = c.base
	}
	var names []string
	for _, a := range withNumbers.Spec.Aggregates {
		if stream.IsBound(a.Name) {
			names = append(names, a.Name)
		}
	}
	if len(names) > 0 {
		c.report(finding.New(finding.SchemaChanged, "In %s, the value of %s will be %s. Check that the consumers can "+
			"handle that.", list(sinks), list(names), change).Keyed("timestamps"), "sink.timestamps")
	}
}

// writes reports whether the results of a version can have a field.
func (v *version) writes(name string) bool {
	return v.Plan.ResultFields("", func(int) []string { return nil }).MayHave(name)
}

// checkDeployedSinkTypes is checkSinkTypes for a deployed version, as far as its sink can be guessed.
func (c *change) checkDeployedSinkTypes(d *deployed, sinks []string) {
	guess, isKnown := d.guessSink(c.next)
	if !isKnown || c.base != nil {
		return
	}
	existed := func(name string) bool {
		return slices.ContainsFunc(sinks, func(sink string) bool {
			last := d.last[sink]
			isIncomplete := last.names == nil || last.format == spec.FormatInflux // A line leaves out missing values.
			return isIncomplete || slices.Contains(last.names, name)
		})
	}
	c.checkSinkTypes(sinks, guess, existed)
}

// guessSink looks for the sink of the deployed version, of which a commit has only a hash. It tries the sink of v with
// each sink.time and sink.timestamps, and with the likely earlier values of sink.types.
func (d *deployed) guessSink(v *version) (_ spec.Sink, isKnown bool) {
	guess := v.Spec
	for _, types := range likelyTypes(v.Spec.Sink.Types) {
		for _, sinkTime := range []spec.SinkTime{v.Spec.Sink.Time, "", spec.SinkTimeStart, spec.SinkTimeEnd} {
			for _, timestamps := range []bool{v.Spec.Sink.Timestamps, !v.Spec.Sink.Timestamps} {
				guess.Sink.Types = types
				guess.Sink.Time = sinkTime
				guess.Sink.Timestamps = timestamps
				if !slices.Contains(checkpoint.SettingsOf(guess).Changed(d.settings), specfields.HashSinkSchema) {
					return guess.Sink, true
				}
			}
		}
	}
	return spec.Sink{}, false
}

// likelyTypes returns the same types, no types, and those that lack one entry or have another type in it.
func likelyTypes(types map[string]spec.ValueType) []map[string]spec.ValueType {
	all := []map[string]spec.ValueType{types, nil}
	for _, name := range sortedKeys(types) {
		fewer := maps.Clone(types)
		delete(fewer, name)
		all = append(all, fewer)
		for _, typ := range []spec.ValueType{spec.TypeString, spec.TypeLong, spec.TypeDouble, spec.TypeBoolean} {
			other := maps.Clone(types)
			other[name] = typ
			all = append(all, other)
		}
	}
	return all
}
