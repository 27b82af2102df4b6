// Package shape describes which accumulators a snapshot contains, so that a changed spec can continue the open windows
// of the previous version.
//
// The engine stores a Description with each snapshot (Description.AppendTo). It holds the Shape of the plan that wrote
// the snapshot, and what each pane has inherited from earlier versions. A worker that restores the snapshot reads the
// description with Split, and calls Translate to learn where each stored accumulator belongs in its own plan, and which
// accumulators are missing.
//
// An accumulator is identified by its kind and by the Meaning of its argument, neither of which depends on names, order
// or spelling in the spec. A restored pane therefore keeps every accumulator that both versions compute, and drops the
// others. If the new version needs an accumulator that the pane lacks, the pane remembers that until its windows are
// written. Aggregates that read this accumulator have no value in those windows, because it would cover only a part of
// their records.
package shape

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/state"
)

// Meaning is the digest of an argument in one source, with its derived fields written out.
type Meaning uint64

// Fields is in place of a Meaning for all fields that have operations and no input of the plan.
const Fields Meaning = 0

// Shape is what the group states of one source hold.
type Shape struct {
	Inputs    []Input          // of the plan. Those of the fields in the layout follow them
	Kinds     []functions.Kind // the accumulators of each of these fields
	Rests     bool             // each of these fields is followed by an input with its rests
	Derived   int              // how many of the layout's first fields are derived
	Selection uint32           // identifies which fields are taken
	MinSample int              // with fewer values than this, the first one is kept
	MaxGap    int64            // with which counters and gauges drop samples, ns
	// Wide says that numeric strings or a field called count may be selected without being listed, which releases up
	// to 0.9.0 did not do.
	Wide bool
	// WithoutCount says that a Wide shape does not select count in that way, for example because a name would clash.
	WithoutCount bool

	HasArrays bool // each group state is followed by its arrays, whose elements have Kinds too
}

// Input is an argument with its accumulators.
type Input struct {
	Meaning Meaning
	Kinds   []functions.Kind
	Rests   int // the input that has its rests; 0: none
}

// Accumulator identifies an accumulator in all versions of a spec.
type Accumulator struct {
	Of   Meaning
	Kind functions.Kind
}

// Inherited is what a pane has from the earlier versions of the spec that have fed it.
type Inherited struct {
	Lacks  []Accumulator // that have not seen all of its records
	MaxGap int64         // the largest with which it has dropped samples, if that is more than the plan's; else 0
	Narrow bool          // the plan is Wide, but a version that selected less has fed the pane
}

// With returns what a window of two panes has inherited.
func (a Inherited) With(b Inherited) Inherited {
	for _, lacking := range b.Lacks {
		if !slices.Contains(a.Lacks, lacking) {
			a.Lacks = append(slices.Clip(a.Lacks), lacking)
		}
	}
	a.MaxGap = max(a.MaxGap, b.MaxGap)
	a.Narrow = a.Narrow || b.Narrow
	return a
}

// IsZero reports whether the pane is as if this version alone had fed it.
func (a Inherited) IsZero() bool { return len(a.Lacks) == 0 && a.MaxGap == 0 && !a.Narrow }

// Description is stored with a snapshot.
type Description struct {
	Shape
	Panes map[int64]Inherited // by start; only those that are not zero
	// Marks says in which inputs each group state has only numeric strings. Package windows encodes it. It is stored only
	// if the shape is Wide.
	Marks []byte
}

// A description follows the layout in the first link of a snapshot, where releases that know none do not look:
//
//	layout, description, its length in 4 bytes, tag + version
//
// A layout alone never ends with a byte that has the tag. The two versions differ only in Shape.arrays, so that releases
// which know no arrays refuse just the snapshots that have them.
//
// A Wide shape has a supplement between the layout and the description, which earlier releases take for the end of the
// layout and ignore. It has the starts of the Narrow panes, the Marks, its length in 4 bytes, and the tag
// or tagWithoutCount.
const (
	tag               = 0x80
	tagWithoutCount   = tag | 1
	version           = 1
	versionWithArrays = 2
	trailer           = 5
)

// ErrLater is the error for a description that this release cannot read.
var ErrLater = errors.New("the snapshot was written by a later release")

