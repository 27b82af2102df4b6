package member

import (
	"testing"
	"time"
)

func TestLease(t *testing.T) {
	type answer struct {
		takes  time.Duration
		member bool
	}
	const quick, frozen = time.Millisecond, 15 * time.Second
	now := time.Hour
	l := newLease(Timing{Session: time.Minute, Rebalance: 10 * time.Second}, func() int64 { return int64(now) })
	for _, step := range []struct {
		name    string
		after   time.Duration
		answers []answer // of the heartbeats that have to be sent
		want    bool
	}{
		{"the first commit asks", 0, []answer{{quick, true}}, true},
		{"the next one does not", 4 * time.Second, nil, true},
		{"the lease ends before a rebalance could", time.Second, []answer{{quick, true}}, true},
		{"the worker was frozen between commits", frozen, []answer{{quick, false}}, false},
		{"a refusal is no confirmation", 0, []answer{{quick, false}}, false},
		{"the worker was frozen before it read the answer", 0, []answer{{frozen, true}, {quick, false}}, false},
		{"a slow coordinator prevents no commit", 0, []answer{{frozen, true}, {frozen, true}}, true},
	} {
		now += step.after
		sent := 0
		got := l.hold(func() bool {
			if sent == len(step.answers) {
				t.Fatalf("%s: more than %d heartbeats are sent", step.name, sent)
			}
			next := step.answers[sent]
			sent++
			now += next.takes
			return next.member
		})
		if got != step.want || sent != len(step.answers) {
			t.Errorf("%s: got %v after %d heartbeats, want %v after %d", step.name, got, sent, step.want, len(step.answers))
		}
	}
}
