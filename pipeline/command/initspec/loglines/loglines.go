// Package loglines finds the expression that reads the time from the lines of a log, for `aggrun init`.
//
// It looks for anything that is written like a time (mention.go), and makes a candidate of the mentions that are alike.
// For each candidate, it finds an expression that cuts the text out (locate.go) and the ways to read that text
// (reading.go). It then decides whether this is surely the time of the line (time.go):
//
//	INFO 24/12/2025 18:00:00 job done
//	  mention   24/12/2025 18:00:00
//	  locator   concat(word(value, 1), " ", word(value, 2))
//	  readings  "%d/%m/%Y %H:%M:%S" and "%m/%d/%Y %H:%M:%S", of which only the first fits the sample
//
// Patterns only suggest expressions. Each expression is judged by running it on the sample, as a pipeline would.
package loglines

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/logformat"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
)

// Line is the text of one record.
type Line struct {
	Text      string
	Timestamp time.Time // of its record
}

// Log is a sample of lines, in the order of their offsets within each partition.
type Log struct {
	Field   string // how an expression names the line
	Lines   []Line
	Latest  time.Time // a pipeline would reject any later event time
	derived map[string]Values
}

// Values has the value of an expression for each line.
type Values struct {
	numbers []float64 // nil if the values are strings
	texts   [][]byte
}

// Present returns how many lines have a value.
func (v Values) Present() int {
	return count(v.texts, func(text []byte) bool { return text != nil }) + count(v.numbers, func(n float64) bool { return !math.IsNaN(n) })
}

// With returns a log whose expressions can also read some derived fields.
func (l Log) With(fields []logformat.Field) Log {
	derived := map[string]Values{}
	maps.Copy(derived, l.derived)
	l.derived = derived
	for _, f := range fields {
		derived[f.Name] = l.Run(f.Expression)
	}
	return l
}

// Count returns the number of lines for which a condition is true.
func (l Log) Count(condition string) int {
	return count(l.Run(condition).numbers, func(n float64) bool { return n == 1 })
}

// Run evaluates an expression. Parts of it may come from the lines, so it can be invalid, and then has no values.
func (l Log) Run(source string) Values {
	none := Values{texts: make([][]byte, len(l.Lines))}
	tree, err := planner.Parser(spec.Window{}).Parse(source)
	if err != nil {
		return none
	}
	checked, err := tree.Infer(l.typeOf, expression.Any)
	if err != nil {
		return none
	}
	in := &expression.Input{Rows: len(l.Lines), Texts: [][][]byte{nil}}
	for _, line := range l.Lines {
		in.Texts[0] = append(in.Texts[0], []byte(line.Text))
		in.Stamps = append(in.Stamps, float64(line.Timestamp.Unix()))
	}
	slot := func(r expression.Read) int { return l.addColumn(in, r.Name) }
	evaluator := checked.Compile(slot, expression.Options{}).NewEvaluator()
	if checked.Type == expression.Text {
		return Values{texts: evaluator.Texts(in)}
	}
	return Values{numbers: evaluator.Numbers(in)}
}

func (l Log) typeOf(name string) (expression.Type, bool) {
	if l.derived[name].numbers != nil {
		return expression.Number, true
	}
	return expression.Text, true
}

// addColumn returns the slot of a name. Any name that is not derived is the line, which is the first column.
func (l Log) addColumn(in *expression.Input, name string) int {
	values, isDerived := l.derived[name]
	switch {
	case !isDerived:
		return 0
	case values.numbers != nil:
		in.Numbers = append(in.Numbers, values.numbers)
		return len(in.Numbers) - 1
	}
	in.Texts = append(in.Texts, values.texts)
	return len(in.Texts) - 1
}

// read runs an expression, and takes its values as event times. A line without one gets the zero time.
func (l Log) read(source string) Reading {
	values := l.Run(source)
	times := make([]time.Time, len(l.Lines))
	for i, text := range values.texts {
		times[i] = l.Lines[i].parse(text)
	}
	for i, seconds := range values.numbers {
		if ns, err := format.TimeOfNumber(seconds, "s"); err == nil {
			times[i] = time.Unix(0, ns)
		}
	}
	return Reading{source, times}
}

// parse reads a part of the line as source.time reads a derived string.
func (line Line) parse(text []byte) time.Time {
	ns, isYearless, err := new(format.YearlessTimes).Read(format.Clock{}, text, float64(line.Timestamp.Unix()))
	if !isYearless {
		ns, err = format.TimeOfText(text)
	}
	if err != nil {
		return time.Time{}
	}
	return time.Unix(0, ns)
}

func count[T any](all []T, counts func(T) bool) (n int) {
	for _, one := range all {
		if counts(one) {
			n++
		}
	}
	return n
}

func mostly[T any](all []T, holds func(T) bool) bool { return 2*count(all, holds) > len(all) }

// distinct returns the different texts that some items have, the longest first.
func distinct[T any](all []T, textOf func(T) string) []string {
	seen := map[string]bool{}
	for _, one := range all {
		seen[textOf(one)] = true
	}
	texts := slices.Sorted(maps.Keys(seen))
	slices.SortStableFunc(texts, func(a, b string) int { return len(b) - len(a) })
	return texts
}
