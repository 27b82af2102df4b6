// Package feed copies one sink, together with its updates topic, to a table. It decides in which order the records are
// applied, and what each does to its row. It reaches Kafka through a Log and the database through a Store, and starts no
// goroutine itself.
//
// Begin with Open, and then call Feed.CatchUp again and again. After any error, open a new Feed: all that matters is in
// the positions, which the Store writes in the same transaction as the rows.
//
// # Exactly once
//
// A write takes effect only if all positions of the feed are still those that this Feed has read. So a frozen worker
// that wakes up changes nothing, and a database that was restored from a backup is noticed and loaded again from its own
// positions. Two workers that copy the same sink at once only waste time.
//
// # The order of versions
//
// A row has to end up with the last version of its result, but the versions may be in different topics and partitions,
// and a worker's results in a sink do not say when they were written. Three rules put them in order.
//
// First, the topics are read one after the other: the sink, any updates topics that the spec no longer has, and the
// present one. A record is applied only after the earlier topics have been read to the ends that they had when the record
// was already there (round.go). The sink is read even if there is an updates topic, because during a deployment a worker
// with another version of the spec may write to the sink alone.
//
// Second, each record may replace only certain versions, so that most pairs give the same row in either order
// (versions.go). For example, a final result never replaces a revised one. A backfill writes to both topics, and its
// record in the sink says so. That record replaces nothing, because only its twin in the updates topic is in order with the
// revisions (twins.go).
//
// Third, adding partitions to a topic moves keys, and not only to the new partitions. When 4 become 6, a key with the
// hash 8 moves from partition 0 to partition 2. A record that is not in the present partition of its key is older than
// those that are. So a Feed begins with a pass that applies only these moved records (copy.go).
//
// A feed cannot compare two versions with cluster.Version.After, as other readers do, because it has only one at a time.
// TestSchedules checks that both ways end with the same rows.
package feed
