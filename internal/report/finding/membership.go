package finding

// The codes of problems with the consumer group, transactions and the state topic.
const (
	WorkerLost          Code = "worker-lost"
	GroupTooLarge       Code = "group-too-large"
	RestartDelayed      Code = "restart-delayed"
	TopicAwaited        Code = "topic-awaited"
	WritesFailing       Code = "writes-failing"
	WritesThrottled     Code = "writes-throttled"
	ReadsThrottled      Code = "reads-throttled"
	BrokersDown         Code = "brokers-down"
	DeadLettersBlocked  Code = "dead-letters-blocked"
	TransactionsAborted Code = "transactions-aborted"
	TransactionsSlow    Code = "transactions-slow"
	EndOffsetsUnknown   Code = "end-offsets-unknown"
	StateBlocked        Code = "state-blocked"
	StateLost           Code = "state-lost"
	SnapshotsFailing    Code = "snapshots-failing"
	SnapshotUnusable    Code = "snapshot-unusable"
	WindowsSkipped      Code = "windows-skipped"
)

var membership = []Kind{
	{WorkerLost, Warning, "Another worker has stopped responding", "A worker has disappeared from the consumer group without a clean shutdown, and the remaining workers take over its partitions. No records are lost.", "Find out why the other worker stopped, and start it again."},
	{GroupTooLarge, Warning, "The consumer group has too much metadata", "The rebalance metadata is near or above the 1 MiB that brokers accept by default, so the group may rebalance repeatedly.", "Run fewer workers, split the topics between pipelines, or raise `max.message.bytes` on `__consumer_offsets`."},
	{RestartDelayed, Warning, "A restart has to wait for the session timeout", "The previous process with this instance name could not be removed from the consumer group, so its partitions wait until its session times out.", "No action is needed, unless it happens at every restart. In that case, fix the error in the message."},
	{TopicAwaited, Note, "Waiting for a topic that another worker has read", "The consumer group has offsets for a topic that this worker has not discovered yet. Results that depend on the topic are delayed until the worker finds it.", "No action is needed. The worker normally finds the topic the next time it checks for new ones."},
	{WritesFailing, Warning, "Writes to Kafka are failing", "Writes are failing with a broker error that is usually temporary. The pipeline is paused while aggrun retries.", "Check the brokers and the topic's in-sync replicas."},
	{WritesThrottled, Warning, "A quota is delaying results", "The brokers are throttling this worker's writes, so results are delayed.", "Raise the client's `producer_byte_rate` or `request_percentage` quota."},
	{ReadsThrottled, Warning, "A quota is slowing down reading", "The brokers keep throttling this worker's reads. A batch or a part of a snapshot that exceeds 10 seconds of the quota is never delivered.", "Raise the client's `consumer_byte_rate` or `request_percentage` quota. A pipeline with state needs at least 100 kB/s."},
	{BrokersDown, Error, "Kafka brokers are down", "The pipeline or its export is held up, and some brokers do not answer. In the status, this problem replaces the others that the outage causes.", "Start the brokers in the message, or repair the network. The pipeline then continues by itself."},
	{DeadLettersBlocked, Error, "Dead letters cannot be written", "The dead-letter topic cannot be created or written to. The whole pipeline is paused while aggrun retries.", "Create the topic, or grant the Write permission on it."},
	{TransactionsAborted, Warning, "The broker keeps aborting transactions", "Transactions are being aborted with no reason given, perhaps because their offsets are too large for one batch. The worker responds by committing fewer partitions at a time.", "Raise `max.message.bytes` on `__consumer_offsets` if it is below the default."},
	{TransactionsSlow, Warning, "Transactions are timing out", "Writing the results of one window takes longer than the transaction timeout. The timeout is raised as far as the brokers allow.", "Give the worker more CPU or a larger quota, or reduce the number of groups in a window."},
	{EndOffsetsUnknown, Warning, "End offsets cannot be fetched", "The brokers are not returning end offsets for the source partitions, so aggrun cannot detect idle partitions and results may be delayed.", "Check that the partitions have leaders that the worker can reach."},
	{StateBlocked, Error, "State cannot be written", "Writes to the state topic are failing. The pipeline is paused while aggrun retries.", "Check the brokers and the state topic."},
	{StateLost, Warning, "The state topic has lost records", "The state topic was deleted or truncated. Running workers write their state again.", "Keep the workers running until they have saved their state, and find out what removed the records."},
	{SnapshotsFailing, Warning, "Snapshots cannot be saved", "Snapshots of open windows cannot be written to the state topic. A restart takes longer, or loses the open windows if the source no longer has their records.", "Check that the state topic exists, and that the worker is allowed to write to it."},
	{SnapshotUnusable, Warning, "Open windows are being rebuilt from the source", "There is no usable snapshot, so aggrun rebuilds the open windows by rereading their records. The results are delayed, but they will be complete.", "No action is needed after a spec change. Otherwise, check the state topic's retention settings."},
	{WindowsSkipped, Warning, "Some partitions may skip windows", "All the partitions resume after the same result in the sink, so those that were further behind skip some windows.", "Run the backfill command in the message to write the missing results."},
}
