package main

import (
	"strings"
	"testing"
	"time"
)

// TestEndToEndRename renames a pipeline between runs, with its former name as its id. The sink
// must have each window once and under one key, also after the group has lost its offsets.
func TestEndToEndRename(t *testing.T) {
	s := newStage(t)
	const rest = `
    source: "MY-mount-*"
    window: {size: 2s, grace: 300ms}
    operations: [mean, max]
    sink: {topic: MY-all, config: {retention.ms: -1}}
`
	before, after := s.spec("pipelines:\n  MY-p:"+rest), s.spec("pipelines:\n  MY-renamed:\n    id: MY-p"+rest)
	more := func(second string) string {
		return s.history("mount", 1, "1", "--start", "2024-01-01T00:00:"+second+"Z", "--rate", "max",
			"--frequency", "100", "--max-messages", "730", "--seed", second[:2])[0]
	}
	more("00.000")
	s.must("run", "-f", before, "--until-end")
	more("07.300")
	o := s.must("run", "-f", after, "--until-end")
	if !strings.Contains(o.stderr, "pipeline="+s.Prefix+"renamed") || strings.Contains(o.stderr, "another version") {
		t.Errorf("want the new name in the log, and no change of version:\n%s", o.stderr)
	}
	s.forget()
	samples := s.samples(more("14.600"))
	s.must("run", "-f", after, "--until-end", "--resume-from-sink")
	want := closed(windows(samples, 2*time.Second), samples, 2*time.Second, 300*time.Millisecond)
	s.checkResults(s.Prefix+"all", s.Prefix+"p", want, 2*time.Second, map[string]string{"value0": "value0"}, []string{"mean", "max"})
}
