package main

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/command/acls"
)

// These tests check the permissions that a second stage needs in order to follow its first stage.

// releasedStages returns a file about the two-stage recipe of 6f69b2dc, with this test's names.
func (s *stage) releasedStages(name string) string {
	s.t.Helper()
	text, err := os.ReadFile("testdata/released/stages/" + name)
	if err != nil {
		s.t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), "MY-", s.Prefix)
}

func (s *stage) parseACLs(text string) []acls.ACL {
	s.t.Helper()
	var printed struct{ ACLs []acls.ACL }
	if err := json.Unmarshal([]byte(text), &printed); err != nil {
		s.t.Fatal(err)
	}
	return printed.ACLs
}

func (s *stage) printedACLs(path string, flags ...string) []acls.ACL {
	s.t.Helper()
	args := append([]string{"acls", "-f", path, "--format", "json", "--principal", "User:aggrun"}, flags...)
	return s.parseACLs(s.must(args...).stdout)
}

func TestACLsOfEarlierStages(t *testing.T) {
	s := newStage(t)
	got := s.printedACLs(s.spec(s.releasedStages("spec.yaml")))
	want := s.parseACLs(s.releasedStages("acls-0.4.0.json"))
	samePermission := func(a, b acls.ACL) bool {
		a.Why = b.Why
		return a == b
	}
	if !slices.EqualFunc(got, want, samePermission) {
		t.Errorf("a whole spec needs\n%v\nbut used to need\n%v", got, want)
	}

	const third = "third: {source: {topics: MY-whole, format: json}, window: 1m, operations: max}"
	chain := s.specOf(firstStage(manyShards), secondStage(readsParts, sumOfParts), third)
	for use, want := range map[string]string{
		"run":      "Describe group.whole, Describe parts, Describe group.parts, Describe clicks",
		"plan":     "Describe group.whole, Describe parts, Describe group.parts, Describe clicks",
		"backfill": "Describe group.whole, Describe parts, Describe group.parts, Describe clicks",
	} {
		alone := s.printedACLs(s.specOf(third), "--for", use)
		var added []string
		for _, a := range s.printedACLs(chain, "--for", use, "--only", "third") {
			if !slices.Contains(alone, a) {
				added = append(added, a.Operation+" "+strings.TrimPrefix(a.Name, s.Prefix))
			}
		}
		if strings.Join(added, ", ") != want {
			t.Errorf("--for %s adds %q, want %s", use, added, want)
		}
	}
}

// TestEndToEndSecureStages lets one of two partitions fall 15 minutes behind, which is far more than the grace. The
// second stage counts all 200 clicks only if it may follow the first.
func TestEndToEndSecureStages(t *testing.T) {
	for name, c := range map[string]struct {
		released string // the file with the ACLs; without one, those of this release are granted
		only     string
		follows  bool
	}{
		"released ACLs of the spec":  {"acls-0.4.0.json", "parts,whole", true},
		"released ACLs of one stage": {"acls-only-0.4.0.json", "whole", false},
		"ACLs of one stage in 0.5.0": {"acls-only-0.5.0.json", "whole", true},
		"current ACLs of one stage":  {"", "whole", true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSecured(t)
			path := s.spec(s.releasedStages("spec.yaml"))
			if c.released != "" {
				s.grant(s.parseACLs(s.releasedStages(c.released))...)
			} else {
				s.grant(s.printedACLs(path, "--only", c.only)...)
			}
			run := func(flags ...string) {
				args := append([]string{"run", "--until-end", "-f", path}, flags...)
				if c.only == "whole" {
					s.must(append(args, "--only", "parts")...)
				}
				log := s.login(nil).must(append(args, "--only", c.only)...).stderr
				if strings.Contains(log, "stage-not-followed") == c.follows {
					t.Errorf("want the second stage to follow: %v\n%s", c.follows, log)
				}
			}

			s.CreateTopic(t, "clicks", 2)
			began := time.Now().Add(-time.Hour).Truncate(time.Minute)
			s.putClicks(0, began, 0, 100)
			s.putClicks(1, began, 0, 10)
			run()
			s.putClicks(1, began, 10, 100)
			run("--close-open")

			results := s.records(s.Prefix + "whole")
			clicks := 0.0
			for _, r := range results {
				var result struct{ Clicks float64 }
				if err := json.Unmarshal(r.Value, &result); err != nil {
					t.Fatal(err)
				}
				clicks += result.Clicks
			}
			t.Logf("%v clicks in %d windows", clicks, len(results))
			if len(results) != 100 || (clicks == 200) != c.follows {
				t.Error("want 100 windows, which have all 200 clicks only if the second stage follows the first")
			}
		})
	}
}

// The permissions of plan say nothing about those of the workers, so a denial is only a note.
func TestEndToEndSecureStagesInPlan(t *testing.T) {
	s := newSecured(t)
	s.runFirstStage(firstStage(manyShards))
	path := s.specOf(firstStage(manyShards), secondStage(readsParts, sumOfParts))
	printed := s.printedACLs(path, "--for", "plan")
	s.grant(slices.DeleteFunc(printed, func(a acls.ACL) bool { return a.Name == s.Prefix+"clicks" })...)
	s.login(nil).wantOfStages("note stage-not-followed", path)
}
