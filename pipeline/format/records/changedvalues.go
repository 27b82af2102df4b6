package records

import (
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file finds fields that have stopped being numbers in a format without schemas. The decoders report each value
// that they ignore for its type, so healthy records cost nothing. No result depends on this file.
//
// Producers write strings such as "n/a" for a missing reading, so 21.5, "n/a", 21.7 is no problem. Only a long run
// without any number is, and it has to last for minutes, because a fast sensor writes many while it restarts. A string
// such as "21.6" is aggregated if its window and group has a real number too. With groups or in arrays, it may be a lost
// reading even between numbers, as when one of several devices has changed, so there these strings always count.

const (
	leastRun    = 30 // values of another type, with no number between them
	leastQuoted = 10 // numbers in strings, each within problems.Linger of the previous one

	// leastOutage is how long a run must last if its values are strings that are not numbers.
	leastOutage = 5 * time.Minute

	// These limit the work for a topic that has values of other types all the time.
	mostMistyped  = 4 * chunkRows // in a batch
	rowsPerSecond = 2000          // after so many rows of a topic, its other batches in that second are not examined
)

func columnOf(f stream.Field) format.Place {
	return format.Place{Slot: f.Slot, IsArray: f.Elements != stream.NoElements}
}

// hasNumber reports whether a row has a number, or an array with one. The column may have joined after the batch began.
func hasNumber(b *stream.Batch, column format.Place, row int) bool {
	if column.IsArray {
		return column.Slot < len(b.Texts) && stream.HasElementNumber(b.Texts[column.Slot][row])
	}
	return column.Slot < len(b.Numbers) && !math.IsNaN(b.Numbers[column.Slot][row])
}

// mistypedValue is a value in the current batch that a column has ignored.
type mistypedValue struct {
	column format.Place
	row    int
	found  format.Mistype
}

// valueTypes is what the values of a topic have shown.
type valueTypes struct {
	mu        sync.Mutex
	second    throttle
	examined  int // rows in the current second
	wasNumber map[format.Place]bool
	suspects  map[format.Place]*suspect
}

// suspect is a field that has recently had values of another type.
type suspect struct {
	run        int       // how many there were since the last number
	runSince   time.Time // when the first of those was read
	quoted     int       // how many of them were numbers in strings
	quotedAt   time.Time // when the latest of those was read
	lastNumber int       // its row in the current batch, or -1
	repeat     throttle
}

// keepMistyped keeps a value for the end of the batch.
func (d *Decoder) keepMistyped(column format.Place, row int, found format.Mistype) {
	for i := len(d.mistyped) - 1; i >= 0 && d.mistyped[i].row == row; i-- {
		if d.mistyped[i].column == column { // The row is being decoded again.
			return
		}
	}
	if found != format.NoValue && len(d.mistyped) < mostMistyped {
		d.mistyped = append(d.mistyped, mistypedValue{column, row, found})
	}
}

// checkValueTypes examines the batch that was just decoded.
func (d *Decoder) checkValueTypes() {
	rs := &d.rows
	if d.serde.numbers == nil || rs.topic.schemaless == nil || rs.err != nil || len(rs.batch.Offsets) == 0 {
		return
	}
	v := &rs.topic.health.values
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.second.passes(rs.now, time.Second) {
		v.examined = 0
		v.noteNumbers(rs.batch, rs.layout.Fields)
	}
	if len(d.mistyped)+len(v.suspects) == 0 || v.examined >= rowsPerSecond {
		return
	}
	v.examined += len(rs.batch.Offsets)
	v.endRuns(rs.batch, rs.now)
	// The column of a sink with one topic proves that the field was a number, even if it was restored from a snapshot.
	// That does not hold for an array, which joins with [null] too.
	onlyTopic := rs.topic.topics.Load() == 1
	hasGroups := len(d.serde.plan.Spec.GroupBy) > 0
	for _, value := range d.acceptedMistyped() {
		field := v.suspectOf(rs.batch, value.column)
		hasChanged := field.add(value, rs.now, hasGroups || value.column.IsArray)
		wasNumber := v.wasNumber[value.column] || onlyTopic && !value.column.IsArray
		if hasChanged && wasNumber && field.repeat.passes(rs.now, repeatEvery) {
			d.observeChange(value)
		}
	}
}

// noteNumbers remembers the columns in which a batch has a number.
func (v *valueTypes) noteNumbers(b *stream.Batch, fields []stream.Field) {
	if v.wasNumber == nil {
		v.wasNumber = map[format.Place]bool{}
		v.suspects = map[format.Place]*suspect{}
	}
	for _, f := range fields {
		if column := columnOf(f); f.Slot != planner.Absent && !v.wasNumber[column] && lastNumberIn(b, column) >= 0 {
			v.wasNumber[column] = true
		}
	}
}

// endRuns ends the runs of the suspects that have a number in a batch, and forgets those that have recovered.
func (v *valueTypes) endRuns(b *stream.Batch, now time.Time) {
	for column, field := range v.suspects {
		if now.Sub(field.quotedAt) > problems.Linger {
			field.quoted = 0
		}
		field.lastNumber = lastNumberIn(b, column)
		if field.lastNumber >= 0 {
			field.run = 0
		}
		if field.run+field.quoted == 0 && now.UnixNano() >= field.repeat.next.Load() {
			delete(v.suspects, column)
		}
	}
}

func (v *valueTypes) suspectOf(b *stream.Batch, column format.Place) *suspect {
	if v.suspects[column] == nil {
		v.suspects[column] = &suspect{lastNumber: lastNumberIn(b, column)}
	}
	return v.suspects[column]
}

// lastNumberIn returns the last row with a number in a column, or -1.
func lastNumberIn(b *stream.Batch, column format.Place) int {
	for row := range slices.Backward(b.Offsets) {
		if hasNumber(b, column, row) {
			return row
		}
	}
	return -1
}

// add counts a value, and reports whether it shows that the field has changed. mayBeLost says that a numeric string
// may be left out although other rows have numbers.
func (s *suspect) add(value mistypedValue, now time.Time, mayBeLost bool) bool {
	if s.run == 0 {
		s.runSince = now
	}
	if value.row > s.lastNumber {
		s.run++
	}
	if value.found == format.OtherString {
		return s.run >= leastRun && now.Sub(s.runSince) >= leastOutage
	}
	if value.found != format.QuotedNumber || !mayBeLost {
		return s.run >= leastRun
	}
	s.quoted++
	s.quotedAt = now
	return s.run >= leastRun || s.quoted >= leastQuoted
}

// acceptedMistyped returns the mistyped values of the rows that where accepts. The row of a record that turned out to
// be bad no longer exists, or belongs to the next record.
func (d *Decoder) acceptedMistyped() []mistypedValue {
	b := d.rows.batch
	var passes []float64
	if len(d.mistyped) > 0 {
		passes = d.rows.passes()
	}
	return slices.DeleteFunc(d.mistyped, func(v mistypedValue) bool {
		mayBeAmongNumbers := v.column.IsArray && v.found == format.QuotedNumber
		isGone := v.row >= len(b.Offsets) || !mayBeAmongNumbers && hasNumber(b, v.column, v.row)
		return isGone || passes != nil && passes[v.row] != 1
	})
}

// observeChange reports the field of a value as changed.
func (d *Decoder) observeChange(value mistypedValue) {
	t := d.rows.topic
	fields := d.rows.layout.Fields
	i := slices.IndexFunc(fields, func(f stream.Field) bool { return columnOf(f) == value.column })
	if i < 0 {
		return
	}
	path := fields[i].ArrayPath()
	f := describeMistype(t.name, fields[i], value.found, mistypeRemedy(d.serde.plan, t.source, fields[i], value.found))
	d.serde.Problems.Observe(d.serde.aboutField(t, path, f))
}

// mistypeRemedy returns a clause with the settings that accept the other values of a field.
func mistypeRemedy(plan *planner.Plan, source int, f stream.Field, found format.Mistype) string {
	path := f.ArrayPath()
	isArray := f.Elements != stream.NoElements
	isNested, _ := plan.Opens(source, path, true)
	if isArray {
		isNested = plan.OpensArray(source, path, true, f.Elements)
	}
	steps := []stream.Step{{Key: path}}
	if isNested {
		steps = nil
		for key := range strings.SplitSeq(path, ".") {
			steps = append(steps, stream.Step{Key: key})
		}
	}
	elements := append(slices.Clip(steps), stream.Step{Array: true, To: 1})
	if glob := plan.ArrayGlob(source, stream.Leaf{Steps: elements}); glob != "" && found == format.NumberArray {
		return arrayRemedy(plan, source, []string{glob})
	}
	coverage := plan.NewCoverage(source)
	if isArray {
		steps = elements
	}
	// Listing an array converts its quoted numbers, but any other string would make its record bad.
	if kind, ok := convertible[found]; ok && (!isArray || found != format.OtherString) {
		if kind == stream.LeafQuoted && !isArray {
			kind = stream.LeafMixed // A coverage has no advice for numeric strings beside numbers.
		}
		coverage.Add([]stream.Leaf{{Steps: steps, Kind: stream.LeafPlain}}, nil)
		coverage.Add([]stream.Leaf{{Steps: steps, Kind: kind}}, nil)
	}
	return typeRemedy(plan, source, []string{path}, nil, coverage)
}

func describeMistype(topic string, f stream.Field, found format.Mistype, remedy string) finding.Finding {
	path := f.ArrayPath()
	if found == format.OtherString {
		return finding.Problem(finding.FieldTypeChanged, "Field %s of topic %s has had strings instead of numbers for at least "+
			"%.0f minutes, so these records are missing from its statistics.", path, topic, leastOutage.Minutes()).
			Titled(notAlwaysNumber).
			Do("Check whether the sensor is offline, or whether the producer has changed its format. If the strings are "+
				"expected, %s.", remedy)
	}
	if f.Elements != stream.NoElements {
		return finding.Problem(finding.FieldTypeChanged, "Field %s of topic %s was an array of numbers, but has other values in "+
			"recent records, so its statistics are null or cover only some values.", path, topic).Do(changeBack, remedy)
	}
	if found == format.QuotedNumber {
		return finding.Problem(finding.FieldTypeChanged, "Field %s of topic %s changed from a number to a string in recent records, "+
			"so its statistics are null wherever a window and group has no real number.", path, topic).Do(changeBack, remedy)
	}
	return finding.Problem(finding.FieldTypeChanged, "Field %s of topic %s changed from a number to %s in recent records, "+
		"so its statistics are null or cover only some records.", path, topic, found).Do(changeBack, remedy)
}

// convertible has the mistypes that a setting can turn into numbers, or into missing values.
var convertible = map[format.Mistype]stream.LeafKind{
	format.QuotedNumber: stream.LeafQuoted, format.OtherString: stream.LeafQuoted, format.Boolean: stream.LeafBoolean,
}
