package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// These tests continue the state that tells an audit which repairs need a review. They work like those in
// releasedfeatures_test.go.

// The release has changed where after writing 1 and 2 April, and has then backfilled 1 April. Only its checkpoint says
// that the days from 3 April on were computed with today's spec, and only the headers of the backfilled result say so
// of 1 April. A late record of 2 April is therefore the only one whose repair needs a review.
func TestReleasedUnchangedWindows(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: json, where: kwh > %d}
    window: 1d
    aggregates: {total: sum(kwh)}
    sink: {topic: out, format: json}
`
	edited := fmt.Sprintf(pipelines, 1)
	begin := func(s *stage) {
		s.writeUsage(1, 3)
		s.catchUp(s.spec(fmt.Sprintf(pipelines, 0)))
		s.writeUsage(4, 6)
		s.writeUsage(1, 1) // Without a late record, the backfill might skip the result.
		s.mustDropLateRecords("run", "--until-end", "-f", s.spec(edited))
		s.must("backfill", "-f", s.spec(edited), "--from", "2024-04-01", "--to", "2024-04-02", "--overwrite")
	}
	feature{"unchanged", forEver, begin}.finish(t, map[string]func(*stage){
		"an audit before the workers are upgraded": func(s *stage) {
			s.writeUsage(1, 5)
			s.wantRepairsInApril(s.spec(edited), "01-02", "02-03 review", "03-06")
		},
		"an audit after further days": func(s *stage) {
			s.writeUsage(7, 9)
			s.catchUp(s.spec(edited))
			s.writeUsage(1, 8)
			s.wantRepairsInApril(s.spec(edited), "01-02", "02-03 review", "03-09")
		},
		"an audit after another edit": func(s *stage) {
			editedAgain := s.spec(fmt.Sprintf(pipelines, 2))
			s.writeUsage(7, 9)
			s.catchUp(editedAgain)
			s.writeUsage(1, 8)
			s.wantRepairsInApril(editedAgain, "01-06 review", "06-09")
		},
	})
}

const dailyTotals = `
pipelines:
  p:
    source: {topics: a, format: json}
    window: 1d
    aggregates: {total: sum(kwh)}
    sink: {topic: out, format: json}
`

// Release 0.7.0 is the last that does not record since when a spec is unchanged, so later ones add no recording. It has
// read the days from 1 to 6 April with dailyTotals, and nothing shows that the spec was the same all along.
func TestReleasedWindowsOfUnknownSpec(t *testing.T) {
	t.Parallel()
	s := feature{retention: forEver}.stage(t)
	s.load("testdata/released/features/unknown-spec/0.7.0.jsonl")
	path := s.spec(dailyTotals)
	s.writeUsage(7, 9)
	s.catchUp(path)
	s.writeUsage(1, 8)
	s.wantRepairsInApril(path, "01-06 review", "06-09") // The open day has been read again from its beginning.
}

// wantRepairsInApril audits all windows, and compares the days of April 2024 at which each printed backfill begins and
// ends, as in "02-03 review".
func (s *stage) wantRepairsInApril(path string, want ...string) {
	s.t.Helper()
	o := s.run("audit", "-f", path, "--from", "2024-04-01", "--to", "latest", "--format", "json")
	lines := strings.Split(strings.TrimSpace(o.stdout), "\n")
	var report auditReport
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &report); err != nil {
		s.t.Fatalf("%v\n%s%s", err, o.stdout, o.stderr)
	}
	var got []string
	for _, repair := range report.Summary.Repairs {
		args := strings.Fields(repair.Command)
		dayOf := func(flag string) string { return strings.TrimPrefix(args[slices.Index(args, flag)+1], "2024-04-") }
		got = append(got, dayOf("--from")+"-"+dayOf("--to")+textIf(repair.Review, " review"))
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		s.t.Errorf("the audit advises %q, want %q:\n%s", got, want, o.stdout)
	}
}
