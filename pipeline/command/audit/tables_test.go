package audit_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/command/audit"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/feed"
	"github.com/aggrun/aggrun/pipeline/export/table"
)

// This file tests how an audit compares an exported table, and the SQL that it suggests. database_test.go has the table.

// rewind stands for the statement that lets the export copy the sink MY-1d again.
const rewind = `UPDATE "public"."aggrun_offsets" SET next_offset = -1, moved_offset = -1 WHERE table_name = 'usage' AND sink = 'MY-1d';`

func deletionOf(rows ...*tableRow) string {
	var keys []table.Key
	for _, row := range rows {
		keys = append(keys, row.Key)
	}
	return table.DeleteKeys(table.Name{Schema: "public", Table: "usage"}, keys)
}

// wantSQL checks all repairs of a report. Each has to be SQL for the database of the export, which needs a review.
func (s *auditStage) wantSQL(report auditReport, statements ...string) auditReport {
	s.T.Helper()
	var got []string
	for _, repair := range report.Summary.Repairs {
		if repair.Kind != audit.SQL || repair.Database != "billing" || !repair.Review {
			s.T.Errorf("want SQL for a review in the database billing, got %+v", repair)
		}
		got = append(got, repair.Command)
	}
	if got, want := strings.Join(got, "\n"), s.Expand(strings.Join(statements, "\n")); got != want {
		s.T.Errorf("the statements are\n%s\nwant\n%s", got, want)
	}
	return report
}

// onTable returns a case that begins with a table that has all results of a pipeline with some further lines.
func onTable(play func(*auditStage, *database), lines ...string) func(*auditStage) {
	return func(s *auditStage) {
		s.deploy(lines...)
		play(s, s.exported("1d"))
	}
}

