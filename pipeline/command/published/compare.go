package published

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/arrayfield"
	"github.com/aggrun/aggrun/pipeline/broker/resultvalues"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/spec"
)

// This file compares the values of a computed result with those of a stored one.

// Difference has the names of the fields in which two results do not agree.
type Difference struct {
	Differing []string // Of an array that both have, it has the elements, such as mean_wave_each[3].
	// The spec has gained or dropped these since the stored result was written, so they say nothing against it.
	Gained, Dropped []string
	// MayBeRenamed says that the stored result has a dropped field, and lacks a named aggregate of the spec.
	MayBeRenamed bool
}

// Compare compares two results of a sink. Each comes with the decoder that knows its registry.
func Compare(
	ctx context.Context, target *table.Target,
	computed *kgo.Record, ofComputed *resultvalues.Decoder,
	stored *kgo.Record, ofStored *resultvalues.Decoder,
) (found Difference, err error) {
	if resultvalues.HaveSameBytes(ctx, computed, ofComputed, stored, ofStored) {
		return found, nil
	}
	computedFields, err := FieldsOf(ctx, ofComputed, target, computed, nil)
	if err != nil {
		return found, err
	}
	storedFields, err := FieldsOf(ctx, ofStored, target, stored, nil)
	if err != nil {
		return found, err
	}
	storedArrays := map[string]bool{} // including those that are null
	if HasLine(computed, stored) {
		for _, f := range storedFields {
			_, storedArrays[f.Name] = target.Plan.ResultOperation(f.Name)
		}
		computedFields = resultvalues.Flattened(target.Plan, computedFields)
		storedFields = resultvalues.Flattened(target.Plan, storedFields)
	}
	differing, onlyComputed, onlyStored := differences(target.Plan, computedFields, storedFields)
	found.Differing = differing
	// Line protocol leaves out nulls, so there a missing field may as well be one that had no value. Flattened does the
	// same to the elements of an array.
	isStoredLine := HasLine(stored)
	for _, name := range onlyComputed {
		array, _, isElement := arrayfield.CutPosition(name)
		if isStoredLine || isElement && storedArrays[array] {
			found.Differing = append(found.Differing, name)
		} else {
			found.Gained = append(found.Gained, name)
		}
	}
	for _, name := range onlyStored {
		if _, isOfSpec := target.Layout.ColumnOf(name); isOfSpec {
			found.Differing = append(found.Differing, name)
		} else {
			found.Dropped = append(found.Dropped, name)
		}
	}
	if len(found.Dropped) > 0 {
		found.MayBeRenamed = slices.ContainsFunc(target.Plan.Spec.Aggregates, func(a spec.Named) bool {
			return !slices.ContainsFunc(storedFields, func(f resultvalues.Field) bool { return f.Name == a.Name })
		})
	}
	return found, nil
}

// HasLine reports whether one of some results, which may be nil, is in line protocol. If a sink has changed to or from that
// format, the arrays of the other results can be compared with it only when they are flattened too.
func HasLine(results ...*kgo.Record) bool {
	return slices.ContainsFunc(results, func(r *kgo.Record) bool {
		if r == nil {
			return false
		}
		_, format := records.PlainResult(r)
		return format == spec.FormatInflux
	})
}

// differences returns the names of the fields that differ between two results of a plan, and of those that only one has.
func differences(plan *planner.Plan, a, b []resultvalues.Field) (differing, onlyInA, onlyInB []string) {
	// Most results have their fields in the same order, and need no map.
	for len(a) > 0 && len(b) > 0 && a[0].Name == b[0].Name && resultvalues.Equal(a[0].Value, b[0].Value) {
		a = a[1:]
		b = b[1:]
	}
	unmatched := make(map[string]resultvalues.Field, len(b))
	for _, f := range b {
		unmatched[f.Name] = f
	}
	for _, f := range a {
		other, isInB := unmatched[f.Name]
		delete(unmatched, f.Name)
		switch {
		case resultvalues.Equal(f.Value, other.Value), resultvalues.IsBlank(plan, f) && resultvalues.IsBlank(plan, other):
		case isInB:
			differing = append(differing, resultvalues.DifferingPaths(plan, f, other)...)
		default:
			onlyInA = append(onlyInA, f.Name)
		}
	}
	for _, f := range b {
		if _, isUnmatched := unmatched[f.Name]; isUnmatched && !resultvalues.IsBlank(plan, f) {
			onlyInB = append(onlyInB, f.Name)
		}
	}
	return differing, onlyInA, onlyInB
}

// FieldsOf returns the count, the groups and the values of a result, in that order. reuse is as in Decoder.Fields.
func FieldsOf(
	ctx context.Context, by *resultvalues.Decoder, target *table.Target, r *kgo.Record, reuse []resultvalues.Field,
) ([]resultvalues.Field, error) {
	fields, err := by.Fields(ctx, r, reuse)
	if err != nil {
		return nil, fmt.Errorf("the result at offset %d in partition %d of topic %s cannot be read: %w", r.Offset, r.Partition, r.Topic, err)
	}
	return slices.DeleteFunc(fields, func(f resultvalues.Field) bool {
		isStatus := r.Topic != target.Sink && f.Name == stream.StatusField
		return isStatus || target.Layout.DescribesWindow(f.Name, f.IsString)
	}), nil
}
