package records

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file takes a record apart, and guesses whether two records are of the same kind. A topic may hold several kinds, and
// a field that only one kind has does not vanish while the others are being sent.

// shape is what one row of a record has. It is immutable, and empty if the record could not be taken apart.
type shape struct {
	*outline
	schema *format.Schema    // nil unless it lists all fields that the record can have
	labels map[string]string // the values that may name its kind, by path
}

// outline has the fields and headers of a record. Consecutive shapes share it if they can, which saves memory and time.
type outline struct {
	paths []string          // sorted
	kinds []stream.LeafKind // by paths
}

const (
	mostPaths    = 200 // of an outline; a producer may write ids as keys
	mostLabels   = 16
	longestLabel = 64 // bytes
)

// recordOf returns the record of a row of the batch.
func (rs *rowDecoder) recordOf(row int) *kgo.Record {
	i, _ := slices.BinarySearchFunc(rs.from, rs.batch.Offsets[row], func(r *kgo.Record, offset int64) int {
		return cmp.Compare(r.Offset, offset)
	})
	return rs.from[min(i, len(rs.from)-1)]
}

// bodyOfRow returns a body that has only one row of a record with several, or else whole.
func (rs *rowDecoder) bodyOfRow(row int, whole []byte) []byte {
	b := rs.batch
	at := slices.IndexFunc(b.Multi, func(m stream.MultiRow) bool { return m.Offset == b.Offsets[row] })
	if at < 0 {
		return whole
	}
	first, _ := slices.BinarySearch(b.Offsets, b.Offsets[row])
	return rs.cuts[at].by.Only(rs.cuts[at].body, []int{int(b.Multi[at].Numbers[row-first]) - 1})
}

// shapeOf takes a row of the batch apart. previous is an earlier shape of the topic, or nil.
func (d *Decoder) shapeOf(ctx context.Context, r *kgo.Record, row int, previous *shape) *shape {
	rs := &d.rows
	s := &shape{outline: &outline{}}
	id, body, err := rs.split(ctx, r)
	if err != nil {
		return s
	}
	within := rs.deriver.source.Spec.Within
	compile := func(columns []stream.Column) (format.Decoder, error) {
		return plainjson.Records{}.NewDecoder(format.Request{Within: within, Columns: columns})
	}
	if rs.topic.schemaless != nil {
		objects := rs.topic.schemaless.Show(rs.bodyOfRow(row, body))
		if len(objects) == 0 {
			return s
		}
		body = objects[0]
	} else {
		of := d.met[id]
		if of == nil || of.schema == nil || !of.reads(body) {
			return s
		}
		body = rs.bodyOfRow(row, body[len(of.message):])
		// The records of a JSON Schema are JSON, and can have fields that it does not declare.
		if _, isBinary := of.schema.Encoding().(format.Walker); isBinary {
			s.schema = of.schema
			compile = of.schema.Compile
		}
	}
	var leaves []stream.Leaf
	if s.schema != nil {
		leaves = s.schema.Leaves(body)
	} else {
		leaves = plainjson.Leaves(body, within)
	}
	s.outline = outlineOf(leaves, r.Headers)
	if previous != nil && slices.Equal(s.paths, previous.paths) && slices.Equal(s.kinds, previous.kinds) {
		s.outline = previous.outline
	}
	s.labels = readLabels(s.outline, body, compile)
	return s
}

func outlineOf(leaves []stream.Leaf, headers []kgo.RecordHeader) *outline {
	kinds := map[string]stream.LeafKind{}
	for _, l := range leaves[:min(len(leaves), mostPaths)] {
		kinds[l.First()] = l.Kind
	}
	for _, h := range headers[:min(len(headers), mostPaths)] {
		kinds[stream.InHeader+h.Key] = stream.LeafString
	}
	o := &outline{}
	for path := range kinds {
		o.paths = append(o.paths, path)
	}
	slices.Sort(o.paths)
	for _, path := range o.paths {
		o.kinds = append(o.kinds, kinds[path])
	}
	return o
}

