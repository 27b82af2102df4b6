package member

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file shows the newest records of each partition to a check, which warns if they do not fit the spec. The start
// of a pipeline can leave such a check to the readers, which fetch those records anyway.

// RecentCheck looks at the last records of a partition. Several readers may call it at once.
type RecentCheck func(ctx context.Context, last []*kgo.Record)

// OnRecent sets the check of a source topic. It may be nil, for no check.
func (p *Pipeline) OnRecent(topic string, check RecentCheck) { p.recentChecks.Store(topic, check) }

// showRecent calls the topic's check once for each cursor, with the last records of the first fetch that reaches the
// end of the partition. The cursor has already been moved past f.
func (r *reader) showRecent(cur *cursor, f kgo.FetchTopicPartition) {
	atEnd := cur.nextOffset >= f.LastStableOffset
	if cur.recentShown || !atEnd {
		return
	}
	stored, _ := r.recentChecks.Load(f.Topic)
	check, _ := stored.(RecentCheck) // It is nil if the topic has none.

	// The records are filtered in a copy of the slice, because the reader has yet to decode the original.
	from := max(len(f.Records)-cluster.TailLeast, 0) // TailLeast is 16.
	last := slices.Clone(f.Records[from:])
	last = slices.DeleteFunc(last, func(rec *kgo.Record) bool { return rec.Attrs.IsControl() })
	if len(last) == 0 {
		return // There were only the markers of transactions, so we try again with the next fetch.
	}
	cur.recentShown = true
	if check != nil {
		check(r.ctx, last)
	}
}
