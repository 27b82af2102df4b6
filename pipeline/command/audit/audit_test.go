package audit_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file has a case for each rule of audit that needs no database. stage_test.go explains the records, and
// expect_test.go the form of the findings.

const (
	revisingForEver = "updates: {revise: 36500d}" // The clock decides what can be revised, and the records have fixed dates.
	onlyGroupA      = `where: 'g == "a"'`
)

func TestEndToEndAuditValues(t *testing.T) {
	lateRecords := func(format string) func(*auditStage) {
		return func(s *auditStage) {
			s.deploy(auditedSink("format: " + format))
			s.finds(passes, fourDays, 8)
			s.add(2, "a")
			s.add(3, "c")
			s.finds(passes, "--to 2025-12-02", 2)
			s.finds(passes, "--from 2025-12-04", 2)
			report := s.finds(fails, "", 7, "1d 2 a different 124/24", "1d 3 c missing 100/-")
			if got := report.results[0]; !got.Start.Equal(december(2, 0)) || !slices.Equal(got.Fields, []string{"count", "total"}) {
				s.T.Errorf("the first result is %+v, want the count and the total of 2 December", got)
			}
			s.repair(report, 9)
		}
	}
	playAudits(t, map[string]func(*auditStage){
		"json":   lateRecords("json"),
		"avro":   lateRecords("avro"),
		"influx": lateRecords("influx"),
		"last digits": func(s *auditStage) {
			s.deploy("aggregates: {total: sum(x) / 16}")
			s.falsify("1d", `"total":1.5`, `"total":1.500000000001`)
			s.finds(passes, "", 8)
			s.falsify("1d", "1.500000000001", "1.500000000002")
			s.repair(s.finds(fails, "", 7, "1d 2 a different 1.5/1.500000000002"), 8)
		},
		"same count and spec hash": func(s *auditStage) {
			s.deploy()
			s.backfill("--overwrite")
			s.falsify("1d", `"total":24`, `"total":25`)
			s.repair(s.finds(fails, "", 7, "1d 2 a different 24/25"), 8)
		},
		"higher count": func(s *auditStage) {
			s.deploy()
			s.falsify("1d", `"count":24`, `"count":25`)
			s.repair(s.finds(fails, "", 7, "1d 2 a different 24/24"), 8)
		},
		"null for a count of nothing": func(s *auditStage) {
			s.deploy(auditedSource("fields: [x, absent]"), "operations: [count]")
			s.falsify("1d", `"count_absent":0`, `"count_absent":null`)
			s.finds(passes, "", 8)
		},
		"only reads": func(s *auditStage) {
			s.deploy(auditedSink("format: avro"))
			s.Produce(&kgo.Record{Topic: s.Prefix + "in", Timestamp: december(2, 0), Value: []byte("{")})
			s.set("aggregates: {total: sum(x) + 1, most: max(x)}", "rollups: [2d]")
			before := s.inventory()
			s.says(fails, "", "MY-2d does not exist")
			if after := s.inventory(); after != before {
				s.T.Errorf("the audit has changed the cluster from\n%s\nto\n%s", before, after)
			}
		},
	})
}

func TestEndToEndAuditRanges(t *testing.T) {
	playAudits(t, map[string]func(*auditStage){
		"open window": func(s *auditStage) {
			s.deploy()
			s.wantRepairs(s.finds(fails, "--to 2025-12-06", 8, "1d 5 a unchecked 12/-", "1d 5 b unchecked 120/-"), 0, "not closed")
			s.work("--close-open")
			s.finds(passes, "--to 2025-12-06", 10)
			s.says(fails, "--to 2200-01-01", " unchecked: The windows have not ended")
		},
		"open window without results": func(s *auditStage) {
			s.deploy("having: total > 200")
			s.finds(passes, "", 4)
			s.finds(fails, "--to 2025-12-06", 4, "1d 5-6 unchecked")
		},
		"empty range": func(s *auditStage) {
			s.deploy()
			s.says(fails, "--from 2025-11-01 --to 2025-12-01", "not checked: 1d")
			s.says(fails, "--from 2025-12-02T01:00:00Z --to 2025-12-02T02:00:00Z", "not checked: 1d", "straddles")
			s.says(fails, "--from 2199-01-01 --to 2200-01-01", "not checked: 1d")
		},
		"rollup": func(s *auditStage) {
			s.deploy("rollups: [1mo]")
			s.says(fails, "", "not checked: 1mo")
			s.finds(passes, "--window 1d", 8)
			s.add(32, "a")
			s.deploy()
			s.says(fails, "--to 2025-12-31", "from 2025-12-01 to 2026-01-01 straddles --to")
			s.says(fails, "--from 2025-12-02", "from 2025-12-01 to 2026-01-01 straddles --from")
			s.add(2, "a")
			s.finds(fails, "--window 1mo", 1, "1mo 1 a different 208/108")
			report := s.finds(fails, "--from 2025-12-01 --to 2026-01-01", 10, "1d 2 a different 124/24", "1mo 1 a different 208/108")
			s.wantRepairs(report, 1)
			s.repair(report, 12)
		},
	})
}

