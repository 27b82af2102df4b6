package cluster

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Exported rows and tombstones have these bounds, so other ones would no longer replace or delete the existing rows.
func TestStoredBoundsOfResults(t *testing.T) {
	f := func(value, closes string, wantStart, wantEnd int64) {
		t.Helper()
		r := &kgo.Record{Value: []byte(value), Headers: []kgo.RecordHeader{{Key: records.HeaderWindowEnd, Value: []byte(closes)}}}
		start, end := BoundsOf(r)
		if start != wantStart || end != wantEnd {
			t.Errorf("%s goes from %d to %d, want %d to %d", value, start, end, wantStart, wantEnd)
		}
		if got, want := ResultIDOf(records.Withdrawal(r, start, end)), ResultIDOf(r); got != want {
			t.Errorf("the tombstone of %s has the id %v, want %v", value, got, want)
		}
	}
	f(`{"time":90,"window_size":60}`, "120000", 60e9, 120e9)
	f(`{"time":90.00025,"window_size":60}`, "120000", 60e9, 120e9)             // a span that ends within a millisecond
	f(`{"time":90.00025,"window_size":60}`, "120002", 60e9+250e3, 120e9+250e3) // a session with the same times
}
