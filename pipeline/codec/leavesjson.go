package codec

import (
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/pipeline/codec/internal/scan"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
)

// This file lists what a record of plain JSON has.

// JSONLeaves returns the scalars in the object at the path within, in the record's order. It returns
// none if there is no such object.
func JSONLeaves(body []byte, within string) []stream.Leaf {
	n := decoded(scan.Tree(body))
	for _, step := range strings.FieldsFunc(within, func(c rune) bool { return strings.ContainsRune(".[]", c) }) {
		if n != nil {
			n = decoded(member(n, step))
		}
	}
	var found stream.Leaves
	if n != nil && n.Keys != nil {
		addJSON(&found, nil, n)
	}
	return found.All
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

func addJSON(found *stream.Leaves, steps []stream.Step, n *scan.Node) {
	switch n.Kind {
	case scan.Nest:
		for i := 0; i < len(n.Members) && len(steps) < maxSteps; i++ {
			step := stream.Step{Array: true, From: i, To: i + 1}
			if n.Keys != nil {
				step = stream.Step{Key: n.Keys[i]}
			}
			addJSON(found, append(steps, step), n.Members[i])
		}
	case scan.Missing:
		found.Add(steps, stream.LeafNull)
	case scan.Boolean:
		found.Add(steps, stream.LeafBoolean)
	case scan.Text:
		found.Add(steps, kindOfString(n.Text))
	default:
		found.Add(steps, stream.LeafPlain)
	}
}

func kindOfString(text []byte) stream.LeafKind {
	switch number, ok := scan.ParseNumber(text); {
	case !ok:
		return stream.LeafWord
	case number.Kind == scan.Missing:
		return stream.LeafNull
	}
	return stream.LeafQuoted
}

// OnIgnored makes the decoder call tell with records in which an optional column ignores a value that
// could be aggregated: a string that holds a number, true or false. For each field it does so the
// first, second, fourth, eighth... time. The body is valid during the call.
func (d *JSONDecoder) OnIgnored(tell func(body []byte)) { d.tell = tell }

// noteIgnored is called with a value of an optional column that is no number.
func (d *JSONDecoder) noteIgnored(f *jsonField, v *scan.Value, body []byte) {
	if d.tell == nil {
		return
	}
	if v.Kind == scan.Boolean || v.Kind == scan.Text && kindOfString(body[v.Start:v.End]) == stream.LeafQuoted {
		if f.ignored++; f.ignored&(f.ignored-1) == 0 {
			d.tell(body)
		}
	}
}
