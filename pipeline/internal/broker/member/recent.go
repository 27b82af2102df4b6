package member

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file shows the last records of each partition to a check that the start has left to the worker.

// RecentCheck looks at the last records of a partition. Several readers may call it at once.
type RecentCheck func(ctx context.Context, last []*kgo.Record)

// OnRecent sets the check of a topic, which may be nil.
func (p *Pipeline) OnRecent(topic string, check RecentCheck) { p.recentChecks.Store(topic, check) }

// showRecent calls the check when reading first reaches the end of a partition.
func (r *reader) showRecent(l *cursor, f kgo.FetchTopicPartition) {
	if l.recentShown || l.nextOffset < f.LastStableOffset {
		return
	}
	stored, _ := r.recentChecks.Load(f.Topic)
	check, _ := stored.(RecentCheck)
	last := slices.Clone(f.Records[max(len(f.Records)-cluster.TailLeast, 0):])
	last = slices.DeleteFunc(last, func(rec *kgo.Record) bool { return rec.Attrs.IsControl() })
	if l.recentShown = len(last) > 0; l.recentShown && check != nil {
		check(r.ctx, last)
	}
}
