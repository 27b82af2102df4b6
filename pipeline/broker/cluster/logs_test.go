package cluster

import (
	"maps"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// A timestamp of the broker that is too large for ns becomes the latest possible time,
// and not another one.
func TestNanoseconds(t *testing.T) {
	for ms, want := range map[int64]int64{
		1_700_000_000_000:         1_700_000_000_000_000_000,
		-1:                        stream.None,
		253_402_300_799_999:       9_223_372_036_854_000_000,
		1_700_000_000_000_000_000: 9_223_372_036_854_000_000,
	} {
		if got := nanoseconds(ms); got != want {
			t.Errorf("%d ms are %d ns, want %d", ms, got, want)
		}
	}
}

// Brokers before 3.0 and some services take the question for the newest record for one about a time,
// and answer with the oldest. The largest timestamps are found all the same.
func TestNewestOfOldBrokers(t *testing.T) {
	w := newWorld(t, kfake.SeedTopics(4, "mount"), kfake.MaxVersions(kversion.V2_8_0()))
	w.fake.ControlKey(int16(kmsg.ListOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
		w.fake.KeepControl()
		for _, topic := range req.(*kmsg.ListOffsetsRequest).Topics {
			for i := range topic.Partitions {
				if topic.Partitions[i].Timestamp == atNewest {
					topic.Partitions[i].Timestamp = 0
				}
			}
		}
		return nil, nil, false
	})
	w.put(stream.Partition{Topic: "mount", ID: 0}, epoch.Add(-time.Hour), 1)
	w.put(stream.Partition{Topic: "mount", ID: 0}, epoch, 3)
	w.put(stream.Partition{Topic: "mount", ID: 0}, epoch.Add(-time.Hour), 1)
	w.put(stream.Partition{Topic: "mount", ID: 1}, time.Now().Add(time.Hour), 1)
	w.put(stream.Partition{Topic: "mount", ID: 2}, time.UnixMilli(0), 1)
	var ids []stream.Partition
	for id := range int32(4) {
		ids = append(ids, stream.Partition{Topic: "mount", ID: id})
	}
	l := w.client.Logs(t.Context(), NewClock())
	before := l.clock.Now() / 1e6 * 1e6
	newest, err := l.Newest(ids)
	if err != nil {
		t.Fatal(err)
	}
	if at := newest[ids[1]]; at < before || at > l.clock.Now() {
		t.Errorf("the newest record is ahead of the clock, and has the time %s", Moment(at))
	}
	delete(newest, ids[1])
	if want := map[stream.Partition]int64{ids[0]: epoch.Add(20 * time.Millisecond).UnixNano(), ids[2]: 0, ids[3]: stream.None}; !maps.Equal(newest, want) {
		t.Errorf("got %v, want %v", newest, want)
	}
	if from, err := l.AtTime(ids[:1], epoch.UnixNano()); err != nil || from[ids[0]].Offset != 1 {
		t.Errorf("got %v, %v; want offset 1", from, err)
	}
}

// After DeleteRecords, Kafka still looks a time up in the segments that it is about to remove, and then says that
// there is no such record.
func TestLookUpAfterDeleteRecords(t *testing.T) {
	w, id := newWorld(t, kfake.SeedTopics(1, "mount")), stream.Partition{Topic: "mount"}
	at := func(record int) time.Time { return epoch.Add(time.Duration(record) * time.Hour) }
	for record := range 9 {
		w.put(id, at(record), 1)
	}
	if err := w.fake.DeleteRecords(id.Topic, 0, 5); err != nil {
		t.Fatal(err)
	}
	w.fake.ControlKey(int16(kmsg.ListOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
		w.fake.KeepControl()
		if p := &req.(*kmsg.ListOffsetsRequest).Topics[0].Partitions[0]; p.Timestamp >= 0 && p.Timestamp <= at(3).UnixMilli() {
			p.Timestamp = at(99).UnixMilli()
		}
		return nil, nil, false
	})
	for asked, want := range map[int64]checkpoint.TimedOffset{
		0:                {Offset: 5, Time: at(5).UnixNano()},
		at(3).UnixNano(): {Offset: 5, Time: at(5).UnixNano()},
		at(7).UnixNano(): {Offset: 7, Time: at(7).UnixNano()},
		at(9).UnixNano(): {Offset: 9, Time: stream.None},
	} {
		if got, err := w.client.Logs(t.Context(), NewClock()).AtTime([]stream.Partition{id}, asked); err != nil || got[id] != want {
			t.Errorf("at %s: got %v, %v; want %v", Moment(asked), got[id], err, want)
		}
	}
}

// Kafka dates a segment that the cleaner has emptied by its file. If that is the first segment late enough for a
// lookup, Kafka says that there is no such record. Here it lies behind record 1, and the records 2 to 8 follow.
func TestLookUpBehindAnEmptiedSegment(t *testing.T) {
	at := func(record int) time.Time { return epoch.Add(time.Duration(record) * time.Hour) }
	for name, c := range map[string]struct {
		versions *kversion.Versions
		modified time.Time
	}{
		"among the records": {kversion.Stable(), at(5)},
		"after all records": {kversion.Stable(), time.Now()},
		"before Kafka 3.0":  {kversion.V2_8_0(), time.Now()},
	} {
		t.Run(name, func(t *testing.T) {
			w, id := newWorld(t, kfake.MaxVersions(c.versions)), stream.Partition{Topic: "events"}
			if err := w.fake.CreateTopic(id.Topic, 1, map[string]string{CleanupPolicy: "compact", CompactionLag: "9223372036854775807"}); err != nil {
				t.Fatal(err)
			}
			for record := range 9 {
				w.put(id, at(record), 1)
			}
			w.client.Settings(t.Context(), []string{id.Topic})
			w.fake.ControlKey(int16(kmsg.ListOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
				w.fake.KeepControl()
				p := &req.(*kmsg.ListOffsetsRequest).Topics[0].Partitions[0]
				if p.Timestamp > at(1).UnixMilli() && p.Timestamp <= c.modified.UnixMilli() {
					p.Timestamp = at(99).UnixMilli()
				}
				return nil, nil, false
			})
			logs := w.client.Logs(t.Context(), NewClock())
			for record := range 10 {
				want := checkpoint.TimedOffset{Offset: int64(record), Time: at(record).UnixNano()}
				if record == 9 {
					want.Time = stream.None
				}
				if got, err := logs.AtTime([]stream.Partition{id}, at(record).UnixNano()); err != nil || got[id] != want {
					t.Errorf("at record %d: got %v, %v; want %v", record, got[id], err, want)
				}
			}
			if got, err := logs.Newest([]stream.Partition{id}); err != nil || got[id] != at(8).UnixNano() {
				t.Errorf("the largest timestamp is %s, %v", Moment(got[id]), err)
			}
		})
	}
}

// It is usual that a log has no record after a time. To make sure of that takes a few requests for all partitions
// together, and no fetch.
func TestCostOfLookupsThatFindNothing(t *testing.T) {
	for name, versions := range map[string]*kversion.Versions{"today": kversion.Stable(), "before Kafka 3.0": kversion.V2_8_0()} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, kfake.SeedTopics(200, "mount"), kfake.MaxVersions(versions))
			var ids []stream.Partition
			var all []*kgo.Record
			for id := range int32(200) {
				ids = append(ids, stream.Partition{Topic: "mount", ID: id})
				if id%2 == 0 {
					all = append(all, &kgo.Record{Topic: "mount", Partition: id, Timestamp: epoch})
				}
			}
			if err := w.producer.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
				t.Fatal(err)
			}
			lookups, fetches := w.count(kmsg.ListOffsets), w.count(kmsg.Fetch)
			_, err := w.client.Logs(t.Context(), NewClock()).AtTime(ids, epoch.Add(time.Hour).UnixNano())
			const brokers, rounds = 2, 5
			if err != nil || lookups.Load() > brokers*rounds || fetches.Load() > 0 {
				t.Errorf("%d lookups and %d fetches, %v", lookups.Load(), fetches.Load(), err)
			}
		})
	}
}

