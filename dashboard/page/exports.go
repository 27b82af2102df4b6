package page

import (
	"bytes"
	"fmt"
	"io"
	"net/url"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/internal/report/words"
)

// This file shows how far the tables of an export are behind. The workers divide the export among themselves
// independently of the shards, so a worker may have either without the other.

// tableRows is the number of tables that are shown at a time.
const tableRows = 10

// exports is the section about the tables of one pipeline.
type exports struct {
	Tables []tableRow
	Pager  Pager
}

// tableRow is a line in that section.
type tableRow struct {
	Name, Database, State       string
	Sinks, Lag, Rows, Withdrawn string
	Grade                       dashboard.Grade
}

// exportsElsewhere takes the place of the tables on a worker that exports nothing.
const exportsElsewhere = "This worker is not exporting any sink of this pipeline."

// Elsewhere returns the sentence that replaces an empty list of tables.
func (*exports) Elsewhere() string { return exportsElsewhere }

// exports returns nil if the pipeline has no export.
func (s *standing) exports(q url.Values) *exports {
	if !s.Plan.Spec.Export.Enabled() {
		return nil
	}
	shown, pager := cut(s.tables, tableRows, "tables", q)
	e := &exports{Pager: pager}
	for _, t := range shown {
		e.Tables = append(e.Tables, tableRow{
			Name: t.Name, Database: t.Database, State: t.State(), Grade: t.Grade(),
			Sinks: words.Number(int64(t.Sinks)), Lag: words.Number(t.Lag),
			Rows: words.Number(t.Rows), Withdrawn: words.Number(t.Withdrawn),
		})
	}
	return e
}

func (d *Detail) exportsText(b *bytes.Buffer) {
	if d.Exports == nil {
		return
	}
	section(b, "Export")
	if len(d.Exports.Tables) == 0 {
		fmt.Fprintln(b, exportsElsewhere)
		return
	}
	aligned(b, func(w io.Writer) {
		fmt.Fprintln(w, "Table\tDatabase\tState\tSinks\tLag\tRows sent\tWithdrawals")
		for _, t := range d.Exports.Tables {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", words.Line(t.Name), words.Line(t.Database), t.State, t.Sinks, t.Lag, t.Rows, t.Withdrawn)
		}
	})
	if d.Exports.Pager.Text != "" {
		fmt.Fprintf(b, "These are tables %s, with the worst first. /status.json lists them all.\n", d.Exports.Pager.Text)
	}
}

func (v *Overview) exportsText(b *bytes.Buffer) {
	var lines bytes.Buffer
	for _, r := range v.Rows {
		if len(r.Tables) > 0 {
			fmt.Fprintf(&lines, "%s\t%s\n", words.Line(r.Name), words.Line(r.Tables.Brief()))
		}
	}
	if lines.Len() == 0 {
		return
	}
	section(b, "Exports")
	aligned(b, func(w io.Writer) { fmt.Fprint(w, lines.String()) })
}
