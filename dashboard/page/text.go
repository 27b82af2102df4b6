package page

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/report/words"
)

// This file writes the pages as text, for terminals.

func (v *Overview) text(b *bytes.Buffer) {
	fmt.Fprintf(b, "%s. %s\n", words.Line(v.Title), v.Lead)
	if len(v.Rows) > 0 {
		b.WriteByte('\n')
		v.verdicts(b)
		b.WriteByte('\n')
		aligned(b, func(t io.Writer) {
			fmt.Fprint(t, "PIPELINE\t")
			for _, c := range v.Columns {
				fmt.Fprint(t, strings.ToUpper(c.Name), "\t")
			}
			fmt.Fprint(t, "\n\t")
			for _, c := range v.Columns {
				fmt.Fprint(t, c.Unit, "\t")
			}
			fmt.Fprintln(t)
			for _, r := range v.Rows {
				figures := r.Figures
				if figures == nil { // columns need their cells
					figures = make([]string, len(v.Columns))
				}
				fmt.Fprintf(t, "%s\t%s\t\n", words.Line(r.Name), strings.Join(figures, "\t"))
			}
		})
		if v.Pager.Text != "" {
			fmt.Fprintf(b, "%s; the next ones are at %s\n", v.Pager.Text, v.Pager.Next)
		}
		v.exportsText(b)
		v.outlookText(b)
	}
}

// verdicts writes how each pipeline stands, and below it what to do.
func (v *Overview) verdicts(b *bytes.Buffer) {
	said := &problems.Transcript{}
	aligned(b, func(t io.Writer) {
		for _, r := range v.Rows {
			fmt.Fprintf(t, "%s\t%s\n", words.Line(r.Name), words.Line(r.Text))
			for _, p := range r.Problems {
				writeLines(t, "\t", said.Describe(r.Name, "", p))
			}
			if r.Grade.Alarm() && r.More != "" && len(r.Problems) == 0 {
				fmt.Fprintf(t, "\t%s\n", words.Line(r.More))
			}
			for _, note := range r.Notes {
				writeLines(t, "\t", said.Describe(r.Name, "", note))
			}
		}
	})
}

func writeLines(w io.Writer, indent string, lines []string) {
	for _, line := range lines {
		fmt.Fprintln(w, indent+line)
	}
}

// verdictText writes the verdict and the active problems.
func (d *Detail) verdictText(b *bytes.Buffer, said *problems.Transcript) {
	if len(d.Problems) == 0 {
		fmt.Fprintln(b, words.Line(d.Verdict.String()))
		return
	}
	fmt.Fprintln(b, words.Line(d.Text))
	section(b, "Active problems")
	for _, p := range d.Problems {
		writeLines(b, "", said.Describe(d.Name, "", p.Problem))
		for _, other := range p.Others() {
			text := other.Message
			// Each cause has been explained above, and the messages about several topics have the same sentences.
			if other.Cause != "" || len(p.Topics) > 1 {
				text = cmp.Or(other.Subject, text)
			}
			fmt.Fprintf(b, "  Also: %s\n", words.Line(text))
		}
	}
}

func (d *Detail) text(b *bytes.Buffer) {
	fmt.Fprintf(b, "%s: %s\n", words.Line(d.Name), words.Line(d.About))
	said := &problems.Transcript{}
	d.verdictText(b, said)
	for _, note := range d.Notes {
		writeLines(b, "", said.Describe(d.Name, "", note))
	}
	if len(d.Figures) > 0 {
		section(b, "")
		aligned(b, func(t io.Writer) {
			for _, f := range d.Figures {
				fmt.Fprintf(t, "%s\t%s\n", f.Value, f.Name)
			}
		})
	}
	d.exportsText(b)
	if d.Next != nil {
		section(b, "Next window")
		if d.Next.zone != "" {
			fmt.Fprintf(b, "%s. ", d.Next.Window)
		} else if d.Next.Window != "" {
			fmt.Fprintf(b, "%s UTC. ", d.Next.Window)
		}
		fmt.Fprintln(b, d.Next.Text)
		aligned(b, func(t io.Writer) {
			for _, s := range d.Next.Slow {
				fmt.Fprintf(t, "%s/%d\twatermark delay %s\n", s.Topic, s.ID, s.Behind)
			}
		})
		for _, more := range []string{d.Next.Rest, d.Next.Silent, d.Restart} {
			if more != "" {
				fmt.Fprintln(b, more)
			}
		}
	}
	d.outlookText(b, said)
	d.warnedText(b, said)
	d.accountText(b, said)
	d.eventsText(b, said)
}

func ledgerText(b *bytes.Buffer, title string, entries []Entry, sum Entry) {
	section(b, title)
	aligned(b, func(t io.Writer) {
		for _, e := range append(entries, sum) {
			fmt.Fprintf(t, "%s\t%s\t%s\n", e.Name, e.Count, e.More)
		}
	})
}

func (d *Detail) accountText(b *bytes.Buffer, said *problems.Transcript) {
	if len(d.Ledger) > 0 {
		ledgerText(b, "Record outcomes", d.Ledger, d.Sum)
		if len(d.Rows) > 0 {
			ledgerText(b, "Row outcomes", d.Rows, d.RowSum)
		}
		fmt.Fprintln(b, d.Came)
	}
	if len(d.Lost) > 0 {
		section(b, "Records missing from the results")
	}
	for _, l := range d.Lost {
		fmt.Fprintf(b, "%s: %s\n  %s\n", words.Line(l.Text), l.Count, words.Line(l.Example))
		writeLines(b, "", said.Loss(l.code, problems.Example{Action: l.More, Command: l.Repair}))
	}
}

func (d *Detail) eventsText(b *bytes.Buffer, said *problems.Transcript) {
	if len(d.Events) > 0 {
		section(b, "Recent events")
	}
	for _, e := range d.Events {
		text := words.Line(e.Text)
		if e.Times > 1 {
			text += " (" + many(e.Times, "time") + ")"
		}
		fmt.Fprintf(b, "%s  %s\n", e.Clock, text)
		if e.Detail != "" && !said.Covers(e.event) {
			fmt.Fprintf(b, "    %s\n", words.Line(e.Detail))
		}
	}
}

func section(b *bytes.Buffer, title string) {
	b.WriteByte('\n')
	if title != "" {
		fmt.Fprintln(b, strings.ToUpper(title))
	}
}

// aligned writes a table. It ends no line with spaces.
func aligned(b *bytes.Buffer, write func(t io.Writer)) {
	var text bytes.Buffer
	t := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	write(t)
	_ = t.Flush() // a buffer takes everything
	for line := range strings.Lines(text.String()) {
		fmt.Fprintln(b, strings.TrimRight(line, " \n"))
	}
}