func TestEndToEndAuditRetention(t *testing.T) {
	playAudits(t, map[string]func(*auditStage){
		"expired records": func(s *auditStage) {
			s.deploy()
			s.removeOlderThan(s.Prefix+"in", december(2, 6))
			s.finds(passes, "", 4)
			s.wantRepairs(s.finds(fails, fourDays, 4, "1d 1-3 unchecked"), 0, "retention")
			s.says(fails, "--from 2025-12-01 --to 2025-12-02", "1 unchecked", "retention")
			s.RemoveBefore("in", -1)
			s.says(fails, "", "not checked: 1d")
		},
		"estimated start": func(s *auditStage) {
			s.deploy()
			s.removeOlderThan(s.Prefix+"in", december(3, 22))
			s.finds(passes, "", 2)
			s.add(4, "a")
			s.wantRepairs(s.finds(fails, "", 1, "1d 4 a unchecked 124/24"), 0, "--complete-from")
			s.repair(s.finds(fails, "--complete-from 2025-12-04", 1, "1d 4 a different 124/24"), 2)
		},
		"expired original of a duplicate": func(s *auditStage) {
			s.add(5, "c")
			s.fillHours(december(5, 13), december(7, 12))
			s.add(7, "c")
			s.add(8, "d")
			s.add(9, "e")
			s.deploy(auditedSource("unique: {by: g, within: 30d}"))
			s.removeOlderThan(s.Prefix+"in", december(6, 6))
			s.finds(passes, "--from 2025-12-08", 1)
			s.wantRepairs(s.finds(fails, "", 1, "1d 7 c unchecked 100/-"), 0, "--complete-from")
		},
		"expired baseline": func(s *auditStage) {
			s.add(5, "c")
			s.fillHours(december(5, 13), december(12, 12))
			s.add(12, "c")
			s.add(13, "a")
			s.deploy("aggregates: {total: increase(t) / 86400}")
			s.removeOlderThan(s.Prefix+"in", december(6, 6))
			s.wantRepairs(s.finds(fails, "--from 2025-12-12", 2, "1d 12 c unchecked 0/7"), 0, "earlier samples")
		},
		"expired results": func(s *auditStage) {
			s.deploy()
			s.removeOlderThan(s.Prefix+"1d", december(2, 0))
			s.finds(passes, "", 6)
			s.wantRepairs(s.finds(fails, fourDays, 6, "1d 1 a unchecked 24/-", "1d 1 b unchecked 240/-"), 0, "deleted")
			s.add(3, "c")
			s.repair(s.finds(fails, "", 6, "1d 3 c missing 100/-"), 7)
			s.RemoveBefore("1d", -1)
			s.says(fails, "", "not checked: 1d")
		},
		"quiet partition of a cut sink": func(s *auditStage) {
			s.deploy()
			results := s.Records(s.Prefix + "1d")
			s.Grow("1d", 2)
			for _, r := range []*kgo.Record{results[0], results[7]} {
				s.Produce(&kgo.Record{Topic: r.Topic, Partition: 1, Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp})
			}
			s.removeOlderThan(s.Prefix+"1d", december(2, 0)) // One partition now begins on the 2nd, and the other on the 4th.
			s.add(3, "c")
			s.finds(fails, "", 6, "1d 3 c unchecked 100/-")
		},
		"whole partition of a cut sink": func(s *auditStage) {
			s.deploy()
			last := s.Records(s.Prefix + "1d")[7]
			s.Grow("1d", 7)
			for _, timestamp := range []time.Time{december(-5, 0), last.Timestamp} {
				s.Produce(&kgo.Record{Topic: last.Topic, Partition: 2, Key: last.Key, Value: last.Value, Headers: last.Headers, Timestamp: timestamp})
			}
			s.removeOlderThan(s.Prefix+"1d", december(1, 0)) // This cuts only partition 2, and c belongs in partition 1.
			s.add(3, "c")
			s.finds(fails, "", 8, "1d 3 c unchecked 100/-")
		},
		"expired revision": func(s *auditStage) {
			s.deploy(revisingForEver)
			s.add(2, "a")
			s.deploy()
			s.RemoveBefore("1d-updates", -1)
			s.wantRepairs(s.finds(fails, fourDays, 7, "1d 2 a unchecked 124/24"), 0, "deleted")
		},
		"oldest result is a correction": func(s *auditStage) {
			s.deploy()
			end := s.Settled(s.Prefix + "1d")[0]
			s.add(1, "a")
			s.add(1, "b")
			s.repair(s.finds(fails, "", 6, "1d 1 a different 124/24", "1d 1 b different 340/240"), 8)
			s.add(6, "a")
			s.deploy()
			s.RemoveBefore("1d", end)
			s.finds(passes, "", 4)
		},
	})
}

