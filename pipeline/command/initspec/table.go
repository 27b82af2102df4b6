package initspec

// This file turns rows into columns, and says what each column holds.

import (
	"cmp"
	"encoding/json"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// maxPlaces limits the columns and objects of a table: a producer may write ids as keys.
const maxPlaces = 5000

// table has all values of a sample, by their place.
type table struct {
	columns []*column // in the order of the records
	byName  map[string]*column
	objects map[string]*object // by the names of their paths; "": the rows
	wrapped map[string]string  // the aggregates of counters as checks have advised them, by name
	unmet   []string           // the conditions of expect that checks have objected to
	lines
}

// object is a place that holds objects.
type object struct {
	path  path
	count int
}

// column is a place that holds single values.
type column struct {
	path   path
	cells  []cell
	length int // of the longest array, if the values are elements
	role
	timing

	numbers, quoted, words int  // how many cells are numbers, strings with a number, and other strings
	fractions              bool // some number is not whole
	recent                 bool
	refused                bool // a check has refused its name or its type
}

// cell is a value that is not null. text is how it is written; number is NaN unless it is or holds one.
type cell struct {
	row    *row
	text   string
	number float64
}

// role is what a column is good for.
type role uint8

const (
	label   role = iota // tells things apart
	measure             // can be aggregated
	moment              // is a time
)

func tabulate(s *Sample) *table {
	t := &table{byName: map[string]*column{}, objects: map[string]*object{}, wrapped: map[string]string{}}
	for i := range s.rows {
		t.add(&s.rows[i], nil, s.rows[i].value, s.format != "")
	}
	position := func(c *column) int {
		if i, ok := s.order[c.path.name()]; ok {
			return i
		}
		return len(s.order)
	}
	slices.SortStableFunc(t.columns, func(a, b *column) int { return cmp.Compare(position(a), position(b)) })
	for _, c := range t.columns {
		c.classify(s, t.isShipped())
	}
	t.lines = findLines(s, t)
	return t
}

// add adds a value and what is in it. encoded says whether strings can hold objects.
func (t *table) add(r *row, at path, value any, encoded bool) {
	last := len(at) - 1
	switch v := value.(type) {
	case map[string]any:
		if len(at) < format.MaxSteps && t.addObject(at) {
			for _, key := range slices.Sorted(maps.Keys(v)) {
				t.add(r, append(slices.Clip(at), step{key: key}), v[key], encoded)
			}
		}
	case []any:
		at = slices.Clone(at)
		at[last].arrays++
		for _, element := range v {
			t.add(r, at, element, encoded)
		}
		if c := t.byName[at.name()]; c != nil {
			c.length = max(c.length, len(v))
		}
	case string:
		if inner, ok := objectIn(v); ok && encoded {
			at = slices.Clone(at)
			at[last].encoded = true
			t.add(r, at, inner, encoded)
			return
		}
		t.column(at).addString(r, v)
	case json.Number:
		t.column(at).addNumber(r, v.String())
	case bool:
		t.column(at).add(cell{r, strconv.FormatBool(v), math.NaN()})
	}
}

func objectIn(text string) (any, bool) {
	if !strings.HasPrefix(text, "{") {
		return nil, false
	}
	return parseJSON([]byte(text))
}

// addObject counts an object, unless there is no room for its place.
func (t *table) addObject(at path) bool {
	o := t.objects[at.name()]
	if o == nil {
		if len(t.objects) == maxPlaces {
			return false
		}
		o = &object{path: at}
		t.objects[at.name()] = o
	}
	o.count++
	return true
}

// column returns the column of a place. If there is no room for it, it is not kept.
func (t *table) column(at path) *column {
	c := t.byName[at.name()]
	if c == nil {
		if c = (&column{path: at}); len(t.columns) < maxPlaces {
			t.byName[at.name()], t.columns = c, append(t.columns, c)
		}
	}
	return c
}

func (c *column) add(v cell) {
	c.cells, c.recent = append(c.cells, v), c.recent || v.row.recent
	c.fractions = c.fractions || !math.IsNaN(v.number) && v.number != math.Trunc(v.number)
}

func (c *column) addNumber(r *row, text string) {
	if n, err := strconv.ParseFloat(text, 64); err == nil {
		c.numbers++
		c.add(cell{r, text, n})
	}
}

func (c *column) addString(r *row, text string) {
	switch format.KindOfString([]byte(text)) {
	case stream.LeafQuoted:
		n, _ := strconv.ParseFloat(strings.TrimSpace(text), 64) // one that is too large is infinite
		c.quoted, c.fractions = c.quoted+1, c.fractions || strings.Contains(text, ".")
		c.add(cell{r, text, n})
	case stream.LeafWord:
		c.words++
		c.add(cell{r, text, math.NaN()})
	}
}

var (
	// idName matches the names of whole numbers that identify or classify something.
	idName = regexp.MustCompile(`(^| )(ids?|uid|uuid|guid|pk|key|no|nr|num|number|idx|seq|seqno|seqnum|sequence|serial|revision|code|port|pid|zip|` +
		`partition|channel|status|state|type|kind|mode|year|imei|eui|(dev|device|sensor|user|station|node|host|site|item|order|trace|span)id)$|^id |` +
		`^((sal|device|sensor|station|node|row) )?index$|^(device|sensor|station|node|window size)$`)
	versionName = regexp.MustCompile(`(^| )(version|firmware|ver|fw|rev|build)$|^specversion$`)
)

func (c *column) classify(s *Sample, isShipped bool) {
	numeric := c.numbers + c.quoted
	switch c.timing = c.readTimes(s); {
	case c.isTime:
		c.role = moment
	case numeric == 0 || numeric < c.words || c.path.says(versionName) || isShipped && ofShipper.MatchString(c.path.name()):
		c.role = label
	case !c.fractions && (c.numbers == 0 && !c.isQuotedMeasure() || c.path.says(idName)):
		c.role = label
	default:
		c.role = measure
	}
}

// isQuotedMeasure tells whole numbers in strings from codes, which are all long or begin with 0.
func (c *column) isQuotedMeasure() bool {
	padded := func(v cell) bool { return len(v.text) > 1 && v.text[0] == '0' }
	return !slices.ContainsFunc(c.cells, padded) && slices.ContainsFunc(c.cells, func(v cell) bool { return len(v.text) < 5 })
}

// distinct returns the number of different values.
func (c *column) distinct() int {
	seen := map[string]bool{}
	for _, v := range c.cells {
		seen[v.text] = true
	}
	return len(seen)
}

// takes reports whether some schema has a column, and all of those can read it in a form. Without
// schemas, each value has its own type.
func (s *Sample) takes(c *column, form stream.Form) bool {
	takes := len(s.schemas) == 0
	for _, schema := range s.schemas {
		if schema.Root().Kind == format.KindArray {
			return true // paths begin in its elements
		}
		if info, ok, err := schema.AsRecord().Field(c.path.join("[0]")); ok && err == nil {
			if takes = info.Forms.Has(form); !takes {
				return false
			}
		}
	}
	return takes
}
