package initspec

// This file runs the spec that is proposed for the beginning of a stream on the whole stream.

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/registry"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestNoEventIsLost(t *testing.T) {
	for seed := range testsize.Seeds(3, 5) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(uint64(seed), 0))
			tr := drawTraffic(r)
			all := tr.deliveries(r, sampleRecords+50_000)
			text := proposedFor(t, all)
			got := play(t, tr, text, all)
			t.Logf("%+v", got)
			if t.Failed() {
				t.Logf("%+v\n%s", tr, text)
			}
		})
	}
}

func TestRetriesAreDropped(t *testing.T) {
	f := func(change func(*traffic), want ...string) {
		t.Helper()
		tr := traffic{
			idName: "id", idOf: "event", idForm: "uuid", sender: "customer", senders: 4, partitions: 1, wrapping: "plain", isEqual: true,
			gap: time.Second, resolution: time.Second, burstsFrom: sampleRecords, retryEvery: 20, retryAfter: 5 * time.Minute,
		}
		change(&tr)
		all := tr.deliveries(rand.New(rand.NewPCG(1, 0)), 4*sampleRecords)
		text := proposedFor(t, all)
		if got := play(t, tr, text, all); got.counted != got.events || got.duplicates == 0 {
			t.Errorf("got %+v for:\n%s", got, text)
		}
		for _, part := range want {
			if !strings.Contains(text, part) {
				t.Errorf("want %s in:\n%s", part, text)
			}
		}
	}
	f(func(*traffic) {}, "  unique: [id, $time, qty, customer]", "# group_by: customer", "window: 1m\n")
	f(func(tr *traffic) { tr.isKeyed, tr.partitions = true, 3 }, "  unique: [id, $time, qty, customer, $key]", "# group_by: customer")
	f(func(tr *traffic) { tr.senders = 10_000 }, "# group_by: customer")
	f(func(tr *traffic) { tr.retryEvery, tr.retryAfter = 1, time.Millisecond }, "# group_by: customer")
	f(func(tr *traffic) { tr.wrapping = "cloudevents" }, "  unique: [source, id]", "# group_by: data.customer")
	f(func(tr *traffic) { tr.wrapping = "array" })
	f(func(tr *traffic) { tr.idName, tr.idForm = "event_id", "huge" })
	f(func(tr *traffic) { tr.idName, tr.idOf, tr.idForm = "message_id", "sequence", "integer" })
}

func proposedFor(t *testing.T, all []delivery) string {
	t.Helper()
	var first []*kgo.Record
	for _, d := range all[:sampleRecords] {
		first = append(first, d.Record)
	}
	s := &Sample{topic: "events", taken: all[sampleRecords].Timestamp, order: map[string]int{}}
	if err := s.decode(t.Context(), func(string) (*registry.Client, error) { return nil, nil }, first, first); err != nil {
		t.Fatal(err)
	}
	text, _, err := Propose(s, findNothing)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func compiled(t *testing.T, text string) *planner.Plan {
	t.Helper()
	loaded, err := spec.LoadYAML("proposed", []byte(text))
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	plan, err := planner.Compile(loaded.Pipelines[0], planner.Options{})
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return plan
}

// tally counts rows.
type tally struct {
	events, retries int64 // that were sent
	counted         int64 // in the results
	duplicates      int64
	setAside        int64 // as late or bad, including retries
	untimedEvents   int64
	lateEvents      int64
}

// play runs a spec on live records, and fails if an event is missing from the results. No grace period is enough for
// every delay, so an event may be a dead letter instead if it was held up for longer than any that the sample showed.
// So may an event that lacks the time which the others have.
func play(t *testing.T, tr traffic, text string, all []delivery) (got tally) {
	t.Helper()
	plan := compiled(t, text)
	shown := longestShownDelay(tr, all[:sampleRecords])
	logs := map[int32][]delivery{}
	dropped := map[*kgo.Record]int64{} // the rows that were duplicates
	setAside := map[*kgo.Record]int64{}
	lost := map[string]int{}
	rig, err := localrun.NewRig(t.Context(), localrun.Setup{
		Plans: []*planner.Plan{plan}, Topics: map[string]int32{"events": int32(tr.partitions)}, Registry: localrun.NewRegistry(),
		OnResult: func(_ *localrun.Stage, r *stream.Result, _ *kgo.Record) error {
			got.counted += r.Count
			return nil
		},
		OnBatch: func(_ *localrun.Stage, b *stream.Batch, _ int64) {
			for _, row := range b.Duplicates {
				d := logs[b.Partition.ID][b.Offsets[row]]
				dropped[d.Record]++
				got.duplicates++
				if !d.isRetry {
					lost["as duplicates"]++
				}
			}
		},
		OnLoss: func(_ *localrun.Stage, letter stream.DeadLetter) error {
			d := logs[letter.Partition.ID][letter.Offset]
			setAside[d.Record] = d.events
			switch {
			case d.isRetry:
			case !letter.Late && d.lacksTime && plan.Spec.Sources[0].Time != nil && plan.Spec.OnError == spec.OnErrorDeadLetter:
				got.untimedEvents += d.events
			case !letter.Late:
				lost["as bad records"]++
			case d.heldUp <= shown:
				lost["to a short grace period"]++
			case plan.Spec.Late != spec.LateDeadLetter: // A rig reports late records whatever the spec says.
				lost["as late, without a dead letter"]++
			default:
				got.lateEvents += d.events
			}
			return nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range all {
		logs[d.Partition] = append(logs[d.Partition], d)
		if d.isRetry {
			got.retries += d.events
		} else {
			got.events += d.events
		}
		if err := rig.Arrive(d.Timestamp.UnixNano(), d.Record); err != nil {
			t.Fatal(err)
		}
	}
	if err := rig.Finish(); err != nil {
		t.Fatal(err)
	}
	for record, rows := range setAside {
		got.setAside += rows - dropped[record]
	}
	if missing := got.events + got.retries - got.counted - got.duplicates - got.setAside; missing != 0 {
		lost["without a trace"] = int(missing)
	}
	for how, n := range lost {
		t.Errorf("%d events were lost %s", n, how)
	}
	return got
}

// longestShownDelay returns how far an event was behind an earlier record of its partition, at most.
func longestShownDelay(tr traffic, sample []delivery) (longest time.Duration) {
	happened := func(d delivery) time.Time { return d.Timestamp.Add(-d.heldUp).Truncate(tr.resolution) }
	for i, d := range sample {
		for _, before := range sample[:i] {
			if before.Partition == d.Partition && !before.isRetry && !d.isRetry && !before.lacksTime && !d.lacksTime {
				longest = max(longest, happened(before).Sub(happened(d)))
			}
		}
	}
	return longest
}
