package engine

import (
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file enforces max_samples, the limit of values that exact quantiles keep.

// checkSamples ends the pipeline when the open windows keep more than max_samples values
// although everything closed is committed, since there would only be more. It does nothing while
// a commit, a replay or another worker can still free values. It counts the values in panes that
// begin at or before the watermark of a shard's slowest partition. Values that are read ahead of
// that do not count: how many there are depends on how records were fetched, and align bounds
// them.
func (z *Size) checkSamples() error {
	if !z.store.Full() || z.pending.results > 0 {
		return nil
	}
	values, windows := int64(0), 0
	for _, t := range z.shards {
		switch {
		case t.blocked != nil:
			continue // it is not read
		case !t.pending.ready:
			return nil
		}
		v, n := t.kind.countSamples(t.slowestWatermark(z.now))
		values += v
		windows += n
	}
	if values <= z.plan.MaxSamples {
		return nil
	}
	err := z.tooManySamples(values, windows)
	if z.isRollup {
		return stream.Stopf("rollup %s: %v", z.plan.Spec.Window.Length(), err)
	}
	return err
}

func (z *Size) tooManySamples(values int64, windows int) error {
	if carried := z.plan.CarriedFunctions(); len(carried) > 0 && z.plan.ExactQuantiles() == "" {
		advice := "raise max_samples, or make the window shorter"
		if len(z.plan.HeldFunctions()) > 0 {
			advice = z.plan.FewerHeldSamples()
		}
		return stream.Stopf("the samples of %s take %d values in the open windows (%d), more than max_samples (%d, of 8 bytes each): %s. "+
			"A sample takes two values; integral and time_weighted_mean keep every one, increase and rate those beside a drop",
			strings.Join(carried, ", "), values, windows, z.plan.MaxSamples, advice)
	}
	return stream.Stopf("%s keep %d values in the open windows (%d), more than max_samples (%d, of 8 bytes each): raise max_samples, "+
		"make the window shorter, or use approx_quantile(x, p) under aggregates, which needs only some KB for each window and group",
		z.plan.ExactQuantiles(), values, windows, z.plan.MaxSamples)
}
