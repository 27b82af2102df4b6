package main

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

func TestEndToEndExpectInEveryCommand(t *testing.T) {
	s := newExplainStage(t, `source: {topics: MY-in, format: json, unique: id, expect: [x<100, w>0]}, group_by: [g], window: 10s,
  aggregates: {total: sum(x)}`)
	s.send("in",
		`1 {"g":"a","id":1,"x":1,"w":1}`,
		`2 {"g":"a","id":1,"x":500}`, // A duplicate is not checked.
		`3 {"g":"b","id":2,"x":2,"w":1}`,
		`4 {"g":"b","id":3,"x":700,"w":"N/A"}`)
	says := func(code int, text string, args ...string) {
		t.Helper()
		o := s.run(append(args, "-f", s.path)...)
		if said := strings.Join(strings.Fields(o.stdout+o.stderr), " "); o.code != code || !strings.Contains(said, text) {
			t.Errorf("%s: want exit code %d and %q, got %d:\n%s%s", args, code, text, o.code, o.stdout, o.stderr)
		}
	}
	failure := "`x<100` has failed for 1 row, most recently in record " + s.Prefix + "in/0/3"
	says(0, failure, "plan")
	says(0, failure, "run", "--until-end", "--close-open")

	s.want(0, "", `$unexpected,x,g,id,w 0,01,counted,,1,a,1,1 1,02,duplicate,,500,a,1, 2,03,counted,,2,b,2,1
		3,04,counted,"x<100; w>0",700,b,3,`, samePublished)
	says(2, "unexpected-values applies to 1 result", "audit", "--from=earliest", "--to=latest")
	says(0, "unexpected-values applies to 1 result", "audit", "--from=earliest", "--to=latest", "--allow=unexpected-values")
	says(0, failure, "backfill", "--from=earliest", "--to=latest", "--overwrite")
}

// A window with this many groups is written in pages, and the first page ends with the group 9,999.
func TestEndToEndExpectInPages(t *testing.T) {
	const groups = 25_000
	for having, want := range map[string]int{"count > 0": 2, "g != 20000": groups - 1} {
		t.Run(strconv.Itoa(want), func(t *testing.T) {
			s := newExplainStage(t, `source: {topics: MY-in, format: json, expect: "g not in [9999, 20000]"}, group_by: [g],
  window: 10s, aggregates: {n: count()}, having: `+having)
			var lines []string
			for g := range groups {
				lines = append(lines, fmt.Sprintf(`1 {"g":%d}`, g))
			}
			s.send("in", lines...)
			s.publish()
			results := s.must("tail", s.Prefix+"out", "--since=earliest", "--format=json").stdout
			if got := strings.Count(results, "unexpected-values"); got != want {
				t.Errorf("having %s: %d results carry the warning, want %d", having, got, want)
			}
		})
	}
}
