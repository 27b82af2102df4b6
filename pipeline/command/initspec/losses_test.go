package initspec

// This file runs the spec that is proposed for the beginning of a stream on the whole stream.

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestNoEventIsLost(t *testing.T) {
	for seed := range testsize.Seeds(3, 5) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(uint64(seed), 0))
			tr := drawTraffic(r)
			judge(t, tr, tr.deliveries(r, sampleRecords+50_000))

			// Few streams have all that init needs to drop retries, so each is run again with a true id and a time.
			if !tr.isUsualID {
				tr.idName = "event_id"
			}
			tr.isUsualID = true
			tr.idOf = "event"
			tr.wrapping = pick(r, "plain", "payload", "array")
			tr.resolution = pick(r, time.Millisecond, time.Second)
			tr.retryEvery = 10
			tr.retryAfter = min(tr.retryAfter, 100*tr.gap, 5*time.Minute)
			judge(t, tr, tr.deliveries(r, 3*sampleRecords))
		})
	}
}

// judge fails if the proposed spec loses an event, or counts a retry that it should have dropped.
func judge(t *testing.T, tr traffic, all []delivery) {
	t.Helper()
	text := proposedFor(t, all)
	got := play(t, tr, text, all)
	mustDrop := showsRetries(tr, all[:sampleRecords])
	if mustDrop && got.missedRetries > 0 {
		t.Errorf("%d retries were counted", got.missedRetries)
	}
	t.Logf("%+v, must drop retries: %v", got, mustDrop)
	if t.Failed() {
		t.Fatalf("%+v\n%s", tr, text)
	}
}

// showsRetries reports whether a sample has all that the manual asks for before it promises that retries are dropped.
func showsRetries(tr traffic, sample []delivery) bool {
	switch tr.wrapping {
	case "cloudevents":
		return true
	case "debezium", "batch":
		return false
	}
	// If a third of the sample repeats an id under a new request id, these may be the requests of a session instead.
	retries := slices.DeleteFunc(slices.Clone(sample), func(d delivery) bool { return !d.isRetry })
	if strings.Contains(tr.transport, "request_id") && 3*len(retries) >= len(sample) {
		return false
	}
	some := func(is func(delivery) bool) bool { return slices.ContainsFunc(sample, is) }
	hasTrueID := tr.isUsualID && tr.idOf == "event" && !some(func(d delivery) bool { return d.lacksID })
	return hasTrueID && showsTime(sample) && some(func(d delivery) bool { return d.isRetry && !d.lacksTime })
}

// showsTime reports whether a sample has event times. One that stands still, or is hours behind, may be a date of birth.
func showsTime(sample []delivery) bool {
	moves := slices.ContainsFunc(sample, func(d delivery) bool { return !d.lacksTime && !d.at.Equal(sample[0].at) })
	return moves && !slices.ContainsFunc(sample, func(d delivery) bool { return d.Timestamp.Sub(d.at) > time.Hour })
}

func TestRetriesAreDropped(t *testing.T) {
	f := func(change func(*traffic), want ...string) {
		t.Helper()
		tr := traffic{
			idName: "id", idOf: "event", idForm: "uuid", isUsualID: true,
			sender: "customer", senders: 4, partitions: 1, wrapping: "plain", isEqual: true,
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
	f(func(*traffic) {}, "  unique: [id, $time, customer, qty]", "# group_by: customer", "window: 1m\n")
	f(func(tr *traffic) { tr.isKeyed, tr.partitions = true, 3 }, "  unique: [id, $time, customer, qty, $key]", "# group_by: customer")
	f(func(tr *traffic) { tr.senders = 10_000 }, "# group_by: customer")
	f(func(tr *traffic) { tr.retryEvery, tr.retryAfter = 1, time.Millisecond }, "# group_by: customer")
	f(func(tr *traffic) { tr.wrapping = "cloudevents" }, "  unique: [source, id]", "# group_by: data.customer")
	f(func(tr *traffic) { tr.wrapping = "array" })
	f(func(tr *traffic) { tr.sparse, tr.retryEvery, tr.retryAfter = "null", 2, time.Second })
	f(func(tr *traffic) { tr.sparse = "optional" })
	f(func(tr *traffic) { tr.extra = `,"tags":["a","b"]` })
	f(func(tr *traffic) { tr.transport = `,"attempt":<try>,"sent_at":"<sent>","request_id":"r<n>-<try>"` }, "  unique: [id, $time, customer, qty]")
	f(func(tr *traffic) { tr.idName = "transaction_id" })
	f(func(tr *traffic) { tr.idName = "request_id" })
	f(func(tr *traffic) { tr.idForm = "prefixed" })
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
	missedRetries   int64 // were counted, although they have an id and came within the default of unique.within
}

// play runs a spec on live records, and fails if an event is missing from the results. No grace period is enough for
// every delay, so an event may be a dead letter instead if it was held up for longer than any that the sample showed.
// So may an event that lacks the time which the others have.
func play(t *testing.T, tr traffic, text string, all []delivery) (got tally) {
	t.Helper()
	plan := compiled(t, text)
	shown := longestShownDelay(all[:sampleRecords])
	needsSentAt := !showsTime(all[:sampleRecords]) && strings.Contains(tr.transport, "sent_at")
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
			lacksTime := d.lacksTime || needsSentAt && !strings.Contains(string(d.Value), "sent_at")
			switch {
			case d.isRetry:
			case !letter.Late && lacksTime && plan.Spec.Sources[0].Time != nil && plan.Spec.OnError == spec.OnErrorDeadLetter:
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
	for _, d := range all {
		if d.isRetry && !d.lacksID && d.Timestamp.Sub(d.at) < 10*time.Minute && setAside[d.Record] == 0 {
			got.missedRetries += d.events - dropped[d.Record]
		}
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
func longestShownDelay(sample []delivery) (longest time.Duration) {
	for i, d := range sample {
		for _, before := range sample[:i] {
			if before.Partition == d.Partition && !before.isRetry && !d.isRetry && !before.lacksTime && !d.lacksTime {
				longest = max(longest, before.at.Sub(d.at))
			}
		}
	}
	return longest
}
