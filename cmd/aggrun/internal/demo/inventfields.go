package demo

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/example"
	"github.com/aggrun/aggrun/internal/arrayfield"
	"github.com/aggrun/aggrun/internal/exprsyntax"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// inventFields gives topics the signals of example topics, and the fields that the
// plans read from them. Topics whose fields are joined in one record have no
// signals, because their names would clash there.
func inventFields(plans []*planner.Plan, names []string) []example.Topic {
	var topics []example.Topic
	for _, name := range names {
		topic := example.Topic{Name: name, Signals: demoFields}
		for _, p := range plans {
			i, ok := p.SourceOf(name)
			if !ok {
				continue
			}
			if len(p.Spec.Sources) > 1 {
				topic.Signals = 0
			}
			key, value := splitKey(fieldsOf(p, i))
			topic.Key = append(topic.Key, key...)
			topic.Fields = append(topic.Fields, wrapped(p.Spec.Sources[i].Within, value)...)
			topic.Plain = p.Spec.Sources[i].Format == spec.FormatJSON
		}
		topic.Fields = slices.DeleteFunc(topic.Fields, func(f example.Field) bool {
			return slices.Contains(signalNames(topic.Signals), f.Path)
		})
		topics = append(topics, topic)
	}
	return topics
}

// splitKey returns the fields of the key, with paths that begin there, and those of the value.
func splitKey(fields []example.Field) (key, value []example.Field) {
	for _, f := range fields {
		var inKey bool
		if f.Path, inKey = strings.CutPrefix(f.Path, stream.InKey); inKey {
			key = append(key, f)
		} else {
			value = append(value, f)
		}
	}
	return key, value
}

// wrapped returns the paths of fields from the record itself. Where an envelope holds them, it holds the
// signals of example topics, too.
func wrapped(within string, fields []example.Field) (all []example.Field) {
	if within != "" {
		for _, name := range signalNames(demoFields)[1:] {
			if !slices.ContainsFunc(fields, func(f example.Field) bool { return f.Path == name }) {
				fields = append(fields, example.Field{Path: name})
			}
		}
	}
	for _, f := range fields {
		path, outer := strings.CutPrefix(f.Path, stream.Outer)
		if f.Path = path; within != "" && !outer {
			f.Path = within + "." + path
		}
		all = append(all, f)
	}
	return all
}

// fieldsOf returns the fields that a plan reads from one of its sources, sorted by
// path. If a field is read in several forms, the last of these in ranks decides its
// type, which can be read in the others too.
func fieldsOf(p *planner.Plan, source int) (fields []example.Field) {
	src := p.Spec.Sources[source]
	rank := map[string]int{}
	want := func(path string, form stream.Form) {
		if form == stream.Entries {
			path, form = path+".site", stream.Text
		}
		group := form == stream.Key && slices.Contains(p.Spec.GroupBy, cmp.Or(src.Map[path], path))
		r := slices.IndexFunc(ranks, func(r ranked) bool { return r.form == form && r.group == group })
		rank[path] = max(rank[path], r)
	}
	numbers, booleans := pathsOf(p, source)
	numbers = append(numbers, p.Listed(source)...)
	for _, path := range numbers {
		want(path, stream.Number)
	}
	for _, path := range booleans {
		want(path, stream.Boolean)
	}
	for path := range src.Map {
		if !slices.Contains(numbers, path+lastElement) {
			want(path, stream.Key)
		}
	}
	for _, n := range p.Named(source) {
		if !n.Shared || owner(p, n.Path) == source {
			want(strings.ReplaceAll(n.Path, "[*]", "[0]"), n.Form)
		}
	}
	for _, path := range slices.Sorted(maps.Keys(rank)) {
		f := example.Field{Path: path, Kind: ranks[rank[path]].kind}
		switch f.Kind {
		case example.Word:
			f.Words = append(literals(p), "other")
		case example.Moment:
			f.Unit = units[src.Time.Unit]
		}
		fields = append(fields, f)
	}
	return fields
}

// lastElement follows the path of an invented array, and so gives it six elements.
const lastElement = "[5]"

// pathsOf returns a path that each item in the fields of a source matches. With source.booleans, each glob with a star
// also gets a boolean. Every topic already has the numbers that one star takes.
func pathsOf(p *planner.Plan, source int) (numbers, booleans []string) {
	src := p.Spec.Sources[source]
	own := "" // It keeps the names of several sources apart.
	if len(p.Spec.Sources) > 1 {
		own = strconv.Itoa(source)
	}
	items := src.Fields
	if len(items) == 0 {
		items = []string{"*"}
	}
	for _, item := range items {
		if array, ending := arrayfield.CutItem(item); ending != "" {
			numbers = append(numbers, matching(array, "wave"+own)+lastElement)
			continue
		}
		if item != "*" {
			numbers = append(numbers, matching(item, "0"))
		}
		if src.Booleans && strings.Contains(item, "*") {
			booleans = append(booleans, matching(item, "flag"+own))
		}
	}
	return numbers, booleans
}

// matching returns a path that a glob matches, with a word in the place of its stars.
func matching(glob, word string) string {
	filled := wildcard.ReplaceAllStringFunc(glob, func(found string) string {
		if found[0] == '*' {
			return word
		}
		return character(found)
	})
	names := strings.Split(filled, ".")
	for i, name := range names {
		if strings.HasPrefix(name, "0") {
			names[i] = "x" + name[1:]
		}
	}
	return strings.Join(names, ".")
}

var (
	wildcard = regexp.MustCompile(`\*+|\?|\[[^\]]*\]`)
	index    = regexp.MustCompile(`^\[([0-9]*)(:[0-9]+)?\]$`) // of an element, or a range
)

// character replaces a wildcard by a character that it stands for, and a range by its first element.
func character(found string) string {
	if i := index.FindStringSubmatch(found); i != nil {
		return "[" + cmp.Or(i[1], "0") + "]"
	}
	if class, ok := strings.CutPrefix(found, "["); ok {
		return class[:1]
	}
	return "0"
}

// ranked is a form in which a field is read, and the kind of field that is made for
// it.
type ranked struct {
	form  stream.Form
	group bool // read by group_by
	kind  example.Kind
}

var ranks = []ranked{
	{stream.Key, false, example.Signal},
	{stream.Number, false, example.Signal},
	{stream.Key, true, example.Index},
	{stream.Boolean, false, example.Flag},
	{stream.Text, false, example.Word},
	{stream.Time, false, example.Moment},
}

// owner returns the source that has a field of which the plan only knows the name.
// This is the source whose map, derive or fields has the name, or else the first
// one.
func owner(p *planner.Plan, name string) int {
	return max(0, slices.IndexFunc(p.Spec.Sources, func(s spec.Source) bool {
		for _, to := range s.Map {
			if to == name {
				return true
			}
		}
		derived := slices.ContainsFunc(s.Derive, func(n spec.Named) bool { return n.Name == name })
		return derived || slices.Contains(s.Fields, name)
	}))
}

var units = map[spec.TimeUnit]time.Duration{
	spec.Seconds: time.Second, spec.Milliseconds: time.Millisecond,
	spec.Microseconds: time.Microsecond, spec.Nanoseconds: time.Nanosecond,
}

// literals returns the texts in a plan's expressions.
func literals(p *planner.Plan) (words []string) {
	for _, e := range p.Expressions() {
		words = append(words, exprsyntax.Strings(e.Text)...)
	}
	return words
}

// signalNames returns the fields that every example topic has.
func signalNames(n int) []string {
	names := []string{"time"}
	for i := range n {
		names = append(names, example.SignalName(i))
	}
	return names
}