func TestAuditOfRows(t *testing.T) {
	playAudits(t, map[string]func(*auditStage){
		"own columns and the rows of other sinks are ignored": onTable(func(s *auditStage, db *database) {
			db.types["remark"] = table.Text
			db.row(2, "a").values["remark"] = "paid"
			db.insert(2, "z", "final").sink = "other"
			report := s.finds(passes, "", 8)
			if got := report.Summary.Sizes[0].Sinks[0].Table; got != "usage" {
				s.T.Errorf("the compared table is %q", got)
			}
			s.finds(passes, "--from 2025-12-02 --to 2025-12-04", 4)
		}),
		"a value is edited": onTable(func(s *auditStage, db *database) {
			db.row(2, "a").values["total"] = "25"
			report := s.wantSQL(s.finds(fails, "", 7, "1d 2 a different 24/24"), rewind)
			s.wantPhrases(report, "would change 1 row of the table public.usage", "copies all that Kafka has")
			s.wantNoPhrase(report, "row-level security")
			want := `{"g":"a","count":24,"total":25,"window_start":"2025-12-02T00:00:00Z","aggrun_sink":"MY-1d","window_status":"final"}`
			if got, _ := json.Marshal(report.results[0].Table); string(got) != s.Expand(want) {
				s.T.Errorf("the row is reported as %s, want %s", got, want)
			}

			db.row(2, "a").status = "revised" // A final result does not replace such a row.
			s.wantSQL(s.wantDiffering("total"), deletionOf(db.row(2, "a")), rewind)
		}),
		"each column is compared": onTable(func(s *auditStage, db *database) {
			row := db.row(2, "a")
			delete(row.values, "count")
			row.values["g"] = "A"
			row.values["unknown"] = "1"
			row.start = row.start.Add(time.Hour)
			row.status = "done"
			row.warnings = "bad-records"
			db.types["unknown"] = table.Double
			report := s.wantDiffering("$warnings", "count", "g", "unknown", "window_start", "window_status")
			if got := audit.ByPath(report.results[0].Table)["$warnings"]; got != `["bad-records"]` {
				s.T.Errorf("the row is reported with the warnings %s", got)
			}
		}, "aggregates: {total: sum(x), unknown: max(absent)}"),
		"a column is filled in that the spec has lost": onTable(func(s *auditStage, db *database) {
			db.types["former"] = table.Double // The export has written it, but the spec no longer has it.
			db.row(2, "a").values["former"] = "1"
			s.finds(passes, "", 8)
		}),
		"a column is filled in that is newer than the result": onTable(func(s *auditStage, db *database) {
			s.set("aggregates: {total: sum(x), most: max(x)}")
			db.types["most"] = table.Double
			db.row(2, "a").values["most"] = "1"
			s.finds(passes, "", 8)
		}),
		"a session keeps its row if only its start moves": func(s *auditStage) {
			s.Produce(s.event(december(7, 10), "c", 10))
			s.addDays(12, 15)
			s.deploy(auditedSource(`where: 'g == "c" || x == 100'`), "window: {session: 50m}", firstSink)
			s.exported("first")
			s.Produce(s.event(december(7, 10).Add(-20*time.Minute), "c", 7))
			s.wantNoPhrase(s.says(fails, "", "c missing 17/-", "c extra -/10", needsReview), "Some rows of the table")
		},
		"a column is dropped": onTable(func(s *auditStage, db *database) {
			delete(db.types, "total")
			s.finds(fails, "--from 2025-12-04", 0, "1d 4 a different 24/24", "1d 4 b different 240/240")
		}),
		"a row is deleted": onTable(func(s *auditStage, db *database) {
			db.delete(db.row(2, "a"))
			db.hasRowSecurity = true
			s.wantPhrases(s.wantSQL(s.finds(fails, "", 7, "1d 2 a missing 24/24"), rewind), "row-level security", "change 1 row ")
		}),
		"a row names another sink": onTable(func(s *auditStage, db *database) {
			db.row(2, "a").sink = "other"
			s.wantSQL(s.finds(fails, "", 7, "1d 2 a missing 24/24"), deletionOf(db.row(2, "a")), rewind)
		}),
		"rows are inserted": onTable(func(s *auditStage, db *database) {
			last := db.insert(4, "y", "final")
			first := db.insert(1, "z", "final")
			report := s.wantSQL(s.finds(fails, "", 8, "1d 1 z extra -/-", "1d 4 y extra -/-"), deletionOf(first, last))
			s.wantPhrases(report, "would change 2 rows")
			s.wantNoPhrase(report, "last copy")
			s.wantNoPhrase(report, "partial")
			s.finds(passes, "--from 2025-12-02 --to 2025-12-04", 4)
		}),
		"a statement deletes at most 500 rows": onTable(func(s *auditStage, db *database) {
			var rows []*tableRow
			for i := range 501 {
				rows = append(rows, db.insert(2, fmt.Sprintf("z%03d", i), "final"))
			}
			s.wantSQL(s.ask(fails, ""), deletionOf(rows[:500]...), deletionOf(rows[500]))
		}),
		"partial rows": onTable(func(s *auditStage, db *database) {
			db.insert(5, "a", "partial")
			s.finds(fails, "--to 2025-12-06", 8, "1d 5 a unchecked 12/-", "1d 5 b unchecked 120/-")
			db.row(2, "a").status = "partial"
			stale := db.insert(3, "z", "partial")
			report := s.wantSQL(s.finds(fails, "", 7, "1d 2 a extra 24/24", "1d 3 z extra -/-"), deletionOf(stale), rewind)
			s.wantPhrases(report, "24/24: The table has a partial row", "-/-: The table has a partial row")
		}),
		"a final row of an open window": onTable(func(s *auditStage, db *database) {
			db.insert(5, "z", "final")
			s.finds(passes, "", 8)
			s.wantSQL(s.says(fails, "--to 2025-12-06", "5 z unchecked -/-: The pipeline has not closed"))
		}),
		"the row of a withdrawn result": onTable(func(s *auditStage, db *database) {
			s.set(auditedSource(onlyGroupA))
			const lastDay = "--from 2025-12-04 --to 2025-12-05"
			s.wantNoPhrase(s.advises(lastDay, "4-5 review", "4 b extra -/240"), "Some rows of the table")
			db.row(4, "b").values["total"] = "241"
			s.advises(lastDay, "4-5 review", "Some rows of the table public.usage differ")

			s.backfill(lastDay + " --overwrite --withdraw")
			db.copy("1d")
			s.wantSQL(s.finds(fails, lastDay, 1, "1d 4 b extra -/-"), deletionOf(db.row(4, "b")))
			db.delete(db.row(4, "b"))
			s.finds(passes, lastDay, 1)
		}),
		"a backfill would replace a corrected row": onTable(func(s *auditStage, db *database) {
			s.add(2, "a")
			s.add(3, "c")
			s.advises("", "2-4")
			s.advises("--no-database", "2-4 review", "because of --no-database", "may have been corrected by hand")
			db.row(2, "a").values["total"] = "124"
			s.advises("", "2-3 review, 3-4", "Some rows of the table public.usage differ")
		}),
		"a row has been added for a result that Kafka lacks": func(s *auditStage) {
			s.deploy()
			db := s.exported("1d")
			s.add(3, "c")
			row := db.insert(3, "c", "final")
			stored := *s.Records(s.Prefix + "1d")[4]
			stored.Key = []byte(`["c"]`)
			_, plans := s.Load(s.path())
			row.ID = feed.IDOf(&table.Target{Sink: row.sink, Plan: plans[0]}, &stored, row.start.UnixNano(), row.End)
			s.advises("", "3-4 review", "3 c missing 100/-", "Some rows of the table public.usage differ")
		},
		"two sinks share the table": func(s *auditStage) {
			s.deploy("rollups: [2d]")
			db := s.exported("1d", "2d")
			s.finds(passes, "", 12)
			db.rows[len(db.rows)-1].values["count"] = "1"
			s.wantSQL(s.wantDiffering("count"), strings.Replace(rewind, "MY-1d", "MY-2d", 1))
		},
		"only the table has skipped windows": onTable(func(s *auditStage, db *database) {
			s.finds(passes, "", 4)
			db.insert(2, "z", "final")
			s.finds(fails, "", 4, "1d 2 a missing 24/-", "1d 2 b missing 240/-", "1d 2 z extra -/-")
		}, "start: 2025-12-03T00:00:00Z"),
	})
}