func TestEndToEndAuditEditedSpecs(t *testing.T) {
	gainedField := func(format string) func(*auditStage) {
		return func(s *auditStage) {
			s.deploy(auditedSink("format: " + format))
			s.set("aggregates: {most: max(x), total: sum(x)}")
			s.says(passes, "", "8 equal", "not compared: most")
			s.add(2, "a")
			s.repair(s.finds(fails, "", 7, "1d 2 a different 124/24"), 8)
		}
	}
	playAudits(t, map[string]func(*auditStage){
		"gained field in json": gainedField("json"),
		"gained field in avro": gainedField("avro"),
		"formula": func(s *auditStage) {
			s.deploy()
			before := s.finds(passes, "", 8)
			s.set("aggregates: {total: sum(x * x)}")
			report := s.finds(fails, "", 4, onEachDay("b different 2400/240")...)
			s.wantRepairs(report, 1, "today's version")
			if report.Summary.Sizes[0].SpecDigest == before.Summary.Sizes[0].SpecDigest {
				s.T.Error("the digest of the spec has not changed")
			}
			s.repair(report, 8)
		},
		"value that line protocol left out": func(s *auditStage) {
			s.deploy(auditedSink("format: influx"), "aggregates: {total: sum(x) / (max(x) - 1)}")
			s.set("aggregates: {total: sum(x) / 9}")
			s.says(fails, "", "4 equal, 4 different")
		},
		"lookup table": func(s *auditStage) {
			s.meters.sites = map[string]string{"a": "A", "b": "B"}
			s.deploy(auditedSource("lookup: {meter: {file: meters.csv, key: {device: g}}}"), "group_by: meter.site")
			before := s.finds(passes, "", 8)
			s.meters.sites["b"] = "A"
			s.add(6, "a")
			s.deploy()
			report := s.finds(fails, fourDays, 0, onEachDay("A different 264/24", "B extra -/240")...)
			s.wantRepairs(report, 1, "today's version", "up to 2025-12-05")
			if maps.Equal(report.Summary.Sizes[0].Tables, before.Summary.Sizes[0].Tables) {
				s.T.Error("the digest of the table has not changed")
			}
			s.repair(report, 4)
		},
		"filter": func(s *auditStage) {
			s.deploy(revisingForEver)
			s.set(auditedSource(onlyGroupA))
			report := s.finds(fails, "", 4, onEachDay("b extra -/240")...)
			s.wantRepairs(report, 1, "--withdraw", "tombstone")
			s.repair(report, 4)
			s.set(auditedSource(""))
			s.repair(s.finds(fails, "", 4, onEachDay("b missing 240/-")...), 8)
		},
		"groups": func(s *auditStage) {
			s.deploy()
			delete(s.settings, "group_by")
			s.repair(s.finds(fails, "", 0, onEachDay("missing 264/-", "a extra -/24", "b extra -/240")...), 4)
		},
		"window size": func(s *auditStage) {
			s.deploy(strings.Replace(auditedSink(""), "{size}", "1d", 1), auditedSource(onlyGroupA))
			s.set("window: 12h")
			s.repair(s.finds(fails, fourDays, 0, onEachDay("a missing 12/-", "a missing 12/-", "a extra -/24")...), 8)
		},
		"compacted sink": func(s *auditStage) {
			s.deploy()
			s.Configure(s.Prefix+"1d", "cleanup.policy", "compact")
			s.set(auditedSource(onlyGroupA))
			report := s.finds(fails, "--from 2025-12-04", 1, "1d 4 b extra -/240")
			s.wantPhrases(report, "--withdraw cannot be used", "compacted")
			if repairs := fmt.Sprint(report.Summary.Repairs); strings.Contains(repairs, "--withdraw") {
				s.T.Errorf("a backfill would refuse %s", repairs)
			}
		},
	})
}

