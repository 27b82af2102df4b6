package backfill

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/resultvalues"
	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file makes a backfill with --overwrite replace a version whose headers say that it is current, but whose values
// differ. Say that a backfill has summed 60 readings to 120, and the source is then loaded again with 60 corrected ones that
// sum to 300. The spec and the count are the same, and so is the provenance (provenance.go). A faulty copy of a result can
// even have the digest of the original.
//
// So the run keeps a hash of the decoded values of each stored version. If the headers give no reason to write a result, the
// run encodes it all the same, and compares the hash of that record. Revision runs and dry runs do none of this.

// valueComparison is what a run needs to compare values.
type valueComparison struct {
	*resultvalues.Hasher
	serde   *records.Serde
	encoded records.Outgoing
}

// compared says what the comparisons of one commit have found out about the stored versions.
type compared struct {
	hasOtherValues map[resultID]bool // in either topic
	isIdentical    map[resultID]bool // in the sink (identical.go)
}

// decideByValues is judge.decide for a run that may compare values. It decides once by the headers, compares the versions
// that may differ although they seem current, or be identical although they seem outdated, and decides again if any does.
func (j *judge) decideByValues(ctx context.Context, commit *engine.Commit) ([]decision.Decision, error) {
	decisions := j.decide(commit)
	comparison := j.out.comparison
	if comparison == nil {
		return decisions, nil
	}

	var forSinks, forUpdates, replacing []stream.Result
	for i, d := range decisions {
		if d.Sink.Reason == decision.SeemsCurrent {
			forSinks = append(forSinks, commit.Results[i])
		}
		if d.Updates.Reason == decision.SeemsCurrent { // The commit then has a copy of each result in Updates.
			forUpdates = append(forUpdates, commit.Updates[i])
		}
		staysIfIdentical := d.Sink.Action == decision.Write && d.WritesOnlyChanges
		if staysIfIdentical && j.sink.inSink.of(j.ids.sinkID(&commit.Results[i])).recordHash != 0 {
			replacing = append(replacing, commit.Results[i])
		}
	}
	found := compared{hasOtherValues: map[resultID]bool{}, isIdentical: map[resultID]bool{}}
	differsFrom := func(stored map[resultID]uint64) recordTest {
		return func(id resultID, record *kgo.Record) bool { return comparison.Hash(ctx, record) != stored[id] }
	}
	isIdentical := func(id resultID, record *kgo.Record) bool {
		return hashOfRecord(record) == j.sink.inSink.of(id).recordHash
	}
	if err := comparison.compare(ctx, forSinks, j.ids.sinkID, differsFrom(j.sink.valueHashes), found.hasOtherValues); err != nil {
		return nil, err
	}
	if err := comparison.compare(ctx, forUpdates, j.ids.updateID, differsFrom(j.versions.valueHashes), found.hasOtherValues); err != nil {
		return nil, err
	}
	if err := comparison.compare(ctx, replacing, j.ids.sinkID, isIdentical, found.isIdentical); err != nil {
		return nil, err
	}
	if len(found.hasOtherValues)+len(found.isIdentical) == 0 {
		return decisions, nil
	}
	return j.decideWith(commit, found), nil
}

// recordTest compares the record of a computed result with the stored version that has its id.
type recordTest func(resultID, *kgo.Record) bool

// compare encodes some results, and adds the ids of those that pass a test to passed.
func (c *valueComparison) compare(
	ctx context.Context, results []stream.Result, idOf func(*stream.Result) resultID, test recordTest, passed map[resultID]bool,
) error {
	for part := range slices.Chunk(results, resultsAtOnce) {
		if err := c.serde.Encode(ctx, part, &c.encoded); err != nil {
			return err
		}
		for i, record := range c.encoded.All { // There is one record for each result, in the same order.
			if id := idOf(&part[i]); test(id, record) {
				passed[id] = true
			}
		}
	}
	return nil
}
