package planner

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/shape"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/timestring"
	"github.com/aggrun/aggrun/spec"
)

// Source is one compiled source of a plan: what is read of its records, and what is computed of
// them before they go to their windows.
type Source struct {
	Spec  spec.Source
	regex *regexp.Regexp

	columns []stream.Column   // that decoders fill, whatever fields join
	Numbers int               // of them in Batch.Numbers
	Texts   int               // of them in Batch.Texts
	outside map[string]string // the paths of the fields that map renames, by their names outside the source

	Lookups     []*Lookup       // by Spec.Lookups
	Derived     []derived       // each after those that it reads
	instances   []instance      // in the order of evaluation
	precomputed *precomputed    // nil if the decoder evaluates none of them, and no where
	reliance    [risks]reliance // which results rely on which instances; empty without Lookups
	Meta        bool            // an expression reads $topic or $partition
	Where       *expression.Expression
	where       *parsed // nil if the source has none
	Expect      []Condition
	Tests       []stream.Column  // that Where needs
	TestsTime   bool             // Where reads the event time, so Tests has Timing
	Timing      []stream.Column  // that event time needs
	Zone        *timestring.Zone // of event times without an offset
	// Stamps is the slot in Batch.Numbers of the records' timestamps in seconds, which give a year to times that have none.
	// It is Absent unless the source needs them. No decoder fills it, so it is not among the columns.
	Stamps int

	// alwaysGuarded says of each derived field that expressions read whether all of them provide for a missing value.
	alwaysGuarded map[string]bool
	tested        []string       // the names that where depends on
	timeSteps     []int          // the instances that a derived event time needs, and then its own
	views         []timeView     // in which expressions read the event time
	Groups        []GroupColumn  // of group_by, then of series
	Matches       []GroupColumn  // of the names of group_by that window.keep has too; they are not in Groups
	Unique        Unique         // what identifies a row
	Inputs        []Argument     // by Plan.Inputs
	bare          map[string]int // inputs that are only a numeric field or a derived field, by path or name
	Starts        *Starts        // nil: its counters do not say when they started
	fields        []stream.Field // derived fields whose operations are computed

	take    []selector // the items of fields that select single values
	arrays  []selector // the others
	leave   []selector // exclude_fields
	missing []missingEntry
	needs   []fieldReference
	// expected has the fields that the conditions of Expect name.
	expected []fieldReference

	Basis uint32 // checkpoint.Basis.Hash

	identity        checkpoint.Identity
	frame           string // what identity.Frame hashes after the position of the source
	IdentitySection string // the same as checkpoints have it; "" if the source has no identity

	UsedTables []UsedTable // those of Lookups that the spec reads (tableedits.go)
}

// Argument is where the values of an input come from: an expression, a derived
// field, a column, or nowhere.
type Argument struct {
	meaning        shape.Meaning
	withoutModulus shape.Meaning // what meaning would be without wrapping
	values         shape.Meaning // of x alone, without a condition, max_rate or modulus

	Expr     *expression.Expression
	at       string    // the path in the spec of the first aggregate that has the argument
	operands []Operand // as in Computation
	derived  use
	Slot     int    // of the column, or Absent
	field    string // the path of the field whose numbers are in the column
	Text     bool
	Tagged   bool     // the texts are group values, of any type
	from     []string // if Tagged: the paths of the fields whose values it may have
	columns  []string // if Tagged: the columns of lookup tables whose text it may have
	Spread   *Spread  // the columns that Expr reads, if it has a row for each element of an array
}

// Absent is the slot of a value that has no column.
const Absent = -1

// GroupColumn is where the values of one part of group_by come from.
type GroupColumn struct {
	Kind    GroupKind
	path    string   // of GroupKey
	entries bool     // it has all entries of the object at path
	Without []string // the entries that are no part of the value
	Slot    int
	Rest    int // of GroupNumber: the slot of its rests, or Absent
	derived use // of a derived field

	// Of a derived field: the types that its values have by themselves, and the fields whose values it may have.
	types []stream.KeyType
	from  []string
}

// GroupKind says where a group value comes from.
type GroupKind uint8

// The kinds of group values.
const (
	GroupKey       GroupKind = iota // a column of form Key
	GroupNumber                     // a derived number
	GroupBoolean                    // a derived truth value
	GroupText                       // a derived text
	GroupTopic                      // $topic
	GroupPartition                  // $partition
)

// The names of a record's metadata.
const (
	metaKey       = "$key"
	metaTopic     = "$topic"
	metaPartition = "$partition"
)

