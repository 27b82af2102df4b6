package expression

import (
	"bytes"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/timestring"
)

// This file gives epoch the timestamp of each record, from which a time of syslog gets its year. The timestamp is no name
// of the tree, so the text, the digest and the reads of an expression do not show it.

// stamps is the term of Input.Stamps. The virtual machine binds it as a variable, so it has no function for a row.
var stamps = &term{fn: &primitive{step: func(out int, _ []int) func(*frame) {
	return func(f *frame) {
		column := f.numbers[out][:f.n]
		for row := range column {
			column[row] = stampAt(f.in.Stamps, f.from+row)
		}
	}
}}}

func stampAt(stamps []float64, row int) float64 {
	if row >= len(stamps) {
		return nan
	}
	return stamps[row]
}

// ReadsStamps reports whether the expression needs Input.Stamps.
func (c *Checked) ReadsStamps() bool {
	terms, _ := c.root.sequence()
	return slices.Contains(terms, stamps)
}

// epoch lowers a call of epoch, or its rest. A constant always has a year, so it is computed at once.
func (l *lowering) epoch(n *node, as Type) *term {
	read := epochNear
	if n.layout != nil {
		read = epochWith(n.layout)
	}
	fn := readingTimes(func(s []byte, stamp float64) float64 {
		seconds, rest := read(s, stamp)
		if as == Rest {
			return rest
		}
		return seconds
	})
	text := l.value(n.args[0])
	if text.constant != nil {
		return apply(fn, text, constant(nan))
	}
	return apply(fn, text, stamps)
}

// readingTimes makes the primitive of a function of a time and a timestamp, of which only the whole seconds matter. In a
// busy log, most lines have the same time as the line before, and then it is not parsed again.
func readingTimes(read func(s []byte, stamp float64) float64) *primitive {
	return loop2(read, func(out []float64, texts [][]byte, stamps []float64) {
		lastSecond := nan
		for row := range out {
			s, stamp := texts[row], stamps[row]
			second := math.Floor(stamp)
			if second == lastSecond && second > 0 && len(s) > 0 && bytes.Equal(s, texts[row-1]) {
				out[row] = out[row-1]
			} else {
				out[row] = read(s, stamp)
			}
			lastSecond = second
		}
	})
}

// epochNear is epoch for a record with a timestamp, which is in seconds, or NaN if there is none.
func epochNear(s []byte, stamp float64) (seconds, rest float64) {
	if s == nil {
		return nan, nan
	}
	yearless, ok := timestring.ParseYearless(s)
	if !ok {
		return epoch(s)
	}
	if !(stamp > 0) { // It is NaN, or was never set.
		return nan, 0
	}
	ns, ok := yearless.Near(int64(stamp) * 1e9)
	if !ok {
		return nan, 0
	}
	return timestring.Seconds(ns, 1e9)
}

// epochWith returns the counterpart of epochNear for a layout.
func epochWith(layout *timestring.Layout) func(s []byte, stamp float64) (seconds, rest float64) {
	return func(s []byte, stamp float64) (seconds, rest float64) {
		if s == nil {
			return nan, nan
		}
		var near int64
		if stamp > 0 {
			near = int64(stamp) * 1e9
		} else if !layout.HasYear() {
			return nan, 0
		}
		ns, ok := layout.Parse(s, near)
		if !ok {
			return nan, 0
		}
		return timestring.Seconds(ns, 1e9)
	}
}

// withLayout gives a call of epoch its layout.
func (b *builder) withLayout(n *node) *node {
	text := n.args[1]
	if text.op != opText {
		return b.fail(text.start, "%s", `epoch takes a constant layout, as in epoch(at, "%d.%m.%Y %H:%M:%S")`)
	}
	layout, err := timestring.NewLayout(text.text)
	if err != nil {
		return b.fail(text.start, "%v", err)
	}
	if s := n.args[0]; s.op == opText {
		if !layout.HasYear() {
			return b.fail(s.start, "a constant time needs a year")
		}
		if _, ok := layout.Parse([]byte(s.text), 0); !ok {
			return b.fail(s.start, "this string is not a valid time in the layout %q", text.text)
		}
	}
	n.layout = layout
	return n
}
