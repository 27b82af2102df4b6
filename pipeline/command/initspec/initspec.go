// Package initspec proposes a spec for a topic from its last records. It implements `aggrun init`. Begin with Run.
//
//	last records of the topic -> Read -> Sample -> Propose -> a spec in YAML, with comments
//
// Read decodes the records to plain data, so the same heuristics work for every format. Propose arranges that data in
// columns (table.go) and guesses each setting in a file of its own: where the fields are (within.go), the event time
// (time.go), the series (series.go), the numbers to aggregate (fields.go), the grouping (groups.go), deduplication
// (repeats.go), the fields that every record should have (expect.go) and the window (window.go). Plain text has no
// fields, and is compared with known formats (text.go), while the package loglines finds its time (linetime.go).
//
// A sample cannot show what later records look like. So a setting that can drop records is only offered in a comment,
// unless the format guarantees it, or it drops only records with the same id and time. Records that are late, or that
// cannot be read like those of the sample, become dead letters.
//
// Propose then runs the checks of `aggrun plan` on its proposal, and tries a remedy for what they find. In this way the
// checks remain the only judge of whether a spec works, and this package does not repeat their rules.
package initspec

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
)

// Check returns the warnings and errors of aggrun plan for a spec in YAML.
type Check func(text string) ([]finding.Finding, error)

// caution is a way in which a proposal departs from the first guess.
type caution uint16

const (
	jsonResults caution = 1 << iota // there is no registry for Avro
	noWithin                        // some records lack the envelope
	onlyRecent                      // leave out fields that the very last records lack
	plainNames                      // leave out fields whose names are no identifiers
	otherSink                       // the usual sink, or the pipeline's name, is in use
	kafkaTime                       // the time field does not work
	noCounters                      // what seemed to grow does not
	noUnique                        // unique does not work, or needs too much memory or retention
)

// remedy is a caution that may lift some findings. It is kept only if it does.
type remedy struct {
	caution
	codes []finding.Code
}

func (r remedy) count(found []finding.Finding) (n int) {
	for _, f := range found {
		if slices.Contains(r.codes, f.Code) {
			n++
		}
	}
	return n
}

// remedies are in the order in which they are tried.
var remedies = []remedy{
	{jsonResults, []finding.Code{finding.RegistryMissing}},
	{noWithin, []finding.Code{finding.WithinUnmatched, finding.WithinMissing}},
	{onlyRecent, []finding.Code{finding.FieldNotSeen, finding.NameUnused, finding.AlwaysNull}},
	{plainNames, []finding.Code{
		finding.InvalidSpec, finding.FieldMissing, finding.FieldNotSeen, finding.FieldConflict, finding.NameUnused, finding.AlwaysNull, finding.WouldStop,
	}},
	{noUnique, []finding.Code{finding.InvalidSpec, finding.FieldMissing, finding.WouldStop, finding.UniqueTooLarge, finding.SourceRetention}},
	{noCounters, []finding.Code{finding.CounterDrops, finding.InvalidSpec, finding.FieldMissing, finding.WouldStop}},
	{otherSink, []finding.Code{
		finding.SinkShared, finding.WindowsWrittenTwice, finding.SinkIncompatible, finding.SinkInvalid, finding.SinkTimestamps, finding.SinkBusy,
		finding.TakeoverRefused, finding.WindowChanged, finding.GroupsChanged, finding.FieldRemoved, finding.ValuesChanged, finding.FormatChanged,
		finding.TopicsAdded, finding.TopicsDropped, finding.SinkChanged, finding.LimitTightened, finding.SettingIgnored, finding.OffsetsUnusable,
	}},
	{kafkaTime, []finding.Code{finding.WrongTimeUnit, finding.OnlyBadRecords}},
}

// attempt is a proposal that was checked.
type attempt struct {
	*proposal
	found []finding.Finding
}

// Propose returns a commented spec for a sample, and the findings that no remedy has lifted.
func Propose(s *Sample, check Check) (text string, left []finding.Finding, err error) {
	t := tabulate(s)
	best, err := try(s, t, 0, check)
	for tried := caution(0); err == nil; {
		i := slices.IndexFunc(remedies, func(r remedy) bool { return !tried.has(r.caution) && r.count(best.found) > 0 })
		if i < 0 {
			text, err = best.withExport(s.Export)
			return text, best.found, err
		}
		var next attempt
		r := remedies[i]
		if next, err = try(s, t, best.caution|r.caution, check); r.count(next.found) < r.count(best.found) {
			best = next
		}
		tried |= r.caution
	}
	return "", nil, err
}

// try guesses and checks, until no single field is refused or corrected.
func try(s *Sample, t *table, c caution, check Check) (a attempt, err error) {
	for again := true; again && err == nil; again = a.markRefused(a.found) || a.takeWraps(a.found) || a.markUnmet(a.found) {
		a.proposal = guess(s, t, c)
		a.found, err = check(a.write())
	}
	return a, err
}

// proposal is what is guessed about a topic.
type proposal struct {
	*Sample
	*table
	caution
	within   path
	readings path   // where the fields are; within, or a place below it
	envelope string // what wraps the fields, if it is known

	eventTime
	movement
	selection
	counting
	grouping
	repetition
	window
	usesLineTime bool     // the event time comes from a line of text
	expected     []string // the conditions for source.expect

	exportTable string // "": the export is only offered
}

func guess(s *Sample, t *table, c caution) *proposal {
	p := &proposal{Sample: s, table: t, caution: c}
	if p.hasLines() {
		p.chooseLineTime()
		p.chooseExpectedOfText()
		p.chooseWindow()
		return p
	}
	p.chooseWithin()
	p.chooseTime()
	p.deriveTime()
	p.chooseSeries()
	p.chooseFields()
	p.chooseUnique()
	p.chooseGroups()
	p.chooseExpected()
	p.chooseWindow()
	return p
}

func (c caution) has(one caution) bool { return c&one != 0 }
