package main

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

// This file has the helpers of the tests that run plan. What plan finds is tested in pipeline/command/plan.

// checkPlan compares the errors and warnings of a plan with their codes, and checks its exit code.
func (s *stage) checkPlan(name, want string, args ...string) {
	s.t.Helper()
	o := s.run(append([]string{"plan", "--strict", "--format", "json"}, args...)...)
	var report struct {
		Findings []struct{ Code, Severity, Message string }
	}
	if err := json.Unmarshal([]byte(o.stdout), &report); err != nil {
		s.t.Errorf("%s: %v\n%s", name, err, o.stderr)
	}
	var codes []string
	for _, f := range report.Findings {
		if mark, counts := map[string]string{"error": "!", "warning": ""}[f.Severity]; counts {
			codes = append(codes, f.Code+mark)
		}
	}
	slices.Sort(codes)
	if got := strings.Join(slices.Compact(codes), " "); got != want || (o.code == 0) != (want == "") {
		flags := slices.DeleteFunc(args, func(arg string) bool { return !strings.HasPrefix(arg, "--") })
		s.t.Errorf("%s %v: exit code %d\ngot  %s\nwant %s\n%v", name, flags, o.code, got, want, report.Findings)
	}
}

func (s *stage) fillPlannedTopics() {
	s.CreateTopicWith(s.t, "compacted", 1, map[string]string{"cleanup.policy": "compact"})
	s.CreateTopicWith(s.t, "brief", 1, map[string]string{"retention.ms": "3600000"})
	s.CreateTopic(s.t, "empty", 1)
	for name, partitions := range map[string]int32{"dome": 1, "lift": 1, "mount-a": 2, "mount-b": 1} {
		s.fillAvro(s.CreateTopic(s.t, name, partitions), partitions, 5*time.Minute)
	}
	s.fill(s.CreateTopic(s.t, "mast", 1), 1, 5*time.Minute, func(i int, at time.Time) []byte {
		return fmt.Appendf(nil, `{"at": %d, "speed": %d}`, at.UnixMilli(), i%13)
	})
}

func (s *stage) fillAvro(topic string, partitions int32, ago time.Duration) {
	const text = `{"type": "record", "name": "reading", "fields": [
		{"name": "state", "type": "string"}, {"name": "temp", "type": "double"}, {"name": "load", "type": "double"}]}`
	registered, err := s.registryAt(s.SourceRegistry).CreateSchema(s.context(), topic+"-value", sr.Schema{Schema: text})
	if err != nil {
		s.t.Fatal(err)
	}
	schema, err := avro.Parse(text)
	if err != nil {
		s.t.Fatal(err)
	}
	s.fill(topic, partitions, ago, func(i int, _ time.Time) []byte {
		record := map[string]any{"state": []string{"tracking", "tracking", "parked"}[i%3], "temp": float64(i % 7), "load": float64(i)}
		value, err := schema.AppendEncode(binary.BigEndian.AppendUint32([]byte{0}, uint32(registered.ID)), record)
		if err != nil {
			s.t.Fatal(err)
		}
		return value
	})
}

// fill writes 30 s of records, more than plan tries at first. All have the same key.
func (s *stage) fill(topic string, partitions int32, ago time.Duration, value func(i int, at time.Time) []byte) {
	var records []*kgo.Record
	// The records always lie in the middle between two tenths of a second. If the clock decided that, they would now
	// and then fall on the bounds of the windows, which is a finding of its own.
	began := time.Now().Add(-ago).Truncate(time.Second).Add(50 * time.Millisecond)
	for i := range 300 {
		at := began.Add(time.Duration(i) * 100 * time.Millisecond)
		records = append(records, &kgo.Record{Topic: topic, Partition: int32(i) % partitions, Key: []byte("d"), Timestamp: at, Value: value(i, at)})
	}
	if err := s.client.ProduceSync(s.context(), records...).FirstErr(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *stage) registryAt(url string) *sr.Client {
	client, err := sr.NewClient(sr.URLs(url))
	if err != nil {
		s.t.Fatal(err)
	}
	return client
}
