package windows

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/shape"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file restores the open panes of a partition from a snapshot. stored.go writes it, and describes the format. A
// pane is a stretch of event time, and has a group state for each group. A group state either keeps its few records as
// they are, or has folded them into accumulators.
//
// Any version of the spec that aggregates the same rows may have written the snapshot. So its inputs, the columns of
// values that are aggregated, can have other numbers and other accumulators than those of the plan. A shape.Translation
// lists the targets of each stored input: the inputs of the plan that continue it. For example:
//
//	stored input   its accumulators   target
//	0: x           for sum, for max   input 1, which has only an accumulator for max. That for sum is read and dropped.
//	1: y           for sum            none, because the plan no longer computes anything of y
//
// A stored input can have several targets, and several stored inputs with the same values can have the same target. The
// first translation.Fixed stored inputs were the own inputs of the plan that wrote them, such as the arguments of its
// aggregates. The others are fields that had joined at run time.
//
// Once a state.Reader has failed, it has no bytes left, and Err reports that. A count that is larger than the bytes
// left makes it fail and reads as 0, so damaged data cannot cause a long loop.

// restorer reads the group states of one snapshot.
type restorer struct {
	store       *Store
	translation *shape.Translation
	reader      *state.Reader
	// marks has those of the states that are still to be read (see quoted.go).
	marks *state.Reader
	// panes is the partition that gets the states.
	panes *Panes
	// scratch has an accumulator of each kind that had to be skipped so far (see skipAccumulator).
	scratch map[functions.Kind]functions.Accumulator
}

// Decode reads what Encode wrote into a partition that has no panes. If the data is damaged, r.Err reports that
// afterwards, and the partition may have got some of the panes.
func (s *Store) Decode(r *state.Reader, p *Panes, translation *shape.Translation) {
	// The snapshot begins with the types of values that each input has had. The schema of the sink can depend on them.
	mixed := s.programs[p.Source].mixed
	for _, stored := range translation.Inputs[:translation.Fixed] {
		hadNumber := r.Bool()
		hadString := r.Bool()
		for _, target := range stored.To {
			if target.Input < len(mixed) { // only the plan's own inputs keep track of that
				m := &mixed[target.Input]
				m.hadNumber = m.hadNumber || hadNumber
				m.hadString = m.hadString || hadString
			}
		}
	}

	rs := restorer{
		store:       s,
		translation: translation,
		reader:      r,
		marks:       state.NewReader(translation.Marks()),
		panes:       p,
		scratch:     map[functions.Kind]functions.Accumulator{},
	}
	paneCount := r.Count()
	for range paneCount {
		storedStart := r.Int()  // an event time in ns
		neededOffset := r.Int() // where a replay has to begin to rebuild this pane and the later ones
		// The writer may have had other time zone data, by which the pane began at a slightly different time.
		pn := s.getPane(s.plan.Nearest(storedStart), neededOffset)
		// A pane that an earlier version of the spec has begun remembers which accumulators have missed some of its
		// records, and any larger max_gap under which it has dropped samples. The snapshot lists that by storedStart.
		if inherited := translation.Inherits(storedStart); !inherited.IsZero() {
			pn.inherited = &inherited
		}
		p.open = append(p.open, pn)

		statesLeft := r.Count()
		for ; statesLeft > 0 && r.Err() == nil; statesLeft-- {
			rs.readState(pn)
		}
	}
	rs.readInputs(translation.Inputs, func(input int) { p.hadStrings.put(input, true) })
}

