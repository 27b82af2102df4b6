package plan

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/spec"
)

// This file judges what a version has made of recent records.

// wantsMoreRecords reports whether a pipeline that may have changed has a warning that rare records would lift.
func (c *change) wantsMoreRecords() bool {
	if c.next == nil || c.same || c.next.sample == nil || c.next.deployed != nil && c.next.deployed.isOf(c.next) {
		return false
	}
	s := c.next.sample
	return s.Used == 0 && s.Filtered > 0 || len(c.next.alwaysNull()) > 0
}

// sampleFindings judges the sample of v. Bad records are judged by checkBadRecords.
func (v *version) sampleFindings() (found []finding.Finding) {
	s, source := v.sample, v.Spec.Sources[0]
	switch {
	case v.stopped != nil:
		return []finding.Finding{finding.New(finding.WouldStop, "Recent records would stop the pipeline or pause a shard: %s",
			words.Stop(v.stopped.Error())).At(v.Spec, "")}
	case s == nil || s.Records() == 0:
		return v.unknownResultNames()
	case s.Bad > 0 && v.Spec.OnError == spec.OnErrorFail && v.deployed == nil:
		found = append(found, v.badFinding(finding.WouldStop, "The pipeline would stop, because on_error is fail and ").At(v.Spec, "on_error"))
	}
	switch {
	case v.startupSays(finding.StandingBy, finding.NoResults):
	case s.Used == 0 && s.Bad > s.Filtered:
		f := v.badFinding(finding.OnlyBadRecords, "Pipeline "+v.Spec.Name+" cannot use any recent record: ")
		found = append(found, f.On(s.FirstBad.Partition.Topic).At(v.Spec, v.badPath()))
	case s.Used == 0:
		found = append(found, finding.New(finding.NoResults, "Pipeline %s would write nothing, because it filters out "+
			"all of the last %s. Check the where condition.",
			v.Spec.Name, words.Count(s.Records(), "record")).At(v.Spec, source.Path+".where"))
	default:
		found = slices.Concat(found, v.silentSources(), v.lateRecords())
	}
	found = append(found, s.Symptoms...) // Keys that a lookup table lacks may be why all records are filtered out.
	return append(found, v.alwaysNull()...)
}

// lateRecords warns of recent records that are late however fast they are read.
func (v *version) lateRecords() []finding.Finding {
	s := v.sample
	late := s.Late
	for topic, n := range s.Stragglers {
		if !v.isResult(topic) { // The order of a first stage's results has findings of its own.
			late += n
		}
	}
	if late == 0 {
		return nil
	}
	cure := "Raise window.grace"
	if w := v.Spec.Window; w.Grace < w.DefaultGrace() {
		cure = fmt.Sprintf("Remove window.grace, or raise it above its default of %s,", words.Duration(w.DefaultGrace()))
	}
	f := finding.New(finding.LateRecords, "%d of the last %s would be late, by arriving more than window.grace (%s) "+
		"behind an earlier record of the same partition. %s to include such records, unless a producer "+
		"has the wrong clock or time zone.",
		late, words.Count(s.Records(), "record"), words.Duration(v.Spec.Window.Grace), cure)
	return []finding.Finding{f.At(v.Spec, "window.grace")}
}

// startupSays reports whether the checks of startup have a finding with one of the codes.
func (v *version) startupSays(codes ...finding.Code) bool {
	return slices.ContainsFunc(v.findings, func(f finding.Finding) bool { return slices.Contains(codes, f.Code) })
}

// silentSources finds sources that give no result while others do, and topics that have only bad records.
func (v *version) silentSources() (found []finding.Finding) {
	used, filtered := make([]int64, len(v.Spec.Sources)), make([]int64, len(v.Spec.Sources))
	for _, t := range v.topics {
		fates := v.sample.Topics[t.name]
		used[t.source], filtered[t.source] = used[t.source]+fates.Used, filtered[t.source]+fates.Filtered
	}
	for i, s := range v.Spec.Sources {
		if used[i] == 0 && filtered[i] > 0 {
			found = append(found, finding.New(finding.NoResults, "The source %s adds nothing to the results, "+
				"because it filters out all of its last %s. Check its where condition.",
				s.Path, words.Count(filtered[i], "record")).At(v.Spec, s.Path+".where"))
		}
	}
	return found
}

