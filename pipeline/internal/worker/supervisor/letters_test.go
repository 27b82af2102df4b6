package supervisor_test

import (
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/verify/program"
	"github.com/aggrun/aggrun/pipeline/internal/verify/world"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// lastLetter has the number at the start of the last dead letter that a worker has tried to write.
type lastLetter struct{ atomic.Int64 }

func (l *lastLetter) OnProduceRecordBuffered(r *kgo.Record) {
	if r.Topic == "p-dead-letter" {
		n, _ := strconv.Atoi(string(r.Value[:len(r.Value)-1]))
		l.Store(int64(n))
	}
}

func TestBacklogOfBadRecordsWaitsForItsDeadLetters(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		const count = 30_000
		w := newTroubled(t)
		var bad []string
		for i := range count {
			bad = append(bad, strconv.Itoa(i+1)+"{")
		}
		w.PutTexts("t-bad", 0, w.start, bad...)
		fault := w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "p-dead-letter", Err: kerr.TopicAuthorizationFailed, Count: -1})
		var last lastLetter
		p := program.LaunchSpec(w.World, troubledSpec("", countPerMinute), kgo.WithHooks(&last))
		defer p.Stop()

		time.Sleep(time.Minute)
		if n := last.Load(); n == 0 || n > count/2 {
			t.Errorf("the worker holds %d dead letters while they are refused", n)
		}
		fault.Remove()
		w.Await("the last dead letter is written", func() bool { return last.Load() == count })
	})
}
