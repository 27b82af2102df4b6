package preflight

import "github.com/twmb/franz-go/pkg/kgo"

// How many of the last records are taken apart field by field. That costs as much as decoding hundreds, and
// only feeds warnings.
const (
	mostSampled      = 1024    // of all topics together
	mostSampledBytes = 2 << 20 // likewise: a record may have thousands of rows
	leastSampled     = 2       // of each topic
)

// sampleOf returns the last records of one of the topics, or its share of the limits, evenly spread.
func (all Topics) sampleOf(a *Topic) []*kgo.Record {
	last, size := a.Last(), 1
	for _, r := range last {
		size += len(r.Value)
	}
	share := max(min(mostSampled, mostSampledBytes/(size/max(len(last), 1)+1))/len(all), leastSampled)
	if len(last) <= share {
		return last
	}
	some := make([]*kgo.Record, share)
	for i := range some {
		some[i] = last[i*(len(last)-1)/(share-1)]
	}
	return some
}
