package kafka

import (
	"context"
	"errors"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/planner"
	"github.com/aggrun/aggrun/pipeline/records"
)

// This file reads the last records of topics of plain JSON at the start, to warn of names in
// the spec that none of them has. They may be right, since a field may come seldom. So
// nothing else depends on these records.

// sample reads the last records of those topics that are plain JSON.
func (r *run) sample(ctx context.Context, all []*newTopic) {
	all = slices.DeleteFunc(all, func(a *newTopic) bool { return r.source[a.source] != nil })
	tails := r.tails(ctx, namesOf(all))
	for _, a := range all {
		a.last = tails[a.Topic].records // the worker will meet an error again
		r.serde.WarnOfDecimals(a.Topic, a.last)
		within, told := r.plan.Spec.Sources[a.source].Within, false
		for _, rec := range a.last {
			found, err := records.SamplesOf(rec.Value, within)
			for _, s := range found {
				r.samples[a.source] = append(r.samples[a.source], s)
			}
			if err != nil && !told {
				told = true
				r.log.Warn("some of the last records have no object where within leads, so they cannot be used", "topic", a.Topic, "within", within, "objects", records.ObjectsOf(rec.Value))
			}
		}
	}
}

// warnOfNames logs the names in the spec that no sample has in a type that fits.
func (r *run) warnOfNames() {
	samples := func(source int) []planner.Schema { return r.samples[source] }
	if err := errors.Join(r.plan.CheckFields(samples), r.plan.CheckNames(samples)); err != nil {
		r.warnOfMisfit("the last records of the topics", err)
	}
}

// warnOfMisfit logs an error of comparing the spec with records or schemas. Others may fit.
func (r *run) warnOfMisfit(what string, err error) {
	r.log.Warn(what+" do not have what the spec needs"+spelling(err), "missing", err)
}

// spelling returns the advice for an error about names that nothing has. A field of another type is
// spelt correctly.
func spelling(err error) string {
	if planner.Misspelt(err) {
		return "; check the spelling"
	}
	return ""
}
