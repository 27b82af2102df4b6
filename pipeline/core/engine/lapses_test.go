package engine

import (
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/spec"
)

// The worker that sees the value lapse has never seen a record, and the whole topic is silent.
func TestValueLapsesAfterRestart(t *testing.T) {
	for _, c := range []struct {
		name    string
		value   float64
		silence time.Duration
		maxGap  time.Duration
		warns   bool
	}{
		{"a long silence", 3, 27 * time.Hour, 0, true},
		{"a night", 3, 23 * time.Hour, 0, false},
		{"switched off", 0, 27 * time.Hour, 0, false},
		{"max_gap is set", 3, 27 * time.Hour, 24 * time.Hour, false},
	} {
		hourly := func(p *spec.Pipeline) {
			p.Aggregates = []spec.Named{{Name: "n", Text: "integral(x)"}}
			p.Window = spec.Window{Size: time.Hour, Advance: time.Hour, Empty: true}
			p.MaxGap = c.maxGap
		}
		m := &meter{}
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(c.name, err)
			}
		}
		must(m.start(t, false, hourly))
		must(m.run(5, c.value))
		m.now += int64(2 * time.Hour)
		must(m.run(10))
		if len(m.results) == 0 {
			t.Fatal("the sample has not reached the series state")
		}

		must(m.start(t, false, hourly))
		m.now = int64(c.silence)
		must(m.run(20))
		found := m.worker.Symptoms()
		warns := len(found) == 1 && found[0].Code == finding.HeldValueLapsed && strings.Contains(found[0].Message, "x was 3")
		if warns != c.warns || len(found) > 0 && !warns {
			t.Errorf("%s: found %v", c.name, found)
		}
	}
}