// If a record is appended right after a lookup, the largest timestamp is later too. That is no reason to read the log.
func TestRecordAppendedDuringALookup(t *testing.T) {
	w, id := newWorld(t, kfake.SeedTopics(1, "mount")), stream.Partition{Topic: "mount"}
	w.put(id, epoch, 5)
	w.put(id, epoch.Add(time.Hour), 1)
	w.fake.ControlKey(int16(kmsg.ListOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
		w.fake.DropControl()
		req.(*kmsg.ListOffsetsRequest).Topics[0].Partitions[0].Timestamp = time.Now().UnixMilli()
		return nil, nil, false
	})
	fetches := w.count(kmsg.Fetch)
	got, err := w.client.Logs(t.Context(), NewClock()).AtTime([]stream.Partition{id}, epoch.Add(time.Minute).UnixNano())
	if err != nil || got[id].Offset != 5 || fetches.Load() > 0 {
		t.Errorf("got offset %d after %d fetches, %v; want 5 after none", got[id].Offset, fetches.Load(), err)
	}
}

// count counts the requests of a kind from now on.
func (w *world) count(kind kmsg.Key) *atomic.Int64 {
	n := new(atomic.Int64)
	w.fake.ControlKey(int16(kind), func(kmsg.Request) (kmsg.Response, error, bool) {
		n.Add(1)
		return nil, nil, false
	})
	return n
}
