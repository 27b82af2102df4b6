package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The fleet is so large that the records show no pod twice.
func TestPlanAndRunWarnOfDownsampling(t *testing.T) {
	t.Parallel()
	s := aprilStage(t)
	var all []*kgo.Record
	for pod := range 150 {
		all = append(all, &kgo.Record{Topic: "a", Timestamp: backfillEpoch, Value: fmt.Appendf(nil, `mem,pod=p%d used=1,state="up"`, pod)})
	}
	s.produce(all...)
	path := s.spec(`pipelines: {p: {source: {topics: a, format: influx}, without: tags.pod, window: 1m, operations: sum,
  sink: {topic: out, fields: "{field}", config: {retention.ms: -1}}}}`)
	meters{stage: s}.says(s.planned("-f", path)["p"].text, "may have several samples", "leave out field state,")
	log := s.must("run", "-f", path, "--until-end").stderr
	for _, code := range []string{"sum-pools-samples", "fields-left-out"} {
		if n := strings.Count(log, "code="+code); n != 1 {
			t.Errorf("%s is logged %d times:\n%s", code, n, log)
		}
	}
}
