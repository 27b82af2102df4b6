package results

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A result that is dated by its start replaces the same window dated by its middle, and is shown with its own time.
func TestSinkTimeOfBothKindsInAView(t *testing.T) {
	middle := time.Unix(90, 0)
	var w view
	w.keep([]*kgo.Record{
		{Timestamp: middle, Value: []byte(`{"time":90,"window_size":60,"count":1}`)},
		{Offset: 1, Timestamp: middle, Value: []byte(`{"time":60,"window_size":60,"count":2}`), Headers: []kgo.RecordHeader{
			endingAt(120),
			{Key: records.HeaderMiddle, Value: []byte("90000000000")},
			{Key: records.HeaderBackfill, Value: []byte("1/2")},
		}},
	})
	if len(w.kept) != 1 {
		t.Fatalf("the view has %d results, want 1", len(w.kept))
	}
	r, err := newDecoder(nil).decode(t.Context(), w.kept[0])
	if err != nil {
		t.Fatal(err)
	}
	if !r.Middle().Equal(middle) || field(&r, 0) != "1970-01-01T00:01:00Z" || startIn(time.UTC, &r) != "1970-01-01 00:01 +00:00" {
		t.Errorf("got the middle %v, the time %s and the start %s", r.Middle(), field(&r, 0), startIn(time.UTC, &r))
	}
}

func TestSinkTimeEndInAView(t *testing.T) {
	middle := time.Unix(90, 0)
	var w view
	w.keep([]*kgo.Record{{Timestamp: middle, Value: []byte(`{"time":120,"window_size":60,"count":2}`), Headers: []kgo.RecordHeader{
		{Key: records.HeaderMiddle, Value: []byte("90000000000")},
		{Key: records.HeaderTime, Value: []byte("end")},
	}}})
	r, err := newDecoder(nil).decode(t.Context(), w.kept[0])
	if err != nil {
		t.Fatal(err)
	}
	if !r.Middle().Equal(middle) || field(&r, 0) != "1970-01-01T00:02:00Z" || startIn(time.UTC, &r) != "1970-01-01 00:01 +00:00" {
		t.Errorf("got the middle %v, the time %s and the start %s", r.Middle(), field(&r, 0), startIn(time.UTC, &r))
	}
}
