package audit_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/command/audit"
)

// This file checks the report of an audit.

// The beginnings of the facts about repairs.
const (
	needsReview = "for review: aggrun backfill"
	needsNone   = "for scripts: aggrun backfill"
)

// facts returns a line for each thing that a report says, so that a test can look for phrases.
func (r auditReport) facts() string {
	var lines []string
	for _, result := range r.results {
		lines = append(lines, brief(result)+": "+result.Reason)
	}
	for _, size := range r.Summary.Sizes {
		lines = append(lines, factsOfSize(size)...)
	}
	for _, rejected := range r.Summary.Rejected {
		lines = append(lines, "rejected: "+rejected.Position+": "+rejected.Reason)
	}
	for _, repair := range r.Summary.Repairs {
		label := "for scripts: "
		if repair.Review {
			label = "for review: "
		}
		lines = append(lines, label+repair.Command)
		lines = append(lines, repair.Cautions...)
	}
	return strings.Join(append(lines, r.Summary.Withheld...), "\n") + "\n"
}

func factsOfSize(size *audit.Size) []string {
	lines := slices.Clone(size.Notes)
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	bound := func(at time.Time, ifZero string) string {
		if at.IsZero() {
			return ifZero
		}
		return audit.TimeText(at.In(size.Zone))
	}
	for _, sink := range size.Sinks {
		add("%s: %d equal, %d different, %d missing, %d extra, %d unchecked",
			sink.Sink, sink.Equal, sink.Different, sink.Missing, sink.Extra, sink.Unchecked)
	}
	if size.Checked {
		add("checked: %s to %s", bound(size.From, "-"), bound(size.To, "-"))
	} else {
		add("not checked: %s", size.Window)
	}
	for code, n := range size.Warnings {
		add("results with %s: %d", code, n)
	}
	for code, n := range size.Rejected {
		add("records with %s: %d", code, n)
	}
	for _, code := range size.NotAllowed {
		add("not allowed: %s", code)
	}
	for _, field := range size.NotCompared {
		add("uncompared field: %s", field)
	}
	for _, trusted := range size.Trusted {
		add("trusted: %s from %s to %s", trusted.Topic, bound(trusted.From, "earliest"), bound(trusted.To, "latest"))
	}
	return lines
}

// brief returns a text such as "MY-1d 2 a different 124/24". That is the sink, the day, the group, the verdict, the totals
// of the source and of Kafka, and any warnings. A period has its bounds, as in "MY-1d 1-3 unchecked".
func brief(r *audit.Result) string {
	if r.Group == nil {
		return fmt.Sprintf("%s %d-%d %s", r.Sink, r.Start.Day(), r.End.Day(), r.Verdict)
	}
	parts := []string{r.Sink, fmt.Sprint(r.Start.Day())}
	for _, value := range r.Group {
		parts = append(parts, strings.Trim(value.JSON, `"`))
	}
	total := func(values audit.Values) string { return cmp.Or(audit.ByPath(values)["total"], "-") }
	parts = append(parts, string(r.Verdict), total(r.Source)+"/"+total(r.Kafka))
	return strings.Join(append(parts, r.Warnings...), " ")
}

// wantPhrases looks for some phrases in the facts of a report.
func (s *auditStage) wantPhrases(report auditReport, phrases ...string) {
	s.T.Helper()
	for _, phrase := range phrases {
		if !strings.Contains(report.text, s.Expand(phrase)) {
			s.T.Errorf("the audit with %q lacks %q:\n%s", report.flags, phrase, report.text)
		}
	}
}

func (s *auditStage) wantNoPhrase(report auditReport, phrase string) {
	s.T.Helper()
	if strings.Contains(report.text, phrase) {
		s.T.Errorf("the audit with %q has %q:\n%s", report.flags, phrase, report.text)
	}
}

// says checks the outcome and some phrases of an audit.
func (s *auditStage) says(want outcome, flags string, phrases ...string) auditReport {
	s.T.Helper()
	report := s.ask(want, flags)
	s.wantPhrases(report, phrases...)
	return report
}

