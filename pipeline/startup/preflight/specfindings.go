package preflight

import (
	"fmt"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// SpecFindings returns the warnings and notes that follow from a pipeline's settings and lookup tables, for vet, plan,
// eval, test and the worker. loaded has all pipelines of its spec. How it fits its first stages is left to StageFindings
// and StageFields, because plan and the worker combine those with what the topics show.
func SpecFindings(plan *planner.Plan, loaded []*planner.Plan) []finding.Finding {
	return slices.Concat(tableWarnings(plan), plan.PriceWarnings(), sliceWarnings(plan, loaded),
		ExpressionFindings(plan), ignoredSettings(plan), ignoredZones(plan), weeksInDays(plan.Spec))
}

// weeksInDays notes the window sizes such as 7d. They are counted from 1970-01-01, which was a Thursday. Whoever has set an
// offset has chosen the day, and overlapping windows begin on other days too.
func weeksInDays(p spec.Pipeline) (found []finding.Finding) {
	const week = 7 * 24 * time.Hour
	for i, size := range p.Sizes() {
		w := size.Window
		isTumbling := w.Kind() == spec.KindClock && w.Advance == w.Size
		if !isTumbling || w.Unit != "" || w.Offset != 0 || w.Size%week != 0 {
			continue
		}
		path := "window"
		if i > 0 {
			path = "rollups"
		}
		f := finding.New(finding.SettingIgnored, "Windows of %s begin on Thursdays, because days are counted from 1 January 1970. "+
			"For weeks that begin on Monday, use the size %dw.", w.Length(), w.Size/week)
		f.Severity = finding.Note
		found = append(found, f.Titled("Weeks begin on Thursday").At(p, path))
	}
	return found
}

// ExpressionFindings returns the part of SpecFindings that is about expressions.
func ExpressionFindings(plan *planner.Plan) []finding.Finding {
	return slices.Concat(expectWarnings(plan), extractNotes(plan), plan.InvisibleNotes(), plan.CountWarnings())
}

// expectWarnings returns the warnings about conditions in source.expect that never see the rows which they are meant to catch.
func expectWarnings(plan *planner.Plan) (found []finding.Finding) {
	for _, source := range plan.Sources {
		where := source.Spec.Path + ".where"
		for _, u := range plan.UncaughtIn(source) {
			const cause = "This expectation cannot catch a missing %s, because where drops such rows first. " +
				"To count them and mark their results, "
			f := finding.New(finding.SettingIgnored, cause+"remove where.", u.Name).Advising(plan.Spec.Advise(advice.Remove(where)))
			if u.Where != "" {
				f = finding.New(finding.SettingIgnored, cause+"write %s.", u.Name, plan.Spec.Advise(advice.Set(where, u.Where)))
			}
			found = append(found, f.At(plan.Spec, u.Path).Keyed(u.Path, u.Name))
		}
	}
	return found
}

// extractNotes returns the notes about calls of extract that lose what a later group of their pattern has matched.
func extractNotes(plan *planner.Plan) (found []finding.Finding) {
	plan.EachPart(func(path string, part expression.Part) {
		if !part.IgnoresGroups() {
			return
		}
		pattern := part.Operands()[1]
		f := finding.New(finding.SettingIgnored, "The function extract returns only the first group of this pattern, so its "+
			"result is missing if a later group matches without the first. For pairs whose values may be quoted, use logfmt, as in "+
			"`logfmt(value, \"msg\")`. Otherwise write one call for each alternative and join them with ??, or begin the groups "+
			"that you do not need with (?: instead of a plain parenthesis.")
		f = f.At(plan.Spec, path).Keyed(path, pattern)
		f.Pos = plan.Spec.ErrorAt(path, pattern.Offset(), "").Pos
		f.Severity = finding.Note
		found = append(found, f)
	})
	return found
}

// moot is a setting that has no effect under a condition.
type moot struct {
	path string
	when bool
	why  string
}

// ignoredSettings finds the settings that the rest of the spec makes moot.
func ignoredSettings(plan *planner.Plan) (found []finding.Finding) {
	const noOperations, noCreate = "it applies only to operations", "it applies only to topics that aggrun creates, and sink.create is false"
	p := plan.Spec
	bare := len(p.Operations) == 0
	all := []moot{
		{"max_groups", plan.Keys == 0, "it needs group_by"},
		{"min_sample_size", bare, noOperations},
		{"small_sample", bare, noOperations},
		{"sink.fields", bare, noOperations},
		{"max_samples", !KeepsSamples(plan), "it applies only to exact quantiles, lists, counters, gauges and unique"},
		{"dead_letter_topic", !HasDeadLetters(p), "neither on_error nor late is dead_letter"},
		{"updates.every", !slices.ContainsFunc(plan.Sizes(), hasPartials), "only windows that are longer than this " +
			"interval get partial results"},
		{"sink.partitions", !p.Sink.Create, noCreate},
		{"sink.replication", !p.Sink.Create, noCreate},
		{"sink.config", !p.Sink.Create, noCreate},
	}
	for _, s := range plan.Sources {
		all = append(all,
			moot{s.Spec.Path + ".fields", bare, noOperations},
			moot{s.Spec.Path + ".exclude_fields", bare, noOperations},
			moot{s.Spec.Path + ".booleans", bare, noOperations},
			moot{s.Spec.Path + ".booleans", !bare && !s.SelectsUnlisted(), "it applies only to globs and the default " +
				"selection, and a boolean that fields lists by name is aggregated anyway"},
			moot{s.Spec.Path + ".key", !s.ReadsKey(), "nothing reads $key"},
			moot{s.Spec.Path + ".registry", !s.Spec.NeedsRegistry() && !s.ReadsKey(), "the format of the source " +
				"needs no registry"})
	}
	if !bare && p.HasDefaultMinSample() && specfields.IsSet(p, "small_sample") {
		apply := p.Advise(advice.Set("min_sample_size", 2))
		f := Ignored(p, "small_sample", "it needs a min_sample_size above 1. Remove it, or to apply it to a single value, write %s.", apply)
		found = append(found, f.Advising(apply))
	}
	for _, m := range all {
		if m.when && specfields.IsSet(p, m.path) {
			found = append(found, Ignored(p, m.path, "%s. Remove it.", m.why).Advising(p.Advise(advice.Remove(m.path))))
		}
	}
	return found
}

// ignoredZones warns of a time zone beside a time that is derived with epoch.
func ignoredZones(plan *planner.Plan) (found []finding.Finding) {
	check := func(path string, s *planner.Source) {
		if s.TimeIsFromEpoch() && s.Spec.Time.Timezone != nil {
			found = append(found, Ignored(plan.Spec, path+".timezone", "derived field %s is a Unix time, and epoch "+
				"reads a time without an offset as UTC. If your times are local, derive the string without epoch. Otherwise "+
				"remove timezone.", s.Spec.Time.Field))
		}
	}
	for _, s := range plan.Sources {
		check(s.Spec.Path+".time", s)
	}
	if spans := plan.Spans; spans != nil {
		check("window.start", spans.Start.Sources[0])
		check("window.end", spans.End.Sources[0])
	}
	return found
}

func hasPartials(size *planner.Plan) bool { return size.PartialEvery() > 0 }

// KeepsSamples reports whether max_samples limits anything.
func KeepsSamples(plan *planner.Plan) bool {
	return plan.ExactQuantiles() != "" || len(plan.ListFunctions()) > 0 || plan.Carries || plan.FollowsInside || plan.LongestWithin() > 0
}

// HasDeadLetters reports whether a pipeline can write to its dead-letter topic.
func HasDeadLetters(p spec.Pipeline) bool {
	return p.OnError == spec.OnErrorDeadLetter || p.Late == spec.LateDeadLetter
}

// Ignored returns the warning that a setting has no effect, with the reason.
func Ignored(p spec.Pipeline, path, format string, args ...any) finding.Finding {
	return finding.New(finding.SettingIgnored, "The setting %s has no effect: %s", path, fmt.Sprintf(format, args...)).At(p, path)
}
