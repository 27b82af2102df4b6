package audit

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/broker/resultvalues"
	"github.com/aggrun/aggrun/pipeline/command/published"
	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/spec"
)

// This file turns what the audit of a window size has found into its report.

// describe returns the report of a size before anything is compared.
func describe(plan *planner.Plan) *Size {
	report := &Size{
		Pipeline:   plan.Spec.Name,
		Window:     plan.Spec.Window.Length(),
		Zone:       cmp.Or(plan.Spec.Window.Timezone, time.UTC),
		Sinks:      []*Sink{},
		Warnings:   map[string]int64{},
		Rejected:   map[string]int64{},
		SpecDigest: fmt.Sprintf("%08x", plan.Fingerprint.ResultVersion(plan.Spec.Sink)),
		Tables:     map[string]string{},
		Offsets:    []Offsets{},
	}
	if plan.Spec.Window.Kind() != spec.KindClock {
		report.Window = specfields.WindowText(plan.Spec.Window)
	}
	for _, source := range plan.Spec.Sources {
		for _, l := range source.Lookups {
			report.Tables[source.Path+".lookup."+l.Name] = l.Table.Digest().String()
		}
	}
	return report
}

func (s *size) note(text string) { s.report.Notes = append(s.report.Notes, text) }

// record counts a verdict, and reports the result unless it is equal and has no warning.
func (s *size) record(ctx context.Context, c *comparison, found conclusion) (err error) {
	warnings := c.storedWarnings() | c.Warnings.Shown()&^decision.OfLostRecords
	s.warnedResults.Add(warned.Range{Warning: warnings, From: c.Start - c.After, To: c.Closes()}, 0)
	isAsked := s.asksFor(c.Result)
	if !isAsked && found.isOfLoss {
		addPeriod(&c.sink.unchecked, s.timesIn(c.Result))
		s.addRisk(c.Result, isUnaudited, "")
	}
	if !isAsked && (found.isOfLoss || c.IsOpen && !s.mayBeLateInput(c.Result)) {
		return nil
	}

	*c.sink.counts.Count(found.verdict)++
	if found.verdict != Unchecked {
		s.report.Checked = true
	}
	if found.verdict != Unchecked && isAsked {
		s.checked = s.checked.With(boundsOf(c.Result))
	}
	if found.verdict == Equal && warnings == 0 {
		s.assess(c, nil)
		return nil
	}
	result := s.newResult(c.sink, boundsOf(c.Result), found)
	s.hasOutdatedSamples = s.hasOutdatedSamples || c.Warnings.Has(stream.SampleOutdated)
	result.Warnings = warnings.Codes()
	for _, code := range result.Warnings {
		s.report.Warnings[code]++
	}
	if c.Record != nil { // A leftover is extra as a whole.
		result.Fields = c.differingFields()
	}
	latest := cmp.Or(c.stored, cmp.Or(c.versions.Latest()...))
	flatten := published.HasLine(c.Record, latest)
	if result.Source, err = valuesOf(ctx, s.ofComputed, c.sink, c.Record, flatten); err != nil {
		return err
	}
	if result.Kafka, err = valuesOf(ctx, s.ofStored, c.sink, latest, flatten); err != nil {
		return err
	}
	result.Table = valuesOfRow(c)
	result.Group = groupOf(c, result)
	if DiffersOnlyInWarnings(result) {
		c.sink.counts.OnlyWarnings++
	}
	if !c.IsOpen {
		s.assess(c, result)
	}
	return s.Report(result)
}

// differingFields returns c.inKafka, and then the rest of c.inTable by name. The elements of an array stay in order.
func (c *comparison) differingFields() (fields []string) {
	inTable := slices.SortedStableFunc(slices.Values(c.inTable), func(a, b string) int {
		nameOfA, _, _ := strings.Cut(a, "[")
		nameOfB, _, _ := strings.Cut(b, "[")
		return cmp.Compare(nameOfA, nameOfB)
	})
	isListed := map[string]bool{}
	for _, name := range slices.Concat(c.inKafka, inTable) {
		if !isListed[name] {
			isListed[name] = true
			fields = append(fields, name)
		}
	}
	return fields
}

// recordPeriod is like record for all windows of a period. It does nothing if the period is zero.
func (s *size) recordPeriod(k *sink, period engine.Gap, found conclusion) error {
	if period == (engine.Gap{}) {
		return nil
	}
	*k.counts.Count(found.verdict)++
	return s.Report(s.newResult(k, period, found))
}

func (s *size) newResult(k *sink, window engine.Gap, found conclusion) *Result {
	return &Result{
		Pipeline: s.plan.Spec.Name,
		Sink:     k.counts.Sink,
		Start:    timeOf(window.From),
		End:      timeOf(window.To),
		Verdict:  found.verdict,
		Reason:   found.reason,
	}
}

