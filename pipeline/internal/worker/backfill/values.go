package backfill

import (
	"github.com/aggrun/aggrun/pipeline/internal/broker/resultvalues"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/pipeline/registry"
)

// This file makes a backfill with --overwrite replace a version whose headers say that it is current, but whose values
// differ. Say that a backfill has summed 60 readings to 120, and the source is then loaded again with 60 corrected ones that
// sum to 300. The spec and the count are the same, and so is the provenance (provenance.go). A faulty copy of a result can
// even have the digest of the original.
//
// So the run keeps a hash of the decoded values of each stored version. If the headers give no reason to write a result, the
// run encodes it all the same, and compares the hash of that record. Revision runs and dry runs do none of this.

// CompareValues turns the comparison on if the mode is Overwrite. It has to be called before Client. serde is that of the
// membership, and schemas is the registry of the results, or nil.
func (j *Job) CompareValues(serde *records.Serde, schemas *registry.Client) {
	if j.request.Mode == Overwrite {
		j.comparison = &valueComparison{Hasher: resultvalues.NewHasher(j.Plan, schemas), serde: serde}
	}
}

// valueComparison is what a job needs to compare values.
type valueComparison struct {
	*resultvalues.Hasher
	serde   *records.Serde
	encoded records.Outgoing
}

// findOtherValues sets c.hasOtherValues for the results of a commit. It needs c.wouldHarm.
func (c *Client) findOtherValues(commit *engine.Commit) error {
	if c.job.comparison == nil {
		return nil
	}
	c.hasOtherValues = map[resultID]bool{}
	var forSinks, forUpdates []stream.Result
	for i := range commit.Results {
		r := &commit.Results[i]
		if !c.mayWrite(commit, i) {
			continue
		}
		existing, isInSink := c.inSink.lookUp(c.job.sinkID(r))
		if !c.sinkNeeds(r, existing, isInSink) && !c.job.mayKnowBetter(existing, r) {
			forSinks = append(forSinks, *r)
		}
		if len(commit.Updates) == 0 {
			continue
		}
		update := commit.Updates[i]
		if !c.updatesTopicNeeds(r, update) && !c.job.mayKnowBetter(c.versions.lastOf(r).provenance, r) {
			forUpdates = append(forUpdates, update)
		}
	}
	if err := c.compareValues(forSinks, c.job.sinkID, c.valueHashes); err != nil {
		return err
	}
	return c.compareValues(forUpdates, c.updateID, c.versions.valueHashes)
}

// compareValues adds those results to c.hasOtherValues whose hash is not the stored one.
func (c *Client) compareValues(results []stream.Result, idOf func(*stream.Result) resultID, stored map[resultID]uint64) error {
	comparison := c.job.comparison
	if err := comparison.serde.Encode(c.ctx, results, &comparison.encoded); err != nil {
		return err
	}
	for i, record := range comparison.encoded.All {
		id := idOf(&results[i])
		if comparison.Hash(c.ctx, record) != stored[id] {
			c.hasOtherValues[id] = true
		}
	}
	return nil
}

// mayKnowBetter reports whether an existing version may have other values because it was computed from records that this run
// lacks: the same spec has counted more, or the source has lost records since.
func (j *Job) mayKnowBetter(existing provenance, r *stream.Result) bool {
	countedMore := existing.SpecVersion == j.specVersion && existing.Count > r.Count
	newWarnings := r.Warnings.Shown() &^ existing.warnings
	return countedMore || newWarnings&OfLostRecords != 0
}

// updateID returns the id of a result that is addressed to an updates topic.
func (c *Client) updateID(r *stream.Result) resultID {
	return c.versions.id(r.Sink, r.Key, r.Shard, r.End)
}
