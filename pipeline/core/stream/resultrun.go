package stream

// This file describes the records of a batch that are results of another pipeline, as their headers show.

// ResultRun stands for the records at the offsets [From, To), which are results of one window with the same headers, or
// tombstones that withdraw such results. Times are in ns since the epoch.
type ResultRun struct {
	From, To int64
	// Start and End are the bounds of the window, to within a microsecond. They are equal if the record does not say how
	// long its window is.
	Start, End int64
	// Timestamp is the Kafka timestamp of the records, which is the middle of the window unless that was written early.
	Timestamp int64
	Warnings  Warnings
	Rewrite   Rewrite

	Withdrawn bool // the records are tombstones
	IsSession bool
	// OfPartition says that the writer has shard: partition, so that other shards have results of the same window.
	OfPartition bool
}

// Replaces reports whether the records replace or withdraw results that a reader may have counted already.
func (r *ResultRun) Replaces() bool { return r.Withdrawn || r.Rewrite.Repeats() }