// valuesOf returns the fields and warnings of a record, which may be nil. flatten is as published.HasLine says.
func valuesOf(ctx context.Context, by *resultvalues.Decoder, k *sink, r *kgo.Record, flatten bool) (values Values, err error) {
	if r == nil {
		return nil, nil
	}
	fields, err := published.FieldsOf(ctx, by, &k.target, r, nil)
	if flatten {
		fields = resultvalues.Flattened(k.target.Plan, fields)
	}
	for _, f := range fields {
		values = append(values, Value{Name: f.Name, JSON: f.JSON()})
	}
	return withWarnings(values, cluster.WarningsOf(r)), err
}

// valuesOfRow returns the columns of a row. They are strings, except for the numbers, booleans and JSON in columns of such
// types, and the results of [:].
func valuesOfRow(c *comparison) (values Values) {
	if c.row == nil {
		return nil
	}
	add := func(name string, text []byte, isText bool) {
		v := resultvalues.Value{Text: text, IsString: isText || !json.Valid(text)}
		values = append(values, Value{Name: name, JSON: v.JSON()})
	}
	for i, name := range c.sink.table.exported.Columns {
		typ := c.sink.table.types[i]
		add(name, c.inColumn(name, typ, c.row.Values[i]).Text, typ.IsText)
	}
	add(table.WindowStart, []byte(cluster.Moment(c.row.Start)), true)
	add(table.Sink, c.row.Sink, true)
	add(table.Status, c.row.Status, true)
	return withWarnings(values, c.row.warnings)
}

func withWarnings(values Values, warnings stream.Warnings) Values {
	if warnings == 0 {
		return values
	}
	return append(values, Value{Name: WarningsField, JSON: `["` + strings.Join(warnings.Codes(), `","`) + `"]`})
}

// groupOf returns those values of a result that name its group. A leftover may have other groups than the spec, so its key
// says how many follow the count.
func groupOf(c *comparison, result *Result) Values {
	group := Values{}
	for _, values := range []Values{result.Source, result.Kafka} {
		if len(values) > 0 {
			return append(group, values[1:min(1+len(results.GroupOf(c.Key)), len(values))]...)
		}
	}
	for _, name := range c.sink.target.Layout.Groups() {
		if i := c.sink.table.column(name); i >= 0 {
			group = append(group, Value{Name: name, JSON: result.Table[i].JSON})
		}
	}
	return group
}

// describeRun adds what the dry run has read and rejected, and what was not compared.
func (s *size) describeRun() {
	// A window in which having has left out every result was checked too.
	s.report.Checked = s.report.Checked || s.dry.HasLeftOutResults()
	for _, read := range []cluster.Ranges{s.dry.Offsets(), s.kafka.Offsets} {
		for _, id := range slices.SortedFunc(maps.Keys(read), stream.Partition.Compare) {
			s.report.Offsets = append(s.report.Offsets, Offsets{Topic: id.Topic, Partition: id.ID, From: read[id].From, To: read[id].To})
		}
	}
	s.listRejected()
	s.report.Notes = append(s.report.Notes, s.dry.DismissWarnings()...)
	s.describeDoubts()

	s.report.NotCompared = slices.Sorted(maps.Keys(s.gained))
	if len(s.gained) > 0 {
		s.note("Some stored results lack these fields, which were not compared: " + listOf(s.gained) + ".")
	}
	if len(s.dropped) > 0 {
		s.note("The spec no longer has these fields, which were not compared: " + listOf(s.dropped) + ".")
	}
	if s.hasRenamedField {
		s.require(finding.FieldRemoved, "An aggregate may have been renamed, so a query of its new name would miss the earlier "+
			"results. If only the name has changed, a backfill with --overwrite gives them the new one.")
	}
	noteCount := func(n int64, format string) {
		if n > 0 {
			s.note(fmt.Sprintf(format, words.Plural(n, "result")))
		}
	}
	noteCount(s.expired, "The windows up to "+flagValue(s.plan, s.expiredThrough)+" were not checked in full, "+
		"because they are so old that Kafka has probably deleted %s.")
	noteCount(s.onlyInTable, "Only the table was compared for %s that Kafka may have deleted.")
	noteCount(s.foreign, "The audit has ignored %s of other pipelines in the sink.")
}

// describeUnseenWarnings adds the warnings that no result carries. With where or having, the cause of a warning can also be the
// reason why its window has no result.
func (s *size) describeUnseenWarnings(ctx context.Context) error {
	all, err := s.dry.Warnings(ctx)
	for warning := range (stream.KnownWarnings.Shown() &^ decision.OfLostRecords).Each() {
		ofOther := func(r warned.Range) bool { return r.Warning != warning }
		seen := slices.DeleteFunc(slices.Clone(s.warnedResults), ofOther)
		var unseen engine.Gap
		for _, r := range slices.DeleteFunc(slices.Clone(all), ofOther) {
			for _, part := range r.Without(seen) {
				unseen = unseen.With(engine.Gap{From: part.From, To: part.To})
			}
		}
		if isListed := s.report.Rejected[warning.String()] > 0; unseen != (engine.Gap{}) && !isListed {
			s.require(finding.Code(warning.String()), "Results may be missing between "+flagValue(s.plan, unseen.From)+" and "+
				flagValue(s.plan, unseen.To)+" in windows that have none to carry a warning, because "+warning.Cause()+".")
		}
	}
	return err
}

