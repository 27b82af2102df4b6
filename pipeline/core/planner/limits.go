package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/functions"
)

// alignCells is the default bound of group states (Options.Cells). Partitions are paused at
// twice that, 16,384, which are some 35 MB if a state has ten fields with count, min, max, mean
// and stdev. A pause costs what the client has buffered of a partition, since that is read
// again. Reading goes on at a quarter of the 16,384, so pauses are rare.
const alignCells = 1 << 13

// gatherResults is about how many results one commit takes. A quarter of them makes a commit due
// (Plan.Urgent).
const gatherResults = 10_000

// maxOffsets is about how many bytes the offsets of one commit have. A broker writes them as one
// batch of records, with its own additions, and takes 1 MiB by default.
const maxOffsets = 700_000

// Urgent is how many results and dead letters make a commit due: enough to be worth its cost.
func (p *Plan) Urgent() int { return max(p.MaxResults/4, 1) }

// AskEvery is how often the ends of silent partitions are asked for. Answers older than three
// times that are not trusted.
func (p *Plan) AskEvery() int64 {
	if p.Idle == 0 {
		return 1e9
	}
	return min(max(p.Idle/4, int64(50e6)), int64(1e9))
}

// mostRecords is the largest LastRecords.
const mostRecords = 1024

// LastRecords is the number of records from which the watermark of a backlog is computed. The
// windows of these records stay open, in each partition, so the number is a small part of what
// a worker may hold.
func (p *Plan) LastRecords() int {
	return int(max(min(mostRecords, int64(p.Cells)/8, p.MaxSamples/16), 1))
}

// ExactQuantiles names the functions of the plan that keep every value.
func (p *Plan) ExactQuantiles() string {
	return strings.Join(p.functionsOf(func(k functions.Kind) bool { return k == functions.Samples }), ", ")
}

// FewerExactQuantiles says what to do if ExactQuantiles keep too many values in the plan's window. The text begins with
// a capital letter, and lacks the last full stop.
func (p *Plan) FewerExactQuantiles() string {
	text := "Raise max_samples if the worker has the memory, or shorten the window"
	if isRollup := p.Windows.Size != p.shortest.Size; isRollup {
		text = fmt.Sprintf("Keep the quantiles for shorter windows, and compute the windows of %s in a second pipeline that has "+
			"its own sink and leaves out %s. Or raise max_samples if the worker has the memory", p.Spec.Window.Length(), p.ExactQuantiles())
	}
	if slices.Contains(p.Kinds, functions.Samples) {
		return text // No operation can estimate a quantile.
	}
	return text + ". If an estimate will do, use the aggregate approx_quantile, which needs only a few KB per window and group"
}

// LargestTopics returns a sentence, with a space before it, that names the three topics which keep the most values. It is
// empty unless several topics keep any.
func LargestTopics(values map[string]int64) string {
	topics := slices.DeleteFunc(sortedKeys(values), func(topic string) bool { return values[topic] == 0 })
	if len(topics) < 2 {
		return ""
	}
	slices.SortStableFunc(topics, func(a, b string) int { return cmp.Compare(values[b], values[a]) })
	last := min(len(topics), 3) - 1
	return fmt.Sprintf(" The topics with the most values are %s and %s.", strings.Join(topics[:last], ", "), topics[last])
}
