package preflight

import (
	"context"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file compares the unit of event time in the spec with the last records of topics. With a wrong
// unit every record would be a dead letter or in a wrong window, and would not be read again when the
// spec is fixed.

// checkTimeUnits refuses the topics that were never read, and whose last records all have another unit.
func checkTimeUnits(ctx context.Context, c *check, all Topics) {
	all = all.where(func(a *Topic) bool { return c.timed(a.Name) && !c.report.Commits.Has(stream.Partition{Topic: a.Name}) })
	c.readTails(ctx, all)
	for _, a := range all {
		if a.Err = a.Tail.Err; a.Err != nil {
			continue
		}
		reason, cure := otherUnit(ctx, c, a)
		if reason == "" {
			reason, cure, a.Err = otherEpoch(ctx, c, a)
		}
		if reason != "" {
			wrong := c.plan.Spec.Errorf(c.source(a).Path+".time", "in topic %s, %s%s", a.Name, reason, cure)
			instead := "field " + c.source(a).Time.Field + " seems to have another unit or epoch in the last records"
			if !cure.IsZero() {
				instead += ". If so, write "
			}
			mark := func(f finding.Finding) finding.Finding { return f.Quoting(reason, instead) }
			a.refuse(&located{withCode(finding.WrongTimeUnit, "", &quoting{stream.StopAt(wrong), mark})})
		}
	}
}

// otherUnit returns why records seem to have another unit, or "" if one of them can be used. The reason leads to
// the cure, if there is one.
func otherUnit(ctx context.Context, c *check, a *Topic) (reason string, cure advice.Advice) {
	for _, bad := range c.allBad(ctx, a) {
		if unit := bad.OtherUnit(); unit != "" {
			reason, cure = bad.Reason+" If so, write ", c.set(c.source(a).Path+".time.unit", unit)
		} else if reason == "" && bad.Kind == stream.BadUnit {
			reason = bad.Reason
		}
	}
	return reason, cure
}

// otherEpoch returns why records seem to count something else than seconds since 1970, or "". The first
// record has to agree with the last ones, since a test that counts from 0 passes any number.
func otherEpoch(ctx context.Context, c *check, a *Topic) (reason string, cure advice.Advice, err error) {
	field := c.source(a).Time
	if field.Unit != spec.Seconds {
		return "", cure, nil
	}
	var newest int64
	var formula string
	var id stream.Partition
	decoder := c.decoder(a)
	for _, rec := range a.Last() {
		b, _ := cluster.DecodeOne(ctx, decoder, rec)
		for _, at := range b.Times {
			if reason, formula = stream.OtherEpoch(at, rec.Timestamp.UnixNano(), field.Field); reason == "" || at >= stream.Seventies {
				return "", cure, nil
			}
			newest, id = at, b.Partition
		}
	}
	if reason == "" {
		return "", cure, nil
	}
	first, err := firstTimes(c, []stream.Partition{id}, c.cluster.Logs(ctx, cluster.NewClock()))
	if err != nil || len(first[id]) == 0 || slices.Min(first[id]) < newest/2 {
		return "", cure, err
	}
	cure = c.plan.Spec.Advise(stream.TimeFrom(c.source(a).Path, formula)...)
	return fmt.Sprintf("the event time is %s when read as seconds since 1970; %s. To convert it, write ",
		cluster.Moment(newest), reason), cure, nil
}
