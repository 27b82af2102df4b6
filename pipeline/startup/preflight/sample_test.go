package preflight

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestSampleOfManyTopics(t *testing.T) {
	a := &Topic{Tail: &cluster.Tail{}}
	for offset := range int64(cluster.TailLeast) {
		a.Tail.Records = append(a.Tail.Records, &kgo.Record{Offset: offset})
	}
	f := func(topics int, want ...int64) {
		t.Helper()
		var got []int64
		for _, r := range slices.Repeat(Topics{a}, topics).sampleOf(a) {
			got = append(got, r.Offset)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%d topics: offsets %v, want %v", topics, got, want)
		}
	}
	f(64, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15)
	f(250, 0, 5, 10, 15)
	f(10_000, 0, 15)
	value := make([]byte, 500_000)
	for _, r := range a.Tail.Records {
		r.Value = value
	}
	f(1, 0, 5, 10, 15)
}
