package kafka

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file compares the unit of event time in the spec with the last records of topics. With a wrong
// unit every record would be a dead letter, and would not be read again when the spec is mended.

// checkUnits refuses the topics that were never read, and whose last records all have another unit.
func (r *run) checkUnits(ctx context.Context, all []*newTopic, commits map[stream.Partition]checkpoint.Committed) {
	all = slices.DeleteFunc(all, func(a *newTopic) bool {
		return r.plan.Spec.Sources[a.source].Time == nil || begun(commits, stream.Partition{Topic: a.Topic})
	})
	tails := r.tails(ctx, namesOf(all))
	for _, a := range all {
		if a.err = tails[a.Topic].err; a.err != nil {
			continue
		}
		if reason, unit := r.otherUnit(ctx, a, tails[a.Topic].records); unit != "" {
			source := r.plan.Spec.Sources[a.source]
			mistake := r.plan.Spec.Errorf(source.Path+".time", "topic %s, %s Then write time: {field: %s, unit: %s}", a.Topic, reason, source.Time.Field, unit)
			a.err = &located{&stream.Stop{Msg: mistake.Error()}}
		}
	}
}

// otherUnit returns the unit that records seem to have, and why. It returns none if one of them can be used.
func (r *run) otherUnit(ctx context.Context, a *newTopic, last []*kgo.Record) (reason, unit string) {
	for _, bad := range r.allBad(ctx, a, last) {
		if seems := bad.OtherUnit(); seems != "" {
			reason, unit = bad.Reason, seems
		}
	}
	return reason, unit
}
