package supervisor_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// troubled is a world in virtual time with the topics t-good and t-bad, whose brokers can damage batches.
type troubled struct {
	*world.World
	start time.Time // a whole hour, at which the test begins
	// damages makes the brokers change a byte of each batch from putFragile, as a bad disk would.
	damages atomic.Bool
	// heals ends the damage after the first response that has it.
	heals atomic.Bool
	// alsoChanges damages the header of such a batch too, unless it is nil.
	alsoChanges atomic.Pointer[func(header []byte)]
}

var badPartition = stream.Partition{Topic: "t-bad"}

func newTroubled(t *testing.T) *troubled {
	w := &troubled{start: time.Now()}
	w.damages.Store(true)
	listen := kfake.ListenFn(func(network, address string) (net.Listener, error) {
		listener, err := world.NetworkOf(t).Listen(network, address)
		return damagingListener{listener, w}, err
	})
	w.World = world.NewGuarded(t, 1, map[string]int32{"t-good": 1, "t-bad": 1}, nil, listen)
	return w
}

type damagingListener struct {
	net.Listener
	world *troubled
}

func (l damagingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return damagingConn{conn, l.world}, err
}

type damagingConn struct {
	net.Conn
	world *troubled
}

func (c damagingConn) Write(response []byte) (int, error) {
	if c.world.damages.Load() && bytes.Contains(response, []byte("FRAGILE")) {
		c.world.damages.Store(!c.world.heals.Load())
		response = bytes.ReplaceAll(response, []byte("FRAGILE"), []byte("FRAGILF"))
		if change := c.world.alsoChanges.Load(); change != nil {
			const producerAt, headerSize = 43, 61 // The batch has no producer, so its 14 bytes for that are all 0xff.
			before, _, _ := bytes.Cut(response, []byte("FRAGILF"))
			start := bytes.LastIndex(before, bytes.Repeat([]byte{0xff}, 14)) - producerAt
			(*change)(response[start : start+headerSize])
		}
	}
	return c.Conn.Write(response)
}

// troubledSpec returns the pipeline p, which has a sink for each of the two topics.
func troubledSpec(source, settings string) string {
	return fmt.Sprintf("pipelines: {p: {source: {topics: 't-*', format: json, %s}, sink: 'out-{topic}', idle: 10s, %s}}", source, settings)
}

const countPerMinute = "window: {size: 1m, grace: 1s}, aggregates: {n: count()}"

// meterReading is the record that a topic gets at some second after the start.
func meterReading(second int) string {
	return fmt.Sprintf(`{"id": "r%d", "v": 1, "total": %d}`, second, second)
}

// play waits for every tenth second in [from, to) after the start, and then writes a record to some topics.
func (w *troubled) play(from, to int, topics ...string) {
	for second := from; second < to; second += 10 {
		at := w.start.Add(time.Duration(second) * time.Second)
		time.Sleep(time.Until(at))
		for _, topic := range topics {
			w.PutTexts(topic, 0, at, meterReading(second))
		}
	}
}

// putFragile writes the records of every tenth second in [from, to) to t-bad, in one batch.
func (w *troubled) putFragile(from, to int) {
	batch := kmsg.RecordBatch{FirstTimestamp: w.start.UnixMilli() + int64(from)*1000}
	for second := from; second < to; second += 10 {
		r := kmsg.Record{OffsetDelta: batch.NumRecords, TimestampDelta64: int64(second-from) * 1000, Value: []byte(meterReading(second))}
		r.Headers = []kmsg.Header{{Key: "FRAGILE"}}
		r.Length = int32(len(r.AppendTo(nil)) - 1) // without the length field, which takes one byte while it is 0
		batch.Records = r.AppendTo(batch.Records)
		batch.MaxTimestamp = batch.FirstTimestamp + r.TimestampDelta64
		batch.NumRecords++
	}
	appendBatch(w.World, badPartition, sealed(batch))
}

