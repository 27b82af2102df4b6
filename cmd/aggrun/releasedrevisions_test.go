package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// These tests revise a day that a release has written with lookup tables. They use recordings in the way that
// releasedfeatures_test.go describes.

const revisedCosts = `
pipelines:
  p:
    source:
      topics: a
      format: json
      lookup: {tariff: {file: tariffs.csv, key: plan, since: valid_from}, tax: {file: taxes.csv, key: plan}}
    window: 1d
    aggregates: {cost: sum(kwh * tariff.price * tax.factor)}
    updates: {revise: 36500d}
    sink: {topic: out, format: json}
`

// These are rows of tariffs.csv. The pruned ones have no price for the days that the release has written.
const (
	oldTariffs    = "home,2024-01-01,2\n"
	prunedTariffs = "home,2024-04-03,2\n"
)

// runWithTables runs revisedCosts to the end of its source.
func (s *stage) runWithTables(tariffs, factor string) (log string) {
	s.t.Helper()
	return s.must("run", "-f", s.specWithTables(tariffs, factor), "--until-end").stderr
}

// specWithTables writes the spec and its tables, and returns the path of the spec.
func (s *stage) specWithTables(tariffs, factor string) string {
	s.t.Helper()
	path := s.spec(revisedCosts)
	for name, rows := range map[string]string{
		"tariffs.csv": "plan,valid_from,price\n" + tariffs,
		"taxes.csv":   "plan,factor\nhome," + factor + "\n",
	} {
		if err := os.WriteFile(filepath.Join(filepath.Dir(path), name), []byte(rows), 0o600); err != nil {
			s.t.Fatal(err)
		}
	}
	return path
}

// beginCosts writes 1 and 2 April with a price of 2 from a dated table, and a factor of 1 from a table without since.
func beginCosts(s *stage) {
	s.writeUsage(1, 3)
	s.runWithTables(oldTariffs, "1")
}

// sendLateRecord adds a record to 2 April, and compares the revisions that a run with some tables then writes.
func (s *stage) sendLateRecord(tariffs, factor, wantCosts, wantLog string) {
	s.t.Helper()
	s.writeUsage(2, 2)
	run := s.must
	if wantLog == "table-ends-revisions" {
		run = s.mustDropLateRecords
	}
	log := run("run", "-f", s.specWithTables(tariffs, factor), "--until-end").stderr
	var costs []string
	for _, r := range s.records("out-updates") {
		if fields := s.stateFields(s.SinkRegistry, r); fields["window_status"] == "revised" {
			costs = append(costs, fmt.Sprint(fields["cost"]))
		}
	}
	if got := strings.Join(costs, " "); got != wantCosts || !strings.Contains(log, wantLog) {
		s.t.Errorf("the revised costs are %q, want %q, and a log that says %q:\n%s", got, wantCosts, wantLog, log)
	}
}

// These endings also work for 0.5.0, whose checkpoint has no hashes of values, and says nothing about edits.
func TestReleasedRevisionsWithTables(t *testing.T) {
	t.Parallel()
	feature{"revised-tables", forEver, beginCosts}.finish(t, map[string]func(*stage){
		"the same tables": func(s *stage) { s.sendLateRecord(oldTariffs, "1", "40", "Revised windows") },
		"a backdated price": func(s *stage) {
			s.sendLateRecord(oldTariffs+"home,2024-04-02,3\n", "1", "60", "table-backdated")
		},
		"a pruned price": func(s *stage) {
			s.sendLateRecord(prunedTariffs, "1", "", "would get the warning lookup-misses")
		},
		"another factor": func(s *stage) { s.sendLateRecord(oldTariffs, "2", "", "table-ends-revisions") },
		"another spelling after the upgrade": func(s *stage) {
			s.writeUsage(4, 4)
			s.runWithTables(oldTariffs, "1")
			s.sendLateRecord(oldTariffs, "1.00", "40", "Revised windows")
		},
	})
}

// The tables change together with the upgrade. Only the hashes of their values can tell that 1.00 is the same factor as
// before, and that a new price spares the days that are written.
func TestReleasedTableValues(t *testing.T) {
	t.Parallel()
	feature{"values", forEver, beginCosts}.finish(t, map[string]func(*stage){
		"another spelling": func(s *stage) {
			s.wantSection("group.p", sectionValues)
			s.sendLateRecord(oldTariffs, "1.00", "40", "Revised windows")
		},
		"a price for the open day": func(s *stage) {
			log := s.runWithTables(oldTariffs+"home,2024-04-03,3\n", "1")
			if strings.Contains(log, "table-backdated") {
				s.t.Errorf("the price is called backdated:\n%s", log)
			}
		},
	})
}

// The release has already run with the pruned prices, so the hashes show no edit. Only the edited-through time keeps a
// revision from replacing the cost of 2 April by one without a price.
func TestReleasedEditedWindows(t *testing.T) {
	t.Parallel()
	begin := func(s *stage) {
		beginCosts(s)
		s.writeUsage(4, 4)
		s.runWithTables(prunedTariffs, "1")
	}
	feature{"edited", forEver, begin}.finish(t, map[string]func(*stage){
		"a late record": func(s *stage) {
			s.wantSection("group.p", sectionEdited)
			s.sendLateRecord(prunedTariffs, "1", "", "would get the warning lookup-misses")
		},
	})
}