// readLabels returns the values of a record that may name its kind: those of fields such as event_type, and all strings
// without digits. A string with digits is more likely an id or a version, and may change with the same deployment that
// renames a field.
func readLabels(o *outline, body []byte, compile func([]stream.Column) (format.Decoder, error)) map[string]string {
	var columns []stream.Column
	row := stream.Batch{Times: []int64{0}}
	for i, path := range o.paths {
		isString := o.kinds[i] == stream.LeafWord || o.kinds[i] == stream.LeafString
		hasRoom := len(columns) < mostLabels
		if stream.InValue(path) && !strings.Contains(path, "[") && (namesKind(path) || isString && hasRoom) {
			columns = append(columns, stream.Column{Path: path, Form: stream.Key, Slot: len(columns)})
			row.Texts = append(row.Texts, [][]byte{nil})
		}
	}
	if len(columns) == 0 {
		return nil
	}
	decoder, err := compile(columns)
	if err != nil || !decodes(decoder, body, &row) && !decodesFirstRow(decoder, body, &row) {
		return nil
	}
	labels := map[string]string{}
	for _, c := range columns {
		value := stream.GroupValue(row.Texts[c.Slot][0])
		if value == nil || len(value) > longestLabel {
			continue
		}
		if text := string(value.AppendJSON(nil)); namesKind(c.Path) || !hasDigit(text) {
			labels[c.Path] = text
		}
	}
	return labels
}

func decodesFirstRow(by format.Decoder, body []byte, b *stream.Batch) bool {
	splitter, ok := by.(format.Splitter)
	if !ok {
		return false
	}
	rows, _ := splitter.Split(body)
	return rows > 0 && splitter.DecodeRow(0, 0, b) == nil
}

func hasDigit(text string) bool { return strings.ContainsAny(text, "0123456789") }

// namesKind reports whether a field has one of the usual names for the kind of a record.
func namesKind(path string) bool {
	lower := strings.ToLower(path)
	return strings.HasSuffix(lower, "type") || strings.HasSuffix(lower, "kind") ||
		slices.Contains([]string{"measurement", "metric", "event"}, lower)
}

// has reports whether the record has a field, or an object or an array, at a path.
func (o *outline) has(path string) bool {
	at, found := slices.BinarySearch(o.paths, path)
	for ; !found && at < len(o.paths) && strings.HasPrefix(o.paths[at], path); at++ {
		found = isAtOrInside(o.paths[at], path)
	}
	return found
}

func isAtOrInside(path, outer string) bool { return path == outer || stream.IsInside(path, outer) }

func anyHas(shapes []*shape, path string) bool {
	return slices.ContainsFunc(shapes, func(s *shape) bool { return s.has(path) })
}

// declares reports whether the record or its schema has a field, even if it has no value.
func (s *shape) declares(path string) bool {
	if s.schema != nil {
		if _, ok, _ := s.schema.Field(path); ok {
			return true
		}
	}
	return s.has(path)
}

// candidates returns the paths of the record that could be another name for a field.
func (o *outline) candidates(named string, form stream.Form) (paths []string) {
	for _, path := range o.paths {
		if stream.IsHeader(path) != stream.IsHeader(named) || stream.IsKeyField(named) {
			continue
		}
		if form != stream.Entries {
			paths = append(paths, path)
		} else if end := strings.LastIndexByte(path, '.'); end > 0 {
			paths = append(paths, path[:end])
		}
	}
	return slices.Compact(paths)
}

// fits reports whether the value at one of the candidates can be read in a form.
func (o *outline) fits(path string, form stream.Form) bool {
	at, isScalar := slices.BinarySearch(o.paths, path)
	if !isScalar {
		return form == stream.Entries
	}
	switch kind := o.kinds[at]; form {
	case stream.Number:
		return kind < stream.LeafWord
	case stream.Boolean:
		return kind == stream.LeafBoolean
	case stream.Text:
		return kind != stream.LeafPlain && kind != stream.LeafBoolean && kind != stream.LeafNull
	default:
		return kind != stream.LeafNull
	}
}

