package stream

import (
	"fmt"
	"slices"
	"strings"
)

// Leaf is a scalar that a record or a schema has. It stands for all elements of the arrays on its way.
type Leaf struct {
	Steps      []Step
	Kind       LeafKind
	Unreadable bool // no path of a spec leads to it
}

// Step leads to a member of an object, a record or a map, or to elements of an array.
type Step struct {
	Key      string
	Entry    bool // Key is that of a map of Avro; a schema has AnyKey
	Array    bool
	From, To int // the elements; a schema has To 0, since it does not say how many there are
}

// AnyKey stands for the keys of a map in a schema.
const AnyKey = "KEY"

// LeafKind says whether a leaf is a number, and how that is written.
type LeafKind uint8

// The kinds of leaves. Those before LeafWord are numbers.
const (
	LeafPlain   LeafKind = iota // an int, long, float or double; a number of JSON
	LeafDecimal                 // of Avro
	LeafMixed                   // a union of numbers and strings
	LeafQuoted                  // a string that holds a number
	LeafBoolean
	LeafTime   // a logical type of time
	LeafWord   // any other string
	LeafNull   // null or NaN
	LeafString // a string of a schema, which may hold anything
)

// IsNumber reports whether the leaf can be aggregated in some way.
func (l Leaf) IsNumber() bool { return l.Kind < LeafWord }

// IsPlain reports whether globs take a leaf of its kind. booleans is the setting of the source.
func (l Leaf) IsPlain(booleans bool) bool {
	return l.Kind == LeafPlain || l.Kind == LeafBoolean && booleans
}

// InArray reports whether an array is on the leaf's way.
func (l Leaf) InArray() bool {
	return slices.ContainsFunc(l.Steps, func(s Step) bool { return s.Array })
}

// Open reports whether the leaf's Range is only an example, because an array length or a map key is unknown.
func (l Leaf) Open() bool {
	return slices.ContainsFunc(l.Steps, func(s Step) bool { return s.Array && s.To == 0 || s.Entry && s.Key == AnyKey })
}

// Name is the leaf's path without indices: legs[].load.
func (l Leaf) Name() string { return l.path(func(Step) string { return "[]" }) }

// Within is the path of the object that holds the leaf, as within has it: without indices. It is "" if the
// leaf is at the top, or an element of an array.
func (l Leaf) Within() string {
	last := len(l.Steps) - 1
	if l.Steps[last].Array {
		return ""
	}
	return Leaf{Steps: l.Steps[:last]}.path(func(Step) string { return "" })
}

// First is the path of the leaf's first element: legs[0].load.
func (l Leaf) First() string {
	return l.path(func(s Step) string { return fmt.Sprintf("[%d]", s.From) })
}

// IsInside reports whether a path leads to an element or a member of another, at any depth: legs[0].load is inside legs.
func IsInside(path, outer string) bool {
	rest, found := strings.CutPrefix(path, outer)
	return found && rest != "" && (rest[0] == '.' || rest[0] == '[')
}

// CanJoin reports whether a column with the path of a value in plain JSON would read that value. It would not for keys such
// as a[*], $key and $record.a, which mean something else in a spec.
func CanJoin(path string) bool {
	return InValue(path) && !HasEvery(path) && !strings.HasPrefix(path, Outer)
}

// ExampleRange is the range that advice shows for an array of unknown length. It has a real bound, so that a spec accepts
// the advice when it is pasted.
const ExampleRange = "[0:8]"

// Range returns the leaf as fields lists it, such as legs[0:4].load. A schema does not give the length of an array, so
// its leaves get ExampleRange.
func (l Leaf) Range() string {
	// Nested ranges multiply, and a spec limits the elements of one item, so deeper arrays get a single element.
	examplesLeft := 2
	return l.path(func(s Step) string {
		if s.To > 0 {
			return fmt.Sprintf("[%d:%d]", s.From, s.To)
		}
		if examplesLeft == 0 {
			return "[0:1]"
		}
		examplesLeft--
		return ExampleRange
	})
}

func (l Leaf) path(elements func(Step) string) string {
	var b strings.Builder
	for i, s := range l.Steps {
		switch {
		case s.Array:
			b.WriteString(elements(s))
		case i > 0:
			b.WriteString("." + s.Key)
		default:
			b.WriteString(s.Key)
		}
	}
	return b.String()
}

// Widen makes the leaf stand for the elements of another one of its name too.
func (l Leaf) Widen(other Leaf) {
	for i, o := range other.Steps[:min(len(other.Steps), len(l.Steps))] {
		switch s := &l.Steps[i]; {
		case !s.Array || o.To == 0:
		case s.To == 0:
			s.From, s.To = o.From, o.To
		default:
			s.From, s.To = min(s.From, o.From), max(s.To, o.To)
		}
	}
}

// maxLeaves limits the leaves of one record or schema: a producer may write ids as keys.
const maxLeaves = 5000

// Leaves collects leaves, one for each name and kind.
type Leaves struct {
	All []Leaf
	at  map[leafID]int
}

type leafID struct {
	name  string
	steps int // tells a key with dots from a path
	kind  LeafKind
}

// Add adds a leaf. It copies the steps.
func (ls *Leaves) Add(steps []Step, kind LeafKind) {
	l := Leaf{Steps: steps, Kind: kind}
	id := leafID{l.Name(), len(steps), kind}
	if i, ok := ls.at[id]; ok {
		ls.All[i].Widen(l)
	} else if !ls.Full() {
		if ls.at == nil {
			ls.at = map[leafID]int{}
		}
		ls.at[id], l.Steps = len(ls.All), slices.Clone(steps)
		ls.All = append(ls.All, l)
	}
}

// Full reports whether no further leaf is added.
func (ls *Leaves) Full() bool { return len(ls.All) == maxLeaves }
