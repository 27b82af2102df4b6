package expression

// chunk is the number of rows that a step works on at once. It is small enough that
// the columns of a step stay in the processor's nearest cache.
const chunk = 1024

// columns is an expression as a list of steps that work on runs of rows. Each step
// fills one register from others. A register is a column of numbers or of bytes.
type columns struct {
	steps   []func(*frame)
	numbers bank[float64]
	texts   bank[[]byte]
	result  int // register
}

// bank says what the registers of one type hold.
type bank[T cell] struct {
	registers []register[T]
	free      []int // temporary ones that no later step reads
}

type register[T cell] struct {
	slot    int // of the input's column that it points to; -1: it has memory of its own
	initial T   // of a constant
}

// newColumns makes a step of each primitive. A temporary register is used again after its last
// read, also by the step that reads it, because every step works row by row.
func newColumns(root *term, bind func(*term) binding) *columns {
	c := &columns{}
	terms, uses := root.sequence()
	at := map[*term]int{}
	for _, t := range terms {
		in := make([]int, len(t.args))
		for i, a := range t.args {
			in[i] = at[a]
			if uses[a]--; uses[a] == 0 && a.fn != nil {
				c.release(a, at[a])
			}
		}
		if t.bytes {
			at[t] = c.texts.place(t, bind, nil)
		} else {
			at[t] = c.numbers.place(t, bind, nan)
		}
		if t.fn != nil {
			c.steps = append(c.steps, t.fn.step(at[t], in))
		}
	}
	c.result = at[root]
	return c
}

func (c *columns) release(t *term, register int) {
	if t.bytes {
		c.texts.free = append(c.texts.free, register)
	} else {
		c.numbers.free = append(c.numbers.free, register)
	}
}

// place returns the register for a term.
func (b *bank[T]) place(t *term, bind func(*term) binding, missing T) int {
	r := register[T]{slot: -1, initial: missing}
	switch n := len(b.free); {
	case t.constant != nil:
		r.initial = t.constant.(T)
	case t.fn == nil:
		r.slot = bind(t).slot
	case n > 0:
		at := b.free[n-1]
		b.free = b.free[:n-1]
		return at
	}
	b.registers = append(b.registers, r)
	return len(b.registers) - 1
}

// allot gives memory for n rows to the registers that do not point into the input.
func (b *bank[T]) allot(columns [][]T, n int) {
	for i, r := range b.registers {
		if r.slot < 0 {
			columns[i] = make([]T, n)
			for row := range n {
				columns[i][row] = r.initial
			}
		}
	}
}

// load points the other registers to rows of the input.
func (b *bank[T]) load(columns, input [][]T, from, to int) {
	for i := range b.registers {
		if slot := b.registers[i].slot; slot >= 0 {
			columns[i] = input[slot][from:to]
		}
	}
}

// frame holds the registers of one chunk for one evaluator.
type frame struct {
	of       *columns
	in       *Input
	from     int // the row of in at which this chunk begins
	n        int // rows in this chunk
	capacity int // rows for which registers have memory
	numbers  [][]float64
	texts    [][][]byte
	searcher searcher
}

func newFrame(c *columns) *frame {
	return &frame{of: c, numbers: make([][]float64, len(c.numbers.registers)), texts: make([][][]byte, len(c.texts.registers))}
}

// evaluate fills out with the values of all rows.
func evaluate[T cell](f *frame, in *Input, out []T) {
	c := f.of
	f.in = in
	if n := min(in.Rows, chunk); n > f.capacity {
		f.capacity = n
		c.numbers.allot(f.numbers, n)
		c.texts.allot(f.texts, n)
	}
	for from := 0; from < in.Rows; from += chunk {
		f.n = min(chunk, in.Rows-from)
		c.numbers.load(f.numbers, in.Numbers, from, from+f.n)
		c.texts.load(f.texts, in.Texts, from, from+f.n)
		f.from = from
		for _, step := range c.steps {
			step(f)
		}
		copy(out[from:from+f.n], registers[T](f)[c.result])
	}
	// The strings of temporary registers point into records, whose memory an idle evaluator must not keep alive.
	for i, r := range c.texts.registers {
		if r.slot < 0 && r.initial == nil {
			clear(f.texts[i][:min(in.Rows, chunk)])
		}
	}
}