// The export has written these rows from the sink MY-old, which the pipeline no longer has.
func TestAuditOfRowsFromAFormerSink(t *testing.T) {
	const secondDay = "--from 2025-12-02 --to 2025-12-03"
	insertOld := func(db *database, day int, group, status string) *tableRow {
		row := db.insert(day, group, status)
		row.sink = db.s.Prefix + "old"
		db.sinks = append(db.sinks, row.sink)
		return row
	}
	playAudits(t, map[string]func(*auditStage){
		"the sink was renamed while a window was open": onTable(func(s *auditStage, db *database) {
			db.insert(2, "b", "partial").sink = "of another pipeline"
			stale := insertOld(db, 2, "a", "partial")
			report := s.wantSQL(s.finds(fails, secondDay, 2, "1d 2 a extra -/-"), deletionOf(stale))
			s.wantPhrases(report, "from the sink MY-old")
			s.finds(passes, "--from 2025-12-03", 4)
			db.delete(stale)
			s.finds(passes, secondDay, 2)
		}),
		"a backfill has filled the new sink": onTable(func(s *auditStage, db *database) {
			insertOld(db, 2, "z", "final") // The new sink has no row in its place.
			insertOld(db, 2, "a", "final")
			report := s.wantSQL(s.finds(fails, "", 8, "1d 2 a unchecked -/-", "1d 2 z unchecked -/-"))
			s.wantPhrases(report, "from the sink MY-old", "count twice")
			s.finds(passes, "--from 2025-12-03", 4)
		}),
		"the old row has more records": onTable(func(s *auditStage, db *database) {
			insertOld(db, 2, "a", "final").values["count"] = "1000"
			s.wantSQL(s.finds(fails, "", 8, "1d 2 a unchecked -/-"))
		}),
		"the new row is wrong": onTable(func(s *auditStage, db *database) {
			db.row(2, "a").values["total"] = "-1"
			insertOld(db, 2, "a", "final")
			s.wantNoPhrase(s.ask(fails, ""), "DELETE")
		}),
		"the sink was renamed twice": onTable(func(s *auditStage, db *database) {
			insertOld(db, 2, "a", "final")
			other := insertOld(db, 2, "a", "final")
			other.ID[1] = 1
			other.sink += "er"
			db.sinks = append(db.sinks, other.sink)
			s.wantSQL(s.finds(fails, "", 8, "1d 2 a unchecked -/-", "1d 2 a unchecked -/-"))
		}),
		"a source topic was dropped together with the rename": func(s *auditStage) {
			s.deploy("sink: {topic: 'MY-of-{topic}', partitions: 1, config: {retention.ms: -1}}")
			db := s.exported("of-" + s.Prefix + "in")
			ofDroppedTopic := insertOld(db, 2, "b", "final")
			ofDroppedTopic.sink = s.Prefix + "from-dropped"
			db.sinks = append(db.sinks, ofDroppedTopic.sink)
			s.wantSQL(s.says(fails, "", "2 b unchecked"))
		},
		"no script backfills a window that has such a row": onTable(func(s *auditStage, db *database) {
			insertOld(db, 2, "a", "final")
			s.add(2, "c")
			s.advises("", "2-3 review")
		}),
		"the new sink begins later": onTable(func(s *auditStage, db *database) {
			insertOld(db, 2, "a", "final")
			s.finds(passes, "", 4)
		}, "start: 2025-12-03T00:00:00Z"),
		"each size reports its own rows": func(s *auditStage) {
			s.deploy("rollups: [2d]")
			db := s.exported("1d", "2d")
			ofDay := insertOld(db, 3, "a", "partial")
			ofRollup := insertOld(db, 3, "b", "partial")
			ofRollup.start = december(2, 0)
			insertOld(db, 1, "a", "final")
			report := s.finds(fails, "", 12, "1d 1 a unchecked -/-", "1d 3 a extra -/-", "2d 2 b extra -/-")
			s.wantSQL(report, deletionOf(ofDay), deletionOf(ofRollup))
		},
	})
}

