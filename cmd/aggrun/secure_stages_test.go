//go:build secure

package main

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/command/acls"
)

// These tests check what a second stage writes if it lacks a permission to follow its first stage. The stages and the
// records are those of stagetotals_test.go.
//
// They need the Kafka of .ci/harness/secure. The embedded broker shows the commits of a topic even to a user who may not
// describe it, so a second stage sees a denied topic there instead of a hidden one.

// Topic in-b is half a day behind when the second stage closes 1 April, which has 480 records in the end.
func TestEndToEndSecureStageWithAHiddenTopic(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		described []string
		says      []string
		want      string
		dropsLate bool // the rest of in-b comes too late
	}{
		"one topic": {
			described: []string{"in-a"},
			says: []string{
				"reads 1 topic that this worker is not permitted to describe",
				"Allow Describe on all topics that the sources of pipeline MY-hours match",
			},
			want:      "1: 360 stage-not-followed",
			dropsLate: true,
		},
		"both topics": {described: []string{"in-a", "in-b"}, want: "1: 480"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSecured(t)
			s.CreateTopic(t, "in-a", 1)
			s.CreateTopic(t, "in-b", 1)
			path := s.specOf(hoursByPartition("in-*"), daysFrom("hours"))
			isPattern := func(a acls.ACL) bool { return a.Name == s.Prefix+"in-" }
			s.grant(slices.DeleteFunc(s.printedACLs(path, s.only("days")), isPattern)...)
			for _, topic := range c.described {
				s.grant(acls.ACL{Resource: "topic", Name: s.Prefix + topic, Operation: "Describe"})
			}

			s.writeHours("in-a", aprilAt(1, 0), aprilAt(2, 2))
			s.writeHours("in-b", aprilAt(1, 0), aprilAt(1, 13))
			s.catchUp(path, s.only("hours"))
			s.wantPrinted(s.login(nil).catchUp(path, s.only("days")), c.says...)

			s.writeHours("in-b", aprilAt(1, 13), aprilAt(2, 2))
			s.catchUp(path, s.only("hours"))
			if c.dropsLate {
				s.login(nil).mustDropLateRecords("run", "--until-end", "-f", path, s.only("days"))
			} else {
				s.login(nil).catchUp(path, s.only("days"))
			}
			s.wantDays(c.want)
		})
	}
}

// A backfill of 0.5.0 did not read the commits of the first stage, so that release printed no permission for them.
func TestEndToEndSecureBackfillOfASecondStage(t *testing.T) {
	s := newSecured(t)
	s.CreateTopic(t, "clicks", 2)
	// The recipe's sinks would get the broker's retention, which is too short for results of April 2024.
	s.CreateTopic(t, "parts", 2)
	s.CreateTopic(t, "whole", 1)
	s.putClicks(0, aprilAt(1, 0), 0, 3)
	s.putClicks(1, aprilAt(1, 0), 0, 3)
	path := s.spec(s.releasedStages("spec.yaml"))
	s.catchUp(path, "--close-open")

	// backfill compares the clicks and the warnings of the results that it writes.
	backfill := func(want ...string) outcome {
		t.Helper()
		before := len(s.records(s.Prefix + "whole"))
		o := s.login(nil).overwrite(path, "--only", "whole")
		var got []string
		for _, r := range s.records(s.Prefix + "whole")[before:] {
			got = append(got, s.totalAndWarnings(r, "clicks"))
		}
		if !slices.Equal(got, want) {
			t.Errorf("the backfill has written %q, want %q", got, want)
		}
		return o
	}

	// Without the commits, nothing says that both shards have begun with the first window.
	s.grant(s.parseACLs(s.releasedStages("acls-backfill-0.5.0.json"))...)
	denied := backfill("2 stage-not-followed,start-estimated", "2 stage-not-followed", "2 stage-not-followed")
	s.wantPrinted(denied, "The commits of pipeline parts cannot be read in full", "Allow Describe on its consumer group and its source topics")

	s.grant(s.printedACLs(path, "--for", "backfill", "--only", "whole")...)
	backfill("2", "2", "2")
}
