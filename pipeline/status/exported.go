package status

// Exported counts what this process has sent to the tables of a pipeline. Unlike the sum over Pipeline.Exports, the
// counts do not fall when another worker takes a sink over, so they can serve as counters in the metrics.
type Exported struct {
	Enabled   bool // the pipeline has an export, even if other workers export all its sinks
	Rows      int64
	Withdrawn int64
}
