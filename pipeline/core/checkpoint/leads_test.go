package checkpoint

import (
	"math/rand/v2"
	"reflect"
	"testing"
)

// Leads never give an offset after a record that is needed, also after merges and replays, and they
// give one that is not much earlier.
func TestLeadsFindTheirRecords(t *testing.T) {
	g := rand.New(rand.NewPCG(1, 2))
	const records = 20_000
	var leads Leads
	times := make([]int64, records)
	for offset := range int64(records) {
		times[offset] = offset + g.Int64N(5)
		leads = leads.Add(offset, times[offset], max(offset-10, 0))
		if again := offset - g.Int64N(10); again >= 0 && g.IntN(50) == 0 {
			times[again] += 3
			leads = leads.Add(again, times[again], max(offset-10, 0))
		}
	}
	needed := int64(0)
	for at := range int64(records) {
		for times[needed] < at {
			needed++
		}
		if got := leads.firstOffset(at); got > needed || records-got > 10*(records-needed+10) {
			t.Fatalf("time %d: offset %d, the first record is at %d; %v", at, got, needed, leads)
		}
	}
	c := Checkpoint{Leads: leads, HistoryAge: 40 * 86400e9}
	if got, err := DecodeCheckpoint(c.Encode(records), records); err != nil || len(leads) > maxLeads || !reflect.DeepEqual(got, c) {
		t.Errorf("got %+v, %v; want %+v", got, err, c)
	}
}
