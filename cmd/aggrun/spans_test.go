package main

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestPlanOfflineChecksSpans(t *testing.T) {
	s := newStage(t)
	s.fillPlannedTopics()
	s.fill(s.CreateTopic(t, "reports", 1), 1, time.Minute, func(i int, at time.Time) []byte {
		return fmt.Appendf(nil, `{"run": %d, "began": %d, "ended": %d}`, i, at.Unix()-1, at.Unix())
	})
	for _, window := range []string{
		"from: {topic: MY-reports, format: json}, start: began, end: ended, keep: run",
		"from: MY-mount-a, start: temp, end: load, keep: state",
	} {
		text := "pipelines: {p: {source: MY-dome, window: {" + window + "}, operations: [max], sink: MY-out}}"
		offline := []string{"plan", "--strict", "--offline", "--schemas", t.TempDir(), "-f"}
		if out := s.run(append(offline, s.spec(text))...).stdout; strings.Count(out, "has no schema file") != 2 {
			t.Errorf("want a note for the source and for the spans:\n%s", out)
		}
		s.must("schema", "topics", "--into", offline[4], "-f", s.spec(text))
		s.must(append(offline, s.spec(text))...)
		for _, field := range []string{"start", "end", "keep"} {
			o := s.run(append(offline, s.spec(strings.Replace(text, field+": ", field+": x", 1)))...)
			if o.code == 0 || !strings.Contains(o.stdout, "no source topic has a field x") {
				t.Errorf("%s, with another %s: exit code %d\n%s", window, field, o.code, o.stdout)
			}
		}
	}
}
