package finding

// The codes of problems that show as a lack of progress.
const (
	ShardStalled Code = "shard-stalled"
)

var stalls = []Kind{
	{ShardStalled, Warning, "Processing has stalled", "Records or results have been waiting for more than a minute, but neither offsets nor windows have advanced.", "Check the cause that the message names, such as an open transaction of a producer."},
}
