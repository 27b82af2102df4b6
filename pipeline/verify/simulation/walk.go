package simulation

import (
	"math"
	"reflect"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file visits values for a fingerprint, to hash the state of a worker. It also reads
// the unexported fields of other packages.

// field is a field of a struct.
type field struct {
	index int
	time  bool
}

// times lists the fields that hold a time. Those of timesOfSilence matter only if the
// spec has idle.
var times = map[string][]string{
	"Worker":      {"endsAskedAt"},
	"lastPoll":    {"now"},
	"cadence":     {"commitBeganAt", "pendingSince"},
	"shard":       {"splitSince"},
	"sinkBackoff": {"since", "retryAt"},
	"progress":    {"caughtUpAt"},
	"End":         {"Asked"},
}

var timesOfSilence = map[string][]string{
	"idleness": {"activeSince", "awaitedSince"},
}

// skippedFields lists the fields that decide nothing: shared values that never change,
// memory that is written before it is read, mere counters, and what only chooses advice.
// The tables of a store are read through its group states instead (groupstates.go).
var skippedFields = map[string][]string{
	"Worker":         {"dedup", "client"},
	"lastPoll":       {"generation"},
	"Size":           {"lastPoll", "totals", "snapshots", "partialsListedAt", "finalUpdates"},
	"common":         {"plan", "scratch", "observer"},
	"ownership":      {"byName", "shardNames"},
	"cadence":        {"lastCommitAt"},
	"commitBuilder":  {"lastPoll", "commit", "chosen", "metadata", "metadataLengths"},
	"commitPart":     {"shard"},
	"partition":      {"unrevised"},
	"progress":       {"raisedAt"},
	"idleness":       {"silence"},
	"shard":          {"otherSizes", "common", "fields", "panes", "windowing", "partials"},
	"Store":          {"plan", "tables", "freeSets", "lastSetSlab", "freePanes", "lastPaneSlab", "programs", "buffer", "gathered", "grouper", "emitter", "retainedRoom"},
	"sinkBackoff":    {"refusedShard"},
	"pane":           {"groups", "firstState"},
	"partitionModel": {"source"},
	"sample":         {"e"},
	"shardModel":     {"script", "tried", "sink", "only", "at", "left", "idled", "silent", "visible"},
}

func (f *fingerprint) value(v reflect.Value) {
	switch v.Kind() {
	case reflect.Invalid, reflect.Func, reflect.Chan:
	case reflect.Bool:
		if v.Bool() {
			f.add(1)
		} else {
			f.add(2)
		}
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		f.add(uint64(v.Int()))
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		f.add(v.Uint())
	case reflect.Float32, reflect.Float64:
		f.add(math.Float64bits(v.Float()))
	case reflect.String:
		f.text(v.String())
	case reflect.Pointer, reflect.Interface:
		f.add(3)
		if !v.IsNil() {
			f.value(v.Elem())
		}
	case reflect.Struct:
		f.structure(v)
	case reflect.Slice, reflect.Array:
		f.add(uint64(v.Len()))
		for i := range v.Len() {
			f.value(v.Index(i))
		}
	case reflect.Map:
		f.entries(v)
	}
}

func (f *fingerprint) structure(v reflect.Value) {
	switch v.Type().String() {
	case "engine.Size":
		f.size(v)
	case "windows.groupState":
		f.groupState(v)
	default:
		f.keptFields(v)
	}
}

// keptFields hashes the fields of a struct that matter.
func (f *fingerprint) keptFields(v reflect.Value) {
	for _, i := range f.fields(v.Type()) {
		if i.time {
			f.time(v.Field(i.index).Int())
		} else {
			f.value(v.Field(i.index))
		}
	}
}

// time hashes how long ago a time was, up to 20 s. Nothing looks back further.
func (f *fingerprint) time(t int64) {
	if t == stream.None {
		f.add(4)
		return
	}
	f.add(uint64(min(f.now-t, 20*sec)))
}

func (f *fingerprint) text(s string) {
	f.add(uint64(len(s)))
	for i := range len(s) {
		f.add(uint64(s[i]))
	}
}

// entries hashes a map independently of its order.
func (f *fingerprint) entries(m reflect.Value) {
	before, sum := f.h, uint64(0)
	for it := m.MapRange(); it.Next(); {
		f.h = 0
		f.value(it.Key())
		f.value(it.Value())
		sum += f.h
	}
	f.h = before
	f.add(sum)
	f.add(uint64(m.Len()))
}

// fields returns the fields of a struct that matter.
func (f *fingerprint) fields(t reflect.Type) []field {
	kept, ok := f.kept[t]
	if ok {
		return kept
	}
	for i := range t.NumField() {
		name := t.Field(i).Name
		silent := slices.Contains(timesOfSilence[t.Name()], name)
		if !slices.Contains(skippedFields[t.Name()], name) && (!silent || f.idle) {
			kept = append(kept, field{i, silent || slices.Contains(times[t.Name()], name)})
		}
	}
	f.kept[t] = kept
	return kept
}
