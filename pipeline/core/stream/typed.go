package stream

import "math"

// This file finds the values of a result to which sink.types gives a type, and those of them that do not fit it.

// The names of the fields that sink.timestamps adds.
const (
	StartField = "window_start"
	EndField   = "window_end"
)

// IsBound reports whether a name is StartField or EndField.
func IsBound(name string) bool { return name == StartField || name == EndField }

// Typing has the types that sink.types gives to the values of the results of one Output, at the indexes that these
// values have in a Result. A value without such a type has 0, and a list is nil if none of its values has one.
type Typing struct {
	Group      []KeyType
	Fields     [][]KeyType // It has a list for each source.
	Aggregates []KeyType
}

// Typing returns the Typing of an output.
func (out Output) Typing() Typing {
	t := Typing{Fields: make([][]KeyType, len(out.Sources))}
	if len(out.Types) == 0 {
		return t
	}
	for i, g := range out.Group {
		t.Group = withType(t.Group, len(out.Group), i, out.Types[g.Name])
	}
	for source, fields := range out.Sources {
		count := len(fields) * len(out.Operations)
		for i := range count {
			t.Fields[source] = withType(t.Fields[source], count, i, out.Types[out.OperationName(source, i)])
		}
	}
	for i, a := range out.Aggregates {
		t.Aggregates = withType(t.Aggregates, len(out.Aggregates), i, out.Types[a.Name])
	}
	return t
}

// withType sets one type in a list of a given length, which it makes only once it is needed.
func withType(types []KeyType, length, i int, typ KeyType) []KeyType {
	if typ == 0 {
		return types
	}
	if types == nil {
		types = make([]KeyType, length)
	}
	types[i] = typ
	return types
}

// OperationName returns the name of the value Result.Fields[source][i].
func (out Output) OperationName(source, i int) string {
	operations := len(out.Operations)
	return out.Naming.Of(out.Operations[i%operations].Name, out.Sources[source][i/operations].Name)
}

// TypeAt returns one type of a list of a Typing, or 0.
func TypeAt(types []KeyType, i int) KeyType {
	if i < len(types) {
		return types[i]
	}
	return 0
}

// Misfit is a value of a result that does not fit its type.
type Misfit struct {
	Name  string
	Value GroupValue
}

// AppendMisfits appends the values of a result that do not fit. t must be the Typing of out.
func (t Typing) AppendMisfits(dst []Misfit, out *Output, r *Result) []Misfit {
	for i, typ := range t.Group {
		if typ != 0 && !r.Group[i].Fits(typ) {
			dst = append(dst, Misfit{out.Group[i].Name, r.Group[i]})
		}
	}
	for source, values := range r.Fields {
		for i, typ := range t.Fields[source] {
			if typ != 0 && i < len(values) && !FitsResult(values[i], nil, typ) {
				dst = append(dst, Misfit{out.OperationName(source, i), AppendKeyNumber(nil, values[i])})
			}
		}
	}
	for i, typ := range t.Aggregates {
		number, text := r.Aggregate(i)
		if at := firstMisfit(r.Items(i), typ); at >= 0 {
			item := r.Items(i)[at]
			number = item.Number
			text = item.Text
		}
		if typ == 0 || FitsResult(number, text, typ) {
			continue
		}
		value := AppendKeyText(nil, text)
		if text == nil {
			value = AppendKeyNumber(nil, number)
		}
		dst = append(dst, Misfit{out.Aggregates[i].Name, value})
	}
	return dst
}

// MayBeRounded reports whether a number may be a rounded integer. From 2^53 on, a float64 cannot hold every integer. A
// number beyond 2^64 was no integer of 64 bits.
func MayBeRounded(number float64) bool {
	size := math.Abs(number)
	return 1<<53 <= size && size <= 1<<64
}
