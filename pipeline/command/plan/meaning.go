package plan

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file works out what expressions compute from the fields of source records. It compares them by Tree.Digest, as
// a worker does when it decides which open windows can continue. So sum(v*2) means the same as sum(d) with
// derive: {d: v * 2}, and a change in d is a change of everything that reads it.

// meaning is what an expression or a setting stands for. The zero value is that of a missing one.
type meaning struct {
	text   string   // for messages only
	legend []string // what the names in text stand for, such as "d = v * 2"
	digest uint64
	terms  uint64 // the sum of the hashes of its names, constants and operators, which ignores their order
	gaps   int    // how often it reads a derived field that some source lacks
}

func (m meaning) String() string {
	if len(m.legend) == 0 {
		return m.text
	}
	return m.text + " (with " + strings.Join(m.legend, ", ") + ")"
}

// include notes that m is computed from a part.
func (m *meaning) include(part meaning) {
	m.legend = append(m.legend, without(part.legend, m.legend)...)
	m.terms += part.terms
	m.gaps += part.gaps
}

// literal returns the meaning of a text that stands only for itself, such as the path of a field.
func literal(text string) meaning {
	hash := sha256.Sum256([]byte(text))
	digest := binary.BigEndian.Uint64(hash[:])
	return meaning{text: text, digest: digest, terms: digest}
}

// composed returns the meaning of something that is made of parts. write puts the texts of the parts together.
func composed(write func(parts []string) string, parts ...meaning) meaning {
	m := literal(write(make([]string, len(parts))))
	var texts, digests []string
	for _, part := range parts {
		m.include(part)
		texts = append(texts, part.text)
		digests = append(digests, fmt.Sprint(part.digest))
	}
	m.text = write(texts)
	m.digest = literal(write(digests)).digest
	return m
}

func called(function string, arguments ...meaning) meaning {
	return composed(func(parts []string) string { return function + "(" + strings.Join(parts, ", ") + ")" }, arguments...)
}

// meaningOf returns the meaning of a tree, which may be nil. resolve gives the meanings of the names that it reads.
func meaningOf(tree *expression.Tree, resolve func(name string) meaning) meaning {
	if tree == nil {
		return meaning{}
	}
	if name, isName := tree.Root().Name(); isName {
		return resolve(name)
	}
	m := meaning{text: tree.String(), digest: tree.Digest(func(name string) uint64 { return resolve(name).digest })}
	for _, part := range planner.PartsOf(tree.Root()) {
		name, isName := part.Name()
		if !isName {
			m.include(literal(planner.SymbolOf(part)))
			continue
		}
		read := resolve(name)
		if read.text != name {
			read.legend = append([]string{name + " = " + read.text}, read.legend...)
		}
		m.include(read)
	}
	return m
}

// inSource returns the meaning of a source's where or of one of its derived fields.
func (v *version) inSource(s *planner.Source, tree *expression.Tree) meaning {
	if v.meanings == nil {
		v.meanings = map[*expression.Tree]meaning{}
	}
	if _, isKnown := v.meanings[tree]; !isKnown {
		v.meanings[tree] = meaningOf(tree, func(name string) meaning { return v.inside(s, name) })
	}
	return v.meanings[tree]
}

// inside returns what a name of a source stands for.
func (v *version) inside(s *planner.Source, name string) meaning {
	if tree := s.Derivation(name); tree != nil {
		return v.inSource(s, tree)
	}
	return literal(name)
}

// ownName undoes the renaming of a source's map.
func ownName(s *planner.Source, name string) string {
	for from, to := range s.Spec.Map {
		if to == name {
			return from
		}
	}
	return name
}

// outside returns what a name that is used outside the sources stands for.
func (v *version) outside(name string) meaning {
	sources := v.Plan.Sources
	var all []meaning
	for _, s := range sources {
		if m := v.inside(s, ownName(s, name)); m.text != name {
			all = append(all, m)
		}
	}
	if len(all) == 0 {
		return literal(name)
	}
	isDerived := slices.ContainsFunc(sources, func(s *planner.Source) bool { return s.Derivation(name) != nil })
	hasGap := isDerived && len(all) < len(sources)
	slices.SortFunc(all, byDigest)
	all = slices.CompactFunc(all, func(a, b meaning) bool { return a.digest == b.digest })
	m := all[0]
	if len(all) > 1 {
		m = composed(func(parts []string) string { return strings.Join(parts, " or ") }, all...)
	}
	if hasGap {
		m.gaps++
		m.legend = append(slices.Clone(m.legend), name+" derived in only some sources")
	}
	return m
}

func byDigest(a, b meaning) int { return cmp.Compare(a.digest, b.digest) }

