package planner

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/arrayfield"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file works out from a spec which fields its results can have, under the paths by which a second stage reads
// them. For example,
//
//	source: {fields: [price, "temp*"]}, group_by: [bill.customer, tags.*], operations: max, aggregates: {n: count()}
//
// gives the names time, window_size, count, bill_customer, n and max_price, the object tags, and the pattern max_temp*.
// Where the spec leaves room for doubt, a field counts as possible, because callers report the impossible ones.

// ResultFields are the fields that the records of a sink or an updates topic can have.
type ResultFields struct {
	// Names are those of the window, the groups, the aggregates and the rank.
	Names []string
	// Operations are the names of the results of operations. A name with a star stands for all that begin and end as
	// it does, since the records decide which fields there are.
	Operations []string
	// Objects are the groups that can have any entries.
	Objects []string
	// Lists are those of Names that are arrays.
	Lists []string
	// AnyTag is set if the results are line protocol, and can have tags of any name. A source reads a tag
	// by its bare name, even as a number, so no name can be ruled out.
	AnyTag bool

	arrays []string // those of Operations that stand for the results of [:]
}

// allTags is the object in which a source of line protocol finds the tags of a line.
const allTags = "tags"

// ResultFields returns the fields of a topic that the plan writes, or those of all its sinks if topic is empty. inputs
// returns the fields that the records of a source can have, or nil if that is not known.
func (p *Plan) ResultFields(topic string, inputs func(source int) []string) ResultFields {
	r := ResultFields{Names: slices.Clone(reserved)}
	isLine := p.WritesLines()
	if isLine {
		r.Names = []string{spec.OwnTime, "window_size", "count", allTags}
	}
	for _, f := range p.NamesOf(nil).ResultFields() {
		if f.Aggregate != nil && f.Aggregate.List {
			r.Lists = append(r.Lists, f.Name)
		}
		switch g := f.Group; {
		case g == nil:
			r.Names = append(r.Names, f.Name)
		case isLine && g.Entries:
			r.AnyTag = true
			r.Objects = []string{allTags}
		case g.Entries:
			r.Objects = append(r.Objects, g.Name)
		case !isLine:
			r.Names = append(r.Names, g.Name)
		case !slices.Contains(p.Spec.Sink.NamedBy(), g.Name): // The others are only in the measurement.
			r.Names = append(r.Names, g.Name, allTags+"."+g.Name)
		}
	}
	if p.WritesUpdates(topic) {
		r.Names = append(r.Names, stream.StatusField)
	}
	for source := range p.Sources {
		if topic == "" || p.mayFeed(source, topic) {
			r.Operations = append(r.Operations, p.operationResults(source, inputs(source))...)
			r.Operations = append(r.Operations, p.arrayResults(source, stream.AllElements)...)
			r.arrays = append(r.arrays, p.arrayResults(source, stream.EachElement)...)
		}
	}
	if isLine { // A line has a field for each element.
		for _, name := range r.arrays {
			begin, _, _ := strings.Cut(name+"_", "*") // A pattern has only one star.
			r.Operations = append(r.Operations, begin+"*")
		}
		r.arrays = nil
	}
	r.Operations = append(r.Operations, r.arrays...)
	return r
}

// mayFeed reports whether the results of a source can go to a topic.
func (p *Plan) mayFeed(source int, topic string) bool {
	s := p.Sources[source]
	feeds := func(name string) bool { return stream.IsGlob(name) || slices.Contains(p.Outputs(name), topic) }
	return s.regex != nil || slices.ContainsFunc(s.Spec.Topics, feeds)
}

// arrayResults returns the names and patterns of the results of the arrays that a source aggregates in the way e.
func (p *Plan) arrayResults(source int, e stream.Elementwise) (names []string) {
	s := p.Sources[source]
	fields := slices.DeleteFunc(p.ListedArrays(source), func(f stream.Field) bool { return f.Elements != e })
	for _, path := range sortedKeys(s.Spec.Map) { // The results of a renamed array do not look like the glob that takes it.
		if f := s.arrayField(stream.Field{}, path, e); p.mayTakeArray(s, f) {
			fields = append(fields, f)
		}
	}
	for _, op := range p.Operations {
		for _, f := range fields {
			names = append(names, p.Naming.Of(op.Name, f.Name))
		}
		for _, sel := range s.arrays {
			if sel.glob && sel.elements == e {
				glob := stream.OfElements(stream.Field{Name: strings.TrimPrefix(sel.text, stream.Outer)}, e).Name
				names = append(names, p.resultPatterns(op.Name, glob)...)
			}
		}
	}
	return once(names)
}

// isArrayResult reports whether a name can be that of a result of [:], or of one of its elements.
func (p *Plan) isArrayResult(name string) bool {
	array, _, _ := strings.Cut(name, "[")
	return p.MatchArrayResults()(array)
}

