package cluster

import (
	"maps"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/twmb/franz-go/pkg/kfake"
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
