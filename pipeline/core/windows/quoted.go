package windows

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/shape"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file decides whether the numeric strings of a field count. They do in a result whose window and group also have a
// real number in that field. So the sum of "30", 10 and "5" is 45, while "030123" and "030456" have none.
//
// That is not known until the window closes. So the strings go into the field's input (its column of aggregated values)
// like numbers, in offset order. A group state, which holds the records of one group in one pane of one partition, has
// a mark for each input in which it has no real number yet:
//
//	record   "30"   10   "5"
//	sum      30     40   45
//	marked   yes    no   no
//
// A result leaves a field without a value if all its states that have values there are marked. Marked values do not
// count against max_samples, because an id in quotes must not stop a pipeline.

// inputSet is a set of inputs.
type inputSet []bool

func (set inputSet) has(input int) bool { return input < len(set) && set[input] }

func (set *inputSet) put(input int, isIn bool) {
	if input >= len(*set) {
		*set = append(*set, make([]bool, input+1-len(*set))...)
	}
	(*set)[input] = isIn
}

// markTable has the marks of the group states that have had any. groupState.marks is an index in sets plus 1.
type markTable struct {
	sets []inputSet
	free []int32
}

// has reports whether a state is marked in an input.
func (t *markTable) has(gs *groupState, input int) bool {
	return gs.marks != 0 && t.sets[gs.marks-1].has(input)
}

func (t *markTable) put(gs *groupState, input int, isMarked bool) {
	if gs.marks == 0 {
		gs.marks = takeSlot(&t.sets, &t.free) + 1
	}
	t.sets[gs.marks-1].put(input, isMarked)
}

func (t *markTable) release(gs *groupState) {
	if gs.marks > 0 {
		clear(t.sets[gs.marks-1])
		t.free = append(t.free, gs.marks-1)
	}
}

// quotedInput is an input in which some state of a source may be marked. Inputs are numbered by shard, and a batch may
// have been decoded before the first string, so the present batch need not have strings there.
type quotedInput struct {
	input   int
	numbers []float64 // the real numbers of the present batch; nil if it has no column for them
	// both and bothRests are the memory in which the strings and the numbers of the batch are combined.
	both, bothRests []float64
}

// quotedAt returns the entry of an input, which it adds the first time. The entry is valid until the next call.
func (prog *program) quotedAt(input int) *quotedInput {
	i, found := slices.BinarySearchFunc(prog.quoted, input, func(q quotedInput, input int) int { return q.input - input })
	if !found {
		prog.quoted = slices.Insert(prog.quoted, i, quotedInput{input: input})
	}
	return &prog.quoted[i]
}

// addQuoted adds the numeric strings of a batch to prog.columns, which has its real numbers.
func (prog *program) addQuoted(b *stream.Batch) {
	for i := range prog.quoted {
		q := &prog.quoted[i]
		q.numbers = nil
		if q.input < len(prog.columns) {
			q.numbers = prog.columns[q.input]
		}
	}
	for i := range b.Quoted {
		field := &b.Quoted[i]
		q := prog.quotedAt(field.Input)
		q.numbers = prog.columns[q.input]
		prog.columns[q.input] = q.combine(&q.both, q.numbers, b.Numbers[field.Slot])
		if field.Rests > 0 {
			prog.columns[q.input+1] = q.combine(&q.bothRests, prog.columns[q.input+1], b.Numbers[field.Rests])
		}
	}
}

// combine returns a column with ofNumbers in the rows that have a real number, and with ofStrings in the others.
func (q *quotedInput) combine(buffer *[]float64, ofNumbers, ofStrings []float64) []float64 {
	if q.numbers == nil {
		return ofStrings
	}
	*buffer = append((*buffer)[:0], ofStrings...)
	for row, number := range q.numbers {
		if !missing(number) {
			(*buffer)[row] = ofNumbers[row]
		}
	}
	return *buffer
}

// noteStrings is called with the rows that a partition's panes get. b.Quoted alone would also tell of rows that where drops.
func (p *Panes) noteStrings(b *stream.Batch, rows Selection) {
	for i := range b.Quoted {
		field := &b.Quoted[i]
		for k := 0; k < rows.Length() && !p.hadStrings.has(field.Input); k++ {
			p.hadStrings.put(field.Input, !missing(b.Numbers[field.Slot][rows.At(k)]))
		}
	}
}

