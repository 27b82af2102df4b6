package auditprint

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/command/audit"
)

// examples is how many results of one kind, or rejected records of one pipeline, are shown.
const examples = 5

// mostSinks is how many sinks are listed even if there is nothing to say about them.
const mostSinks = 10

// textPrinter prints nothing before the summary.
type textPrinter struct {
	out   io.Writer
	kinds map[string][]*kind // by sink
	text  strings.Builder
}

// areAlike reports whether two results are of one kind. One bad record changes the warnings of a whole window, and these
// results must not crowd out the one whose values differ.
func areAlike(a, b *audit.Result) bool {
	return a.Verdict == b.Verdict && a.Reason == b.Reason && audit.DiffersOnlyInWarnings(a) == audit.DiffersOnlyInWarnings(b)
}

// rankOf says which results are listed first, beginning with 0.
func rankOf(r *audit.Result) int {
	switch {
	case r.Verdict == audit.Equal:
		return 3
	case audit.DiffersOnlyInWarnings(r):
		return 2
	case r.Verdict == audit.Unchecked:
		return 1
	}
	return 0
}

// kind has the results of a sink that are alike.
type kind struct {
	first []*audit.Result
	more  int
}

func (p *textPrinter) Result(r *audit.Result) error {
	kinds := p.kinds[r.Sink]
	i := slices.IndexFunc(kinds, func(k *kind) bool { return areAlike(k.first[0], r) })
	switch {
	case i < 0:
		p.kinds[r.Sink] = append(kinds, &kind{first: []*audit.Result{r}})
	case len(kinds[i].first) < examples:
		kinds[i].first = append(kinds[i].first, r)
	default:
		kinds[i].more++
	}
	return nil
}

// line adds a line. The values of records may be in it, so it escapes control characters.
func (p *textPrinter) line(format string, args ...any) {
	p.text.WriteString(words.Line(fmt.Sprintf(format, args...)) + "\n")
}

func (p *textPrinter) Summary(s *audit.Summary) error {
	p.printSinks(s.Sizes)
	var notes []string
	for _, size := range s.Sizes {
		for _, note := range notesOf(size, len(s.Sizes) > 1) {
			notes = append(notes, fmt.Sprintf("%s (%s): %s", size.Pipeline, size.Window, note))
		}
	}
	p.paragraph(notes...)
	p.printRejected(s.Rejected)
	p.printRepairs(s.Repairs)
	p.printForReview(s.Repairs)
	for _, text := range s.Withheld {
		p.paragraph(text)
	}
	p.paragraph(outcomeOf(s))
	_, err := io.WriteString(p.out, p.text.String())
	return err
}

// paragraph adds some lines, if there are any, after an empty one.
func (p *textPrinter) paragraph(lines ...string) {
	if len(lines) > 0 && p.text.Len() > 0 {
		p.line("")
	}
	for _, line := range lines {
		p.line("%s", line)
	}
}

// printSinks prints each sink with its findings. Of many, it prints those that have any, and a total.
func (p *textPrinter) printSinks(sizes []*audit.Size) {
	var total audit.Sink
	sinks, width := 0, 0
	for _, size := range sizes {
		for _, sink := range size.Sinks {
			sinks++
			width = max(width, len(sink.Sink))
			total.OnlyWarnings += sink.OnlyWarnings
			for _, verdict := range append(unequal, audit.Equal) {
				*total.Count(verdict) += *sink.Count(verdict)
			}
		}
	}
	hasUnlisted := false
	for _, size := range sizes {
		for _, sink := range size.Sinks {
			if sinks > mostSinks && len(p.kinds[sink.Sink]) == 0 {
				hasUnlisted = true
			} else {
				p.printSink(sink, width, size.Zone)
			}
		}
	}
	if sinks <= mostSinks {
		return
	}
	text := fmt.Sprintf("In all %s sinks: %s.", words.Number(sinks), countsOf(&total))
	if hasUnlisted {
		text += " Sinks without findings are not listed, except with --format json."
	}
	p.paragraph(text)
}

var unequal = []audit.Verdict{audit.Different, audit.Missing, audit.Extra, audit.Unchecked}

func countsOf(sink *audit.Sink) string {
	counts := []string{words.Number(sink.Equal) + " equal"}
	for _, verdict := range unequal {
		n := *sink.Count(verdict)
		if verdict == audit.Different {
			n -= sink.OnlyWarnings
		}
		if n > 0 {
			counts = append(counts, words.Number(n)+" "+string(verdict))
		}
	}
	if sink.OnlyWarnings > 0 {
		counts = append(counts, words.Number(sink.OnlyWarnings)+" different only in "+words.Choose(sink.OnlyWarnings, "its", "their")+" warnings")
	}
	return strings.Join(counts, ", ")
}

func (p *textPrinter) printSink(sink *audit.Sink, width int, zone *time.Location) {
	p.line("%-*s  %s", width, sink.Sink, countsOf(sink))
	kinds := p.kinds[sink.Sink]
	slices.SortStableFunc(kinds, func(a, b *kind) int { return cmp.Compare(rankOf(a.first[0]), rankOf(b.first[0])) })
	for _, k := range kinds {
		for _, r := range k.first {
			p.line("  %s", lineOf(r, sink.Table, zone))
		}
		if k.more > 0 {
			p.line("  and %s more like these, which --format json lists", words.Number(k.more))
		}
		if reason := k.first[0].Reason; reason != "" {
			p.line("    %s", reason)
		}
	}
}