// badFinding describes the bad records of the sample, after some words that lead up to them.
func (v *version) badFinding(code finding.Code, lead string) finding.Finding {
	s := v.sample
	f := finding.New(code, "%s%d of the last %s cannot be used, such as offset %d of topic %s, partition %d: %s",
		lead, s.Bad, words.Count(s.Records(), "record"), s.FirstBad.Offset, s.FirstBad.Partition.Topic, s.FirstBad.Partition.ID,
		words.Stop(s.FirstBad.Reason))
	return f.QuotingReason(s.FirstBad.Reason)
}

// badPath returns the source of the first bad record.
func (v *version) badPath() string {
	source, _ := v.SourceOf(v.sample.FirstBad.Partition.Topic)
	return v.Spec.Sources[source].Path
}

// checkBadRecords warns of bad records that the change causes. A few are normal in many topics.
func (c *change) checkBadRecords() {
	s := c.next.sample
	if s == nil || s.Bad == 0 || c.next.startupSays(finding.StandingBy) || s.Used == 0 && s.Bad > s.Filtered {
		return
	}
	f := c.next.badFinding(finding.BadRecords, "").On(s.FirstBad.Partition.Topic).At(c.next.Spec, c.next.badPath())
	switch {
	case c.base != nil && c.base.sample != nil && s.Bad > c.base.sample.Bad:
		c.findings = append(c.findings, f)
	case c.base == nil && 10*s.Bad >= s.Records():
		c.state = append(c.state, f)
	default:
		c.state = append(c.state, as(finding.Note, f))
	}
}

// alwaysNull warns of the fields that have no value in any sink.
func (v *version) alwaysNull() []finding.Finding {
	hasValue := map[string]bool{}
	mixed := false
	for _, sink := range v.sample.Sinks {
		mixed = mixed || sink.Mixed && len(sink.Results) > 0
		if len(sink.Results) > 0 {
			for _, name := range without(sink.Names, sink.AlwaysNull()) {
				hasValue[name] = true
			}
		}
	}
	if !mixed || slices.ContainsFunc(v.topics, func(t *topic) bool { return v.sample.Topics[t.name].Used == 0 }) && len(v.Spec.Sources) > 1 {
		return nil // a source has had no chance to give a value
	}
	return localrun.NullWarnings(v.Plan, hasValue, nil, "In a trial with recent records")
}

func (c *change) describeSample() {
	s := c.next.sample
	if s == nil {
		return
	}
	c.entry.Sample = &Sample{Used: s.Used, Filtered: s.Filtered, Duplicate: s.Duplicate, Bad: s.Bad, Results: s.Results()}
	if c.entry.Action == Keep {
		return
	}
	if s.Records() == 0 {
		c.detail("sample", "no records to try")
		return
	}
	text := fmt.Sprintf("last %s: %d used", words.Count(s.Records(), "record"), s.Used)
	if s.Filtered > 0 {
		text += fmt.Sprintf(", %d filtered", s.Filtered)
	}
	if s.Duplicate > 0 {
		text += ", " + words.Count(s.Duplicate, "duplicate")
	}
	if s.Late > 0 {
		text += fmt.Sprintf(", %d late", s.Late)
	}
	if s.Bad > 0 {
		text += fmt.Sprintf(", %d bad", s.Bad)
	}
	text += ", " + words.Count(s.Results(), "result")
	if s.LeftOut > 0 {
		text += fmt.Sprintf(", %d more left out by having or top", s.LeftOut)
	}
	if c.base != nil && c.base.sample != nil && (c.base.sample.Used != s.Used || c.base.sample.Results() != s.Results()) {
		text += fmt.Sprintf(" (before: %d used, %s)", c.base.sample.Used, words.Count(c.base.sample.Results(), "result"))
	}
	c.detail("sample", "%s", text)
}
