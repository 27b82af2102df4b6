package preflight

import (
	"context"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/spec"
)

// warnOfShifts tells of the first topic of each source whose last records seem to be in another time zone. It
// looks only at the topics whose last records other checks have read; a worker watches the others.
func (c *check) warnOfShifts(ctx context.Context, all Topics) {
	told := map[int]bool{}
	for _, a := range all {
		if s := c.source(a); told[a.Source] || a.Tail == nil || s.Time == nil || s.Time.Field == spec.OwnTime {
			continue
		}
		if shift := c.shiftOf(ctx, a); shift.By != 0 {
			told[a.Source] = true
			plan := c.plan
			f := finding.New(finding.TimesShifted, "Topic %s may use another time zone. %s",
				a.Name, sentence(plan.DescribeShift(plan.Sources[a.Source], &shift)))
			c.warn(c.source(a).Path+".time", f.On(a.Name))
		}
	}
}

// shiftOf returns the shift that all the last records of a topic have.
func (c *check) shiftOf(ctx context.Context, a *Topic) (shift stream.Shift) {
	decoder := c.decoder(a)
	for _, rec := range a.Last() {
		if records.IsDatedByWindow(rec) {
			continue
		}
		b, _ := cluster.DecodeOne(ctx, decoder, rec)
		if n, was := len(b.Times), shift.By; n > 0 && (!shift.Add(b.Times[n-1], rec.Timestamp.UnixNano()) || was != 0 && shift.By != was) {
			return stream.Shift{}
		}
	}
	return shift
}
