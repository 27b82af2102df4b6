package initspec

// This file chooses the numbers to aggregate, and how the spec names them.

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/internal/files/specwriter"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// maxFields limits the fields of a first spec, which somebody has to read.
const maxFields = 200

// maxPositions limits the elements of all arrays with [:], so that a result stays below stream.MaxListBytes. In JSON, each
// takes up to 28 bytes for each of the three operations.
const maxPositions = 10_000

// operations are those of every proposal. Each has a value for a single sample.
var operations = []string{"mean", "min", "max"}

// selection is the choice of fields.
type selection struct {
	fields          []string
	listed          []*column // of each of fields
	renames, derive [][2]string
	booleans        []string        // the paths of those that are left out
	results         map[string]bool // the names of fields in results
	omitted         [omissions][]string
	positions       int // of all arrays with [:]
}

// omission is a reason not to aggregate a number.
type omission int

const (
	identifies omission = iota
	constant
	outside
	rare
	unnameable
	tooMany
	omissions
)

var omissionTexts = [omissions]string{
	identifies: "they look like ids, codes or versions",
	constant:   "they do not change",
	outside:    "they are outside the readings, or in arrays of objects",
	rare:       "they are missing from the latest records",
	unnameable: "their names or types are not supported",
	tooMany:    "there are too many",
}

func (p *proposal) chooseFields() {
	p.results = map[string]bool{}
	p.increased = map[string]bool{}
	for _, c := range p.columns {
		if c.role == moment || p.isOverhead(c.path[c.path.shared(p.within):]) {
			continue
		}
		if c.numbers+c.quoted == 0 {
			p.noteBoolean(c)
			continue
		}
		if !c.path.isBelow(p.readings) {
			if c.role == measure && p.envelope == "" {
				p.omit(outside, c.path.name())
			}
			continue
		}
		switch inner := c.path[len(p.within):]; {
		case p.hasSeries() && (c.numbers == 0 || len(inner) > 1): // a tag
		case c.role == label:
			p.omit(identifies, inner.String())
		case inner[:len(inner)-1].needsWithin():
			p.omit(outside, inner.name())
		case p.has(onlyRecent) && !c.recent:
			p.omit(rare, inner.String())
		case len(p.results)+len(p.counted) >= maxFields:
			p.omit(tooMany, inner.String())
		case p.isConstant(c) && !p.onlyConstants() && !p.hasSeries():
			p.omit(constant, inner.String())
		case p.takeCounter(c, inner):
		case c.refused || p.has(plainNames) && !inner.plain() || !p.take(c, inner):
			p.omit(unnameable, inner.join(stream.Each))
		case len(p.listed) < len(p.fields):
			p.listed = append(p.listed, c)
		}
	}
	p.omitNull()
}

// omitNull names the numbers of schemas that no record has.
func (p *proposal) omitNull() {
	for _, schema := range p.schemas {
		for _, l := range schema.Leaves(nil) {
			name, inside := strings.CutPrefix(l.Name(), p.below(""))
			if inside && l.Kind <= stream.LeafDecimal && !l.Open() && p.byName[l.Name()] == nil && !slices.Contains(p.omitted[rare], name) {
				p.omit(rare, name)
			}
		}
	}
}

var ofField = regexp.MustCompile(`\.source\.(?:fields\[(\d+)\]|derive\.(\w+))$`)

// markRefused marks the columns at which errors point, and reports whether there are any.
func (p *proposal) markRefused(found []finding.Finding) (some bool) {
	for _, f := range found {
		if m := ofField.FindStringSubmatch(f.Path); m != nil && f.Severity == finding.Error {
			i, err := strconv.Atoi(m[1])
			if err != nil {
				i = slices.Index(p.fields, m[2])
			}
			if i >= 0 && i < len(p.listed) {
				p.listed[i].refused, some = true, true
			}
		}
	}
	return some
}

func (p *proposal) omit(why omission, name string) { p.omitted[why] = append(p.omitted[why], name) }

// take adds a column in the simplest way that makes no record bad, if there is one.
func (p *proposal) take(c *column, inner path) bool {
	clean := c.words == 0 && p.objects[c.path.name()] == nil && p.takes(c, stream.Number)
	switch arrays := inner[len(inner)-1].arrays; {
	case arrays == 1 && p.needsGlob(c, inner):
		p.takeElements(c, inner)
		item := &p.fields[len(p.fields)-1]
		*item = "[" + (*item)[:1] + "]" + (*item)[1:]
	case arrays > 1 || arrays == 1 && !(clean && inner.nameable()):
		return false
	case arrays == 1:
		p.takeElements(c, inner)
	case clean && inner.nameable():
		p.list(inner.String())
	case p.objects[c.path.name()] != nil:
		return false
	case !inner.nameable():
		return clean && p.listByGlob(inner)
	case c.words+c.quoted == 0 && !p.takes(c, stream.Number) && strings.ContainsAny(inner.String(), " \t\n"):
		return false // no path of a schema has white space
	default:
		name := p.newResult(stream.AvroName(inner.String()) + "_number")
		p.fields, p.derive = append(p.fields, name), append(p.derive, [2]string{name, "number(" + c.path.expression(p.within) + ")"})
	}
	return true
}

// needsGlob reports whether an array has words among its elements. A glob skips them, but they would make their records
// bad if fields listed the array's name.
func (p *proposal) needsGlob(c *column, inner path) bool {
	return c.words > 0 && len(p.schemas) == 0 && c.quoted == 0 && inner.plain()
}

// list adds a field, under another name if its results would have those of another one.
func (p *proposal) list(field string) {
	p.fields = append(p.fields, field)
	usual := resultName(field)
	if name := p.newResult(usual); name != usual {
		p.renames = append(p.renames, [2]string{field, name})
	}
}

var globEscapes = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`, `]`, `\]`)

// listByGlob adds a field at the top whose name would be taken for a glob, by the glob that matches only it.
func (p *proposal) listByGlob(inner path) bool {
	key := inner[0].key
	if len(inner) > 1 || key == "" || key[0] == '$' || p.results[resultName(key)] {
		return false
	}
	p.fields, p.results[resultName(key)] = append(p.fields, globEscapes.Replace(key)), true
	return true
}

// takeElements adds an array with a result for each position, unless the results would become too large.
func (p *proposal) takeElements(c *column, inner path) {
	way := stream.AllElements
	if p.positions+c.length <= maxPositions {
		way = stream.EachElement
		p.positions += c.length
	}
	array := stream.Field{Path: inner.String(), Name: resultName(inner.String())}
	usual := array.Name
	for p.results[stream.OfElements(array, way).Name] {
		array.Name += "_"
	}
	if array.Name != usual {
		p.renames = append(p.renames, [2]string{array.Path, array.Name})
	}
	f := stream.OfElements(array, way)
	p.fields = append(p.fields, f.Path)
	p.results[f.Name] = true
}

// noteBoolean notes a column of booleans among the readings, so that a comment can say how to aggregate it.
func (p *proposal) noteBoolean(c *column) {
	if c.words > 0 || len(c.cells) == 0 || !c.path.isBelow(p.readings) {
		return
	}
	inner := c.path[len(p.within):]
	if inner.nameable() && !inner[:len(inner)-1].needsWithin() && inner[len(inner)-1].arrays <= 1 {
		p.booleans = append(p.booleans, inner.join(stream.Each))
	}
}

func (p *proposal) newResult(name string) string { return specwriter.Unique(name, "_", p.results) }

// resultName returns what follows the operation in the names of a field's results.
func resultName(field string) string { return stream.OutputName("", field)[1:] }