// readState reads one group state, and adds it to a pane. It makes the reader fail if the state cannot be of this plan.
func (rs *restorer) readState(pn *pane) {
	s := rs.store
	r := rs.reader
	id := r.String() // "" if the spec has neither group_by nor series
	count := r.Int()
	storedWidth := r.Uint()
	isFolded := r.Bool()

	unknownInputs := storedWidth > uint64(len(rs.translation.Inputs))
	impossibleCount := !isFolded && (count < 0 || count > maxFewRecords)
	otherGrouping := (id == "") != (pn.groups == nil) // pn.groups is nil if this plan has no groups
	if unknownInputs || impossibleCount || otherGrouping {
		r.Fail()
		return
	}

	// The state needs a place for each target, and for the input with its rests: what a float64 loses of large
	// integers. plan.Rests is the number of that input, or 0 if there is none.
	storedInputs := rs.translation.Inputs[:storedWidth]
	width := len(s.plan.Inputs)
	for _, stored := range storedInputs {
		for _, target := range stored.To {
			width = max(width, target.Input+1, s.plan.Rests(target.Input)+1)
		}
	}
	g := s.grouper.index.withID(id)
	index := s.addState(rs.panes, pn, g)
	gs := &pn.states[index]

	if isFolded {
		set := s.getSet(rs.panes.Source, width)
		set.records = count
		s.useSet(gs, set)
		for i, stored := range storedInputs {
			isJoinedField := i >= rs.translation.Fixed
			rs.readInput(set.inputs, stored, isJoinedField)
		}
	} else {
		s.makeRoomForFew(gs, int(count), width)
		records := s.tables.few(gs)
		records.decode(r, int(count), storedInputs)
		gs.fewCount = int32(count)
		s.fewRecordCount += int(count)
		if s.fewLimit == 0 { // the plan that wrote the snapshot had other rules for keeping records
			s.foldFew(gs, s.programs[rs.panes.Source])
		}
	}
	if arrays := rs.translation.Arrays; arrays != nil {
		rs.readArrays(gs, arrays)
	}
	rs.readInputs(storedInputs, func(input int) { s.tables.marks.put(gs, input, true) })
	s.Samples += s.tables.samples(gs) // the values that count against max_samples
}

// withID returns the group that has an id, and adds it to the index if it is new. It returns wholePane for the id "".
func (ix *groupIndex) withID(id string) groupNumber {
	if id == "" {
		return wholePane
	}
	if ix.singleValue {
		// The index looks up a single value without the length that its id begins with. A damaged id may be too short
		// to have one.
		id = id[min(lengthBytes, len(id)):]
	}
	return ix.groupOf([]byte(id))
}

// decode reads count records into r, which must be empty and have room for them. Each stored record has a value
// for each of storedInputs, and then its event time. An input that is no target of these gets NaN, which is a missing
// value.
func (r *fewRecords) decode(reader *state.Reader, count int, storedInputs []shape.Stored) {
	r.extend(count)
	for record := range slices.Chunk(r.rows, r.stride) {
		for i := range record {
			record[i] = nan
		}
		for _, stored := range storedInputs {
			v := reader.Float()
			// Of two stored inputs with the same target, one may have been added to the spec after this record. Its
			// missing value must not replace that of the other.
			if missing(v) {
				continue
			}
			for _, target := range stored.To {
				record[target.Input] = v
			}
		}
		eventTime := reader.Int()
		if r.hasTimes() {
			record[r.width] = math.Float64frombits(uint64(eventTime))
		}
	}
}

// readInput reads the count and the accumulators of one stored input into its targets in inputs.
func (rs *restorer) readInput(inputs []inputState, stored shape.Stored, isJoinedField bool) {
	r := rs.reader
	count := r.Int()
	if isJoinedField && count == 0 { // a field without values is stored without accumulators
		return
	}

	// The first value has the earliest event time. Some operations give it for a window with too few values.
	// The first value is stored only if there were fewer values than the writer's StoredMinSample. A plan with a higher
	// one may need it all the same. It then finds a missing value, with a time so early that no later record takes its
	// place.
	firstTime := int64(stream.None)
	firstValue := nan
	if count > 0 && count < int64(rs.translation.MinSample) {
		firstTime = r.Int()
		firstValue = r.Float()
	}
	for _, target := range stored.To {
		// Of several stored inputs with the same target, the one that has seen the most values counts.
		in := &inputs[target.Input]
		if count > in.count {
			in.count = count
			in.firstTime = firstTime
			in.firstValue = firstValue
		}
	}

	for storedSlot, kind := range stored.Kinds {
		// Each target that continues this accumulator reads the same bytes, so the reader is set back for each.
		// Decode fills an empty accumulator, and does not merge.
		atAccumulator := *r
		wasRead := false
		for _, target := range stored.To {
			slot := target.Slots[storedSlot]
			if slot < 0 { // the target does not continue this accumulator
				continue
			}
			*r = atAccumulator
			functions.Decode(inputs[target.Input].accumulators[slot], r)
			wasRead = true
		}
		if !wasRead {
			rs.skipAccumulator(kind)
		}
	}
}

// skipAccumulator moves the reader past a stored accumulator that the plan does not continue. Its length is not stored,
// so it has to be decoded.
func (rs *restorer) skipAccumulator(kind functions.Kind) {
	if rs.scratch[kind] == nil {
		rs.scratch[kind] = functions.Make(kind, 1)[0]
	}
	functions.Decode(rs.scratch[kind], rs.reader)
	rs.scratch[kind].Reset()
}