// MatchArrayResults returns a function that reports whether a name can be that of a result of [:].
func (p *Plan) MatchArrayResults() func(name string) bool {
	var patterns []string
	for source := range p.Sources {
		patterns = append(patterns, p.arrayResults(source, stream.EachElement)...)
	}
	return func(name string) bool { return matchesAnyPattern(patterns, name) }
}

// ResultOperation returns the operation that a field of a stored result is named after, or "". That includes an element in
// line protocol, whose position comes last whatever sink.fields says, as in wave_each_mean_2. isArray says that the name is
// like that of a whole result of [:]. Unlike in MatchArrayResults, the spec need not select the array any more.
func (p *Plan) ResultOperation(name string) (op string, isArray bool) {
	split := func(name string) (string, bool) {
		op, field := p.Naming.Split(name, p.Spec.Operations)
		_, isArray := arrayfield.CutName(field)
		return op, isArray
	}
	if array, _, isElement := arrayfield.CutPosition(name); isElement {
		if op, isArray := split(array); isArray {
			return op, false
		}
	}
	return split(name)
}

// operationResults returns ResultFields.Operations for the single values of one source. inputs is nil unless its fields are known.
func (p *Plan) operationResults(source int, inputs []string) (names []string) {
	s := p.Sources[source]
	var numbers []stream.Field
	for _, path := range inputs {
		numbers = append(numbers, stream.Field{Path: path})
	}
	anyListed := func(path string) (stream.Field, bool) { return stream.Field{Path: path}, true }
	fields := slices.Concat(s.fields, p.Select(source, numbers, anyListed))

	var globs []string
	if inputs == nil {
		globs = s.globs()
	}
	if len(globs) > 0 { // The results of a renamed field do not look like the glob that takes it.
		for _, path := range sortedKeys(s.Spec.Map) {
			fields = append(fields, s.rename(stream.Field{Path: path}))
		}
	}
	results := p.NamesOf([][]stream.Field{fields}).ResultFields()
	for _, op := range p.Operations {
		for _, f := range results {
			if f.Operation == op.Name && f.Of.Elements == stream.NoElements {
				names = append(names, f.Name)
			}
		}
		for _, glob := range globs {
			names = append(names, p.resultPatterns(op.Name, glob)...)
		}
	}
	return once(names)
}

// globs returns the globs by which a source takes fields. A source without a list of fields takes all.
func (s *Source) globs() (globs []string) {
	if s.takesAll() {
		return []string{"*"}
	}
	for _, sel := range s.take {
		if sel.glob {
			globs = append(globs, strings.TrimPrefix(sel.text, stream.Outer))
		}
	}
	return globs
}

// resultPatterns returns the patterns of the names that an operation has for the fields of a glob. They keep only what
// the glob has before its first wildcard and after its last.
func (p *Plan) resultPatterns(op, glob string) []string {
	// The dots beside ** are not in every path that it matches.
	begin := strings.TrimSuffix(glob[:strings.IndexAny(glob, stream.GlobCharacters)], ".")
	end := strings.TrimPrefix(glob[strings.LastIndexAny(glob, `*?]\`)+1:], ".")
	patterns := []string{p.ResultGlob(op, begin+"*"+end)}

	// A result has its default name if the one that sink.fields would give it is taken.
	for _, name := range sortedKeys(p.Naming.Taken) {
		if _, field := p.Naming.Split(name, []string{op}); field != "" && matchesPattern(patterns[0], name) {
			patterns = append(patterns, stream.OutputName(op, field))
		}
	}
	return patterns
}

// matchesPattern compares a name with one of ResultFields.Operations.
func matchesPattern(pattern, name string) bool {
	begin, end, hasStar := strings.Cut(pattern, "*")
	if !hasStar {
		return name == pattern
	}
	rest, begins := strings.CutPrefix(name, begin)
	return begins && strings.HasSuffix(rest, end)
}

// MayHave reports whether the results can have a field.
func (r ResultFields) MayHave(path string) bool {
	isInObject := func(object string) bool { return path == object || stream.IsInside(path, object) }
	if list, _, isElement := strings.Cut(path, "["); isElement && (slices.Contains(r.Lists, list) || matchesAnyPattern(r.arrays, list)) {
		return true
	}
	return r.AnyTag || slices.Contains(r.Names, path) || slices.ContainsFunc(r.Objects, isInObject) || r.MayCompute(path)
}

// MayCompute reports whether an operation can have a result with a name.
func (r ResultFields) MayCompute(name string) bool { return matchesAnyPattern(r.Operations, name) }

func matchesAnyPattern(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return matchesPattern(pattern, name) })
}

// All returns the names and patterns of all fields. An object is written as in group_by, such as tags.*.
func (r ResultFields) All() []string {
	all := slices.Concat(r.Names, r.Operations)
	for _, object := range r.Objects {
		all = append(all, object+stream.AllEntries)
	}
	return all
}
