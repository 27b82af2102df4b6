package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Each counter has a result that cannot be trusted, and only a few samples, which are a minute apart. The meter has
// a pipeline of hours, and a clock of its own by which they are ten minutes apart.
func TestEndToEndWarningsOfFewSamples(t *testing.T) {
	counters := []struct {
		name, says string
		values     []int
	}{
		{"spike", "went from 1350 to 1003", []int{1000, 1001, 1002, 1350, 1003, 1004}},
		{"meter", "with an increase of -50", []int{5940, 5950, 5960, 5970, 5980, 5990, 5890, 5900}},
		{"averaged", "at once further to 0", []int{0, 3000, 7000, 7000, 1000, 0, 0, 3000}},
		{"crashing", "any_drop", []int{1000, 2000, 3000, 2800, 3800}},
		{"register", "increase(wrapping(register, 65536))", []int{45000, 55000, 65000, 9464, 19464}},
	}
	s := newStage(t)
	topic, began := s.CreateTopic(t, "counters", 1), time.Now().Truncate(time.Minute).Add(-10*time.Minute+30*time.Second)
	var lines, aggregates []string
	for i := range 8 {
		line := fmt.Sprintf(`{"t": %d, "slow": %d`, began.Unix()+int64(60*i), began.Truncate(time.Hour).Unix()-3*3600-300+int64(600*i))
		for _, c := range counters {
			if i < len(c.values) {
				line += fmt.Sprintf(", %q: %d", c.name, c.values[i])
			}
		}
		lines = append(lines, line+"}")
		s.produce(&kgo.Record{Topic: topic, Value: []byte(line + "}")})
	}
	for _, c := range counters {
		if c.name != "meter" {
			aggregates = append(aggregates, fmt.Sprintf("%s_grown: increase(%[1]s)", c.name))
		}
	}
	file := filepath.Join(t.TempDir(), "counters.jsonl")
	if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	minutes := "{source: {topics: MY-counters, format: json, time: t}, window: 1m, aggregates: {" + strings.Join(aggregates, ", ") + "}}"
	const hours = "{source: {topics: MY-counters, format: json, time: slow}, window: 1h, sink: MY-hours, aggregates: {used: increase(meter)}}"
	spec := s.spec("pipelines: {p: " + minutes + ", q: " + hours + "}")
	for _, args := range [][]string{{"eval", file}, {"plan"}, {"run", "--until-end", "--close-open"}} {
		o := s.must(append(args, "-f", spec)...)
		unwrapped := strings.Join(strings.Fields(o.stdout+o.stderr), " ")
		for _, c := range counters {
			if !strings.Contains(unwrapped, c.says) {
				t.Errorf("%s does not say %q:\n%s%s", args[0], c.says, o.stdout, o.stderr)
			}
		}
	}
}