// wantResults compares the value n and the warnings of the results for a topic, in the order in which they were written.
func (w *troubled) wantResults(topic, want string) {
	w.T.Helper()
	var got []string
	for _, r := range w.InOrder("out-" + topic) {
		var result struct{ N float64 }
		if err := json.Unmarshal(r.Value, &result); err != nil {
			w.T.Fatal(err)
		}
		got = append(got, fmt.Sprint(result.N)+strings.Join(slices.Concat([]string{""}, records.WarningsOf(r)), ":"))
	}
	if strings.Join(got, " ") != want {
		w.T.Errorf("the results for %s are %q, want %q", topic, got, want)
	}
}

// wantPaused checks that the only problem of a worker says that t-bad is paused, and that it has stayed in its group.
func (w *troubled) wantPaused(p *program.Process, phrases ...string) {
	w.T.Helper()
	problems := p.ProblemsOf("p")
	w.WantLog(problems, append(phrases, "topics-unusable: Shard out-t-bad, which reads t-bad, is paused")...)
	if strings.Count(problems, "\n") != 1 || p.HasEnded() {
		w.T.Errorf("the worker has ended: %t, and its problems are\n%s", p.HasEnded(), problems)
	}
	w.WantNoLog(p.Log.String(), "group-rejoined")
	w.WantNoLog(p.Log.String(), "SetOffsets")
	shards := p.State("p").Worker.Shards
	if len(shards) != 2 || !shards[0].Hold.IsPaused() || shards[1].Hold.Reason != "" {
		w.T.Errorf("the shards are %+v", shards)
	}
}

// unreadableBatches has a way to write each kind of unreadable batch to t-bad, under a part of its error's text.
var unreadableBatches = map[string]func(w *troubled){
	"does not match calculated crc": func(w *troubled) { w.putFragile(100, 130) },
	"unable to decompress batch":    func(w *troubled) { appendBatch(w.World, badPartition, gzipBatch([]byte("this is not gzip"))) },
	"larger than 32 MiB":            func(w *troubled) { appendBatch(w.World, badPartition, zeroBatch(cluster.MaxBatch+1)) },
}

func TestUnreadableBatchPausesOnlyItsShard(t *testing.T) {
	for cause, put := range unreadableBatches {
		t.Run(cause, world.Virtually(func(t *testing.T) {
			w := newTroubled(t)
			p := program.LaunchSpec(w.World, troubledSpec("", countPerMinute+", rollups: [2m]"))
			defer p.Stop()
			w.play(0, 100, "t-good", "t-bad")
			w.play(100, 130, "t-good")
			put(w)
			w.play(130, 260, "t-good", "t-bad")

			time.Sleep(2 * time.Second) // The record that closes the fourth window has come just now.
			w.wantResults("t-good", "6 6 6 6")
			w.wantResults("t-bad", "6") // The second window needs the batch.
			w.wantPaused(p, "topic t-bad, partition 0, offset 10", cause)
		}))
	}
}

// The batch is there before the worker starts, so the checks of the start meet it too.
func TestDamagedHeaderPausesOnlyItsShard(t *testing.T) {
	for name, c := range map[string]struct {
		change      func(header []byte)
		isCompacted bool
	}{
		"length":                     {change: func(header []byte) { header[9] = 1 }},
		"short length":               {change: func(header []byte) { header[11] -= 30 }},
		"magic byte":                 {change: func(header []byte) { header[16] = 3 }},
		"zeros in a compacted topic": {change: func(header []byte) { clear(header) }, isCompacted: true},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := newTroubled(t)
			if c.isCompacted {
				w.compactBadTopic()
			}
			w.alsoChanges.Store(&c.change)
			w.play(0, 100, "t-good", "t-bad")
			w.play(100, 130, "t-good")
			w.putFragile(100, 130)
			w.play(130, 150, "t-good", "t-bad")
			text := troubledSpec(dismissal, countPerMinute) // The entry must not skip the records after the batch.
			p := program.LaunchSpec(w.World, text)
			w.play(150, 200, "t-good", "t-bad")

			time.Sleep(2 * time.Second)
			w.wantResults("t-good", "6 6 6")
			w.wantPaused(p, "topic t-bad, partition 0, offset 10: the header", "cannot be dismissed")
			_ = p.Stop()
			_, _, err := program.Backfill(w.World, strings.Replace(text, "out-", "out-again-", 1), backfill.Request{From: w.start})
			w.WantLog(fmt.Sprint(err), "cannot be dismissed")

			w.damages.Store(false)
			program.MustRun(w.World, text)
			w.wantResults("t-bad", "6 6 6 2")
		}))
	}
}

