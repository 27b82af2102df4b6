package preflight

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads the last records of topics of plain JSON at the start, to warn of names in
// the spec that none of them has. They may be right, since a field may come seldom. So
// no result depends on these records.

// sampleJSON reads the last records of those topics that are plain JSON. The worker will meet an error again.
func sampleJSON(ctx context.Context, c *check, all Topics) {
	all = all.where(c.isPlain)
	c.readTails(ctx, all)
	for _, a := range all {
		source, told := c.source(a), false
		c.trial(source.Path).WarnOfDecimals(a.Name, a.Last())
		decoder := sync.OnceValue(func() *records.Decoder { return c.decoder(a) })
		for _, rec := range all.sampleOf(a) {
			shown := formats.AsJSON(*source, rec.Value)
			found, err := records.SamplesOf(shown, source.Within)
			for _, s := range found {
				c.samples[a.Source] = append(c.samples[a.Source], s)
			}
			if err != nil && !told && (source.Where == "" || isBad(ctx, decoder(), rec)) {
				told = true
				c.warn(source.Path+".within", noObjectWithin(a.Name, source, records.ObjectsOf(shown)))
			}
		}
	}
}

// isBad reports whether a record is rejected. One that where leaves out is not, whatever else it lacks.
func isBad(ctx context.Context, decoder *records.Decoder, rec *kgo.Record) bool {
	b, ok := cluster.DecodeOne(ctx, decoder, rec)
	return !ok || slices.ContainsFunc(b.Bad, func(bad stream.BadRecord) bool { return !bad.LeftOut })
}

// warnOfJSONFields reports the names in the spec that no sample has in a type that fits.
func (c *check) warnOfJSONFields(ctx context.Context) {
	c.warnOfTextParts(ctx)
	c.addRareSamples()
	// A worker sees only a few records. The sample of aggrun plan is large enough to expect what an expression reads.
	hasLargeSample := c.Sample > 0 && !c.Reload
	expectsKey := c.expectsKey(ctx)
	isExpected := func(a planner.Absence) bool { return hasLargeSample && a.IsRead && !a.Optional || expectsKey(a) }
	if err := errors.Join(c.plan.CheckFields(bySource(c.samples)), c.plan.CheckNames(bySource(c.samples))); err != nil {
		c.reportMisfits("Recent records", err, c.samples, isExpected, c.wasInEarlierRecord)
	}
}

// noObjectWithin returns the warning about a record that has objects at some paths, but none at the path of within.
func noObjectWithin(topic string, source *spec.Source, objects []string) finding.Finding {
	within := source.Within
	f := finding.New(finding.WithinUnmatched, "Some recent records from topic %s have no object at the path %s, "+
		"so they cannot be used. Check the within setting of the source.", topic, within)
	if len(objects) > 0 {
		f.Message += " The records have objects at: " + words.List(objects, mostListed) + "."
	}
	if source.Where != "" {
		f.Message += " The where filter can leave such records out only if it reads nothing below that path. For JSON in a " +
			"string, use the function json instead, as in `json($record.log, \"level\")`."
	}
	return f.On(topic).With("topic", topic, "within", within, "objects", objects)
}