func TestEndToEndAuditVersions(t *testing.T) {
	rename := func(s *auditStage) {
		s.deploy()
		s.name = "renamed"
		s.work("--resume-from-sink")
	}
	playAudits(t, map[string]func(*auditStage){
		"revision": func(s *auditStage) {
			s.deploy(revisingForEver)
			s.add(2, "a")
			s.add(3, "c")
			s.deploy()
			s.finds(passes, "", 9)
			s.falsify("1d-updates", `"total":124`, `"total":125`)
			s.repair(s.finds(fails, "", 8, "1d 2 a different 124/125"), 9)
		},
		"wrong sink beside a right updates topic": func(s *auditStage) {
			s.deploy(revisingForEver)
			s.falsify("1d", `"total":24`, `"total":25`)
			s.repair(s.finds(fails, "", 7, "1d 2 a different 24/25"), 8)
		},
		"more partitions": func(s *auditStage) {
			s.deploy()
			s.Grow("1d", 7)
			s.add(2, "a")
			s.add(2, "b")
			s.repair(s.finds(fails, "", 6, "1d 2 a different 124/24", "1d 2 b different 340/240"), 8)
			s.Grow("1d", 11)
			s.set(auditedSource(onlyGroupA))
			s.repair(s.finds(fails, "--to 2025-12-03", 2, "1d 1 b extra -/240", "1d 2 b extra -/340"), 2)
		},
		"new name with the old id": func(s *auditStage) {
			s.deploy()
			s.name = "renamed"
			s.says(aborts, "", "renamed")
			s.set("id: MY-p")
			s.add(2, "a")
			s.repair(s.finds(fails, "", 7, "1d 2 a different 124/24"), 8)
		},
		"new id": func(s *auditStage) {
			delete(s.settings, "group_by") // Now the key of a result is the id.
			rename(s)
			s.finds(passes, "", 4)
			s.add(2, "a")
			s.repair(s.finds(fails, "", 3, "1d 2 different 364/264"), 4)
		},
		"another pipeline shares the sink": func(s *auditStage) {
			s.add(3, "c")
			s.deploy(auditedSource(onlyGroupA))
			s.name = "other"
			s.set(auditedSource(`where: 'g == "c"'`))
			s.work("--start earliest")
			s.says(passes, "", "1 equal", "ignored 4 results")
		},
		"both ids have written a window": func(s *auditStage) {
			s.deploy()
			s.add(6, "a")
			s.name = "renamed"
			s.set(auditedSource(onlyGroupA))
			s.work("--start 2025-12-04")
			s.says(fails, "", "3 unchecked", "former id")
		},
		"leftovers of the old id": func(s *auditStage) {
			rename(s)
			s.set(auditedSource(onlyGroupA))
			s.wantRepairs(s.finds(fails, "", 4, onEachDay("b unchecked -/240")...), 0, "former id")
		},
	})
}

// TestEndToEndAuditWaits takes ten seconds, for which the audit waits for a worker.
func TestEndToEndAuditWaits(t *testing.T) {
	playAudits(t, map[string]func(*auditStage){
		"revision": func(s *auditStage) {
			s.deploy(revisingForEver)
			s.add(2, "a")
			s.wantRepairs(s.finds(fails, "", 7, "1d 2 a unchecked 124/24"), 0, "behind")
		},
	})
}

