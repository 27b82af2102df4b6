package main

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/command/acls"
)

// TestReleasedACLs checks that a user who was granted what a release printed lacks nothing of what aggrun acls prints now.
// testdata/released/stages/spec.yaml says how the files were made.
func TestReleasedACLs(t *testing.T) {
	adviseOnBreak(t)
	s := newStage(t)
	f := func(file, spec string, flags ...string) {
		t.Helper()
		granted := s.parseACLs(s.releasedStages(file))
		for _, needed := range s.printedACLs(s.spec(s.releasedStages(spec)), flags...) {
			covers := func(a acls.ACL) bool {
				a.Why = needed.Why
				return a == needed
			}
			if !slices.ContainsFunc(granted, covers) {
				t.Errorf("%s lacks %v", file, needed)
			}
		}
	}
	f("acls-only-0.5.0.json", "spec.yaml", "--only", "whole")
	f("acls-backfill-0.6.0.json", "spec.yaml", "--for", "backfill", "--only", "whole")
	f("acls-export-0.6.0.json", "export.yaml")
	for _, command := range []string{"audit", "explain"} {
		f("acls-audit-0.7.0.json", "spec.yaml", "--for", command, "--only", "whole")
		f("acls-audit-export-0.7.0.json", "export.yaml", "--for", command)
	}
}