// describeDoubts adds the records that may count twice, or wrongly not at all.
func (s *size) describeDoubts() {
	doubts := s.dry.Doubts()
	if copies := doubts.StrayCopies; copies.Records > 0 {
		s.require(finding.RepeatsMissed, "Some records, such as "+copies.Example+", repeat one that is in another partition "+
			"or that unique has forgotten, so both count.")
	}
	if dismissed := doubts.Dismissed; dismissed.Records > 0 {
		s.require(finding.DismissedReadable, "The range has dismissed records that can be read, such as "+dismissed.Example+".")
	}
	for _, topic := range slices.Sorted(maps.Keys(doubts.ReusedIDs)) {
		reused := doubts.ReusedIDs[topic]
		s.note("Deduplication has dropped at least " + words.Plural(reused.Rows, "row") + " that have the same id but different " +
			"event times, such as " + planner.PositionOf(reused.Partition, reused.Offset) + ". If these are separate events, the " +
			"results are too low. [" + string(finding.IDReused) + "]")
	}
	if doubts.HasUncomparedIDs {
		s.note("Only some of the ids were compared with each other, because all would take more than max_samples.")
	}
}

// require adds a note that fails the audit, unless the user allows its code.
func (s *size) require(code finding.Code, text string) {
	if s.Allows(s.plan.Spec.Name, string(code)) {
		s.note(text + " That is allowed by `--allow " + string(code) + "`.")
		return
	}
	s.note(text + " To accept that, pass `--allow " + string(code) + "`.")
	s.report.NotAllowed = append(s.report.NotAllowed, string(code))
}

func listOf(names map[string]bool) string { return words.List(slices.Sorted(maps.Keys(names)), 50) }

func (s *size) listRejected() {
	rejections := s.dry.Rejections()
	for warning, n := range rejections.Counts {
		s.report.Rejected[warning.String()] = n
	}
	slices.SortFunc(rejections.Listed, func(a, b backfill.Rejected) int {
		return cmp.Or(a.Partition.Compare(b.Partition), cmp.Compare(a.Offset, b.Offset))
	})
	for _, r := range rejections.Listed {
		rejected := Rejected{
			Pipeline:  s.plan.Spec.Name,
			Topic:     r.Partition.Topic,
			Partition: r.Partition.ID,
			Offset:    r.Offset,
			Position:  planner.PositionOf(r.Partition, r.Offset),
			Code:      r.Warning.String(),
			Reason:    r.Reason,
		}
		if !s.isListed[rejected] {
			s.isListed[rejected] = true
			s.summary.Rejected = append(s.summary.Rejected, rejected)
		}
	}
}

// conclude completes the report, and returns it.
func (s *size) conclude() *Size {
	if s.reader != "" {
		s.note("Its range is from " + flagValue(s.plan, s.times.From) + " to " + flagValue(s.plan, s.times.To) +
			", because the results of " + s.reader + " depend on these times.")
	}
	if s.isAsked && s.times.From == s.askedTimes().From {
		s.noteStraddlers("--from", s.From)
	}
	if s.isAsked && s.times.To == s.askedTimes().To {
		s.noteStraddlers("--to", s.To)
	}
	if s.hasOutdatedSamples && s.report.Rejected[stream.BadRecords.String()] == 0 {
		s.note("Some results carry bad-records because a bad record before the range may have been a sample of a counter " +
			"or gauge. To see its position, audit with an earlier --from.")
	}
	if s.hasOptionalWarnings && len(s.report.Rejected) == 0 {
		s.note("Some results carry a warning because a record just outside the range has no usable time. To see its " +
			"position, audit a wider range.")
	}
	if s.expired > 0 && s.isAsked {
		s.checked.From = max(s.checked.From, s.expiredThrough)
		s.report.Checked = s.checked.From < s.checked.To
	}
	if s.report.Checked && s.checked != (engine.Gap{}) {
		s.report.From = timeOf(s.checked.From)
		s.report.To = timeOf(s.checked.To)
	}
	for _, code := range (stream.KnownWarnings.Shown() &^ s.allowed).Codes() {
		if s.report.Warnings[code]+s.report.Rejected[code] > 0 && !slices.Contains(s.report.NotAllowed, code) {
			s.report.NotAllowed = append(s.report.NotAllowed, code)
		}
	}
	return s.report
}
