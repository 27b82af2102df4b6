package windows

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file evaluates the expressions of a source for a batch of rows: the derived fields, the filter (where), the
// arguments of aggregates and the values of group_by. Each gives a column with one value for each row.
//
// An input is a column of values that are aggregated. The plan's own inputs, such as the arguments of aggregates, come
// first. They are followed by the fields that have joined at run time, when a schema or a record showed them. A rest is
// what a float64 loses of a large integer. Where rests matter, they are an input of their own.

// program evaluates the expressions of one source. Its columns are valid until it evaluates the next batch.
type program struct {
	// Deriver evaluates the derived fields and the filter. Its In has the columns that expressions read.
	*planner.Deriver
	plan   *planner.Plan
	source *planner.Source
	// sourceIndex is the position of the source in the spec.
	sourceIndex int
	// evaluators has an entry for each of the plan's own inputs. It is nil if the input is no expression.
	evaluators []*expression.Evaluator
	// spreaders has an entry for each of the plan's own inputs. It is nil unless the input has a value for each element
	// of an array, as in mean(wave[*]).
	spreaders []*spreader
	// checkers has an entry for each condition of source.expect.
	checkers []checker

	// passes has 1 for each row that passes the filter and is no duplicate. It is nil if all rows pass.
	passes     []float64
	passesBuf  []float64 // the memory of passes if the batch has duplicates
	passingBuf []int32   // the memory of the selection that passing returns

	// numbers, texts and strings have the columns of the plan's own inputs, and are indexed by input and then by row. An
	// input has either numbers or texts, and neither if this source does not have it. A mixed input, whose values can be
	// of both types, is read as texts and then split into numbers and strings. Its strings are nil if the batch has none.
	numbers [][]float64
	texts   [][][]byte
	strings [][][]byte
	// anyString is true if any input has a column in strings.
	anyString bool
	// mixed has the memory in which each mixed input is split.
	mixed []mixedColumns
	// starts has, for each row, the time at which its counter was 0. It is nil if the source has no such times.
	starts []float64
	// columns has the numbers of all inputs: those in numbers, followed by the fields that have joined. An entry is nil
	// if the batch has no numbers for that input.
	columns [][]float64
	// quoted lists the inputs that have had numeric strings in any batch or snapshot, in ascending order (see quoted.go).
	quoted []quotedInput
	// arrays lists the fields with [:] or [*], which are not among the inputs (see arrays.go).
	arrays []*stream.Field
	// groups has a column for each name in group_by, and then for each name in series.
	groups []groupColumn

	// width is the number of inputs that a group state needs for this batch, which has no values of later ones. widest is
	// the largest width of any batch so far.
	width  int
	widest int
}

// newProgram returns the program of a source. The caller has to set plan and sourceIndex.
func newProgram(source *planner.Source) *program {
	inputs := len(source.Inputs)
	prog := &program{
		Deriver: source.NewDeriver(),
		source:  source,
		numbers: make([][]float64, inputs),
		texts:   make([][][]byte, inputs),
		strings: make([][][]byte, inputs),
		mixed:   make([]mixedColumns, inputs),
		groups:  make([]groupColumn, len(source.Groups)),
	}
	for _, arg := range source.Inputs {
		var evaluator *expression.Evaluator
		if arg.Expr != nil {
			evaluator = arg.Expr.NewEvaluator()
		}
		prog.evaluators = append(prog.evaluators, evaluator)
		prog.spreaders = append(prog.spreaders, prog.spreaderOf(arg.Spread))
	}
	for i := range source.Expect {
		c := &source.Expect[i]
		prog.checkers = append(prog.checkers, checker{Condition: c, evaluator: c.NewEvaluator()})
	}
	return prog
}

// Evaluate evaluates all expressions of a source for the rows of a batch. The methods that take rows, such as Passing and
// Accumulate, then refer to this batch.
func (s *Store) Evaluate(source int, b *stream.Batch) {
	prog := s.programs[source]
	prog.evaluate(b)
	s.updateWeight(prog) // wider records make each group state count for more memory
}