// finds checks the outcome of an audit, the number of its equal results, and all reported results as brief writes them.
func (s *auditStage) finds(end outcome, flags string, equal int, want ...string) auditReport {
	s.T.Helper()
	report := s.ask(end, flags)
	var got []string
	var reported, counted audit.Sink
	for _, result := range report.results {
		got = append(got, strings.TrimPrefix(brief(result), s.Prefix))
		*reported.Count(result.Verdict)++
	}
	reported.Equal = int64(equal)
	for _, size := range report.Summary.Sizes {
		for _, sink := range size.Sinks {
			for _, verdict := range []audit.Verdict{audit.Equal, audit.Different, audit.Missing, audit.Extra, audit.Unchecked} {
				*counted.Count(verdict) += *sink.Count(verdict)
			}
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) || counted != reported {
		s.T.Fatalf("the audit with %q finds %q, want %d equal and %q:\n%s", flags, got, equal, want, report.text)
	}
	return report
}

// onEachDay returns the same findings for the four days.
func onEachDay(findings ...string) (all []string) {
	for day := 1; day <= 4; day++ {
		for _, f := range findings {
			all = append(all, fmt.Sprintf("1d %d %s", day, f))
		}
	}
	return all
}

// wantDiffering checks that an audit finds one result, and the fields in which it differs.
func (s *auditStage) wantDiffering(want ...string) auditReport {
	s.T.Helper()
	report := s.ask(fails, "")
	if len(report.results) != 1 {
		s.T.Fatalf("want one result that differs in %q:\n%s", want, report.text)
	}
	if got := report.results[0].Fields; !slices.Equal(got, want) {
		s.T.Fatalf("the result differs in %q, want %q", got, want)
	}
	return report
}

// advises checks that an audit fails, its backfills and some phrases. A backfill is given by its days, as in "2-3" or
// "1-5 review", and wanted has them with commas in between.
func (s *auditStage) advises(flags, wanted string, phrases ...string) auditReport {
	s.T.Helper()
	report := s.says(fails, flags, phrases...)
	var got []string
	for _, repair := range report.Summary.Repairs {
		args := s.parse(strings.TrimPrefix(repair.Command, "aggrun backfill"))
		dayOf := func(flag string) string {
			return strings.TrimLeft(strings.TrimPrefix(args.last(flag), "2025-12-"), "0")
		}
		days := dayOf("from") + "-" + dayOf("to")
		if repair.Review {
			days += " review"
		}
		got = append(got, days)
	}
	if strings.Join(got, ", ") != wanted {
		s.T.Errorf("the audit with %q advises %q, want %q:\n%s", flags, got, wanted, report.text)
	}
	return report
}

// wantRepairs checks how many commands a report has, and some of its phrases.
func (s *auditStage) wantRepairs(report auditReport, n int, phrases ...string) {
	s.T.Helper()
	if len(report.Summary.Repairs) != n {
		s.T.Errorf("want %d repairs:\n%s", n, report.text)
	}
	s.wantPhrases(report, phrases...)
}

// wantOnlyReviews checks that an audit has repairs, that all of them need a review, and some phrases.
func (s *auditStage) wantOnlyReviews(flags string, phrases ...string) auditReport {
	s.T.Helper()
	report := s.says(fails, flags, append(phrases, needsReview)...)
	if strings.Contains(report.text, needsNone) {
		s.T.Errorf("every repair needs a review:\n%s", report.text)
	}
	return report
}

// runRepairs runs the commands of a report.
func (s *auditStage) runRepairs(report auditReport) {
	s.T.Helper()
	for _, repair := range report.Summary.Repairs {
		s.runRepair(repair)
	}
}

// repair runs the commands of a report. The same audit then has to pass.
func (s *auditStage) repair(report auditReport, equal int, want ...string) {
	s.T.Helper()
	s.runRepairs(report)
	s.wantRepairs(s.finds(passes, report.flags, equal, want...), 0)
}

// runUnmarked runs the repairs that need no review, as the guide's script does.
func (s *auditStage) runUnmarked(flags string) {
	s.T.Helper()
	s.runUnmarkedOf(s.ask(fails, flags))
}

// runUnmarkedOf is runUnmarked for an earlier audit.
func (s *auditStage) runUnmarkedOf(report auditReport) {
	s.T.Helper()
	for _, repair := range report.Summary.Repairs {
		if !repair.Review {
			s.runRepair(repair)
		}
	}
}

// runScript is runUnmarked, after which the workers react.
func (s *auditStage) runScript(flags string) {
	s.T.Helper()
	s.runUnmarked(flags)
	s.deploy()
}

// wantSum checks the sum of the latest totals in some topics.
func (s *auditStage) wantSum(want float64, topics ...string) {
	s.T.Helper()
	got := 0.0
	for _, topic := range topics {
		for _, total := range s.latestTotals(topic) {
			got += total
		}
	}
	if got != want {
		s.T.Errorf("the totals in %s add up to %v, want %v", topics, got, want)
	}
}