func TestEndToEndAuditStages(t *testing.T) {
	// The second stage adds up the groups of each day. Its name comes first in the alphabet, and its backfill has to come last.
	begin := func(s *auditStage, lines ...string) {
		s.others = "  MY-all: {source: {topics: MY-1d, format: json}, window: 1d, aggregates: {total: sum(total)}, " +
			"sink: {topic: MY-all, config: {retention.ms: -1}}}"
		s.add(6, "a")
		s.deploy(lines...)
		s.finds(passes, fourDays, 12)
		s.add(2, "a")
		s.deploy()
	}
	repairBoth := func(s *auditStage, report auditReport, equal int) {
		s.wantRepairs(report, 2)
		s.repair(report, equal)
		if totals := s.latestTotals("all"); !slices.Contains(totals, 364) {
			s.T.Errorf("the second stage has the totals %v, want one of 364", totals)
		}
	}
	playAudits(t, map[string]func(*auditStage){
		"different input": func(s *auditStage) {
			begin(s)
			repairBoth(s, s.finds(fails, fourDays, 10, "1d 2 a different 124/24", "all 2 different 264/264"), 12)
		},
		"revised input": func(s *auditStage) {
			begin(s, revisingForEver)
			s.finds(fails, fourDays, 11, "all 2 different 264/264")
			repairBoth(s, s.finds(fails, fourDays+" --only MY-all", 3, "all 2 different 264/264"), 4)
		},
		"a revision has added an input": func(s *auditStage) {
			begin(s, revisingForEver)
			s.add(3, "c")
			s.deploy()
			s.finds(fails, fourDays+" --only MY-all", 2, "all 2 different 264/264", "all 3 different 264/264")
		},
		"revised input whose records have expired": func(s *auditStage) {
			begin(s, revisingForEver)
			s.removeOlderThan(s.Prefix+"in", december(2, 6))
			s.wantRepairs(s.finds(fails, "--to 2025-12-05", 7, "all 2 different 264/264"), 0, "expired")
		},
		"only the first stage is repaired": func(s *auditStage) {
			begin(s)
			s.repair(s.finds(fails, fourDays+" --only MY-p", 7, "1d 2 a different 124/24"), 8)
			s.repair(s.finds(fails, fourDays, 11, "all 2 different 364/264"), 12)
		},
	})
}

func TestEndToEndAuditWarnings(t *testing.T) {
	// The only record of group c is rejected on 5 December.
	rejected := func(code, value string, lines ...string) func(*auditStage) {
		return func(s *auditStage) {
			r := &kgo.Record{Topic: s.Prefix + "in", Timestamp: december(5, 12), Value: []byte(value)}
			s.Produce(r)
			s.fillHours(december(5, 12), december(6, 12))
			s.deploy(lines...)
			s.finds(passes, fourDays, 8)
			warned := []string{"1d 5 a equal 24/24 " + code, "1d 5 b equal 240/240 " + code}
			report := s.finds(fails, "", 10, warned...)
			if got := report.Summary.Rejected; len(got) != 1 || got[0].Offset != r.Offset || got[0].Code != code {
				s.T.Errorf("the rejected records are %v, want the one at offset %d", got, r.Offset)
			}
			s.wantRepairs(s.finds(passes, "--allow "+code, 10, warned...), 0, "results with "+code+": 2", "records with "+code+": 1")
			s.says(fails, "--allow lookup-misses", "not allowed: "+code, fmt.Sprintf("MY-in/0/%d: ", r.Offset))
		}
	}
	ofGroupC := func(at time.Time) string { return fmt.Sprintf(`{"t":%d,"g":"c","x":1}`, at.Unix()) }
	playAudits(t, map[string]func(*auditStage){
		"bad record":      rejected("bad-records", `{"g":"c","x"`),
		"future record":   rejected("future-records", ofGroupC(time.Now().AddDate(1, 0, 0))),
		"too many groups": rejected("too-many-groups", ofGroupC(december(5, 12)), "max_groups: 2"),
		"rejected record in a window without results": func(s *auditStage) {
			s.Produce(&kgo.Record{Topic: s.Prefix + "in", Timestamp: december(7, 0), Value: []byte("{")})
			s.add(9, "a")
			s.deploy("source: {topics: MY-in, format: json}")
			s.finds(fails, "", 10)
			s.finds(passes, "--allow bad-records", 10)
		},
		"a warning is allowed in one pipeline": func(s *auditStage) {
			s.meters.sites = map[string]string{"a": "A"}
			s.deploy(auditedSource("lookup: {meter: {file: meters.csv, key: {device: g}}}"), "aggregates: {total: sum(x * meter.factor)}")
			s.says(fails, "--allow lookup-misses:MY-other", "8 equal", "not allowed: lookup-misses")
			s.says(passes, "--allow lookup-misses:MY-p", "8 equal", "results with lookup-misses")
		},
		"late bad record": func(s *auditStage) {
			s.deploy("source: {topics: MY-in, format: json}")
			s.Produce(&kgo.Record{Topic: s.Prefix + "in", Timestamp: december(2, 12), Value: []byte("{")})
			s.finds(fails, "", 6, "1d 2 a different 24/24 bad-records", "1d 2 b different 240/240 bad-records")
			s.add(2, "a")
			const ofB = "1d 2 b equal 240/240 bad-records"
			report := s.finds(fails, "--allow bad-records", 7, "1d 2 a different 124/24 bad-records", ofB)
			s.repair(report, 8, "1d 2 a equal 124/124 bad-records", ofB)
		},
	})
}