// updateMarks has to be called before a state gets the rows at the positions [from, to) of a selection.
func (s *Store) updateMarks(gs *groupState, prog *program, rows Selection, from, to int) {
	t := s.tables
	for i := range prog.quoted {
		q := &prog.quoted[i]
		bringsNumber := false
		for k := from; k < to && q.numbers != nil && !bringsNumber; k++ {
			bringsNumber = !missing(q.numbers[rows.At(k)])
		}
		isMarked := t.marks.has(gs, q.input)
		if isMarked && bringsNumber {
			s.unmark(gs, q.input)
		} else if !isMarked && !bringsNumber && !t.hasValues(gs, q.input) {
			t.marks.put(gs, q.input, true)
		}
	}
}

// unmark removes a mark, so that the values of the input count against max_samples.
func (s *Store) unmark(gs *groupState, input int) {
	t := s.tables
	t.marks.put(gs, input, false)
	switch {
	case input >= t.width(gs):
	case gs.isFolded():
		s.Samples += t.folded(gs).inputs[input].samples()
	case s.hasQuantiles && gs.fewCount > 0:
		records := t.few(gs)
		samples := records.countPresent(input, input+1)
		t.blocks.addSamples(gs.contents, samples)
		s.Samples += int64(samples)
	}
}

// hasValues reports whether a state has any value in an input.
func (t *stateTables) hasValues(gs *groupState, input int) bool {
	if t.count(gs) == 0 || input >= t.width(gs) {
		return false
	}
	if gs.isFolded() {
		return t.folded(gs).inputs[input].count > 0
	}
	records := t.few(gs)
	for at := input; at < len(records.rows); at += records.stride {
		if !missing(records.rows[at]) {
			return true
		}
	}
	return false
}

// hasRealNumber reports whether any of a result's shares of a source has a real number in an input.
func (t *stateTables) hasRealNumber(shares []share, source, input int) bool {
	return slices.ContainsFunc(shares, func(sh share) bool {
		return int(sh.source) == source && !t.marks.has(sh.state, input) && t.hasValues(sh.state, input)
	})
}

// blankQuoted removes the operations of the fields in which a result has no real number. values has all operations of one
// field after the other.
func (em *emitter) blankQuoted(values []float64, shares []share, source int, fields []stream.Field) {
	if !slices.ContainsFunc(shares, func(sh share) bool { return sh.state.marks != 0 }) {
		return
	}
	for i := range fields {
		input := fields[i].Input
		isMarked := false
		for _, sh := range shares {
			isMarked = isMarked || int(sh.source) == source && em.tables.marks.has(sh.state, input)
		}
		if isMarked && fields[i].Elements == stream.NoElements && !em.tables.hasRealNumber(shares, source, input) {
			em.read(values[i*len(em.readers):], &em.emptyInput)
		}
	}
}

// encodeMarks returns the marks of a partition for the description of its snapshot. It has a list of inputs for each
// state, in the order of the snapshot, and then p.hadStrings. It is empty if the source has had no numeric strings.
func (s *Store) encodeMarks(p *Panes) []byte {
	quoted := s.programs[p.Source].quoted
	if len(quoted) == 0 {
		return nil
	}
	var w state.Writer
	for _, pn := range p.open {
		for i := range pn.states {
			gs := &pn.states[i]
			for _, q := range quoted {
				if s.tables.marks.has(gs, q.input) && s.tables.hasValues(gs, q.input) {
					w.Uint(uint64(q.input) + 1)
				}
			}
			w.Uint(0) // This ends the list.
		}
	}
	for _, q := range quoted {
		if p.hadStrings.has(q.input) {
			w.Uint(uint64(q.input) + 1)
		}
	}
	return w.Bytes
}

// readInputs calls use for each input in the next list that encodeMarks has written.
func (rs *restorer) readInputs(storedInputs []shape.Stored, use func(input int)) {
	for rs.marks.Left() > 0 {
		number := rs.marks.Uint()
		if number == 0 {
			return
		}
		if number > uint64(len(storedInputs)) {
			rs.reader.Fail()
			return
		}
		for _, target := range storedInputs[number-1].To {
			rs.store.programs[rs.panes.Source].quotedAt(target.Input)
			use(target.Input)
		}
	}
}