// isMeta reports whether a path names a record's metadata, such as its key and headers, rather than a field of its value.
// A leading $ does not tell, since the names of fields can have one too.
func isMeta(path string) bool {
	names := []string{metaTopic, metaPartition, spec.OwnTime, spec.Measurement, stream.FieldNames}
	return slices.Contains(names, path) || !stream.InValue(path)
}

// fieldReference is a field that the spec names, for messages when no schema has it.
type fieldReference struct {
	path    string // in the source's records
	form    stream.Form
	name    string          // as the user wrote it
	at      string          // the path of the value in the spec that names it
	offset  int             // in that value's text
	shared  bool            // another source may have it instead
	listed  bool            // by fields
	read    expression.Read // if an expression names it
	mayJoin bool            // it is an operand of a + or || that may have been meant to join strings
}

// findColumn finds the column of a field in a form.
func (s *Source) findColumn(path string, form stream.Form) (stream.Column, bool) {
	for _, c := range s.columns {
		if c.Path == path && (c.Form == form || c.Form == stream.Boolean && form == stream.Number) {
			return c, true
		}
	}
	return stream.Column{}, false
}

// column gives the slot of a field in a form, adding the column the first time.
func (s *Source) column(path string, form stream.Form) int {
	if c, ok := s.findColumn(path, form); ok {
		return c.Slot
	}
	next := &s.Numbers
	if form.InTexts() || stream.HasEvery(path) {
		next = &s.Texts
	}
	s.columns = append(s.columns, stream.Column{Path: path, Form: form, Slot: *next})
	*next++
	return *next - 1
}

// needStamps gives the timestamps of the records a slot.
func (s *Source) needStamps() {
	if s.Stamps == Absent {
		s.Stamps = s.Numbers
		s.Numbers++
	}
}

// columnIf is like column, but gives Absent if path is empty.
func (s *Source) columnIf(path string, form stream.Form) int {
	if path == "" {
		return Absent
	}
	return s.column(path, form)
}

// path is the path of the field that has a name outside the source: the field that map renames
// to it, or else name itself. It is "" if map gives that field another name.
func (s *Source) path(name string) string {
	if path, ok := s.outside[name]; ok {
		return path
	}
	if _, renamed := s.Spec.Map[name]; renamed {
		return ""
	}
	return name
}

// find finds a derived field, or a column of a lookup table.
func (s *Source) find(name string) (derived, bool) {
	i := slices.IndexFunc(s.Derived, func(d derived) bool { return d.name == name })
	if i < 0 {
		return s.tableField(name)
	}
	return s.Derived[i], true
}

// scope gives the types of metadata and derived fields.
func (s *Source) scope(name string) (expression.Type, bool) {
	switch name {
	case metaKey:
		return s.keyType(), true
	case metaTopic:
		return expression.Text, true
	case metaPartition:
		return expression.Number, true
	}
	if stream.IsHeader(name) {
		return expression.Text, true
	}
	if s.isEventTime(name) {
		return expression.Whole, true
	}
	switch d, ok := s.find(name); {
	case !ok || d.Kind == expression.Value:
		return expression.Any, ok
	case d.checked.HasParts():
		return expression.Whole, true
	default:
		return d.Kind, true
	}
}

// named reports whether the source's patterns match the topic.
func (s *Source) named(topic string) bool {
	if s.regex != nil {
		return s.regex.MatchString(topic)
	}
	return matchesAny(s.Spec.Topics, topic)
}

// exact are the topics that the source names without a pattern.
func (s *Source) exact() []string {
	return slices.DeleteFunc(slices.Clone(s.Spec.Topics), stream.IsGlob)
}

