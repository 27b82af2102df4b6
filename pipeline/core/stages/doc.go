// Package stages gives a pipeline that reads the results of another one, a second stage, an exact watermark.
//
// A partition of the first stage's sink mixes the results of shards that can be hours apart, so the times of its
// records say nothing about the records that are still to come. The first stage's commits do, because each one stores
// the committed-through time of its shard: all windows that end by then are in the sink.
//
//	plans -> Links -> Follower --+--> Marks -> Track (one for each partition, in the engine) -> watermark
//	commits, end offsets -> View -+
//
// For example, a first stage has windows of a minute, and its two shards are committed through 12:07 and 12:03. After
// these commits were fetched, a partition of the sink ends at offset 900. Every later result therefore ends after 12:03.
// The event time of a result is the middle of its window, so the watermark at offset 900 is 12:03:30. This pair of an
// offset and a watermark is a Mark, and it takes effect when the second stage has read up to the offset.
//
// Commits describe only the end of the sink. For a second stage that starts far behind, a Backlog adds marks on the
// way there, so that it does not have to keep all its windows open.
//
// The commits also say which windows the first stage has skipped (history.go), and which topics it reads (topics.go). The
// results themselves say whether they are exact, and whether they replace earlier ones (results.go). From these a second
// stage learns which of its windows to skip, and which have to carry a warning.
//
// Times are in ns since the epoch, and stream.None is less than any other time.
package stages
