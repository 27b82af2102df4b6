package finding

// The codes of problems that show as a lack of progress.
const (
	WorkerHung      Code = "worker-hung"
	CommitStalled   Code = "commit-stalled"
	RegistrySilent  Code = "registry-silent"
	ShardStalled    Code = "shard-stalled"
	OpenTransaction Code = "open-transaction"

	StageBehind      Code = "stage-behind"
	StageNotFollowed Code = "stage-not-followed"
	StageRewritten   Code = "stage-rewritten"
)

var stalls = []Kind{
	{WorkerHung, Error, "The worker is stuck", "The worker has been processing one batch of records for more than a minute, although it is not waiting for a broker or registry.", "Restart the worker. If it happens again even though the worker has enough CPU and memory, report a bug."},
	{CommitStalled, Error, "The worker cannot commit", "Committing results, or reading the committed offsets, has taken more than a minute. Unread records remain in Kafka.", "Check that the brokers and the sink's schema registry are healthy and reachable from the worker."},
	{RegistrySilent, Warning, "A schema registry is not responding", "A schema registry has not responded for more than 10 seconds, so the pipeline waits for it and keeps retrying.", "Check that the registry is running and reachable from the worker. The pipeline will resume automatically."},
	{ShardStalled, Warning, "Processing has stalled", "Records or results have been waiting for more than a minute, but neither offsets nor windows have advanced.", "Check that the source and sink partitions have a reachable leader, and look for errors in the worker's log."},
	{OpenTransaction, Warning, "An open transaction is holding back records", "A producer has left a transaction open in a source partition for more than a minute, so the records after it cannot be read.", "Have the producer commit or abort its transaction, or wait until Kafka aborts it at the end of the producer's `transaction.timeout.ms` period."},
	{StageBehind, Warning, "A second stage is waiting for its first stage", "The pipeline reads another pipeline's results, and one of that pipeline's shards is overdue. Windows stay open until the shard has written its results, so no record is lost.", "Check the first stage and the shard mentioned in the message."},
	{StageNotFollowed, Warning, "A second stage cannot read the commits of its first stage", "The first stage's offsets are missing, or access to them or to some of its source topics is denied. The second stage cannot wait for the shards that it does not see, so it may treat their results as late and drop them. If the first stage has several shards, the second stage's results carry this warning.", "Run both stages with the same `--group`, and grant the Describe permission on the first stage's consumer group and on all topics that its sources match."},
	{StageRewritten, Warning, "A first stage has written earlier windows again", "The first stage was backfilled, started again from the beginning, or changed its window size. The second stage keeps the numbers that it had counted, and its open windows among them carry this warning.", "Once these windows are written, backfill the second stage over the same range with `--overwrite`. After a change of the window size or the groups, backfill both stages with `--overwrite --withdraw`."},
}