// compileSource checks one source by itself: its patterns, names and expressions.
func (p *Plan) compileSource(src spec.Source) (d *sourceCompiler, errs spec.Errors) {
	s := &Source{Spec: src, outside: map[string]string{}, bare: map[string]int{}, Stamps: Absent}
	s.alwaysGuarded = map[string]bool{}
	d = &sourceCompiler{Source: s, plan: p}
	for _, list := range []struct {
		at    string
		globs []string
	}{{"topics", src.Topics}, {"exclude", src.Exclude}} {
		errs = append(errs, p.checkGlobs(src.Path+"."+list.at, list.globs)...)
	}
	items, wrong := p.selectors(src.Path+".fields", src.Fields, p.seriesOperation() == "")
	s.take, s.arrays = splitArrays(items)
	errs = slices.Concat(errs, wrong, p.checkArrays(s))
	s.leave, wrong = p.exclusions(src.Path+".exclude_fields", src.ExcludeFields)
	errs = append(errs, wrong...)
	if src.Regex != "" {
		var err error
		if s.regex, err = wholly(src.Regex); err != nil {
			errs = append(errs, p.Spec.Errorf(src.Path+".regex", "%v", err))
		}
	}
	errs = append(errs, p.checkMap(s)...)
	errs = append(errs, p.checkListed(s)...)
	errs = append(errs, p.checkKeyUses(s)...)
	for path, name := range src.Map {
		s.outside[name] = path
	}
	if src.Time != nil {
		s.Zone = timestring.NewZone(src.Time.Clock())
	}
	if src.Time != nil && !derives(src, src.Time.Field) {
		s.Timing = []stream.Column{{Path: src.Time.Field, Form: stream.Time, Unit: string(src.Time.Unit), Zone: s.Zone}}
		s.columns = append(s.columns, s.Timing...)
		s.needs = append(s.needs, fieldReference{path: src.Time.Field, form: stream.Time, name: src.Time.Field, at: src.Path + ".time.field"})
	}
	if wrong := d.compileLookups(); wrong != nil {
		return d, append(errs, wrong...)
	}
	errs = append(errs, d.compileMissing()...)
	errs = append(errs, d.compileRecord()...)
	for _, l := range s.Lookups {
		d.bindKeys(l)
	}
	d.addListedColumns()
	if i := s.TimeIndex(); i >= 0 && s.Derived[i].Kind == expression.Text {
		s.needStamps()
	}
	return d, append(errs, p.checkDerivedTime(s)...)
}

// wholly compiles an expression that matches whole names only.
func wholly(regex string) (*regexp.Regexp, error) {
	if _, err := regexp.Compile(regex); err != nil {
		return nil, err // this error quotes the user's own text
	}
	if re, err := regexp.Compile(`^(?:` + regex + `)$`); err == nil {
		return re, nil
	}
	return regexp.Compile(`^(?:` + regex + `\E)$`) // after a \Q without its end, what follows would be text
}

// checkMap finds two fields that get the same name, and names that are taken.
func (p *Plan) checkMap(s *Source) (errs spec.Errors) {
	by := map[string]string{}
	for _, from := range sortedKeys(s.Spec.Map) {
		to, at := s.Spec.Map[from], s.Spec.Path+".map."+from
		if other, ok := by[to]; ok {
			errs = append(errs, p.Spec.Errorf(at, "%s and %s are both renamed to %s, but output names must be unique",
				other, from, to))
		}
		if derives(s.Spec, from) {
			errs = append(errs, p.Spec.Errorf(at, "%s is also the name of a derived field, so the name would be ambiguous outside the source; give the derived field another name", from))
		}
		if derives(s.Spec, to) {
			errs = append(errs, p.Spec.Errorf(at,
				"%s is also the name of a derived field, but output names must be unique", to))
		}
		if strings.HasPrefix(to, "$") {
			errs = append(errs, p.Spec.Errorf(at,
				"found the name %q, but names that begin with $ are reserved for record metadata", to))
		}
		if object, entries := stream.ObjectOf(from); entries {
			errs = append(errs, p.Spec.Errorf(at,
				"map can rename an object, but not its entries. Write `map: {%s: %s}`, and use `%[2]s.*` in group_by",
				object, strings.TrimSuffix(to, stream.AllEntries)))
		}
		by[to] = from
	}
	return errs
}

// checkListed finds two listed fields of one topic whose results would have one name. Of several
// topics, each may have one of the fields.
func (p *Plan) checkListed(s *Source) (errs spec.Errors) {
	if len(p.Operations) == 0 || !s.oneTopic() {
		return nil
	}
	by := map[string]string{}
	for _, sel := range slices.Concat(s.take, s.arrays) {
		if sel.glob {
			continue
		}
		f := s.arrayField(stream.Field{}, sel.text, sel.elements)
		name := stream.OutputName("", f.Name)
		if other, ok := by[name]; ok && other != f.Path {
			errs = append(errs, p.Spec.Errorf(fmt.Sprintf("%s.fields[%d]", s.Spec.Path, sel.item),
				"the results of %s and %s would have the same names. Rename one of them with map", other, f.Path))
		}
		by[name] = f.Path
	}
	return errs
}

func derives(s spec.Source, name string) bool {
	return slices.ContainsFunc(s.Derive, func(n spec.Named) bool { return n.Name == name })
}

func (p *Plan) checkGlobs(at string, globs []string) (errs spec.Errors) {
	for i, g := range globs {
		if !validGlob(g) {
			errs = append(errs, p.Spec.Errorf(fmt.Sprintf("%s[%d]", at, i),
				"invalid glob %q; the supported wildcards are *, ? and [a-z]", g))
		}
	}
	return errs
}