// Kafka answers with one of these errors if it stumbles over a damaged header itself, or if it has a passing trouble.
func TestPartitionThatItsBrokerCannotRead(t *testing.T) {
	for _, code := range []*kerr.Error{kerr.CorruptMessage, kerr.UnknownServerError} {
		t.Run(code.Message, world.Virtually(func(t *testing.T) {
			w := newTroubled(t)
			text := troubledSpec("", countPerMinute)
			p := program.LaunchSpec(w.World, text)
			w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "t-bad", Err: code, Count: 3})
			w.play(0, 100, "t-good", "t-bad")
			time.Sleep(2 * time.Second)
			w.WantNoLog(p.Log.String(), "topics-unusable")

			fault := kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "t-bad", Err: code, Count: -1}
			lasting := w.Fake.Fault(fault)
			w.play(100, 260, "t-good", "t-bad")
			time.Sleep(2 * time.Second)
			w.wantResults("t-good", "6 6 6 6")
			w.wantResults("t-bad", "6")
			w.WantLog(p.ProblemsOf("p"), "topics-unusable: Topic t-bad, partition 0 cannot be fetched at offset 10", code.Message)

			lasting.Remove()
			w.play(260, 320, "t-good", "t-bad")
			time.Sleep(2 * time.Second)
			w.wantResults("t-bad", "6 6 6 6 6")
			w.WantNoLog(p.ProblemsOf("p"), "topics-unusable")
			w.WantNoLog(p.Log.String(), "group-rejoined")
			_ = p.Stop()

			w.Fake.Fault(fault)
			p = program.LaunchSpec(w.World, text)
			defer p.Stop()
			w.play(320, 380, "t-good", "t-bad")
			time.Sleep(2 * time.Second)
			w.wantResults("t-good", "6 6 6 6 6 6")
			w.WantLog(p.ProblemsOf("p"), "topics-unusable: Topic t-bad", code.Message)
		}))
	}
}

func TestPassingFailuresOfASilentPartitionDoNotAddUp(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTroubled(t)
		p := program.LaunchSpec(w.World, troubledSpec("", countPerMinute))
		defer p.Stop()
		w.play(0, 20, "t-good", "t-bad")
		for range 4 {
			passing := w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "t-bad", Err: kerr.UnknownServerError, Count: 3})
			time.Sleep(3 * time.Minute)
			if passing.Hits() != 3 {
				t.Fatalf("%d fetches have failed, want 3", passing.Hits())
			}
		}
		w.WantNoLog(p.Log.String(), "topics-unusable")
	})
}

