package records

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file compares the schemas of a topic and words the result. A worker and plan both use it, so that they agree.

const (
	changeBack = "Change the type back in the producer. If the change is intended, %s."
	// notAlwaysNumber is the title for a field whose type is not known to have changed.
	notAlwaysNumber = "A field is not a number in some records"
)

// TypeChanges collects the fields that are not aggregated in one schema of a topic, because their type differs from
// that in its other schemas. It is not safe for concurrent use.
type TypeChanges struct {
	plan   *planner.Plan
	source int
	topic  string
	schema *format.Schema
	name   string

	fields []typeChange
	found  []finding.Finding // caches Findings; nil after fields has changed
}

// typeChange is a field that is aggregated only in another schema.
type typeChange struct {
	path      string
	from, to  string // the types
	other     *format.Schema
	isEarlier bool // the registry has other as an earlier version
	isArray   bool // in some other schema, [:] or [*] selects the field
}

// wanted names what the spec selects.
func (c typeChange) wanted() string {
	if c.isArray {
		return "an array of numbers"
	}
	return "a number"
}

// NewTypeChanges begins to check a schema, which has the source's names. name is for messages, such as "schema 17".
func NewTypeChanges(plan *planner.Plan, source int, topic string, schema *format.Schema, name string) *TypeChanges {
	return &TypeChanges{plan: plan, source: source, topic: topic, schema: schema, name: name}
}

// Compare adds the fields that are aggregated in another schema, and have a different type in this one. isEarlier says
// that the registry has the other schema as an earlier version. The order of records does not prove that, because old
// and new producers can write at the same time.
func (t *TypeChanges) Compare(other *format.Schema, isEarlier bool) {
	name := other.Root().Name
	sameRecord := name == t.schema.Root().Name || slices.Contains(t.schema.Names(), name)
	if other == t.schema || !sameRecord {
		return
	}
	aggregated := t.aggregated()
	for _, item := range t.plan.Taken(t.source, other) {
		path, _ := stream.CutElements(item)
		if aggregated[path] {
			continue
		}
		before, _, _ := other.Field(path)
		if now, exists, _ := t.schema.Field(path); exists && now.Type != before.Type {
			t.add(typeChange{path, before.Type, now.Type, other, isEarlier, item != path})
		}
	}
}

// aggregated returns the paths of the single values and the arrays that have operations in the schema. So a number that
// has become an array is no change if [:] or [*] selects that, since none of its values is lost.
func (t *TypeChanges) aggregated() map[string]bool {
	paths := map[string]bool{}
	for _, item := range t.plan.Taken(t.source, t.schema) {
		path, _ := stream.CutElements(item)
		paths[path] = true
	}
	return paths
}

// add keeps the first change of each field, unless only a later one is confirmed by the registry.
func (t *TypeChanges) add(c typeChange) {
	switch i := t.index(c.path); {
	case i < 0:
		t.fields = append(t.fields, c)
	case c.isEarlier && !t.fields[i].isEarlier:
		c.isArray = c.isArray || t.fields[i].isArray
		t.fields[i] = c
	case c.isArray && !t.fields[i].isArray:
		t.fields[i].isArray = true
	default:
		return
	}
	t.found = nil
}

func (t *TypeChanges) index(path string) int {
	return slices.IndexFunc(t.fields, func(c typeChange) bool { return c.path == path })
}

// Findings returns a finding for each field. The caller must not modify the slice.
func (t *TypeChanges) Findings() []finding.Finding {
	if len(t.found) == len(t.fields) {
		return t.found
	}
	leaves := t.schema.Leaves(nil)
	remedy := t.remedy(leaves)
	var globs []string
	for _, c := range t.fields {
		if glob := t.arrayGlob(leaves, c.path); glob != "" {
			globs = append(globs, glob)
		}
	}
	for _, c := range t.fields {
		var f finding.Finding
		switch glob := t.arrayGlob(leaves, c.path); {
		case glob == "":
			f = t.describe(c, remedy)
			f.Action += listingCaution(leaves, c.path)
		case t.isListed(c.path):
			f = t.describe(c, "")
			f.Action += fmt.Sprintf(" Globs such as %q and %q select the field in both types.", strings.TrimSuffix(glob, stream.Each), glob)
		default:
			f = t.describe(c, arrayRemedy(t.plan, t.source, globs))
		}
		t.found = append(t.found, f.On(t.topic).In("field "+c.path))
	}
	return t.found
}

// arrayGlob returns the glob that would select a field which has become an array of numbers, or "".
func (t *TypeChanges) arrayGlob(leaves []stream.Leaf, path string) string {
	for _, l := range leaves {
		if l.IsPlain(t.plan.Spec.Sources[t.source].Booleans) && !l.Unreadable && l.Name() == path+"[]" {
			return t.plan.ArrayGlob(t.source, l)
		}
	}
	return ""
}

// arrayRemedy returns a clause with the globs for numbers that have become arrays. To list such an array by name would
// make the records with a single number unusable.
func arrayRemedy(plan *planner.Plan, source int, globs []string) string {
	return fmt.Sprintf("aggregate the arrays too by writing %s. %s", plan.AdviseFields(source, globs), planner.WhenAll)
}

// isListed reports whether the records of the schema are unusable because the spec lists a field, or its elements.
func (t *TypeChanges) isListed(path string) bool {
	return slices.ContainsFunc(t.plan.MustBeNumbers(t.source), func(listed string) bool {
		field, _ := stream.CutElements(listed)
		return field == path && t.schema.WhyNoNumber(t.name, listed) != ""
	})
}

