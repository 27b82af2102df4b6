package audit_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/command/audit"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file tests the fields of the summary, as summary.go declares them.

func TestSummaryOfAnAudit(t *testing.T) {
	playAudits(t, map[string]func(*auditStage){
		"what was asked and read": func(s *auditStage) {
			s.deploy()
			before := time.Now()
			summary := s.ask(passes, "--from 2025-11-30 --to 2025-12-05 --topic MY-in").Summary
			if !summary.From.Equal(december(0, 0)) || !summary.To.Equal(december(5, 0)) || summary.Began.Before(before) ||
				!slices.Equal(summary.Topics, []string{s.Prefix + "in"}) {
				s.T.Errorf("the summary has other flags or another time: %+v", summary)
			}
			size := summary.Sizes[0]
			if size.Pipeline != s.Prefix+"p" || size.Window != "1d" || !size.From.Equal(december(1, 0)) || !size.To.Equal(december(5, 0)) {
				s.T.Errorf("want four days of the pipeline, got %+v", size)
			}
			want := []audit.Offsets{{Topic: s.Prefix + "in", To: 2 * (4*24 + 12)}, {Topic: s.Prefix + "1d", To: s.Settled(s.Prefix + "1d")[0]}}
			if !slices.Equal(size.Offsets, want) || len(size.Notes) > 0 {
				s.T.Errorf("got the offsets %v and the notes %q, want %v and none", size.Offsets, size.Notes, want)
			}
			s.add(2, "a")
			s.backfill("--overwrite")
			results := s.Records(s.Prefix + "1d")
			if mark := string(records.BackfillMark(results[len(results)-1])); len(size.SpecDigest) != 8 || !strings.Contains(mark, size.SpecDigest) {
				s.T.Errorf("the digest %s is not in the header %s of a backfill", size.SpecDigest, mark)
			}
		},
		"a rejected record is listed once for all sizes": func(s *auditStage) {
			s.deploy("source: {topics: MY-in, format: json}", "rollups: [2d]")
			first := s.Expand(s.addBad(december(3, 12), "{"))
			second := s.Expand(s.addBad(december(2, 12), "{"))
			summary := s.says(fails, "", "not allowed: bad-records", "records with bad-records: 2").Summary
			var got []string
			for _, r := range summary.Rejected {
				got = append(got, r.Position)
				if r.Position != fmt.Sprintf("%s/%d/%d", r.Topic, r.Partition, r.Offset) || r.Pipeline != s.Prefix+"p" || r.Reason == "" {
					s.T.Errorf("a rejected record is listed as %+v", r)
				}
			}
			if !slices.Equal(got, []string{first, second}) {
				s.T.Errorf("the rejected records are %q, want %s and %s", got, first, second)
			}
			s.add(2, "a")
			if days := s.ask(fails, "--window 1d").Summary.Sizes[0].Sinks[0]; days.Different != 4 || days.OnlyWarnings != 3 {
				s.T.Errorf("want four different days, three of them only in their warnings, got %+v", days)
			}
		},
		"notes name what was not compared": func(s *auditStage) {
			s.deploy("aggregates: {total: sum(x), least: min(x)}")
			s.set("aggregates: {total: sum(x)}")
			s.says(passes, "", "The spec no longer has these fields, which were not compared: least.")
			s.removeOlderThan(s.Prefix+"1d", december(3, 0))
			s.says(passes, "", "The windows up to 2025-12-03 were not checked in full", "deleted 4 results", "checked: 2025-12-03 to 2025-12-05")
		},
		"an open window has no records": func(s *auditStage) {
			s.deploy()
			s.work("--close-open")
			s.says(passes, "--to 2025-12-08", "10 equal", "still open in MY-1d, but have no records so far")
			s.wantNoPhrase(s.ask(passes, fourDays), "still open")
		},
		"there are too many ids to compare": func(s *auditStage) {
			s.Grow("in", 2)
			s.put("in", 1, december(9, 0), `"x":1`)
			s.deploy(auditedSource("unique: {by: [g, t], within: 1h}"))
			s.set("max_samples: 200")
			s.says(passes, "", "Only some of the ids were compared")
		},
		"the range of an earlier stage is wider": func(s *auditStage) {
			s.others = strings.Replace(stageOf("all", "first", "1d"), "sum(total)", "max(total)", 1)
			s.deploy("window: {size: 6h, advance: 1h}", firstSink)
			s.says(passes, "--from 2025-12-03 --to 2025-12-04",
				"Its range is from 2025-12-02T19:00:00Z to 2025-12-04T05:00:00Z, because the results of MY-all depend on these times.")
		},
	})
}