// kgo stops fetching a partition at a batch that is too large, so it has to be restarted even if the second look fails.
func TestLargeBatchBesideFurtherTrouble(t *testing.T) {
	for name, addTrouble := range map[string]func(*troubled){
		"the second fetch fails": func(w *troubled) {
			isSecondLook := func(q kmsg.Request) bool { return q.(*kmsg.FetchRequest).MaxWaitMillis == 0 }
			fault := w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "t-bad", Err: kerr.UnknownServerError, When: isSecondLook})
			defer w.Await("the second fetch", func() bool { return fault.Hits() > 0 })
			appendBatch(w.World, badPartition, zeroBatch(cluster.MaxBatch+1))
		},
		"the next header is damaged": func(w *troubled) {
			w.alsoChanges.Store(new(func(header []byte) {
				header[7] += 2 // its first offset
				header[16] = 3 // its magic byte
			}))
			appendBatch(w.World, badPartition, zeroBatch(cluster.MaxBatch+1))
			w.putFragile(100, 130)
		},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := newTroubled(t)
			p := program.LaunchSpec(w.World, troubledSpec("", countPerMinute))
			defer p.Stop()
			w.play(0, 100, "t-good", "t-bad")
			addTrouble(w)
			w.play(100, 200, "t-good")

			time.Sleep(2 * time.Second)
			w.wantResults("t-good", "6 6 6")
			w.wantPaused(p, "larger than 32 MiB", "without its 1 record,")
		}))
	}
}

// compactBadTopic replaces t-bad with an empty compacted topic.
func (w *troubled) compactBadTopic() {
	if err := w.Fake.DeleteTopic("t-bad"); err != nil {
		w.T.Fatal(err)
	}
	w.Create("t-bad", map[string]string{"cleanup.policy": "compact", "min.compaction.lag.ms": world.DaysMS(7)})
}

// The second fetch brings an intact copy, as it does from the leader if only a follower is damaged.
func TestIntactCopyOfABatchIsRead(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTroubled(t)
		w.heals.Store(true)
		p := program.LaunchSpec(w.World, troubledSpec("", countPerMinute))
		defer p.Stop()
		w.play(0, 100, "t-good", "t-bad")
		w.play(100, 130, "t-good")
		w.putFragile(100, 130)
		w.play(130, 260, "t-good", "t-bad")

		time.Sleep(2 * time.Second)
		w.wantResults("t-bad", "6 6 6 6")
		w.WantNoLog(p.Log.String(), "group-rejoined")
		w.WantNoLog(p.Log.String(), "is paused")
	})
}

func TestBatchRunRevisesTheHealthyTopicBeforeItFails(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		text := troubledSpec("", countPerMinute+", updates: {topic: '{sink}-updates', revise: 1h}")
		w := newTroubled(t)
		w.play(0, 100, "t-good", "t-bad")
		program.MustRun(w.World, text, program.KeepOpen)
		w.PutTexts("t-good", 0, w.start.Add(5*time.Second), meterReading(5))
		w.play(100, 140, "t-good")
		w.putFragile(100, 130)

		for run := range 2 { // The second run finds nothing left to revise.
			log, err := program.RunWith(w.World, text, program.KeepOpen)
			if revised := strings.Contains(log, "Revised windows"); revised != (run == 0) {
				t.Errorf("run %d has revised windows: %t\n%s", run, revised, log)
			}
			w.WantLog(fmt.Sprint(err), "topic t-bad, partition 0, offset 10", "Everything else is committed")
			w.wantResults("t-good-updates", "6 6 7")
		}
	})
}

func TestBatchRunFailsAfterTheHealthyTopicIsDone(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTroubled(t)
		w.play(0, 100, "t-good", "t-bad")
		w.play(100, 130, "t-good")
		w.putFragile(100, 130)
		w.play(130, 240, "t-good", "t-bad")
		time.Sleep(time.Minute)

		_, err := program.RunWith(w.World, troubledSpec("", "window: 1m, aggregates: {n: count()}"), func(*kafka.Config) {})
		w.WantLog(fmt.Sprint(err), "topic t-bad, partition 0, offset 10", "Everything else is committed")
		w.wantResults("t-good", "6 6 6 6")

		// A broker that sends an intact copy is all that the next run needs.
		w.damages.Store(false)
		program.MustRun(w.World, troubledSpec("", "window: 1m, aggregates: {n: count()}"))
		w.wantResults("t-bad", "6 6 6 6")
	})
}

