package member

import (
	"context"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file shows the newest records of each partition to a check, which warns if they do not fit the spec. The start
// of a pipeline can leave such a check to the readers, which fetch those records anyway.

// RecentCheck looks at the last records of a partition. It must not keep them. Several readers may call it at once.
type RecentCheck func(ctx context.Context, last []*kgo.Record)

// OnRecent sets the check of a source topic. It may be nil, for no check.
func (p *Pipeline) OnRecent(topic string, check RecentCheck) { p.recentChecks.Store(topic, check) }

// showRecent calls the topic's check with the last records of a fetch that reaches the end of the partition, unless the
// cursor has already shown some. The cursor has been moved past f.
func (r *reader) showRecent(cur *cursor, f kgo.FetchTopicPartition) {
	atEnd := cur.nextOffset >= f.LastStableOffset
	if cur.recentShown || !atEnd {
		return
	}
	var last []*kgo.Record
	from := max(len(f.Records)-cluster.TailLeast, 0) // TailLeast is 16.
	for _, rec := range f.Records[from:] {
		if !rec.Attrs.IsControl() && records.StandsFor(rec) == nil {
			last = append(last, rec)
		}
	}
	if len(last) == 0 { // The next fetch tries again.
		return
	}
	cur.recentShown = true
	stored, _ := r.recentChecks.Load(last[0].Topic)
	if check, _ := stored.(RecentCheck); check != nil {
		check(r.ctx, last)
	}
}
