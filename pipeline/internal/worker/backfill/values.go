package backfill

import (
	"context"

	"github.com/aggrun/aggrun/pipeline/internal/broker/resultvalues"
	"github.com/aggrun/aggrun/pipeline/internal/core/decision"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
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

// decideByValues is judge.decide for a run that may compare values. It decides once by the headers, compares the values
// of the versions that seem current by these, and decides again if any of them differ.
func (j *judge) decideByValues(ctx context.Context, commit *engine.Commit) ([]decision.Decision, error) {
	decisions := j.decide(commit)
	comparison := j.out.comparison
	if comparison == nil {
		return decisions, nil
	}

	var forSinks, forUpdates []stream.Result
	for i, d := range decisions {
		if d.Sink.Reason == decision.SeemsCurrent {
			forSinks = append(forSinks, commit.Results[i])
		}
		if d.Updates.Reason == decision.SeemsCurrent { // The commit then has a copy of each result in Updates.
			forUpdates = append(forUpdates, commit.Updates[i])
		}
	}
	hasOtherValues := map[resultID]bool{}
	if err := comparison.compare(ctx, forSinks, j.ids.sinkID, j.sink.valueHashes, hasOtherValues); err != nil {
		return nil, err
	}
	if err := comparison.compare(ctx, forUpdates, j.ids.updateID, j.versions.valueHashes, hasOtherValues); err != nil {
		return nil, err
	}
	if len(hasOtherValues) == 0 {
		return decisions, nil
	}
	return j.decideWith(commit, hasOtherValues), nil
}

// compare adds the ids of those results to hasOtherValues whose hash is not the stored one.
func (c *valueComparison) compare(
	ctx context.Context,
	results []stream.Result,
	idOf func(*stream.Result) resultID,
	stored map[resultID]uint64,
	hasOtherValues map[resultID]bool,
) error {
	if err := c.serde.Encode(ctx, results, &c.encoded); err != nil {
		return err
	}
	for i, record := range c.encoded.All { // There is one record for each result, in the same order.
		id := idOf(&results[i])
		if c.Hash(ctx, record) != stored[id] {
			hasOtherValues[id] = true
		}
	}
	return nil
}