// t-bad gets much more than t-good, in each of the three ways that count towards max_samples.
func TestMaxSamplesPausesTheLargestShard(t *testing.T) {
	const window = "window: {size: 1m, grace: 1s}, "
	for name, c := range map[string]struct{ source, settings string }{
		"values of open windows": {"", window + "aggregates: {n: count(), m: median(v)}, max_samples: %d"},
		"series":                 {"", window + "series: device, aggregates: {n: count(), i: increase(total)}, max_samples: %d"},
		"ids":                    {"unique: {by: id, within: 1h}", window + "aggregates: {n: count()}, max_samples: %d"},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := newTroubled(t)
			p := program.LaunchSpec(w.World, troubledSpec(c.source, fmt.Sprintf(c.settings, 200)))
			w.play(0, 70, "t-good", "t-bad")
			w.putMany(300)
			w.play(70, 260, "t-good", "t-bad")
			time.Sleep(2 * time.Second)
			w.wantResults("t-good", "6 6 6 6")
			w.wantPaused(p, "exceed", "max_samples (200 values")
			if status := p.State("p").Worker; status.Samples > 6 || status.Identities > 26 {
				t.Errorf("the worker still keeps %d values and %d ids", status.Samples, status.Identities)
			}
			_ = p.Stop()

			p = program.LaunchSpec(w.World, troubledSpec(c.source, fmt.Sprintf(c.settings, 20_000)))
			defer p.Stop()
			w.play(260, 320, "t-good", "t-bad")
			time.Sleep(2 * time.Second)
			w.wantResults("t-bad", "6 306 6 6 6")
		}))
	}
}

// putMany writes a record for each of n devices to t-bad.
func (w *troubled) putMany(n int) {
	var texts []string
	for i := range n {
		texts = append(texts, fmt.Sprintf(`{"id": "many%d", "device": "d%d", "v": 1, "total": 0}`, i, i))
	}
	w.PutTexts("t-bad", 0, time.Now(), texts...)
}

// The records of the open window expire during the pause, so only the snapshot has them.
func TestPausedShardSavesItsOpenWindows(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		const settings = "window: {size: 1d, grace: 1s}, aggregates: {n: count(), m: median(v)}, max_samples: "
		w := newTroubled(t)
		w.play(0, 70, "t-good", "t-bad")
		w.putMany(300)
		time.Sleep(time.Minute)
		_, err := program.RunWith(w.World, troubledSpec("", settings+"200"), program.KeepOpen)
		w.WantLog(fmt.Sprint(err), "results for out-t-bad", "max_samples (200 values", "Everything else is committed")

		w.DeleteBefore("t-bad", 307)
		program.MustRun(w.World, troubledSpec("", settings+"1000"))
		w.wantResults("t-good", "7")
		w.wantResults("t-bad", "307")
	})
}

// The second minute of t-bad needs the batch, so the second stage must not write that minute with t-good alone.
func TestSecondStageWaitsForAPausedShard(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		const second = "pipelines: {q: {source: {topics: [out-t-good, out-t-bad], format: json}, sink: out-total, window: 1m, aggregates: {n: sum(n)}}}"
		w := newTroubled(t)
		live := func(c *kafka.Config) {
			c.Timing = member.Timing{}
			c.Registries = nil
		}
		p := program.Launch(w.World, live, testkit.Parsed(t, troubledSpec("", countPerMinute)), testkit.Parsed(t, second))
		defer p.Stop()
		w.play(0, 100, "t-good", "t-bad")
		w.play(100, 130, "t-good")
		w.putFragile(100, 130)
		w.play(130, 610, "t-good")

		time.Sleep(15 * time.Second)
		w.wantResults("t-good", "6 6 6 6 6 6 6 6 6 6")
		w.wantResults("total", "12") // This is the first minute of both topics.
	})
}
