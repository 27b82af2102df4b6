package records

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
)

// This file finds out whether records are bad because their registry has lost its contents, and has given a cached id to
// another schema. The cached schema stays in use, because producers cache ids too and may still mean the old one.

// subjectID identifies a schema of a topic's keys or values.
type subjectID struct {
	subject string
	id      registry.ID
}

// idCheck is what the registry has last said about a cached id.
type idCheck struct {
	due      throttle
	isReused atomic.Bool
}

// checkReusedIDs compares the schemas of the current batch with the registry, if some of its records are bad.
func (d *Decoder) checkReusedIDs(ctx context.Context) {
	rs := &d.rows
	_, isWorker := d.serde.Problems.(sinkWatcher)
	if !isWorker || !slices.ContainsFunc(rs.batch.Bad, func(bad stream.BadRecord) bool { return !bad.LeftOut }) {
		return
	}
	for id, of := range d.met {
		d.checkID(ctx, rs.values, id, cmp.Or(of.several, of.whole))
	}
	for id, of := range rs.whole.schemas {
		d.checkID(ctx, rs.whole.framing, id, of.avro)
	}
}

// checkID reports an id whose schema in the registry is not the cached one. It asks at most once in lookupRetry.
func (d *Decoder) checkID(ctx context.Context, of *Framing, id registry.ID, cached *format.Schema) {
	s, rs := d.serde, &d.rows
	if cached == nil || of.registry == nil {
		return
	}
	entry, _ := rs.topic.health.ids.LoadOrStore(subjectID{of.subject, id}, &idCheck{})
	check := entry.(*idCheck)
	if now := time.Now(); s.lookups.allows(now) && check.due.passes(now, lookupRetry) {
		ctx, cancel := context.WithTimeout(inquiry.Recheck(ctx), lookupTimeout)
		defer cancel()
		if current, _ := of.registry.Find(ctx, of.subject, id.WithMessage("")); current != nil {
			check.isReused.Store(!format.SameText(current.Text(), cached.Text()))
		}
		s.lookups.spendSince(now)
	}
	if !check.isReused.Load() {
		return
	}
	cause := fmt.Sprintf("the %s registry now has another schema under id %v", of.registry.Name, id)
	for i := range rs.batch.Bad {
		if bad := &rs.batch.Bad[i]; bad.Kind == stream.BadMismatch {
			bad.Reason += "; " + cause
		}
	}
	f := finding.Problem(finding.SchemaIDReused, "Records of topic %s cannot be decoded, and %s than when this worker "+
		"first asked. The registry has probably lost its contents.", rs.topic.name, cause).
		Do("Restore the registry with its original ids, or else restart the producers and then the workers. " +
			"Then backfill the windows that lack records.")
	s.Problems.Observe(s.atSource(rs.topic.source, f).On(rs.topic.name).In("schema " + id.String()))
}
