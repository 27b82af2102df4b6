// Package member is one membership of a pipeline's consumer group, with one stream of transactions.
//
//	brokers -> readers -> chunks -> Membership.Poll -> engine.Worker -> Membership.Commit -> one transaction
//
// A Membership is the engine.Client of its worker. It polls and decodes records into columns ahead of
// the worker (read.go, pipeline/records). What the worker decides to commit becomes one transaction
// (commit.go). Assignments reach the worker as events, in the order in which Kafka made them
// (balancer.go, assign.go). So the worker's state has one owner and needs no lock. After any error
// whose outcome is unknown, the membership is thrown away, and the next one starts from what the broker
// has. A Pipeline holds what lasts from one membership to the next.
//
// # What Kafka and kgo do
//
// The package relies on these facts, or works around them. Check them when kgo is upgraded.
//
//   - kgo repeats EndTxn until the coordinator answers, so the wait is cancelled after the transaction's
//     timeout. Then, as after UNKNOWN_SERVER_ERROR, the broker may have committed, and kgo refuses every
//     later transaction. An abort that kgo reports without an error is certain (commit.go).
//   - A new transaction can be refused while the last one is still being written. So its state is asked
//     for, and a commit that is not urgent is postponed (lasttransaction.go).
//   - kgo looks up a partition that it does not know, and silently moves an offset that is gone. So a
//     reader adds partitions only after its client has the metadata of those that it reads already, and
//     the first records are compared with the position that was asked for (read.go).
//   - The assignment is taken from JoinGroup and SyncGroup, not from kgo's callbacks (balancer.go).
//     Callbacks only queue events, whose count is compared inside the commit. So nothing is held while a
//     transaction ends, and BlockRebalanceOnPoll is not used. Brokers since 2.5 keep the next owner
//     waiting while offsets are pending (KIP-447).
//   - The group fences only a transaction's offsets, not its records. A member that the group has removed
//     can still produce, and read_uncommitted consumers get those records. So it asks first (lease.go).
//   - An open transaction of a killed instance keeps its successor waiting for the broker's timeout,
//     unless that takes over the transactional id before it reads offsets (member.go).
//   - Any client that may join a group may remove a member by its id. So a restarted instance removes its
//     predecessor (duplicate.go). Static membership (KIP-345) would not do: a restarted member gets its
//     old assignment without a rebalance, though its spec may have changed or a shard may be half moved,
//     and a member that misses a rebalance stays in the group.
//   - Brokers also fence a producer whose transaction has timed out. So an instance that is fenced twice
//     stops only if the group has another member of its name (duplicate.go).
//   - A quota makes kgo hold back everything for a broker, heartbeats too. So records are written in
//     portions. The results of one window cannot be divided, and their transaction waits between
//     portions (throttle.go). If that outlasts the transaction, the next membership asks for a longer one (overrun.go).
//   - Before transaction.version=2, a broker refuses a whole transaction if one of its topics may not be
//     written to, and does not say which. So each topic is asked for (refused.go).
//   - The sizes of records follow the topic's max.message.bytes (sizes.go). If a broker takes no
//     compressed records, they are written without compression (refused.go).
//   - kgo fetches again as soon as it is polled, and writes each request to its connection at once. So
//     live fetches are spaced there (pace.go).
//   - A broker cuts off the last batch of a fetch if it does not fit, and sends it again with the next.
//     Fetches of 2 MiB would waste a quarter of what is sent; more than cluster.FetchBytes gains little.
package member
