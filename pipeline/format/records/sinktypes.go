package records

import (
	"encoding/binary"
	"hash/maphash"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file reports what sink.types costs while results are encoded: values that are written as null because they do
// not fit, and groups that can no longer be told apart by their fields, such as 1 and "1".

// typeWatch looks at the results of one commit, which may come in pages.
type typeWatch struct {
	// sink is the topic for which out and typing were made, or "" at the beginning of a commit.
	sink   string
	out    stream.Output
	typing stream.Typing

	// misfitNames are the fields of the sink that this commit has reported, and hasMerged says that it has reported groups.
	misfitNames []string
	hasMerged   bool

	// written has a hash of the start and the converted group of each result so far whose window ends at end, in ns.
	written map[uint64]struct{}
	end     int64

	misfits []stream.Misfit // scratch memory
	bytes   []byte          // scratch memory
}

var groupSeed = maphash.MakeSeed()

// watchTypes is called for each result of a plan with sink.types, in the order in which the results are written.
func (s *Serde) watchTypes(w *typeWatch, r *stream.Result) {
	if r.Sink != w.sink {
		s.beginTypeWatch(w, r.Sink)
	}
	if r.Warnings.Has(stream.ValuesUnfit) {
		s.reportMisfits(w, r)
	}
	if w.typing.Group != nil && !w.hasMerged && w.repeatsGroup(r) {
		w.hasMerged = true
		s.reportMerged(w, r)
	}
}

func (s *Serde) beginTypeWatch(w *typeWatch, sink string) {
	sh := s.sinkShard(sink)
	s.mu.Lock()
	defer s.mu.Unlock()
	if sh.typing.Fields == nil {
		sh.typedOutput, _ = s.outputOf(sh) // Prepare has reported any error.
		sh.typing = sh.typedOutput.Typing()
	}
	w.sink = sink
	w.out = sh.typedOutput
	w.typing = sh.typing
	w.misfitNames = w.misfitNames[:0]
	w.hasMerged = false
	w.end = stream.None
}

func (s *Serde) reportMisfits(w *typeWatch, r *stream.Result) {
	w.misfits = w.typing.AppendMisfits(w.misfits[:0], &w.out, r)
	for _, m := range w.misfits {
		if slices.Contains(w.misfitNames, m.Name) {
			continue
		}
		w.misfitNames = append(w.misfitNames, m.Name)
		typ := s.plan.Spec.Sink.Types[m.Name]
		f := finding.Problem(finding.ValuesUnfit, "In topic %s, the value %.100s of %s does not fit the type %s, so it is "+
			"written as null, and its result carries the warning values-missing. The result has the key %.200s, and its "+
			"window starts at %s.", r.Sink, m.Value.AppendJSON(nil), m.Name, typ, r.Key, momentOf(r.Start)).
			Do("Choose a type that holds all values, or convert them in the spec, for example with round(). "+
				"Then use the backfill command with --overwrite to write the affected results again.").
			With("sink", r.Sink, "field", m.Name, "type", string(typ))
		s.Problems.Observe(f.At(s.plan.Spec, "sink.types."+m.Name).On(r.Sink).In("field " + m.Name))
	}
}

// repeatsGroup reports whether an earlier result of the same window is written with the same group values as r.
func (w *typeWatch) repeatsGroup(r *stream.Result) bool {
	if r.End != w.end {
		w.end = r.End
		const mostReused = 1024 // Clearing a map takes as long as it once was large.
		if w.written == nil || len(w.written) > mostReused {
			w.written = map[uint64]struct{}{}
		}
		clear(w.written)
	}
	w.bytes = binary.AppendVarint(w.bytes[:0], r.Start)
	w.bytes = append(w.bytes, r.Shard...)
	for i, v := range r.Group {
		var room [64]byte
		if typ := w.typing.Group[i]; typ != 0 {
			v = stream.Convert(room[:0], v, typ)
		}
		w.bytes = binary.AppendVarint(w.bytes, int64(len(v)))
		w.bytes = append(w.bytes, v...)
	}
	before := len(w.written)
	w.written[maphash.Bytes(groupSeed, w.bytes)] = struct{}{}
	return len(w.written) == before
}

func (s *Serde) reportMerged(w *typeWatch, r *stream.Result) {
	var values []string
	for i, v := range r.Group {
		if typ := w.typing.Group[i]; typ != 0 {
			v = stream.Convert(nil, v, typ)
		}
		values = append(values, w.out.Group[i].Name+" = "+string(v.AppendJSON(nil)))
	}
	f := finding.Problem(finding.GroupsIndistinct, "In topic %s, two groups of the window that starts at %s are both "+
		"written with %.200s. They remain separate results with different keys, one of which is %.200s, but a database "+
		"that upserts by these fields keeps only one of them.", r.Sink, momentOf(r.Start), strings.Join(values, ", "), r.Key).
		Do("Group by a derived field that has a single type, such as `number(x)`, or have the producers agree on one type.").
		With("sink", r.Sink)
	s.Problems.Observe(f.At(s.plan.Spec, "sink.types").On(r.Sink))
}

func momentOf(ns int64) string { return time.Unix(0, ns).UTC().Format(time.RFC3339Nano) }
