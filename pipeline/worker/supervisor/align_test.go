package supervisor_test

import (
	"context"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kgo"
)

// fetchLog counts the records of a topic that a client fetches, whether they are polled
// or not.
type fetchLog struct {
	topic string
	n     atomic.Int64
}

func (f *fetchLog) OnFetchRecordBuffered(r *kgo.Record) {
	if r.Topic == f.topic {
		f.n.Add(1)
	}
}

// feedEvenly writes records to a partition. Each second of event time has each of them,
// and each batch has batch.
func feedEvenly(w *world.World, id stream.Partition, seconds, each, batch int) {
	var records []*kgo.Record
	for i := range seconds * each {
		at := world.EpochMS + int64(i)*1000/int64(each)
		records = append(records, &kgo.Record{
			Topic: id.Topic, Partition: id.ID, Timestamp: time.UnixMilli(at),
			Value: avro.AppendDoubles(nil, w.IDs[id.Topic], float64(at)/1000, 1),
		})
		k := world.Window{Sink: id.Topic + "-aggregated", End: (at/world.SizeMS + 1) * world.SizeMS}
		s := w.Truth[k]
		w.Truth[k] = world.Sums{Count: s.Count + 1, Sum: s.Sum + 1}
	}
	for len(records) > 0 {
		n := min(batch, len(records))
		if err := w.Client.ProduceSync(context.Background(), records[:n]...).FirstErr(); err != nil {
			w.T.Fatal(err)
		}
		records = records[n:]
	}
}

// A topic is read from its beginning. One partition has a hundred times as many records
// as the others in the same event time, so the others would be read to their ends long
// before it. They are paused, which bounds the open windows, and what is dropped by a
// pause is fetched again. The bound is exceeded by what was polled of a partition
// before it was paused, whether it is applied or read ahead: the chunks, and the polls
// of the readers, each with records of two partitions.
func TestSkewedTopic(t *testing.T) {
	const cells, fetch = 6, 120
	const chunks, maxReaders = 8, 2 // of a session
	seconds := testsize.Rounds(1000, 2000)
	const bound = 16 * cells // cells with one record each: 16 of them count as one
	records := seconds * 103
	for _, c := range []struct {
		name        string
		cells       int
		least, most int // cells held
	}{{"without", math.MaxInt, 3 * seconds / 2, math.MaxInt}, {"with", cells, 2 * bound, 2*bound + bound/4 + (chunks+2*maxReaders+2)*2*fetch}} {
		t.Run(c.name, func(t *testing.T) {
			w := world.New(t, 21, map[string]int32{"src-a": 4})
			for id := range int32(4) {
				each, batch := 1, 20
				if id == 0 {
					each, batch = 100, 200
				}
				feedEvenly(w, stream.Partition{Topic: "src-a", ID: id}, seconds, each, batch)
			}
			count := &fetchLog{topic: "src-a"}
			cfg := program.Config(w, "w")
			cfg.UntilEnd, cfg.CloseOpen = true, true
			cfg.Options = []kgo.Opt{kgo.WithHooks(count), kgo.FetchMaxPartitionBytes(2000)} // some 120 records at most
			held := mostHeld(w, cfg, c.cells)
			w.Check(w.Results(w.Topics()...), math.MaxInt64)
			again := count.n.Load() - int64(records)
			t.Logf("%s alignment: %d cells held at most, %d of %d records fetched twice (%.1f %%)", c.name, held, again, records, 100*float64(again)/float64(records))
			if held < c.least || held > c.most || again < 0 || again*20 > int64(records) {
				t.Errorf("held %d cells, want %d to %d; %d of %d records fetched twice", held, c.least, c.most, again, records)
			}
		})
	}
}

// mostHeld runs a worker to the end of the topics, as session does, and returns the
// largest number of cells that it held open.
func mostHeld(w *world.World, cfg kafka.Config, cells int) (most int) {
	w.T.Helper()
	plan, err := planner.Compile(w.Plan(nil).Spec, planner.Options{Cells: cells, Results: 100})
	if err != nil {
		w.T.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cfg.Writers = []*planner.Plan{plan}
	r, err := newRun(cfg, plan)
	if err != nil {
		w.T.Fatal(err)
	}
	defer r.Close()
	if err := r.Prepare(ctx); err != nil {
		w.T.Fatal(err)
	}
	r.Watched().Joins()
	s, err := r.Join(ctx)
	if err != nil {
		w.T.Fatal(err)
	}
	defer s.Close()
	worker := engine.NewWorker(plan, s, cfg.CloseOpen)
	for !worker.Finished() {
		if err := worker.Step(); err != nil {
			w.T.Fatal(err)
		}
		most = max(most, worker.Held())
	}
	return most
}