func notesOf(size *audit.Size, isOneOfSeveral bool) []string {
	notes := slices.Clone(size.Notes)
	if !size.Checked {
		note := "No window was checked, because the range has no closed window with results that can be compared."
		if isOneOfSeveral {
			note += " To audit only the others, use --window or --only."
		}
		notes = append(notes, note)
	}
	codes := slices.AppendSeq(slices.Collect(maps.Keys(size.Warnings)), maps.Keys(size.Rejected))
	slices.Sort(codes)
	for _, code := range slices.Compact(codes) {
		note := "The warning " + code + " applies to " + words.Plural(size.Warnings[code], "result")
		if n := size.Rejected[code]; n > 0 {
			note += " and " + words.Plural(n, "rejected record")
		}
		if !slices.Contains(size.NotAllowed, code) {
			notes = append(notes, note+", and is allowed.")
			continue
		}
		if code == string(finding.UnexpectedValues) {
			note += ", whose failing rows the explain command shows"
		}
		notes = append(notes, note+". To accept that, pass `--allow "+code+"`.")
	}
	return notes
}

func (p *textPrinter) printRejected(all []audit.Rejected) {
	if len(all) == 0 {
		return
	}
	p.paragraph("These records were rejected, so no result counts them:")
	seen := map[string]int{}
	for _, r := range all {
		seen[r.Pipeline]++
		switch {
		case seen[r.Pipeline] <= examples:
			p.line("  %s: %s: %s", r.Pipeline, r.Position, r.Reason)
		case seen[r.Pipeline] == examples+1:
			p.line("  %s: and more, which --format json lists", r.Pipeline)
		}
	}
	if slices.ContainsFunc(all, func(r audit.Rejected) bool { return r.Code == string(finding.BadRecords) }) {
		p.line("Once you have dealt with a record that cannot be read, add its position to source.dismiss, deploy the spec, and audit again.")
	}
}

// printRepairs prints the repairs that need no review, all of which are backfills.
func (p *textPrinter) printRepairs(all []audit.Repair) {
	var cautions []string
	safe := slices.DeleteFunc(slices.Clone(all), func(r audit.Repair) bool { return r.Review })
	if len(safe) > 0 {
		p.paragraph("To correct these results:")
	}
	for _, repair := range safe {
		p.text.WriteString("  " + repair.Command + "\n")
		for _, caution := range repair.Cautions {
			if !slices.Contains(cautions, caution) {
				cautions = append(cautions, caution)
			}
		}
	}
	p.paragraph(cautions...)
}

// printForReview prints the other repairs. The cautions follow their command, or the last of several that share them.
func (p *textPrinter) printForReview(all []audit.Repair) {
	heading := ""
	for i, repair := range all {
		if !repair.Review {
			continue
		}
		own := "Review before you run this, because the stored results may be right:"
		if repair.Kind == audit.SQL {
			own = "Review before you run this in the database " + repair.Database + ", because the rows may be right:"
		}
		if own != heading {
			heading = own
			p.paragraph(heading)
		}
		p.text.WriteString("  " + repair.Command + "\n")
		if i+1 < len(all) && slices.Equal(all[i+1].Cautions, repair.Cautions) {
			continue
		}
		for _, caution := range repair.Cautions {
			p.line("    %s", caution)
		}
	}
}

func outcomeOf(s *audit.Summary) string {
	if !s.Passed {
		return "The audit did not pass."
	}
	var from, to time.Time
	var zone *time.Location
	tables := map[string]bool{}
	notCompared := map[string]bool{}
	for _, size := range s.Sizes {
		if !size.From.IsZero() && (from.IsZero() || size.From.Before(from)) {
			from = size.From
			zone = cmp.Or(zone, size.Zone)
		}
		if size.To.After(to) {
			to = size.To
		}
		for _, sink := range size.Sinks {
			tables[sink.Table] = true
		}
		for _, field := range size.NotCompared {
			notCompared[field] = true
		}
	}
	if from.IsZero() {
		return "The audit passed." + trustOf(s.Sizes)
	}
	delete(tables, "")
	return "The audit passed. It has checked the results of " + periodText(from, to, zone) +
		naming(" in Kafka and in the ", "table", tables) + naming(", apart from the ", "field", notCompared) + "." + trustOf(s.Sizes)
}

// trustOf returns a sentence about the inputs that were not checked, or "" if there are none.
func trustOf(sizes []*audit.Size) string {
	var parts []string
	for _, size := range sizes {
		for _, trusted := range size.Trusted {
			if part := trustedText(trusted, size.Zone); !slices.Contains(parts, part) {
				parts = append(parts, part)
			}
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return " Without comparing them with their own source, it has trusted the results " + words.List(parts, examples) + "."
}

// naming returns a text such as ", apart from the fields a, b", or "" if there are no names.
func naming(beginning, noun string, names map[string]bool) string {
	if len(names) == 0 {
		return ""
	}
	return beginning + words.Noun(len(names), noun) + " " + words.List(slices.Sorted(maps.Keys(names)), examples)
}