// isRedefined reports whether a meaning in the base differs from one in the next version. A source that is added or
// removed can open or close a gap, but that change is reported by itself.
func (c *change) isRedefined(old, next meaning) bool {
	keepsSources := len(c.base.Spec.Sources) == len(c.next.Spec.Sources)
	return old.digest != next.digest || keepsSources && old.gaps != next.gaps
}

// uniqueMeaning returns the unique of a source over the fields of its records, whatever their order.
func (v *version) uniqueMeaning(s *planner.Source) meaning {
	u := s.Spec.Unique
	if u == nil {
		return meaning{}
	}
	var by []meaning
	for _, name := range u.By {
		by = append(by, v.inside(s, ownName(s, name)))
	}
	slices.SortFunc(by, byDigest)
	return composed(func(by []string) string { return specfields.UniqueText(&spec.Unique{By: by, Within: u.Within}) }, by...)
}

func (v *version) timeMeaning(s *planner.Source) meaning {
	t := s.Spec.Time
	if t == nil {
		return literal("the record's timestamp")
	}
	write := func(parts []string) string {
		return specfields.TimeText(&spec.TimeField{Field: parts[0], Unit: t.Unit, Timezone: t.Timezone})
	}
	return composed(write, v.inside(s, t.Field))
}

// definition returns what a column is computed of, and the setting that says so.
func (v *version) definition(c column) (path string, m meaning) {
	p := v.Spec
	if c.op != "" {
		s := v.Plan.Sources[c.source]
		if s.Derivation(c.field.Path) != nil {
			return s.Spec.Path + ".derive." + c.field.Path, v.inside(s, c.field.Path)
		}
		if c.field.Elements != stream.NoElements {
			return arrayDefinition(s, c.field)
		}
		return s.Spec.Path + ".map", literal(c.field.Path)
	}
	i := slices.IndexFunc(p.Aggregates, func(a spec.Named) bool { return a.Name == c.name })
	if i < 0 && p.Sink.Timestamps && stream.IsBound(c.name) {
		return "sink.timestamps", called(c.name)
	}
	if p.Top != nil && c.name == p.Top.Rank {
		return "top.rank", literal("the rank")
	}
	if i < 0 {
		return "group_by", v.outside(c.name)
	}
	tree, written := v.Plan.Aggregates[i].Formula()
	calls := map[string]meaning{}
	for _, call := range written {
		calls[call.Key] = v.callMeaning(call)
	}
	return "aggregates." + c.name, meaningOf(tree, func(key string) meaning { return calls[key] })
}

// arrayDefinition is definition for a field with [:] or [*], whose results keep their names if an element is excluded.
func arrayDefinition(s *planner.Source, f stream.Field) (path string, m meaning) {
	array := f.ArrayPath()
	var excluded []string
	for _, position := range s.ExcludedElements(array) {
		excluded = append(excluded, fmt.Sprintf("%s[%d]", array, position))
	}
	if len(excluded) == 0 {
		return s.Spec.Path + ".fields", literal(f.Path)
	}
	m = literal(f.Path + " without " + strings.Join(excluded, ", "))
	m.text = f.Path + " without " + list(excluded)
	return s.Spec.Path + ".exclude_fields", m
}

func (v *version) callMeaning(c *expression.Call) meaning {
	var arguments []meaning
	if c.Arg != nil {
		arguments = append(arguments, meaningOf(c.Arg, v.outside))
	}
	if c.Modulus != 0 {
		arguments[0] = called("wrapping", arguments[0], literal(strconv.FormatFloat(c.Modulus, 'f', -1, 64)))
	}
	if c.Y != nil {
		arguments = append(arguments, meaningOf(c.Y.Arg, v.outside))
	}
	for _, constant := range c.Params {
		text := fmt.Sprint(constant.Number)
		if constant.IsText {
			text = strconv.Quote(constant.Text)
		}
		arguments = append(arguments, literal(text))
	}
	return called(c.Function.Name, arguments...)
}

// asAggregate returns the definition of a column as that of an aggregate. Operations have rules of
// their own for few values. The first of a single value changes only stdev.
func (v *version) asAggregate(c column, definition meaning) meaning {
	if c.op == "" {
		return definition
	}
	m := called(c.op, definition)
	if n := v.Spec.MinSample; n > 2 || n == 2 && (c.op == "stdev" || v.Spec.SmallSample != spec.FirstValue) {
		return composed(func(parts []string) string { return fmt.Sprintf("%s with min_sample_size %d", parts[0], n) }, m)
	}
	return m
}

// isRearranged reports whether two expressions have the same names, constants and operators.
func isRearranged(a, b meaning) bool { return a.terms == b.terms }
