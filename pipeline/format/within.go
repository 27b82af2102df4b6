package format

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file finds the fields of records that are wrapped in others: in an envelope of Kafka Connect,
// Debezium or CloudEvents, or in arrays.

// inside is the form of the column that guards the place where names begin. It is stored only if
// the place is missing.
const inside stream.Form = 0xff

// Within returns the schema with names that begin at a path, such as payload.after, instead of at
// the record. Names that begin with $record. still begin at the record. If the path leads to or through
// arrays, each element is a row. A record or an element that is a single value has it as the field
// BareField. The error says that s has no record there.
func (s *Schema) Within(path string) (*Schema, error) {
	if path == "" && s.root.holdsRecords() {
		return s, nil
	}
	base, found, err := s.descend(path)
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("the schema has no field %s%s", path, s.root.others())
	}
	n := &Type{Kind: KindUnion}
	for _, f := range found {
		n.Branches = append(n.Branches, f.Type.members()...)
	}
	inner := *s
	switch records := len(n.Branches) > 0 && !slices.ContainsFunc(n.Branches, func(b *Type) bool { return b.Kind != KindRecord }); {
	case len(base) == 0:
		inner = *s.AsRecord()
		n, inner.bare = inner.root, true
	case base[len(base)-1] == rowStep && !n.holdsRecords():
		n, inner.bare = asRecord(found[0].Type), true
	case !records:
		return nil, fmt.Errorf("field %s is of type %s, not a record or an array", path, found[0].Type)
	case len(n.Branches) == 1:
		n = n.Branches[0]
	}
	inner.inner, inner.top, inner.base, inner.own = n, n, base, nil
	return &inner, nil
}

// descend follows a path of within. It returns its steps with a rowStep for each array on the way.
func (s *Schema) descend(path string) (base []Step, found []Member, err error) {
	var steps []Step
	if path != "" {
		if steps, err = ParsePath(path); err != nil {
			return nil, nil, err
		}
	}
	if slices.Contains(steps, everyStep) {
		return nil, nil, allElements(path)
	}
	for arrays := 0; ; {
		found, err = s.root.follow(base)
		switch {
		case err != nil:
			return nil, nil, err
		case len(found) > 1 && base[len(base)-1] == rowStep:
			return nil, nil, fmt.Errorf("field %s is an array of %s in some records, and of %s in others", writePath(base), found[0].Type, found[1].Type)
		case areArrays(found) && (len(steps) == 0 || steps[0].Name != ""):
			if base, arrays = append(base, rowStep), arrays+1; arrays > MaxArrays {
				return nil, nil, ErrArrays
			}
		case len(steps) > 0:
			base, steps = append(base, steps[0]), steps[1:]
		default:
			return base, found, nil
		}
	}
}

func areArrays(found []Member) bool {
	return len(found) > 0 && !slices.ContainsFunc(found, func(f Member) bool {
		members := f.Type.members()
		return len(members) == 0 || slices.ContainsFunc(members, func(m *Type) bool { return m.Kind != KindArray })
	})
}

// throughRows adds a rowStep to a path from the record wherever it goes on in an element that holds the row.
func (s *Schema) throughRows(steps []Step) []Step {
	for i, step := range s.base {
		if i == len(steps) || steps[i] != step && (step != rowStep || steps[i].Name == "") {
			break
		}
		if step == rowStep {
			steps = slices.Insert(steps, i, rowStep)
		}
	}
	return steps
}

// location is a parsed path. It begins at the record itself if it is outer, else where names begin.
type location struct {
	steps []Step
	outer bool
}

func (s *Schema) locate(path string) (w location, err error) {
	path, w.outer = strings.CutPrefix(path, stream.Outer)
	if w.steps, err = ParsePath(path); w.outer {
		w.steps = s.throughRows(w.steps)
	}
	return s.joinEntry(w), err
}

// joinEntry makes one step of those that follow a map of plain values. Such a map has nothing that
// further steps could lead into, so the dots in metrics.cpu.load belong to the key cpu.load.
func (s *Schema) joinEntry(w location) location {
	plainMap := func(n *Type) bool { return n.Kind == KindMap && n.Item.forms() != 0 }
	for i := 1; i < len(w.steps)-1; i++ {
		found, _ := s.find(location{w.steps[:i], w.outer}) // the whole path has the error too
		key := writePath(w.steps[i:])
		if len(found) > 0 && slices.ContainsFunc(found[0].Type.members(), plainMap) && isName(key) {
			return location{append(w.steps[:i], Step{Name: key}), w.outer}
		}
	}
	return w
}

// written returns the steps from the record itself, by the fields' own names, which the decoder
// knows.
func (s *Schema) written(w location) []Step {
	if w.outer {
		return w.steps
	}
	steps := slices.Concat(s.base, w.steps)
	if name, ok := s.own[w.steps[0].Name]; ok {
		steps[len(s.base)].Name = name
	}
	return steps
}

// others names the fields of a record that are records themselves, or arrays of them, for a message.
func (n *Type) others() string {
	var names []string
	for _, f := range n.Fields {
		members := f.Type.members()
		if len(members) > 0 && members[0].Kind == KindArray {
			members = members[0].Item.members()
		}
		if len(members) > 0 && members[0].Kind == KindRecord {
			names = append(names, f.Name)
		}
	}
	if len(names) == 0 {
		return ", and none of its fields is a record"
	}
	return "; the fields that hold records are " + strings.Join(names, ", ")
}
