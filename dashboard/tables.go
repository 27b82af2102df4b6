package dashboard

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file sums up the exports of a pipeline by table, and judges them. An export never affects the health checks,
// because the results still reach Kafka, and a restart does not repair a database.

// TableBehindAfter is how long a table may lack results before somebody should look.
const TableBehindAfter = time.Minute

// Table is the state of the export to one table, which several sinks may share.
type Table struct {
	Database  string  `json:"database"`
	Name      string  `json:"table"`
	Sinks     int     `json:"sinks"`
	Lag       int64   `json:"lag"`            // the offsets that are not in the table yet, summed over its sinks
	Seconds   float64 `json:"behind_seconds"` // for how long the table has been lacking results of its slowest sink
	Blocked   bool    `json:"blocked"`        // the last attempt has failed for at least one sink
	Rows      int64   `json:"rows"`
	Withdrawn int64   `json:"withdrawn"`
}

// Behind returns for how long the table has been lacking results.
func (t Table) Behind() time.Duration { return time.Duration(t.Seconds * float64(time.Second)) }

// isCurrent reports whether the table is known to lack nothing. An export that hangs has no lag, but it has a delay.
func (t Table) isCurrent() bool { return !t.Blocked && t.Lag == 0 && t.Seconds == 0 }

// Grade says whether somebody should look at the table.
func (t Table) Grade() Grade {
	switch {
	case t.Blocked:
		return Broken
	case t.Behind() >= TableBehindAfter:
		return Waits
	}
	return Well
}

// State says in a few words how current the table is.
func (t Table) State() string {
	switch {
	case t.Blocked:
		return "blocked, " + Span(t.Behind()) + " behind"
	case t.isCurrent():
		return "up to date"
	}
	return Span(t.Behind()) + " behind"
}

// Tables lists each table once, with the worst first.
type Tables []Table

// TablesOf returns the tables to which this worker exports the sinks of a pipeline.
func TablesOf(p *status.Pipeline, now time.Time) Tables {
	var parts []Table
	for _, e := range p.Exports {
		parts = append(parts, Table{
			Database: e.Database, Name: e.Table, Sinks: 1,
			Lag: e.Lag, Seconds: e.Behind(now).Seconds(), Blocked: e.Blocked,
			Rows: e.Rows, Withdrawn: e.Withdrawn,
		})
	}
	return MergeTables(parts)
}

// MergeTables combines what several sinks or workers report about the same tables.
func MergeTables(parts []Table) (all Tables) {
	places := map[[2]string]int{}
	for _, part := range parts {
		id := [2]string{part.Database, part.Name}
		i, isKnown := places[id]
		if !isKnown {
			places[id] = len(all)
			all = append(all, part)
			continue
		}
		t := &all[i]
		t.Sinks += part.Sinks
		t.Lag += part.Lag
		t.Seconds = max(t.Seconds, part.Seconds)
		t.Blocked = t.Blocked || part.Blocked
		t.Rows += part.Rows
		t.Withdrawn += part.Withdrawn
	}
	slices.SortFunc(all, compareTables)
	return all
}

// compareTables puts the worst table first. Tables that keep up are sorted by name, so that they do not change places
// whenever the page is refreshed.
func compareTables(a, b Table) int {
	byName := cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.Database, b.Database))
	if a.Grade() == Well && b.Grade() == Well {
		return byName
	}
	return cmp.Or(cmp.Compare(a.Grade(), b.Grade()), cmp.Compare(b.Seconds, a.Seconds), byName)
}

// Brief describes all tables in one line, however many there are. It returns "" if there are none.
func (all Tables) Brief() string {
	if len(all) == 0 {
		return ""
	}
	worst := all[0]
	if !worst.Grade().Alarm() {
		worst = slices.MaxFunc(all, func(a, b Table) int { return cmp.Compare(a.Seconds, b.Seconds) })
	}
	switch {
	case len(all) == 1:
		return fmt.Sprintf("Table %s is %s", worst.Name, worst.State())
	case worst.isCurrent():
		return words.Plural(len(all), "table") + " are up to date"
	}
	return fmt.Sprintf("Table %s is %s (the worst of %s)", worst.Name, worst.State(), words.Plural(len(all), "table"))
}

// withExports returns the verdict on a pipeline's tables if it is worse than v, which judges the rest of the pipeline.
func withExports(v Verdict, p *status.Pipeline, now time.Time) Verdict {
	tables := TablesOf(p, now)
	if len(tables) == 0 || hasEnded(p) {
		return v
	}
	grade := tables[0].Grade()
	switch {
	case grade == Broken && v.Grade > Broken:
		return Verdict{Broken, tables.Brief(), "Results still arrive in Kafka, and the export keeps retrying."}
	case grade == Waits && v.Grade > Waits:
		return Verdict{Waits, tables.Brief(), "The results are in Kafka, and the export is still copying them. " +
			"If the delay keeps growing, check the load and the locks of the database."}
	case v.Grade == Away && p.State == status.StandingBy:
		v.Text = "Exporting " + words.Plural(len(p.Exports), "sink") + ": all source partitions are assigned to other workers"
	}
	return v
}