func (t *TypeChanges) describe(c typeChange, remedy string) finding.Finding {
	if t.isListed(c.path) {
		unlist := "change fields so that it no longer lists this one"
		if !t.plan.HasOneTopic(t.source) {
			unlist += ". Unless a glob selects it, that also removes its statistics in the source's other topics"
		}
		edit := cmp.Or(t.plan.OwnEntry(t.source), unlist)
		return finding.Problem(finding.FieldTypeChanged, "Field %s of topic %s is of type %s in the records with %s. The spec "+
			"lists it as %s, so these records cannot be used.", c.path, t.topic, c.to, t.name, c.wanted()).Do(changeBack, edit)
	}
	if c.isEarlier {
		return finding.Problem(finding.FieldTypeChanged, "Field %s of topic %s changed from %s to %s in %s, "+
			"so its statistics are null.", c.path, t.topic, c.from, c.to, t.name).Do(changeBack, remedy)
	}
	return finding.Problem(finding.FieldTypeChanged, "Field %s of topic %s is of type %s in the records with %s, so these "+
		"records are missing from its statistics. In another schema, it is of type %s.", c.path, t.topic, c.to, t.name, c.from).
		Titled(notAlwaysNumber).Do("Have all producers write the field as %s. If both types are intended, %s.", c.wanted(), remedy)
}

// listingCaution returns the sentences that follow the remedy for a field that has become an array, a record or a map
// with numbers, and otherwise "". A listed v[0] must fit every schema that has a v, whereas a glob skips the schemas
// that it does not fit.
func listingCaution(leaves []stream.Leaf, path string) string {
	i := slices.IndexFunc(leaves, func(l stream.Leaf) bool {
		return l.Kind == stream.LeafPlain && !l.Unreadable && stream.IsInside(l.First(), path)
	})
	if i < 0 {
		return ""
	}
	leaf := leaves[i]
	caution := fmt.Sprintf(" If you list %s in fields, the records in which %s is a single number cannot be used.", leaf.Range(), path)
	lastKey := 0
	for n, step := range leaf.Steps {
		if step.Entry {
			return caution // No glob looks into a map.
		}
		if !step.Array {
			lastKey = n
		}
	}
	glob := stream.Leaf{Steps: slices.Clone(leaf.Steps)}
	glob.Steps[lastKey].Key = "*"
	return caution + fmt.Sprintf(" A glob such as %q keeps them usable, but selects nothing within an excluded field.", glob.Range())
}

// remedy covers all fields that arrayRemedy does not, since each list of excluded fields would replace the others.
func (t *TypeChanges) remedy(leaves []stream.Leaf) string {
	coverage := t.plan.NewCoverage(t.source)
	var paths []string
	for _, c := range t.fields {
		if t.arrayGlob(leaves, c.path) != "" {
			continue
		}
		paths = append(paths, c.path)
		i := slices.IndexFunc(leaves, func(l stream.Leaf) bool { return l.First() == c.path })
		if i < 0 || c.isArray { // A formula that converts the field would make the records with an array bad.
			continue
		}
		leaf := leaves[i]
		if leaf.Kind == stream.LeafString {
			leaf.Kind = stream.LeafQuoted // The strings probably still hold numbers.
		}
		coverage.Add([]stream.Leaf{{Steps: leaf.Steps, Kind: stream.LeafPlain}}, c.other)
		coverage.Add([]stream.Leaf{leaf}, t.schema)
	}
	return typeRemedy(t.plan, t.source, paths, t.takenWithin(paths), coverage)
}

// takenWithin returns the elements and members of some fields that are aggregated only because a glob selects them.
func (t *TypeChanges) takenWithin(paths []string) (inner []string) {
	listed := t.plan.Listed(t.source)
	for _, taken := range t.plan.Taken(t.source, t.schema) {
		holdsIt := func(path string) bool { return stream.IsInside(taken, path) }
		if slices.ContainsFunc(paths, holdsIt) && !slices.Contains(listed, taken) {
			inner = append(inner, taken)
		}
	}
	return inner
}

// typeRemedy returns a clause with the settings that accept the other type of some fields. coverage has seen both types.
// inner has what is aggregated within these fields, and would be excluded with them.
func typeRemedy(plan *planner.Plan, source int, paths, inner []string, coverage *planner.Coverage) string {
	if news := coverage.News(); len(news) > 0 && len(news[0].Paths) == len(paths) && !news[0].Write.IsZero() {
		return strings.TrimRight(fmt.Sprintf("you can convert the values by writing %s. %s", news[0].Write, news[0].Renames), ". ")
	}
	from := &plan.Spec.Sources[source]
	exclude := plan.Spec.Advise(advice.Set(from.Path+".exclude_fields", slices.Concat(from.ExcludeFields, paths)))
	var losses []string
	if len(inner) > 0 {
		losses = append(losses, words.List(inner, 3))
	}
	if !plan.HasOneTopic(source) {
		losses = append(losses, words.List(paths, 3)+" in the source's other topics")
	}
	if len(losses) == 0 {
		return fmt.Sprintf("write %s", exclude)
	}
	remedy := fmt.Sprintf("write %s. That also removes the statistics of %s", exclude, strings.Join(losses, ", and of "))
	if separate := plan.OwnEntry(source); separate != "" {
		return remedy + ". To keep them, do not exclude anything, but " + separate
	}
	return remedy
}
