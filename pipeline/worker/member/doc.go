// Package member connects the engine to Kafka. It joins a pipeline's consumer group, reads the assigned partitions,
// and writes results and offsets in transactions.
//
//	brokers -> readers -> chunks -> Membership.Poll -> engine.Worker -> Membership.Commit -> one transaction
//
// A Membership lasts from joining the group to leaving it, and is the engine.Client of one worker. It fetches records
// and decodes them into columns ahead of the worker (read.go, pipeline/format/records). Whatever the worker decides to commit
// becomes one transaction (commit.go). Changes of the assignment reach the worker as events, in the order in which
// Kafka made them (balancer.go, positions.go, eventqueue.go), so the worker's state has one owner and needs no lock.
//
// After an error whose outcome is unknown, the membership is thrown away, and the next one starts from what the
// brokers have. A Pipeline holds what has to last from one membership to the next.
//
// # Goroutines
//
// The comments use these names when they say who owns a field.
//
//   - The worker's goroutine is the one that runs the pipeline. It calls Join, Poll, Commit and Close.
//   - Each reader has a goroutine that polls a Kafka client of its own and decodes the records (read.go).
//   - kgo, the Kafka client of franz-go, calls back from its own goroutines: while it joins the group (balancer.go),
//     when it has fetched the group's offsets (positions.go), and while it produces and fetches.
//   - Background goroutines look for new topics, ask where partitions end, upload snapshots, read spans, ask
//     whether the last transaction is complete, look up writer schemas, and look for workers that were killed.
//
// # Problems
//
// A request that fails and is retried is observed on Config.Problems at each failure, and cleared at the next success.
// If the retries end because the partitions have moved, the problem expires, and is never called resolved. What a deploy
// or a flag is expected to cause is only mentioned.
//
// # What Kafka and kgo do
//
// The package relies on the following facts, or works around them. Check them when kgo is upgraded.
//
// Transactions:
//
//   - kgo repeats the EndTxn request until the coordinator answers, so we cancel the wait after the transaction
//     timeout. In that case, and after UNKNOWN_SERVER_ERROR, the broker may or may not have committed, and kgo refuses
//     every later transaction. If kgo reports an abort without an error, the abort is certain (commit.go).
//   - A broker can refuse a new transaction while it is still writing the end of the previous one. So we ask for the
//     state of the previous one, and the worker postpones a commit that is not urgent (lasttransaction.go).
//   - If a killed instance has left a transaction open, its successor gets no offsets until the broker times that
//     transaction out. The successor avoids the wait by taking over the transactional id first (member.go).
//   - Brokers fence a producer when another one takes its transactional id, but also when its transaction times out.
//     So an instance that is fenced twice stops only if the group has another member of its name (instance.go).
//   - Before transaction.version=2, a broker refuses a whole transaction if we may not write to one of its topics, and
//     does not say which. So we ask for our permissions on each topic (refused.go).
//   - Before transaction.version=2, a dead worker's transaction can also occasionally force its successor to join the
//     group again. That slows the takeover slightly, but does not affect the results.
//
// The group:
//
//   - We take the assignment from the JoinGroup and SyncGroup requests themselves (balancer.go). kgo's rebalance
//     callbacks report lost partitions too, so a loss can reach the worker twice.
//   - Our callbacks only queue events, and a commit checks that no event has come since it was built. So we hold up no
//     rebalance while a transaction ends, and do not need BlockRebalanceOnPoll. Since Kafka 2.5, brokers make the next
//     owner of a partition wait while a transaction has pending offsets for it (KIP-447).
//   - The group fences only the offsets of a transaction, and not its records. A member that the group has removed can
//     still produce, and read_uncommitted consumers get those records. So we ask the coordinator first (lease.go).
//   - Any client that may join a group may also remove a member by its id, so a restarted instance removes its
//     predecessor (instance.go). Static membership (KIP-345) would not work for us. A restarted static member gets its
//     old assignment without a rebalance, although its spec may have changed or a shard may be half moved, and a
//     static member that misses a rebalance stays in the group.
//
// Producing:
//
//   - When a client exceeds its quota, kgo holds back all requests to that broker, including heartbeats. So we write
//     records in portions, and make commits smaller. The results of one window cannot be divided between commits, so
//     their transaction waits between portions (throttle.go). If that takes longer than a transaction may, the next
//     membership asks for a longer timeout (overrun.go).
//   - The size of batches follows the topic's max.message.bytes (batchlimits.go). If a broker does not accept
//     compressed records, we write them without compression (refused.go).
//   - kgo puts the batches of many partitions into one request, up to a limit that also applies to every other request
//     and is fixed for the life of a client (requestsize.go). If a broker closes the connection instead of answering,
//     kgo sends the request again for ever, and tells only its hooks (closings.go).
//
// Fetching:
//
//   - If kgo is told to read a partition for which it has no metadata yet, it looks up the partition's offsets, and
//     silently moves an offset that is no longer in the log. So a reader adds partitions only after its client has the
//     metadata of those that it already reads (readerchanges.go), and it compares the first records with the offset
//     that it asked for (cursor.go).
//   - kgo fetches again as soon as it is polled, and writes each request to its connection at once. So the connection
//     is the place where we space out the fetches of a live pipeline (pace.go).
//   - kgo has up to five connections to each broker, for different kinds of requests. It closes one that is unused for
//     ConnIdleTimeout, but looks only once in that time, and never closes one that is waiting for an answer (relax.go).
//   - kgo stops at a batch that it cannot decode, and names the offset of a damaged one only in the text of its error. The
//     consumer finds the end of that batch by itself, and steps over it (cluster/unreadable.go).
//   - A broker cuts off the last batch of a fetch if it does not fit, and sends it again with the next fetch. Fetches
//     of 2 MiB would waste a quarter of what is sent, while fetches larger than cluster.FetchBytes gain little.
package member
