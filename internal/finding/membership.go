package finding

// The codes of problems with the consumer group, transactions and the state topic.
const (
	WorkerLost Code = "worker-lost"
)

var membership = []Kind{
	{WorkerLost, Warning, "Another worker has stopped responding", "A worker has disappeared without leaving the consumer group, and this one has taken over its partitions. No records are lost.", "Find out why the other worker stopped, and start it again."},
}
