package spec

import "github.com/aggrun/aggrun/internal/report/advice"

// This file has the default of min_sample_size, and the rule that a larger one needs small_sample.

const (
	defaultMinSample = 1
	// storedDefaultMinSample was the default of the releases that first stored hashes and snapshots.
	storedDefaultMinSample = 2
)

// HasDefaultMinSample reports whether MinSample is the default, rather than a value that the spec or a program has set.
func (p Pipeline) HasDefaultMinSample() bool {
	return p.MinSampleUnset && p.MinSample == defaultMinSample
}

// StoredMinSample returns the number of values below which the state of a field keeps its first value. That is
// MinSample, or 2 for the default. Stored hashes and snapshots use this number, so that the open windows of a spec
// without min_sample_size continue in every release. Results depend only on MinSample.
func (p Pipeline) StoredMinSample() int {
	if p.HasDefaultMinSample() {
		return storedDefaultMinSample
	}
	return p.MinSample
}

// smallSamples decodes min_sample_size and small_sample. The operations must have been decoded.
func (d decoder) smallSamples(p *Pipeline) {
	p.MinSampleUnset = !lookup(d.v, "min_sample_size").Exists()
	whole(d, &p.MinSample, "min_sample_size")
	d.into(&p.SmallSample, "small_sample")

	// Neither choice is a safe default. The first value is a wrong maximum, and null would erase the results of specs
	// that rely on it.
	hasChoice := lookup(d.v, "small_sample").Exists()
	if p.MinSample > 1 && !hasChoice && len(p.Operations) > 0 {
		path := d.path + ".min_sample_size"
		d.r.add(d.at.at[path], path, "needs small_sample, which says what operations return for fewer than %d values. "+
			"For no value, write %s. For the field's first value, as in kafka-aggregator, write %s", p.MinSample,
			p.Advise(advice.Set("small_sample", string(NullValue))), p.Advise(advice.Set("small_sample", string(FirstValue))))
	}
}