// evaluate fills all columns of the program for the rows of b.
func (prog *program) evaluate(b *stream.Batch) {
	prog.Derive(b)
	prog.width = max(prog.widthOf(b.Fields), prog.widthOf(b.Quoted))
	filter := prog.Pass() // 1 for each row in which where is true, or nil if the source has no where
	prog.passes = prog.withoutDuplicates(filter, b)

	for input, arg := range prog.source.Inputs {
		prog.evaluateInput(input, arg)
	}
	for i := range prog.checkers {
		c := &prog.checkers[i]
		prog.numbers[c.Input] = c.failuresIn(&prog.In)
	}
	prog.findStarts()
	prog.anyString = false
	for input := range prog.source.Inputs {
		if prog.plan.Inputs[input].Mixed {
			prog.splitMixed(input)
		}
	}
	prog.listColumns(b)
	prog.addQuoted(b)

	for part, column := range prog.source.Groups {
		prog.bindGroupColumn(part, column, b.Partition)
	}
}

// widthOf returns the number of inputs that it takes to hold some fields. A field with rests takes two inputs: its own
// and the next. Field.Rests is the index of their column in the batch, or 0 if the field has none.
func (prog *program) widthOf(fields []stream.Field) int {
	width := len(prog.source.Inputs)
	for i := range fields {
		if fields[i].Elements != stream.NoElements {
			continue
		}
		width = max(width, fields[i].Input+1)
		if fields[i].Rests > 0 {
			width = max(width, fields[i].Input+2)
		}
	}
	return width
}

// listColumns fills prog.columns with the evaluated numbers, and with the batch's columns of the fields that have joined.
// It also fills prog.arrays.
func (prog *program) listColumns(b *stream.Batch) {
	prog.columns = append(prog.columns[:0], prog.numbers...)
	prog.columns = append(prog.columns, make([][]float64, prog.width-len(prog.columns))...)
	prog.arrays = prog.arrays[:0]
	for i := range b.Fields {
		field := &b.Fields[i]
		if field.Elements != stream.NoElements {
			prog.arrays = append(prog.arrays, field)
			continue
		}
		// A field that is also the argument of an aggregate is one of the plan's own inputs, and is listed already.
		if field.Input < len(prog.numbers) {
			continue
		}
		prog.columns[field.Input] = b.Numbers[field.Slot]
		if field.Rests > 0 {
			prog.columns[field.Input+1] = b.Numbers[field.Rests]
		}
	}
}

// evaluateInput fills the column of one of the plan's own inputs. arg says where this source gets its values from. That
// is an expression, or else the column with the index arg.Slot. arg.Text says that they are texts, not numbers.
func (prog *program) evaluateInput(input int, arg planner.Argument) {
	in := &prog.In
	if sp := prog.spreaders[input]; sp != nil {
		// Inputs can share a spreader, as x and y of a function of two arguments do. The first of them makes its rows.
		isFirstUser := slices.Index(prog.spreaders, sp) == input
		if isFirstUser {
			sp.spread(in, prog.passes) // one row for each element, in place of one for each record
		}
		in = &sp.in
	}
	switch {
	case arg.Expr != nil && arg.Text:
		prog.texts[input] = prog.evaluators[input].Texts(in)
	case arg.Expr != nil:
		prog.numbers[input] = prog.evaluators[input].Numbers(in)
	case arg.Slot == planner.Absent:
		// This source has no values for the input.
	case arg.Text:
		prog.texts[input] = prog.In.Texts[arg.Slot]
	default:
		prog.numbers[input] = prog.In.Numbers[arg.Slot]
	}
}

// copyRow copies the value that each input has in one row of the batch to dst, which has a place for at least all
// columns. An input without a column gets NaN.
//
// The function must not be inlined, because its loop would then be short of registers.
//
//go:noinline
func (prog *program) copyRow(row int, dst []float64) {
	known := dst[:len(prog.columns)]
	for input, column := range prog.columns {
		// One unsigned comparison both finds a nil column and saves the bounds check.
		if uint(row) < uint(len(column)) {
			known[input] = column[row]
		} else {
			known[input] = nan
		}
	}
	for input := len(prog.columns); input < len(dst); input++ {
		dst[input] = nan
	}
}

// Deriver returns what has evaluated the derived fields and lookups of a source for its last batch.
func (s *Store) Deriver(source int) *planner.Deriver { return s.programs[source].Deriver }

// Inputs returns the numbers of all inputs in the last batch of a source. An entry is nil if the batch has none.
func (s *Store) Inputs(source int) [][]float64 { return s.programs[source].columns }
