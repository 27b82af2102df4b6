package initspec

// This file finds candidates for group_by.

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

const (
	maxCandidates = 5
	maxLabel      = 100 // bytes; what is longer is a message
)

// grouping is the choice of groups. Pooling is the default, unless it would mix quantities.
type grouping struct {
	groupBy    []string
	candidates []candidate // the best first
}

type candidate struct {
	name   string
	values int
	score  int
}

var (
	sourceName   = regexp.MustCompile(`(^| )(id|eui|index|serial|customer|tenant|account)$|device|sensor|station|host|node|machine|meter`)
	quantityName = regexp.MustCompile(`^((metric|measurement|sensor|signal|tag) )?(name|metric|measurement|quantity|parameter|signal|variable|n)$`)
)

func (p *proposal) chooseGroups() {
	if p.hasSeries() {
		return
	}
	for _, c := range p.columns {
		name, ok := p.reference(c)
		if !ok || c == p.eventID || c.role != label || p.coverage(c) < 0.5 || !p.takes(c, stream.Key) || p.clashes(name) {
			continue
		}
		if found, ok := c.asCandidate(name); ok {
			if len(p.groupBy) == 0 && c.path.says(quantityName) && p.hasOneValue() {
				p.groupBy = []string{name}
				continue
			}
			if c.path.isBelow(p.readings) {
				found.score++
			}
			p.candidates = append(p.candidates, found)
		}
	}
	if found, ok := p.keys().asCandidate("$key"); ok {
		p.candidates = append(p.candidates, found)
	}
	slices.SortStableFunc(p.candidates, func(a, b candidate) int { return cmp.Compare(b.score, a.score) })
	p.candidates = p.candidates[:min(len(p.candidates), maxCandidates)]
}

// hasOneValue reports whether the only number has a name that says nothing of what it measures.
func (p *proposal) hasOneValue() bool {
	numbers := slices.Concat(p.fields, p.counted)
	if len(numbers) != 1 {
		return false
	}
	name := strings.TrimPrefix(numbers[0], p.readings[len(p.within):].String()+".")
	return name == "value" || name == "v"
}

// clashes reports whether results, or the table of an export, cannot have a group under its name.
func (p *proposal) clashes(group string) bool {
	name := resultName(strings.TrimPrefix(group, stream.Outer))
	if !canBeColumn(name) {
		return true
	}
	op, field, _ := strings.Cut(name, "_")
	return slices.Contains([]string{"time", "window_size", "count", stream.StartField, stream.EndField, rate}, name) || slices.Contains(operations, op) && p.results[field]
}

// asCandidate takes a column whose values differ and repeat. The name of a source can make up for a
// sample in which few do.
func (c *column) asCandidate(name string) (found candidate, ok bool) {
	if c.isShortLived() || c.path.says(bareIDName) && c.isMostlyDistinct() {
		return found, false
	}
	found = candidate{name: name, values: c.distinct()}
	if c.path.says(sourceName) && !c.claimsToBeEventID() {
		found.score = 2
	}
	repeats := 2*found.values <= len(c.cells) || found.score > 0 && (found.values < len(c.cells) || len(c.cells) < 10)
	return found, found.values > 1 && repeats && !slices.ContainsFunc(c.cells, func(v cell) bool { return len(v.text) > maxLabel })
}

// keys returns the keys of the rows as a column, which is empty unless all are readable strings.
func (p *proposal) keys() *column {
	c := &column{path: path{{key: "key"}}}
	for i, r := range p.rows {
		if key := string(r.of.Key); key != "" {
			if !utf8.ValidString(key) || strings.ContainsFunc(key, unicode.IsControl) {
				return &column{path: c.path}
			}
			c.cells = append(c.cells, cell{row: &p.rows[i], text: key})
		}
	}
	return c
}
