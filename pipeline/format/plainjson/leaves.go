package plainjson

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/scan"
)

// This file lists what a record of plain JSON has.

// Leaves returns the scalars in the object at the path within, or in all elements of the arrays to or
// through which that leads, in the record's order. It returns none if there is no such object.
func Leaves(body []byte, within string) []stream.Leaf {
	var found stream.Leaves
	addWithin(&found, scan.Tree(body), strings.FieldsFunc(within, func(c rune) bool { return strings.ContainsRune(".[]", c) }), within == "")
	return found.All
}

// addWithin adds the leaves at the end of steps. bare says that n may be a single value.
func addWithin(found *stream.Leaves, n *scan.Node, steps []string, bare bool) {
	if inner := decoded(n); inner != nil && inner.Kind == scan.Nest {
		n = inner
	}
	switch {
	case n == nil:
	case len(steps) > 0 && member(n, steps[0]) != nil:
		addWithin(found, member(n, steps[0]), steps[1:], false)
	case n.Kind == scan.Nest && n.Keys == nil:
		for _, element := range n.Members {
			addWithin(found, element, steps, true)
		}
	case len(steps) > 0:
	case n.Kind == scan.Nest:
		add(found, nil, n)
	case bare && n.Kind != scan.Missing:
		add(found, []stream.Step{{Key: format.BareField}}, n)
	}
}

// decoded returns the value that a string holds, or any other node itself.
func decoded(n *scan.Node) *scan.Node {
	if n != nil && n.Kind == scan.Text {
		return scan.Tree(n.Text)
	}
	return n
}

// member returns what an object has under a key, or an array at an index; nil: nothing.
func member(n *scan.Node, step string) *scan.Node {
	i := slices.Index(n.Keys, step)
	if index, err := strconv.Atoi(step); err == nil && n.Keys == nil {
		i = index
	}
	if i < 0 || i >= len(n.Members) {
		return nil
	}
	return n.Members[i]
}

func add(found *stream.Leaves, steps []stream.Step, n *scan.Node) {
	switch n.Kind {
	case scan.Nest:
		for i := 0; i < len(n.Members) && len(steps) < format.MaxSteps; i++ {
			step := stream.Step{Array: true, From: i, To: i + 1}
			if i == len(n.Members)-1 { // The last element that a tree has kept stands for the rest.
				step.To = n.Length
			}
			if n.Keys != nil {
				step = stream.Step{Key: n.Keys[i]}
			}
			add(found, append(steps, step), n.Members[i])
		}
	case scan.Missing:
		found.Add(steps, stream.LeafNull)
	case scan.Boolean:
		found.Add(steps, stream.LeafBoolean)
	case scan.Text:
		found.Add(steps, format.KindOfString(n.Text))
	default:
		found.Add(steps, stream.LeafPlain)
	}
}

// noteIgnored is called with a value of an optional column that is not a number. If the value is a boolean or a string
// that holds a number, its record is passed on the first, second, fourth, eighth... time.
func (d *Decoder) noteIgnored(f *field, v *scan.Value, body []byte, row int) {
	found := mistypeOf(v, body)
	if v.Kind == scan.Nest && strings.IndexByte("-0123456789", firstInArray(body[v.Start:])) >= 0 {
		found = format.NumberArray
	}
	if d.mistyped != nil && (f.inner || !v.Inner) {
		for i := range f.columns {
			if f.optional[i] && f.columns[i].Form == stream.Number {
				d.mistyped(format.Place{Slot: f.columns[i].Slot}, row, found)
			}
		}
	}
	d.tellOf(f, found, body)
}

// noteIgnoredElements is noteIgnored for a column of elements. v is the value in the place of the array.
func (d *Decoder) noteIgnoredElements(f *field, e *elements, v *scan.Value, body []byte, row int) {
	isSingle := v.Kind <= scan.Number || v.Kind == scan.Boolean && e.field.booleans
	isTakenSingly := isSingle && len(f.columns) > 0
	if !e.field.optional[0] || e.Form != stream.Number || v.Kind == scan.Missing || isTakenSingly || !e.selects(v) {
		return
	}
	found := e.ignored
	switch {
	case v.Kind == scan.Text && mistypeOf(v, body) != format.NoValue:
		found = format.OtherString // Even a quoted number, since no setting makes it an element.
	case v.Kind != scan.Text && (v.Kind != scan.Nest || body[v.Start] != '['):
		found = format.Structure
	}
	if d.mistyped != nil && found != format.NoValue {
		d.mistyped(format.Place{Slot: e.Slot, IsArray: true}, row, found)
	}
	d.tellOf(f, found, body)
}

func mistypeOf(v *scan.Value, body []byte) format.Mistype {
	switch v.Kind {
	case scan.Boolean:
		return format.Boolean
	case scan.Text:
		return format.MistypeOf(body[v.Start:v.End])
	}
	return format.Structure
}

// firstInArray returns the byte with which the contents of an array begin, or 0 if a valid value is not an array.
func firstInArray(value []byte) byte {
	if value[0] != '[' {
		return 0
	}
	return bytes.TrimLeft(value[1:], " \t\r\n")[0]
}

func (d *Decoder) tellOf(f *field, found format.Mistype, body []byte) {
	if d.tell != nil && (found == format.Boolean || found == format.QuotedNumber) {
		if f.ignored++; f.ignored&(f.ignored-1) == 0 {
			d.tell(body)
		}
	}
}