func TestAuditOfColumnTypes(t *testing.T) {
	playAudits(t, map[string]func(*auditStage){
		"the database converts the value": onTable(func(s *auditStage, db *database) {
			const secondDay = "--from 2025-12-02 --to 2025-12-03"
			db.types["total"] = "numeric(12,2)"
			db.types["g"] = "bpchar"
			db.row(2, "b").values["total"] = "270.65"
			// The total is 27.064999999999998. The export stores 27.06, and ALTER TABLE makes 27.07 of a double.
			for total, want := range map[string]outcome{"27.05": fails, "27.06": passes, "27.07": passes, "27.08": fails} {
				db.row(2, "a").values["total"] = total
				s.ask(want, secondDay)
			}
		}, "aggregates: {total: max(x) * 27.064999999999998}"),
		"whole numbers agree exactly": onTable(func(s *auditStage, db *database) {
			db.types["total"] = "numeric(12,2)"
			db.row(2, "a").values["total"] = "1234567890123460"
			s.wantDiffering("total")
		}, "aggregates: {total: max(x) + 1234567890123455}"),
		"the elements of an array are named": func(s *auditStage) {
			s.addFields(2, `"wave":[1,null,3,4]`)
			s.deployLate(auditedSource(`fields: ["wave[:]"]`), auditedSink("format: json"), "operations: [sum]")
			db := s.exported("1d")
			db.types["sum_wave_each"] = table.Doubles
			s.finds(passes, "", 8)
			db.row(2, "a").values["sum_wave_each"] = "{1,NULL,Infinity,4}"
			report := s.wantDiffering("sum_wave_each[2]")
			if got := audit.ByPath(report.results[0].Table)["sum_wave_each"]; got != `[1,null,"+Inf",4]` {
				s.T.Errorf("the array is reported as %s", got)
			}
		},
	})
}

