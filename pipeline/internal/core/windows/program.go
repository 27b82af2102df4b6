package windows

import (
	"encoding/binary"
	"slices"

	"github.com/aggrun/aggrun/pipeline/expression"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// program evaluates the expressions of one source over batches. It has one owner, and its values
// are valid until it runs again.
type program struct {
	*planner.Deriver
	plan        planner.Opened
	source      *planner.Source
	sourceIndex int // of the source
	evaluators  []*expression.Evaluator
	spreaders   []*spreader // by input; nil if it has one value for each record

	passes     []float64   // 1 where a row passes where, and is no duplicate; nil: every record passes
	passesBuf  []float64   // memory for pass
	passingBuf []int32     // memory for the rows that pass
	numbers    [][]float64 // by input; nil for texts, and for what the source does not have
	texts      [][][]byte
	strings    [][][]byte // by input: the strings among mixed values; nil if the batch has none
	anyString  bool
	starts     []float64 // of counters; nil if the source has none
	mixed      []mixedColumns
	columns    [][]float64 // by input: numbers, then the fields that joined
	groups     []groupColumn
	width      int // inputs that a group state needs room for: the batch has values of no others
	widest     int // the largest width so far
}

// groupColumn are the values of one part of group_by.
type groupColumn struct {
	kind     planner.GroupKind
	keys     [][]byte  // of GroupKey, as they are, and of GroupText
	numbers  []float64 // of GroupNumber and GroupBoolean
	rests    []float64 // of numbers; nil: all are 0
	without  []string  // the entries to leave out of keys
	constant []byte    // of GroupTopic and GroupPartition
}

func newProgram(s *planner.Source) *program {
	r := &program{Deriver: s.NewDeriver(), source: s, groups: make([]groupColumn, len(s.Groups))}
	for _, a := range s.Inputs {
		var e *expression.Evaluator
		if a.Expr != nil {
			e = a.Expr.NewEvaluator()
		}
		r.evaluators, r.spreaders = append(r.evaluators, e), append(r.spreaders, r.spreaderOf(a.Spread))
	}
	r.numbers, r.texts = make([][]float64, len(s.Inputs)), make([][][]byte, len(s.Inputs))
	r.strings, r.mixed = make([][][]byte, len(s.Inputs)), make([]mixedColumns, len(s.Inputs))
	return r
}

// evaluate evaluates everything for the rows of b.
func (r *program) evaluate(b *stream.Batch) {
	r.Derive(b)
	r.width = len(r.source.Inputs)
	for i := range b.Fields {
		r.width = max(r.width, b.Fields[i].Input+1)
		if b.Fields[i].Rests > 0 {
			r.width = max(r.width, b.Fields[i].Input+2)
		}
	}
	r.passes = r.withoutDuplicates(r.Pass(), b)
	for i, a := range r.source.Inputs {
		r.evaluateInput(i, a)
	}
	r.findStarts()
	r.anyString = false
	for i := range r.source.Inputs {
		if r.plan.Inputs[i].Mixed {
			r.splitMixed(i, r.source.Inputs[i].Tagged)
		}
	}
	r.columns = append(resize(r.columns, 0), r.numbers...)
	r.columns = append(r.columns, make([][]float64, r.width-len(r.columns))...)
	for i := range b.Fields {
		if f := &b.Fields[i]; f.Input >= len(r.numbers) {
			r.columns[f.Input] = b.Numbers[f.Slot]
			if f.Rests > 0 {
				r.columns[f.Input+1] = b.Numbers[f.Rests]
			}
		}
	}
	for i, g := range r.source.Groups {
		r.bindGroupColumn(i, g, b.Partition)
	}
}

// copyRow copies what each input has in row i. Inlined, its loop would be short of registers.
//
//go:noinline
func (r *program) copyRow(i int, to []float64) {
	known := to[:len(r.columns)]
	for input, column := range r.columns {
		if uint(i) < uint(len(column)) {
			known[input] = column[i]
		} else {
			known[input] = nan
		}
	}
	for input := len(r.columns); input < len(to); input++ {
		to[input] = nan
	}
}

// Evaluate evaluates everything for the rows of a source's batch.
func (cs *Store) Evaluate(source int, b *stream.Batch) {
	cs.programs[source].evaluate(b)
	cs.updateWeight(cs.programs[source])
}

func (r *program) evaluateInput(i int, a planner.Argument) {
	in := &r.In
	if s := r.spreaders[i]; s != nil {
		if slices.Index(r.spreaders, s) == i { // a y has the rows of its x
			s.spread(in, r.passes)
		}
		in = &s.in
	}
	switch {
	case a.Expr != nil && a.Text:
		r.texts[i] = r.evaluators[i].Texts(in)
	case a.Expr != nil:
		r.numbers[i] = r.evaluators[i].Numbers(in)
	case a.Slot == planner.Absent:
	case a.Text:
		r.texts[i] = r.In.Texts[a.Slot]
	default:
		r.numbers[i] = r.In.Numbers[a.Slot]
	}
}

func (r *program) bindGroupColumn(i int, g planner.GroupColumn, id stream.Partition) {
	to := &r.groups[i]
	to.kind, to.without = g.Kind, g.Without
	switch g.Kind {
	case planner.GroupKey, planner.GroupText:
		to.keys = r.In.Texts[g.Slot]
	case planner.GroupNumber, planner.GroupBoolean:
		to.numbers = r.In.Numbers[g.Slot]
		if g.Rest != planner.Absent {
			to.rests = r.In.Numbers[g.Rest]
		}
	case planner.GroupTopic:
		to.constant = stream.AppendKeyText(to.constant[:0], id.Topic)
	case planner.GroupPartition:
		to.constant = stream.AppendKeyInteger(to.constant[:0], int64(id.ID))
	}
}

// appendValue appends the group value of row i, or nothing for null.
func (g *groupColumn) appendValue(dst []byte, i int) []byte {
	switch g.kind {
	case planner.GroupKey:
		if g.without != nil {
			return stream.GroupValue(g.keys[i]).AppendWithout(dst, g.without)
		}
		return append(dst, g.keys[i]...)
	case planner.GroupTopic, planner.GroupPartition:
		return append(dst, g.constant...)
	case planner.GroupText:
		if g.keys[i] == nil {
			return dst
		}
		return stream.AppendKeyText(dst, g.keys[i])
	}
	switch v := g.numbers[i]; {
	case v != v:
		return dst
	case g.kind == planner.GroupBoolean:
		return stream.AppendKeyBoolean(dst, v == 1)
	case g.rests != nil && g.rests[i] != 0:
		return stream.AppendKeySum(dst, v, g.rests[i])
	default:
		return stream.AppendKeyNumber(dst, v)
	}
}

// groupKey identifies the group of row i. It is the value itself if group_by has one part, else the
// values as in a groupID. Its memory is the batch's or that of *room.
func (r *program) groupKey(room *[]byte, i int) []byte {
	if v := &r.groups[0]; len(r.groups) == 1 {
		if v.kind == planner.GroupKey && v.without == nil {
			return v.keys[i] // as it is
		}
		*room = v.appendValue((*room)[:0], i)
		return *room
	}
	key := (*room)[:0]
	for g := range r.groups {
		key = r.groups[g].appendPart(key, i)
	}
	*room = key
	return key
}

// appendPart appends the group value of row i as a groupID has it.
func (g *groupColumn) appendPart(key []byte, i int) []byte {
	at := len(key) + lengthBytes
	key = g.appendValue(append(key, 0, 0, 0, 0), i)
	binary.BigEndian.PutUint32(key[at-lengthBytes:], uint32(len(key)-at))
	return key
}

// groupID identifies a group: its values, each after its length. It is "" if there is no
// group_by, for all records.
type groupID string

// lengthBytes is the size of the length of a group value.
const lengthBytes = 4

// values gives the group values that k holds.
func (k groupID) values() []stream.GroupValue { return appendValues(nil, []byte(k)) }

// appendValues appends the group values in b, the bytes of a groupID. They share its memory.
func appendValues(vs []stream.GroupValue, b []byte) []stream.GroupValue {
	for len(b) > 0 {
		end := lengthBytes + int(binary.BigEndian.Uint32(b))
		var v stream.GroupValue
		if end > lengthBytes {
			v = stream.GroupValue(b[lengthBytes:end])
		}
		vs, b = append(vs, v), b[end:]
	}
	return vs
}
