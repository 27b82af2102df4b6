package records

import (
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/format"
)

// This file finds fields that have stopped being numbers in a format without schemas. The decoders report each value
// that they ignore for its type, so healthy records cost nothing. No result depends on this file.
//
// Producers write strings such as "n/a" for a missing reading, so 21.5, "n/a", 21.7 is no problem. Only a long run
// without any number is, and it has to last for minutes, because a fast sensor writes many while it restarts. A string
// such as "21.6" is a lost reading, however, so these count even between numbers, as when one of several producers has
// changed.

const (
	leastRun    = 30 // values of another type, with no number between them
	leastQuoted = 10 // numbers in strings, each within problems.Linger of the previous one

	// leastOutage is how long a run must last if its values are strings that are not numbers.
	leastOutage = 5 * time.Minute

	// These limit the work for a topic that has values of other types all the time.
	mostMistyped  = 4 * chunkRows // in a batch
	rowsPerSecond = 2000          // after so many rows of a topic, its other batches in that second are not examined
)

// mistypedValue is a value in the current batch that a column of numbers has ignored.
type mistypedValue struct {
	slot, row int
	found     format.Mistype
}

// valueTypes is what the values of a topic have shown. Its maps are by the slot of a column.
type valueTypes struct {
	mu        sync.Mutex
	second    throttle
	examined  int // rows in the current second
	wasNumber map[int]bool
	suspects  map[int]*suspect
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
func (d *Decoder) keepMistyped(slot, row int, found format.Mistype) {
	for i := len(d.mistyped) - 1; i >= 0 && d.mistyped[i].row == row; i-- {
		if d.mistyped[i].slot == slot { // The row is being decoded again.
			return
		}
	}
	if found != format.NoValue && len(d.mistyped) < mostMistyped {
		d.mistyped = append(d.mistyped, mistypedValue{slot, row, found})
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
		v.noteNumbers(rs.batch)
	}
	if len(d.mistyped)+len(v.suspects) == 0 || v.examined >= rowsPerSecond {
		return
	}
	v.examined += len(rs.batch.Offsets)
	v.endRuns(rs.batch, rs.now)
	// The column of a sink with one topic proves that the field was a number, even if it was restored from a snapshot.
	onlyTopic := rs.topic.topics.Load() == 1
	for _, value := range d.acceptedMistyped() {
		field := v.suspectOf(rs.batch, value.slot)
		hasChanged := field.add(value, rs.now)
		if hasChanged && (onlyTopic || v.wasNumber[value.slot]) && field.repeat.passes(rs.now, repeatEvery) {
			d.observeChange(value)
		}
	}
}

// noteNumbers remembers the columns in which a batch has a number.
func (v *valueTypes) noteNumbers(b *stream.Batch) {
	if v.wasNumber == nil {
		v.wasNumber = map[int]bool{}
		v.suspects = map[int]*suspect{}
	}
	for slot := range b.Numbers {
		if !v.wasNumber[slot] && lastNumberIn(b, slot) >= 0 {
			v.wasNumber[slot] = true
		}
	}
}

// endRuns ends the runs of the suspects that have a number in a batch, and forgets those that have recovered.
func (v *valueTypes) endRuns(b *stream.Batch, now time.Time) {
	for slot, field := range v.suspects {
		if now.Sub(field.quotedAt) > problems.Linger {
			field.quoted = 0
		}
		field.lastNumber = lastNumberIn(b, slot)
		if field.lastNumber >= 0 {
			field.run = 0
		}
		if field.run+field.quoted == 0 && now.UnixNano() >= field.repeat.next.Load() {
			delete(v.suspects, slot)
		}
	}
}

func (v *valueTypes) suspectOf(b *stream.Batch, slot int) *suspect {
	if v.suspects[slot] == nil {
		v.suspects[slot] = &suspect{lastNumber: lastNumberIn(b, slot)}
	}
	return v.suspects[slot]
}

// lastNumberIn returns the last row with a number in a column, or -1. The column may have joined after the batch began.
func lastNumberIn(b *stream.Batch, slot int) int {
	if slot >= len(b.Numbers) {
		return -1
	}
	for row, x := range slices.Backward(b.Numbers[slot]) {
		if !math.IsNaN(x) {
			return row
		}
	}
	return -1
}

// add counts a value, and reports whether it shows that the field has changed.
func (s *suspect) add(value mistypedValue, now time.Time) bool {
	if s.run == 0 {
		s.runSince = now
	}
	if value.row > s.lastNumber {
		s.run++
	}
	if value.found == format.OtherString {
		return s.run >= leastRun && now.Sub(s.runSince) >= leastOutage
	}
	if value.found != format.QuotedNumber {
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
		isGone := v.row >= len(b.Offsets) || !math.IsNaN(b.Numbers[v.slot][v.row])
		return isGone || passes != nil && passes[v.row] != 1
	})
}

// observeChange reports the field of a value as changed.
func (d *Decoder) observeChange(value mistypedValue) {
	t := d.rows.topic
	fields := d.rows.layout.Fields
	i := slices.IndexFunc(fields, func(f stream.Field) bool { return f.Slot == value.slot })
	if i < 0 {
		return
	}
	path := fields[i].Path
	coverage := planner.Open(d.serde.plan).NewCoverage(t.source)
	steps := []stream.Step{{Key: path}}
	if isNested, _ := d.serde.plan.Opens(t.source, path, true); isNested {
		steps = nil
		for key := range strings.SplitSeq(path, ".") {
			steps = append(steps, stream.Step{Key: key})
		}
	}
	if kind, ok := convertible[value.found]; ok {
		coverage.Add([]stream.Leaf{{Steps: steps, Kind: stream.LeafPlain}, {Steps: steps, Kind: kind}}, nil)
	}
	f := describeMistype(t.name, path, value.found, typeRemedy(d.serde.plan, t.source, []string{path}, nil, coverage))
	d.serde.Problems.Observe(d.serde.aboutField(t, path, f))
}

func describeMistype(topic, path string, found format.Mistype, remedy string) finding.Finding {
	if found == format.OtherString {
		return finding.Problem(finding.FieldTypeChanged, "Field %s of topic %s has had strings instead of numbers for at least "+
			"%.0f minutes, so these records are missing from its statistics.", path, topic, leastOutage.Minutes()).
			Titled(notAlwaysNumber).
			Do("Check whether the sensor is offline, or whether the producer has changed its format. If the strings are "+
				"expected, %s.", remedy)
	}
	return finding.Problem(finding.FieldTypeChanged, "Field %s of topic %s changed from a number to %s in recent records, "+
		"so its statistics are null or cover only some records.", path, topic, found).Do(changeBack, remedy)
}

// convertible has the mistypes that a setting can turn into numbers, or into missing values.
var convertible = map[format.Mistype]stream.LeafKind{
	format.QuotedNumber: stream.LeafQuoted, format.OtherString: stream.LeafQuoted, format.Boolean: stream.LeafBoolean,
}