// isKindOf reports whether a record that lacks a field is of the same kind as some examples that have it.
func (s *shape) isKindOf(examples []*shape, field string, source *planner.Source) bool {
	if len(examples) == 0 || len(s.paths) == 0 && s.schema == nil {
		return false
	}
	if s.schema != nil {
		name := s.recordName()
		isSameRecord := slices.ContainsFunc(examples, func(e *shape) bool { return e.recordName() == name })
		// A name with a digit, such as OrderV2, may be a new version of the record.
		if !isSameRecord && !hasDigit(name) {
			return false
		}
		if isSameRecord && name != "" && !s.declares(field) {
			return true
		}
	}
	// The spec expects records like this one, if it names a field that only they have.
	isExpected := func(path string) bool { return !anyHas(examples, path) && source.Mentions(path) }
	return !slices.ContainsFunc(s.paths, isExpected) && s.hasUsualLabels(examples, field) && s.hasUsualFields(examples, field)
}

// recordName returns the name of the record's type without its namespace, or "".
func (s *shape) recordName() string {
	if s.schema == nil || len(s.schema.Names()) == 0 {
		return ""
	}
	return lastName(s.schema.Names()[0])
}

// hasUsualLabels reports whether the record agrees with some examples in each label that hardly varies among them.
// The deployment that renames a field may also change a label such as slot, so then only labels such as type count.
func (s *shape) hasUsualLabels(examples []*shape, field string) bool {
	const leastRepeats = 4 // of each value on average, which tells a kind from the name of a customer
	isRenamed := s.onlyRenames(examples, field)
	for path, value := range s.labels {
		var values []string
		for _, e := range examples {
			if other, ok := e.labels[path]; ok {
				values = append(values, other)
			}
		}
		if path == field || len(values) < len(examples) || slices.Contains(values, value) {
			continue
		}
		slices.Sort(values)
		if namesKind(path) || !isRenamed && len(slices.Compact(values))*leastRepeats <= len(examples) {
			return false
		}
	}
	return true
}

// onlyRenames reports whether the record has the paths of an example, except that a field has a new name that no example had.
func (s *shape) onlyRenames(examples []*shape, field string) bool {
	name := onlyOne(s.paths, func(path string) bool { return !anyHas(examples, path) })
	if !planner.IsCloseName(field, name) {
		return false
	}
	others := func(paths []string) []string {
		return slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return path == field || path == name })
	}
	kept := others(s.paths)
	return slices.ContainsFunc(examples, func(e *shape) bool { return slices.Equal(others(e.paths), kept) })
}

// hasUsualFields reports whether the record has most of the other fields that all examples have, perhaps under similar
// names. It may lack a quarter of them, or half if it has as many new ones.
func (s *shape) hasUsualFields(examples []*shape, field string) bool {
	if len(examples) == 0 {
		return true
	}
	added := slices.DeleteFunc(slices.Clone(s.paths), func(path string) bool { return anyHas(examples, path) })
	usual := 0
	lacking := 0
	for _, path := range examples[0].paths {
		isUsual := !slices.ContainsFunc(examples, func(e *shape) bool { return !e.has(path) })
		if !isUsual || isAtOrInside(path, field) {
			continue
		}
		usual++
		if !s.has(path) && !slices.ContainsFunc(added, func(other string) bool { return mayBeRenamed(path, other) }) {
			lacking++
		}
	}
	return 4*lacking <= usual || 2*lacking <= usual && len(added) == lacking+1
}

// mayBeRenamed reports whether a new field has a name like that of a missing one, or the same name in another object.
func mayBeRenamed(missing, added string) bool {
	return lastName(missing) == lastName(added) || planner.LikenessOf(missing, added) != planner.Unlike
}

func lastName(path string) string { return path[strings.LastIndexByte(path, '.')+1:] }
