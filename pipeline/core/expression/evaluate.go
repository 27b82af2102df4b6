package expression

import "github.com/aggrun/aggrun/pipeline/core/textparts"

// Expression is an expression that is ready to be evaluated. It is immutable, and
// may be shared.
type Expression struct {
	typ     Type
	columns *columns
	machine *machine // if columns is nil
	*bound           // a pointer, so that an Expression can be compared
}

// bound is a checked expression with the columns of its reads. A Probe compiles further terms with it.
type bound struct {
	checked *Checked
	bind    func(*term) binding
}

// binding says where the values of a read are.
type binding struct {
	slot  int // negative: there is no column, so all values are missing
	bytes bool
}

// Compile prepares the expression for evaluation. slot returns the column of a
// read: an index in Input.Texts for a Text or a Value, else in Input.Numbers. A negative index
// means that there is no column, so the name is missing in every row.
func (c *Checked) Compile(slot func(Read) int, o Options) *Expression {
	slots := make([]int, len(c.Reads))
	for i, r := range c.Reads {
		slots[i] = slot(r)
	}
	bind := func(read *term) binding { return binding{slots[c.index[read.read]], read.bytes} }
	if o.VM {
		return &Expression{typ: c.Type, machine: newMachine(c.root, bind), bound: &bound{c, bind}}
	}
	return &Expression{typ: c.Type, columns: newColumns(c.root, bind), bound: &bound{c, bind}}
}

// Backend returns how the expression is evaluated: "columns" or "vm".
func (e *Expression) Backend() string {
	if e.columns != nil {
		return "columns"
	}
	return "vm"
}

// Type is the type of the expression's values.
func (e *Expression) Type() Type { return e.typ }

// Input is a run of rows, as columns.
type Input struct {
	Rows    int
	Numbers [][]float64 // [slot][row]; NaN is missing. Booleans are 1 and 0
	Texts   [][][]byte  // [slot][row]; nil is missing
	// Stamps has the Kafka timestamp of each row's record in seconds, or NaN. epoch takes the year of a time that has none
	// from it. It may be empty if no row has a timestamp.
	Stamps []float64
	// Marks lets several expressions share the work of taking Texts apart. It may be nil, and only aggrun itself sets it.
	Marks *textparts.MarkTable
}

// Evaluator evaluates an expression. It has memory of its own, so it must have one
// owner.
type Evaluator struct {
	frame   *frame
	runner  *runner
	numbers []float64
	texts   [][]byte
}

// NewEvaluator makes an evaluator. Its memory is allocated with the first rows.
func (e *Expression) NewEvaluator() *Evaluator {
	ev := &Evaluator{}
	if e.columns != nil {
		ev.frame = newFrame(e.columns)
	} else {
		ev.runner = &runner{machine: e.machine, env: map[string]any{}}
	}
	return ev
}

// Numbers evaluates an expression of type Number or Boolean. It returns a value for
// each row: NaN if it is missing, and 1 or 0 for a boolean. The values are valid
// until the next call.
func (ev *Evaluator) Numbers(in *Input) []float64 {
	ev.numbers = sized(ev.numbers, in.Rows)
	if ev.runner != nil {
		run(ev.runner, in, ev.numbers)
	} else {
		evaluate(ev.frame, in, ev.numbers)
	}
	return ev.numbers
}

// Texts evaluates an expression of type Text or Value. It returns one for each row, nil
// if it is missing. The column is valid until the next call, and its strings for as long as
// those of the input.
func (ev *Evaluator) Texts(in *Input) [][]byte {
	ev.texts = sized(ev.texts, in.Rows)
	if ev.runner != nil {
		run(ev.runner, in, ev.texts)
	} else {
		evaluate(ev.frame, in, ev.texts)
	}
	return ev.texts
}

// sized returns a slice of length n. It uses the memory of s if that is large
// enough.
func sized[T any](s []T, n int) []T {
	if cap(s) < n {
		return make([]T, n)
	}
	return s[:n]
}
