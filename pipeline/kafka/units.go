package kafka

import (
	"context"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file compares the unit of event time in the spec with the last records of topics. With a wrong
// unit every record would be a dead letter or in a wrong window, and would not be read again when the
// spec is fixed.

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
		reason := r.otherUnit(ctx, a, tails[a.Topic].records)
		if reason == "" {
			reason, a.err = r.otherEpoch(ctx, a, tails[a.Topic].records)
		}
		if reason != "" {
			wrong := r.plan.Spec.Errorf(r.plan.Spec.Sources[a.source].Path+".time", "topic %s, %s", a.Topic, reason)
			a.err = &located{&stream.Stop{Msg: wrong.Error()}}
		}
	}
}

// otherUnit returns why records seem to have another unit, or "" if one of them can be used.
func (r *run) otherUnit(ctx context.Context, a *newTopic, last []*kgo.Record) (reason string) {
	for _, bad := range r.allBad(ctx, a, last) {
		if unit := bad.OtherUnit(); unit != "" {
			reason = fmt.Sprintf("%s Then write time: {field: %s, unit: %s}", bad.Reason, r.plan.Spec.Sources[a.source].Time.Field, unit)
		} else if reason == "" && stream.IsOfUnit(bad.Reason) {
			reason = bad.Reason
		}
	}
	return reason
}

// otherEpoch returns why records seem to count something else than seconds since 1970, or "". The first
// record has to agree with the last ones, since a test that counts from 0 passes any number.
func (r *run) otherEpoch(ctx context.Context, a *newTopic, last []*kgo.Record) (reason string, err error) {
	field := r.plan.Spec.Sources[a.source].Time
	if field.Unit != spec.Seconds {
		return "", nil
	}
	var newest int64
	var id stream.Partition
	decoder := r.trialDecoder(func(string) int { return len(a.Partitions) })
	for _, rec := range last {
		b, _ := decodeOne(ctx, decoder, rec)
		for _, at := range b.Times {
			if reason = stream.OtherEpoch(at, rec.Timestamp.UnixNano(), field.Field); reason == "" || at >= stream.Seventies {
				return "", nil
			}
			newest, id = at, b.Partition
		}
	}
	if reason == "" {
		return "", nil
	}
	first, err := r.firstTimes([]stream.Partition{id}, logs{ctx, r.admin, newClock()})
	if err != nil || first[id] < newest/2 {
		return "", err
	}
	return fmt.Sprintf("the event time is %s in the unit s; %s", moment(newest), reason), nil
}
