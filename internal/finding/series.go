package finding

// The codes of what the samples of counters and gauges show.
const (
	CounterDrops        Code = "counter-drops"
	CounterJump         Code = "counter-jump"
	CounterWraps        Code = "counter-wraps"
	RestartsTakenBack   Code = "restarts-taken-back"
	MaxRateTooLow       Code = "max-rate-too-low"
	CounterConditional  Code = "counter-conditional"
	CounterPauses       Code = "counter-pauses"
	CounterInPartitions Code = "counter-in-partitions"
	ReadingsOnBoundary  Code = "readings-on-boundary"
	BaselinesLost       Code = "baselines-lost"
	RateOfEvents        Code = "rate-of-events"
	HeldPastNull        Code = "held-past-null"
	HeldTooLong         Code = "held-too-long"
	HeldInRollup        Code = "held-in-rollup"
)

const addMaxRate = "Give `increase` and `rate` the `max_rate` that the message names."

var series = []Kind{
	{CounterDrops, Warning, "Counter drops", "A counter drops often, and not as restarts do. Probably several counters are in one series.", "Add the field that tells them apart to `series`. For a gauge, use `delta`."},
	{CounterJump, Warning, "Counter jump", "A jump was counted that is far more than the counter otherwise grows: a glitch, or a replaced meter.", addMaxRate},
	{CounterWraps, Warning, "Counter wraps", "A counter wraps at 2^32, and each wrap counts as a restart.", addMaxRate},
	{RestartsTakenBack, Warning, "Restarts taken back", "A counter returns to the same value after each drop, so its restarts pass for glitches, and nothing is counted.", addMaxRate},
	{MaxRateTooLow, Warning, "Max rate too low", "A counter keeps growing faster than its `max_rate`, and that growth is not counted.", "Raise `max_rate`."},
	{CounterConditional, Warning, "Counter conditional", "The argument of `increase` is `nil` for a while. The next sample then counts the growth of that time too.", "Write `increase_if(x, condition)`."},
	{CounterPauses, Note, "Counter pauses", "Most of the growth of a series falls in its pauses, as when a tariff is in `group_by` or `where`.", "Write `increase_if(x, condition)`."},
	{CounterInPartitions, Note, "Counter in partitions", "A counter that restarts is in several partitions. A long window can miss a restart, and be lower than the sum of shorter ones.", "Let the producer key the records by their series."},
	{ReadingsOnBoundary, Note, "Readings on boundary", "Readings come right at the start of windows, so each window has the growth of the interval before it.", "Set the `window.offset` that the message names."},
	{BaselinesLost, Note, "Baselines lost", "Series begin while the pipeline runs, and what they have counted by their first sample is in no result.", "If they start at 0, write `baseline: zero`."},
	{RateOfEvents, Note, "Rate of events", "A counter is sent at each event, so `rate` divides by times that depend on the events.", "Write `increase(x) / window_size()`."},
	{HeldPastNull, Note, "Held past null", "A value holds for more than an hour after a record without one, such as null or \"unavailable\".", "If the device is off then, write `x ?? 0`."},
	{HeldTooLong, Note, "Held too long", "A value holds far longer than any before it. The device may have failed.", "Set the `max_gap` that the message names."},
	{HeldInRollup, Note, "Held in rollup", "A value holds longer in a rollup than in `window`, since the default of `max_gap` depends on the size.", "Set `max_gap`."},
}
