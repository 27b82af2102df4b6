package member

import (
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/statetopic"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// What was decoded of a partition before it was lost is not applied, even if the
// partition has been assigned and taken up again since. Other batches in the same chunk
// are applied.
func TestAssignments(t *testing.T) {
	id := func(n int32) stream.Partition { return stream.Partition{Topic: "t", ID: n} }
	s := &Membership{
		stateTopic: &statetopic.Topic{},
		Pipeline:   NewPipeline(Config{Plan: testkit.Compiled(t, nil), Watch: unwatched{}}), ctx: t.Context(), clock: cluster.NewClock(), pollTimer: time.NewTimer(0), pacer: newPacer(func() bool { return false }),
		decoded: make(chan *chunk, 1), chunkPool: &chunkPool{tokens: make(chan struct{}, 20)},
		assignments: map[stream.Partition]assignment{}, startOffsets: map[stream.Partition]startOffset{},
	}
	s.readers = []*reader{{Membership: s}, {Membership: s}}
	s.queue.wakeWorker = s.wakeWorker
	poll := func(what string, req engine.Request, want ...int32) {
		t.Helper()
		f, err := s.Poll(req)
		var got []int32
		for _, b := range f.Batches {
			got = append(got, b.Partition.ID)
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: batches of %v, want %v; %v", what, got, want, err)
		}
	}
	decoded := func(leases ...int64) {
		p := &chunk{assignmentNumbers: leases}
		for n := range leases {
			p.Batches = append(p.Batches, stream.Batch{Partition: id(int32(n))})
		}
		s.decoded <- p
	}
	assigned := func(at int64, ids ...int32) (e engine.Assigned) {
		for _, n := range ids {
			e.Positions = append(e.Positions, checkpoint.Position{Partition: id(n), Checkpoint: checkpoint.Checkpoint{Replay: at + int64(n)}})
		}
		return e
	}

	s.queue.add(assigned(7, 0, 1, 2))
	poll("assigned", engine.Request{})
	poll("taken up", engine.Request{Resume: []stream.Partition{id(0), id(1), id(2)}})
	decoded(1, 2, 3)
	poll("read", engine.Request{}, 0, 1, 2)
	decoded(1, 2, 3)
	s.queue.add(engine.Lost{Partitions: []stream.Partition{id(0)}})
	poll("lost", engine.Request{}, 1, 2)
	s.queue.add(assigned(5, 0))
	decoded(1)
	poll("assigned again", engine.Request{})
	decoded(1, 2)
	poll("taken up again", engine.Request{Resume: []stream.Partition{id(0)}}, 1)
	decoded(4, 2, 3)
	poll("read again", engine.Request{Pause: []stream.Partition{id(0)}}, 0, 1, 2)
	decoded(4)
	s.queue.add(engine.Joining{Owned: []stream.Partition{id(1)}})
	poll("joining", engine.Request{Resume: []stream.Partition{id(0)}})

	fails := func(lease int64, want error) {
		t.Helper()
		wrong := errors.New("gone")
		s.decoded <- &chunk{failure: &partitionFailure{id(1), lease, wrong}}
		if _, err := s.Poll(engine.Request{}); (err == wrong) != (want != nil) {
			t.Errorf("a failure under lease %d: %v", lease, err)
		}
	}
	fails(1, nil)
	fails(2, errors.New("told"))

	of := &pollResult{}
	of.references.Store(1)
	s.chunkPool.put(&chunk{poll: of})
	s.startOffsets[id(1)] = startOffset{7, backlog}
	for s.emptyPolls = 0; s.emptyPolls < idleAfterPolls; {
		poll("nothing", engine.Request{})
	}
	if of.references.Load() != 0 || s.unreadRecords() != 0 || s.startOffsets[id(1)].offset != 7 {
		t.Errorf("idle: %d chunks of a poll are held, and %d records to read", of.references.Load(), s.unreadRecords())
	}

	var told []change
	for _, r := range s.readers {
		told = append(told, r.changes...)
	}
	want := []change{
		{beginReading, id(0), 1, 7, nil}, {beginReading, id(2), 3, 9, nil}, {kind: endReading, id: id(0)},
		{beginReading, id(0), 4, 5, nil}, {kind: pauseReading, id: id(0)}, {kind: resumeReading, id: id(0)},
	}
	if rest := told[len(want):]; !slices.Equal(told[:len(want)], want) || len(rest) != 3 {
		t.Errorf("readers were told %+v\nwant %+v", told, want)
	}
	if s.readers[0].partitions+s.readers[1].partitions != 1 || len(s.assignments) != 1 {
		t.Errorf("%d and %d leases counted, %d there", s.readers[0].partitions, s.readers[1].partitions, len(s.assignments))
	}
}

// If reading began elsewhere than it should, the first records show it.
func TestMoved(t *testing.T) {
	for name, c := range map[string]struct {
		at, first, start int64
		want             bool
	}{
		"as told":              {5, 5, 0, false},
		"at the log's start":   {5, 5, 5, false},
		"after a gap":          {5, 9, 0, false},
		"after a gap, trimmed": {5, 9, 5, false},
		"moved to the start":   {5, 9, 9, true},
		"beyond it":            {5, 12, 9, true},
		"read, then trimmed":   {5, 5, 9, false},
		"moved to the end":     {50, 9, 0, true},
		"start unknown":        {5, 9, -1, false},
	} {
		l := &cursor{nextOffset: c.at}
		if got := l.beganElsewhere(kgo.FetchPartition{LogStartOffset: c.start, Records: []*kgo.Record{{Offset: c.first}}}); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

// unwatched ignores events.
type unwatched struct{ Watcher }

func (unwatched) Follow(engine.Event) {}

// A membership that keeps up has one reader. A backlog has two, with about as many
// partitions each.
func TestReaders(t *testing.T) {
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(5, "a"))
	if err != nil {
		t.Fatal(err)
	}
	defer fake.Close()
	pauses := NewPauseDetector()
	defer pauses.Close()
	p := NewPipeline(Config{
		Plan:    testkit.Parsed(t, "pipelines: {p: {source: a, window: 1s, operations: sum}}"),
		Brokers: fake.ListenAddrs(), Group: "g", Pauses: pauses, Log: slog.New(slog.DiscardHandler),
		Timing: Timing{Session: time.Minute, Heartbeat: time.Second, Rebalance: time.Minute, Transaction: time.Minute, Discover: time.Hour, MetadataMin: time.Second},
	})
	p.Serde = records.New(p.Plan, make([]*registry.Client, 1), nil, p.Log)
	for ahead, want := range map[int64][]int{0: {5}, backlog/5 - 1: {5}, backlog / 5: {2, 3}, 1 << 40: {2, 3}} {
		s, err := p.Join(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var ids []stream.Partition
		for n := range int32(5) {
			id := stream.Partition{Topic: "a", ID: n}
			ids, s.startOffsets[id] = append(ids, id), startOffset{0, ahead}
		}
		s.resume(ids)
		var counts []int
		for _, r := range s.readers {
			counts = append(counts, r.partitions)
		}
		if slices.Sort(counts); !slices.Equal(counts, want) {
			t.Errorf("%d records ahead: readers of %v partitions, want %v", ahead, counts, want)
		}
		s.Close()
	}
}