// AppendTo appends the description to a layout.
func (d Description) AppendTo(layout []byte) []byte {
	if d.Wide {
		layout = d.appendSupplement(layout)
	}
	w := state.Writer{Bytes: slices.Clip(layout)}
	w.Count(len(d.Inputs))
	for _, in := range d.Inputs {
		w.Uint(uint64(in.Meaning))
		writeKinds(&w, in.Kinds)
		w.Uint(uint64(in.Rests))
	}
	writeKinds(&w, d.Kinds)
	w.Bool(d.Rests)
	for _, v := range []int64{int64(d.Derived), int64(d.Selection), int64(d.MinSample), d.MaxGap} {
		w.Int(v)
	}
	w.Count(len(d.Panes))
	for _, start := range slices.Sorted(maps.Keys(d.Panes)) {
		pane := d.Panes[start]
		w.Int(start)
		w.Int(pane.MaxGap)
		w.Count(len(pane.Lacks))
		for _, a := range pane.Lacks {
			w.Uint(uint64(a.Of))
			w.Uint(uint64(a.Kind))
		}
	}
	link := binary.BigEndian.AppendUint32(w.Bytes, uint32(len(w.Bytes)-len(layout)))
	if d.HasArrays {
		return append(link, tag|versionWithArrays)
	}
	return append(link, tag|version)
}

func (d Description) appendSupplement(layout []byte) []byte {
	narrow := slices.DeleteFunc(slices.Sorted(maps.Keys(d.Panes)), func(start int64) bool { return !d.Panes[start].Narrow })
	w := state.Writer{Bytes: slices.Clip(layout)}
	w.Count(len(narrow))
	for _, start := range narrow {
		w.Int(start)
	}
	b := append(w.Bytes, d.Marks...)
	b = binary.BigEndian.AppendUint32(b, uint32(len(b)-len(layout)))
	if d.WithoutCount {
		return append(b, tagWithoutCount)
	}
	return append(b, tag)
}

// cutSupplement reads the supplement at the end of a layout, if there is one, and returns the layout without it.
func (d *Description) cutSupplement(layout []byte) ([]byte, error) {
	end := len(layout) - trailer
	if end < 0 || layout[len(layout)-1]&tag == 0 {
		return layout, nil
	}
	size := int64(binary.BigEndian.Uint32(layout[end:]))
	if size > int64(end) {
		return nil, ErrLater
	}
	from := end - int(size)
	r := state.NewReader(layout[from:end])
	for range r.Count() {
		start := r.Int()
		d.Panes[start] = d.Panes[start].With(Inherited{Narrow: true})
	}
	d.Wide = true
	d.WithoutCount = layout[len(layout)-1] == tagWithoutCount
	d.Marks = r.Bytes(r.Left())
	return layout[:from], r.Err()
}

func writeKinds(w *state.Writer, kinds []functions.Kind) {
	w.Count(len(kinds))
	for _, k := range kinds {
		w.Uint(uint64(k))
	}
}

// Split returns the two parts of a snapshot's first link. The description is nil if it has none.
func Split(link []byte) (layout []byte, d *Description, err error) {
	n := len(link)
	if n == 0 || link[n-1]&tag == 0 {
		return link, nil, nil
	}
	hasArrays := link[n-1] == tag|versionWithArrays
	if n < trailer || link[n-1] != tag|version && !hasArrays {
		return nil, nil, ErrLater
	}
	size := int64(binary.BigEndian.Uint32(link[n-trailer:]))
	if size > int64(n-trailer) {
		return nil, nil, ErrLater
	}
	from := n - trailer - int(size)
	r := state.NewReader(link[from : n-trailer])
	if d = readDescription(r); r.Err() != nil || r.Left() > 0 {
		return nil, nil, ErrLater
	}
	d.HasArrays = hasArrays
	layout, err = d.cutSupplement(link[:from])
	return layout, d, err
}

func readDescription(r *state.Reader) *Description {
	d := &Description{Panes: map[int64]Inherited{}}
	for range r.Count() {
		d.Inputs = append(d.Inputs, Input{Meaning(r.Uint()), readKinds(r), int(r.Uint())})
	}
	if slices.ContainsFunc(d.Inputs, func(in Input) bool { return in.Rests < 0 || in.Rests >= len(d.Inputs) }) {
		r.Fail()
	}
	d.Kinds, d.Rests = readKinds(r), r.Bool()
	d.Derived, d.Selection, d.MinSample, d.MaxGap = int(r.Int()), uint32(r.Int()), int(r.Int()), r.Int()
	for range r.Count() {
		start, pane := r.Int(), Inherited{MaxGap: r.Int()}
		for range r.Count() {
			pane.Lacks = append(pane.Lacks, Accumulator{Meaning(r.Uint()), readKind(r)})
		}
		d.Panes[start] = pane
	}
	return d
}

func readKinds(r *state.Reader) (kinds []functions.Kind) {
	for range r.Count() {
		kinds = append(kinds, readKind(r))
	}
	return kinds
}

// lastKind is the last kind of accumulator that this release has.
const lastKind = functions.Smallest

func readKind(r *state.Reader) functions.Kind {
	k := r.Uint()
	if k > uint64(lastKind) {
		r.Fail()
		return 0
	}
	return functions.Kind(k)
}