func TestAuditOfRowsWhoseResultsHaveExpired(t *testing.T) {
	expired := func(play func(*auditStage, *database)) func(*auditStage) {
		return onTable(func(s *auditStage, db *database) {
			s.removeOlderThan(s.Prefix+"1d", december(2, 0))
			play(s, db)
		})
	}
	playAudits(t, map[string]func(*auditStage){
		"the source is compared with the row": expired(func(s *auditStage, db *database) {
			s.says(passes, fourDays, "8 equal", "Only the table was compared for 2 results")
			s.add(1, "a")
			s.advises(fourDays, "1-2 review", "1 a different 124/-: Kafka may have deleted the latest version, so only the row", "last copy")
			db.delete(db.row(1, "b"))
			s.says(fails, fourDays, "1 b missing 240/-")
		}),
		"the count of the row would fall": expired(func(s *auditStage, db *database) {
			db.row(1, "a").values["count"] = "25"
			s.advises(fourDays, "1-2 review", "have fewer records")
		}),
		"the spec has gained a field": expired(func(s *auditStage, db *database) {
			s.set("aggregates: {total: sum(x), most: max(x)}")
			s.says(passes, "--to 2025-12-02", "2 equal", "uncompared field: most")
			delete(db.types, "total")
			s.says(fails, "--to 2025-12-02", "2 different")
		}),
		"a deletion would remove the last copy": expired(func(s *auditStage, db *database) {
			extra := db.insert(1, "z", "final")
			s.wantPhrases(s.wantSQL(s.finds(fails, "", 8, "1d 1 z extra -/-"), deletionOf(extra)), "save these rows first")
		}),
		"a later stage has not seen the revision in a row": func(s *auditStage) {
			s.others = stageOf("all", "1d", "1d")
			s.add(6, "a")
			s.deploy(revisingForEver)
			s.add(2, "a")
			s.deploy()
			s.exported("1d", "1d-updates")
			s.RemoveBefore("1d-updates", -1)
			s.finds(fails, fourDays, 11, "all 2 different 264/264")
		},
		"the records may have expired too": expired(func(s *auditStage, db *database) {
			s.removeOlderThan(s.Prefix+"in", december(3, 22))
			s.RemoveBefore("1d", -1)
			db.insert(4, "z", "final")
			s.wantSQL(s.finds(fails, "", 2, "1d 4 z unchecked -/-"))
		}),
	})
}

func TestAuditOfTheExport(t *testing.T) {
	lastOf := func(s *auditStage, db *database) (stream.Partition, *tableRow) {
		return stream.Partition{Topic: s.Prefix + "1d"}, db.rows[len(db.rows)-1]
	}
	playAudits(t, map[string]func(*auditStage){
		"it is behind": onTable(func(s *auditStage, db *database) { // The audit waits for ten seconds.
			sink, last := lastOf(s, db)
			db.delete(last)
			db.next[sink]--
			s.wantSQL(s.says(fails, "", "7 equal", "1 unchecked", "The export is behind"))
		}),
		"it has not seen a withdrawal": onTable(func(s *auditStage, _ *database) { // The audit waits for ten seconds.
			s.set(auditedSource(onlyGroupA))
			s.backfill("--from 2025-12-04 --overwrite --withdraw")
			s.wantSQL(s.says(fails, "--from 2025-12-04", "4 b unchecked -/-: The export is behind"))
		}),
		"it advances": onTable(func(s *auditStage, db *database) {
			sink, last := lastOf(s, db)
			end := db.next[sink]
			db.delete(last)
			db.next[sink] -= 5
			db.beforeOffsets = func() {
				db.next[sink] = min(db.next[sink]+1, end)
				if db.next[sink] == end && !slices.Contains(db.rows, last) {
					db.rows = append(db.rows, last)
				}
			}
			s.finds(passes, "", 8)
		}),
		"it has a result that the audit had not read": onTable(func(s *auditStage, db *database) {
			s.add(2, "a")
			db.beforeOffsets = sync.OnceFunc(func() {
				s.backfill("--from 2025-12-02 --to 2025-12-03 --overwrite")
				db.copy("1d")
			})
			s.finds(passes, "", 8)
		}),
		"its table does not exist": onTable(func(s *auditStage, db *database) { // The audit waits for ten seconds.
			db.types = nil
			s.add(4, "a")
			s.advises("--from 2025-12-04", "4-5 review", "4 b unchecked 240/240: The table does not exist", "table was not compared")
		}),
		"its table has lost its key": onTable(func(s *auditStage, db *database) {
			db.rows = append(db.rows, db.row(2, "a"))
			s.says(aborts, "", "has a row twice in the window that ends at 2025-12-03T00:00:00Z")
		}),
		"its table may not be read": onTable(func(s *auditStage, db *database) {
			db.deniesRows = true
			s.says(aborts, "", "pipeline MY-p: cannot read the exported results in database billing", "SELECT on their table and on aggrun_offsets")
			s.says(passes, "--no-database", "8 equal", "table was not compared")
		}),
	})
}
